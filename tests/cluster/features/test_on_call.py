"""The tools lead whoever is on call to the cause, on three zones of real processes."""

import json
import shlex
from contextlib import closing, suppress

import pytest
from botocore.exceptions import ClientError

from cluster.separate import ZONES, Pods, client_of, create_music
from stator_node.cli import commands
from support import service_clients
from support.access.access_policies import allow, document
from support.blackbox import ACCESS_KEY, SECRET, boto3_client, wait_for, wait_until_active
from support.table_bodies import attributes, create_body, index

pytestmark = pytest.mark.long


@pytest.fixture
def stator(monkeypatch, capsys):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ACCESS_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    monkeypatch.setattr("logging.disable", lambda _: None)  # `status` would silence later tests.

    def run(url, *words):
        capsys.readouterr()
        return commands.run([*words, f"--endpoint-url={url}"]), capsys.readouterr().out

    return run


def user(server, name, resource):
    keys = {"key": ACCESS_KEY, "secret": SECRET}
    with closing(service_clients.client_of("iam", server.url, "query", **keys)) as iam:
        iam.create_user(UserName=name)
        policy = document(allow("dynamodb:*", resource))
        iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=policy)
        made = iam.create_access_key(UserName=name)["AccessKey"]
    return closing(boto3_client(server.url, made["AccessKeyId"], made["SecretAccessKey"]))


def test_a_scan_throttles_a_shop(start_stator, tmp_path, stator):
    (keys := tmp_path / "keys").write_text(f"{ACCESS_KEY} {SECRET}\n")
    keys.chmod(0o600)
    server = start_stator("--zones=3", "--enforce-capacity", f"--access-keys={keys}")
    url, music = server.url, {"TableName": "Music"}
    with closing(boto3_client(url)) as admin:
        body = create_body(
            AttributeDefinitions=attributes(pk="S", a="S"),
            GlobalSecondaryIndexes=[index("by-a", "a")],
            OnDemandThroughput={"MaxReadRequestUnits": 1},
        )
        arn = admin.create_table(**body)["TableDescription"]["TableArn"]
        wait_until_active(admin, "Music")
        for key in "abc":
            admin.put_item(**music, Item={"pk": {"S": key}, "text": {"S": "x" * 300_000}})
    with user(server, "report", arn) as report, user(server, "shop", arn) as shop:
        with suppress(ClientError):
            for _ in range(10):  # It finds nothing, and pays for all.
                page = report.scan(**music, FilterExpression="attribute_exists(absent)")
                assert page["Items"] == [] and "ConsumedCapacity" not in page
        for _ in range(60):
            with suppress(ClientError):
                shop.get_item(**music, Key={"pk": {"S": "none"}})
        with pytest.raises(ClientError, match="AccessDenied"):
            shop.scan(**music, IndexName="by-a")
        with pytest.raises(ClientError, match="ValidationException"):
            shop.delete_item(**music, Key={"wrong": {"S": "a"}})
        with closing(boto3_client(url, ACCESS_KEY, "old")) as old, pytest.raises(ClientError):
            old.list_tables()

        told = json.loads(stator(url, "callers", "--json", "--top=30")[1])["Callers"]
        rows = {
            (row.get("Principal", "").rpartition("/")[2], row["Operation"]): row for row in told
        }
        reads = [name for name in rows if name[1] != "PutItem"]
        assert reads[0] == ("report", "Scan") and rows[reads[0]]["Units"] >= 110
        assert rows["shop", "GetItem"]["Throttled"] > 30
        assert rows[ACCESS_KEY, "PutItem"]["Units"] == 3 * 293
        assert rows["shop", "DeleteItem"]["ErrorCounts"] == {"ValidationException": 1}
        stranger = rows["", "ListTables"]
        assert (
            stranger["Address"] == "127.0.0.1"
            and "InvalidSignatureException" in stranger["ErrorCounts"]
        )

        (question,) = (
            line for line in stator(url, "callers", "Music")[1].splitlines() if "explain" in line
        )
        assert stator(url, *shlex.split(question)[1:])[1].startswith("Refused: ")

        wait_for(lambda: "PROBLEM: TableThrottled" in stator(url, "status")[1], "the counts")
        code, text = stator(url, "status")
        assert code == 1 and "- GetItem on Music: " in text

        shop.delete_table(**music)
    assert "user/shop from 127.0.0.1" in server.written


def test_a_node_that_was_down_leaves_a_trace_and_is_not_said_to_lead(tmp_path, stator):
    pods = Pods(tmp_path)
    try:
        nodes = [pods.start_node(zone) for zone in ZONES]
        supervisor, gateway = pods.start_supervisor(), pods.start_gateway()
        with closing(client_of(gateway)) as client:
            create_music(client)
            for number in range(8):
                client.create_table(**create_body() | {"TableName": f"table-{number}"})
        wait_for(lambda: stator(gateway.url, "status")[0] == 0, "a whole pool")
        assert "NodeSilent" not in stator(gateway.url, "status")[1]
        listed = json.loads(stator(gateway.url, "cluster", "status", "--output=json")[1])
        node_id = listed["nodes"][1]["node_id"][:8]

        before = len(supervisor.written)
        nodes[1].kill()
        wait_for(lambda: "does not answer" in supervisor.written[before:], "the log")
        wait_for(
            lambda: "PROBLEM: ReplicasLacking" in stator(gateway.url, "status")[1], "elections"
        )
        assert f"to {node_id}" not in supervisor.written[before:]
        nodes[1].start()

        def trace():
            code, text = stator(gateway.url, "status")
            return code == 0 and f"NodeSilent: node {node_id} in {ZONES[1]}" in text

        wait_for(trace, "a well pool that remembers", 60)
        wait_for(lambda: "answers again" in supervisor.written, "the log")
    finally:
        pods.end()
