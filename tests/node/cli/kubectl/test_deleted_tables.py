"""`kubectl stator undelete` and `purge`, at an older pool and at a pool's real processes."""

import io
import json
import os
from contextlib import closing, redirect_stderr, redirect_stdout, suppress

import pytest

from cluster.fake_operator import FakeOperator, claim
from cluster.separate import ZONES, Pods, client_of
from node.cli.kubectl import sample_pool_objects as sample
from stator_node.cli import commands
from stator_node.cli.kubectl.command_line import parse
from stator_node.cli.kubectl.deleted_tables import undelete_or_purge
from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from support.blackbox import surely, wait_for
from support.table_bodies import attributes, create_body, index

NAME = "-Music"  # It must not be taken for a flag.
BODY = create_body(
    TableName=NAME,
    AttributeDefinitions=attributes(pk="S", a="S"),
    GlobalSecondaryIndexes=[index("by-a", "a")],
)
ITEM = {"pk": {"S": "one"}, "a": {"S": "x"}}


def plugin(kubectl, *words):
    undelete_or_purge(kubectl, parse([*words]), out := io.StringIO())
    return out.getvalue()


class AnnsKubectl(Kubectl):
    """Its pool has an audit, and what it executes in the supervisor's pod runs here."""

    def __init__(self, folder):
        self._pods = sample.pods()
        self._pods[-1]["spec"]["containers"][0]["args"] = [f"--folder={folder}"]

    def items(self, kinds, *_):
        return self._pods if kinds == "pods" else [sample.pool() | {"spec": {"audit": {}}}]

    def user(self):
        return "ann"

    def execute(self, _pod, _container, _program, *words):
        with redirect_stdout(io.StringIO()) as out, redirect_stderr(out):
            code = commands.run([*words])
        if code:
            raise KubectlFailed(out.getvalue())
        return out.getvalue()

    def execute_in_each(self, pods, *words):
        return {pod: self.execute(pod, *words) for pod in pods}


@pytest.fixture
def pods(tmp_path):
    made, key = Pods(tmp_path), tmp_path / "key"
    key.write_text(os.urandom(32).hex())
    try:
        for zone in ZONES:
            made.start_node(zone, f"--encryption-key={key}")
        made.start_supervisor("--tables-by-operator", f"--encryption-key={key}")
        yield made
    finally:
        made.end()


def as_operator(pods, method, uid):
    """Repeat an object's request until the table is as it wants."""
    operator, path = FakeOperator(pods.operator_port), f"tables/{NAME}"

    def is_settled():
        with suppress(OSError):
            entry = operator.ask("GET", path)
            if method == "PUT" and (entry["object"] or {}).get("uid") == uid:
                return entry["settled"] or None
            seen = {"table_id": (entry["description"] or {}).get("TableId", "")}
            members = seen | {"asked_at": 0, "is_final": False}
            if method == "PUT":
                members = {"generation": 1, "table": BODY, "claim": claim(1, **seen)}
            entry = operator.ask(method, path, uid=uid, **members)
            return entry["settled"] or None

    wait_for(is_settled, f"the {method} of {uid}")


@pytest.mark.long
def test_a_pool_without_a_zone_undeletes_and_purges_in_the_persons_name(pods, tmp_path):
    kubectl = AnnsKubectl(tmp_path / "steering")
    with closing(client_of(pods.start_gateway())) as client:
        as_operator(pods, "PUT", "pruned")
        surely(client.put_item, TableName=NAME, Item=ITEM)
        as_operator(pods, "DELETE", "pruned")
        as_operator(pods, "PUT", "empty")
        old = plugin(kubectl, "undelete").splitlines()[1].split()[1]
        with pytest.raises(KubectlFailed, match="delete that table first"):
            plugin(kubectl, "undelete", "--", NAME)

        pods.nodes[ZONES[0]].kill()
        as_operator(pods, "DELETE", "empty")
        printed = plugin(kubectl, "undelete", f"--id={old}", "--", NAME)
        as_operator(pods, "PUT", "applied")

        assert "and ACTIVE" in printed and "If it had a manifest" in printed
        assert "is purged" in plugin(kubectl, "purge", "--", NAME)
        assert surely(client.scan, TableName=NAME, ConsistentRead=True)["Items"] == [ITEM]
    lines = pods.supervisor.written.splitlines()
    records = [json.loads(each) for each in lines if '"AwsApiCall"' in each]
    assert [(it["userAgent"], it["eventName"], it.get("errorCode")) for it in records] == [
        ("ann", "StatorUndeleteTable", "ResourceInUseException"),
        ("ann", "StatorUndeleteTable", None),
        ("ann", "StatorPurgeTable", None),
    ]
