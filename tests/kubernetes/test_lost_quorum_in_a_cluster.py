"""Two zones are lost, and `kubectl stator recover` copies the pool from the third."""

import json
import os
import re
import shutil
import subprocess
import sys

import pytest

from gateways import TABLE, create_table
from operators import OperatorProcess, define_resources
from pools import LIFE_SECONDS, POOL, ZONES, Pool
from resource_changes import an_object
from stator_operator import naming
from support.blackbox import surely, wait_for

ITEMS = 40
TABLE_SPEC = {
    "tableName": TABLE,
    "pool": POOL,
    "attributeDefinitions": [{"attributeName": "pk", "attributeType": "S"}],
    "keySchema": [{"attributeName": "pk", "keyType": "HASH"}],
}

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(900, func_only=True)]


@pytest.fixture
def operator(own_cluster, stator_image, tmp_path):
    kubectl = own_cluster.kubectl
    define_resources(kubectl)
    with (
        kubectl.namespace("lost-quorum") as namespace,
        OperatorProcess(kubectl, namespace, tmp_path, stator_image) as running,
    ):
        yield running


@pytest.fixture
def pool(own_cluster, operator):
    made = Pool(own_cluster, operator.namespace)
    made.make()
    made.wait_until_well()
    yield made
    print(operator.says()[-3_000:], made.kubectl("get", "pods,pvc", "--output=wide", made.own))
    print(made.kubectl.get("storagepool", made.name, made.own)["status"]["conditions"])
    made.remove()


def plugin(pool, *words, code=0):
    kubectl = {"KUBECTL": str(pool.kubectl.program), "KUBECONFIG": str(pool.kubectl.kubeconfig)}
    done = subprocess.run(
        [sys.executable, "-m", "stator_node.cli.kubectl", *words, pool.own],
        env=os.environ | kubectl,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    print(printed := done.stdout + done.stderr)
    assert done.returncode == code
    return printed


def put(pool, key):
    with pool.client() as client:
        surely(client.put_item, TableName=TABLE, Item={"pk": {"S": key}})


def plan_of(pool):
    """Return the plan's text and its id, once the survivors have noticed the loss."""
    shown = lambda: re.search(r"(?s)(.*)--confirm (\w+)", plugin(pool, "recover", code=1))
    return wait_for(shown, "a plan", LIFE_SECONDS).groups()


def wait_until_claims(pool, is_so, what):
    wait_for(lambda: is_so(set(pool.uids("pvc").values())) or None, what, LIFE_SECONDS)


def count(pool):
    with pool.client() as client:
        return surely(client.scan, TableName=TABLE, ConsistentRead=True)["Count"]


def test_the_pool_is_copied_in_one_zone_and_keeps_its_old_claims_until_that_is_accepted(
    pool, operator
):
    pool.kubectl.apply(an_object("Table", TABLE_SPEC, "history"), namespace=pool.namespace)
    table_of = lambda: pool.kubectl.get("table", "history", pool.own)["status"]
    pool.kubectl.wait("condition=Ready", "table", "history", pool.own)
    put(pool, "before")
    plugin(pool, "recover", code=1)
    (gateway,) = pool.of_component(naming.GATEWAY).values()
    survivor = next(node for node in pool.cluster.nodes if node.name != gateway["spec"]["nodeName"])
    lost = [node for node in pool.cluster.nodes if node is not survivor]
    claims, table_id = set(pool.uids("pvc").values()), table_of()["tableId"]

    try:
        for machine in lost:
            machine.cut()
        plan, plan_id = plan_of(pool)
        assert all(pool.pod(machine.zone) in plan for machine in lost)
        status = json.loads(plugin(pool, "recover", f"--confirm={plan_id}", "--output=json"))
        assert (status["Scope"], status["State"]) == ("POOL", "COPYING")
        wait_until_claims(pool, lambda uids: uids > claims, "new claims")
        plugin(pool, "recover", f"--cancel={plan_id}")
        wait_until_claims(pool, lambda uids: uids == claims, "only the old claims")

        _, plan_id = plan_of(pool)
        plugin(pool, "recover", f"--confirm={plan_id}", "--output=json")
        operator.kill()
        operator.start()
        plugin(pool, "recover", f"--confirm={plan_id}")
        pool.wait_until("Recovering", reason="AcceptanceAwaited")
        put(pool, "after")
        assert count(pool) == 2 and set(pool.uids("pvc").values()) > claims
    finally:
        for machine in lost:
            machine.mend()

    pool.wait_until_well()
    wait_for(lambda: table_of()["tableId"] != table_id or None, "the Table follows", LIFE_SECONDS)
    pool.kubectl.wait("condition=Ready", "table", "history", pool.own)
    assert f"--accept {plan_id}" in plugin(pool, "status")
    assert set(pool.uids("pvc").values()) > claims

    plugin(pool, "recover", f"--accept={plan_id}")
    wait_until_claims(pool, claims.isdisjoint, "only the new claims")
    pool.wait_until_well()
    assert count(pool) == 2 and len(pool.storage("pods")) == len(ZONES)


def incarnation_of(pool):
    return pool.kubectl.get("storagepool", pool.name, pool.own)["status"]["incarnation"]


def set_aside(volume):
    """Put an empty directory in a volume's place, and return where its files are."""
    status, aside = volume.stat(), volume.rename(volume.with_name(f"aside-{volume.name}"))
    volume.mkdir()
    shutil.copymode(aside, volume)
    os.chown(volume, status.st_uid, status.st_gid)
    return aside


def test_three_empty_pods_begin_no_pool_and_the_survivor_that_comes_last_keeps_its_items(pool):
    with pool.client() as client:
        create_table(client)
        for number in range(ITEMS):
            surely(client.put_item, TableName=TABLE, Item={"pk": {"S": str(number)}})
    pool.wait_until_well()
    born, survivor = incarnation_of(pool), pool.pod(ZONES[-1])
    pool.change(suspend=True)
    wait_for(lambda: pool.kubectl.items("pods", pool.own) == [] or None, "no pods", LIFE_SECONDS)
    volumes = {
        name.removeprefix("data-"): pool.cluster.folder / "volumes" / claim["spec"]["volumeName"]
        for name, claim in pool.storage("pvc").items()
    }
    aside = {pod: set_aside(volume) for pod, volume in volumes.items()}

    pool.change(suspend=False)
    pool.wait_until("Accepted", "False", "VolumesLost")

    volumes[survivor].rename(volumes[survivor].with_name(f"empty-{volumes[survivor].name}"))
    aside[survivor].rename(volumes[survivor])
    pool.kubectl("delete", "pod", survivor, pool.own)  # Its successor mounts the path anew.
    claims, (_, plan_id) = set(pool.uids("pvc").values()), plan_of(pool)
    plugin(pool, "recover", f"--confirm={plan_id}")
    plugin(pool, "recover", f"--accept={plan_id}")
    wait_until_claims(pool, claims.isdisjoint, "only the new claims")
    pool.wait_until_well()
    assert count(pool) == ITEMS
    assert incarnation_of(pool).endswith(f"+{born}")
