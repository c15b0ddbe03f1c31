"""Two zones are lost, and `kubectl stator recover` goes on from the third."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from gateways import TABLE, create_table
from operators import OperatorProcess, define_resources
from pools import LIFE_SECONDS, ZONES, Pool
from stator_operator import naming
from support.blackbox import surely, wait_for

ITEMS = 40

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(700, func_only=True)]


@pytest.fixture
def pool(own_cluster, stator_image, tmp_path):
    kubectl = own_cluster.kubectl
    define_resources(kubectl)
    with (
        kubectl.namespace("lost-quorum") as namespace,
        OperatorProcess(kubectl, namespace, tmp_path, stator_image) as operator,
    ):
        made = Pool(own_cluster, namespace)
        made.make()
        made.wait_until_well()
        yield made
        print(operator.says()[-3_000:], kubectl("get", "pods", "--output=wide", made.own))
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


def test_the_pool_serves_from_one_zone_and_gets_its_three_copies_back_by_itself(pool):
    with pool.client() as client:
        create_table(client)
    put(pool, "before")
    assert "can still reach a majority" in plugin(pool, "recover", code=1)
    (gateway,) = pool.of_component(naming.GATEWAY).values()
    lost = [each for each in pool.cluster.nodes if each.name != gateway["spec"]["nodeName"]]
    claims = set(pool.uids("pvc").values())

    try:
        for machine in lost:
            machine.cut()
        shown = lambda: re.search(r"(?s)(.*)--confirm (\w+)", plugin(pool, "recover", code=1))
        plan, plan_id = wait_for(shown, "a plan", 90).groups()
        assert all(pool.pod(each.zone) in plan for each in lost) and "stator:system" in plan
        plugin(pool, "recover", f"--confirm={plan_id}")
        put(pool, "after")
    finally:
        for machine in lost:
            machine.mend()

    new_claims = lambda: set(pool.uids("pvc").values()) - claims
    wait_for(lambda: len(new_claims()) == 2 or None, "two new volumes", LIFE_SECONDS)
    for machine in lost:
        pool.wait_until_ready(pool.pod(machine.zone))
    pool.wait_until_well()
    with pool.client() as client:
        assert surely(client.scan, TableName=TABLE, ConsistentRead=True)["Count"] == 2
    assert f"Quorum recovery {plan_id}" in plugin(pool, "status")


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
    shown = lambda: re.search(r"--confirm (\w+)", plugin(pool, "recover", code=1))
    plugin(pool, "recover", f"--confirm={wait_for(shown, 'a plan', LIFE_SECONDS)[1]}")
    pool.wait_until_well()
    with pool.client() as client:
        assert surely(client.scan, TableName=TABLE, ConsistentRead=True)["Count"] == ITEMS
    assert incarnation_of(pool) == born
