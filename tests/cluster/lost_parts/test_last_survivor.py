"""Two nodes and the supervisor lose their directories. The third keeps its items."""

import shutil
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from cluster import separate
from cluster.recoveries import PodsWithSpares, Recover, stator
from cluster.zoned_pool import together
from support.blackbox import surely, wait_for

ITEMS = 40
LEADS = "Stator supervisor is ready"
*LOST, SURVIVOR = separate.ZONES

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(300)]


@pytest.fixture
def pods(tmp_path):
    """Nothing runs, and only the survivor's directory is left."""
    made = PodsWithSpares(tmp_path)
    try:
        for zone in separate.ZONES:
            made.start_node(zone)
        made.start_supervisor()
        client = separate.client_of(made.start_gateway())
        separate.create_music(client)
        for number in range(ITEMS):
            surely(separate.put, client, str(number))
        wait_for(lambda: made.is_whole() or None, "every replica has every item")
        made.end()
        for name in (*LOST, "steering"):
            (tmp_path / name).rename(tmp_path / f"lost-{name}")
        yield made
    finally:
        made.end()


def init(pods, code=0):
    flags = f"--cluster-id={separate.CLUSTER_ID}", pods.node_seeds
    return stator("cluster", "init", *flags, code=code)


def wait_until_it_says(process, words):
    wait_for(lambda: words in process.written or None, words, 60)


def count(gateway):
    return surely(separate.client_of(gateway).scan, TableName="Music", ConsistentRead=True)["Count"]


def recover_and_count(pods):
    gateway = pods.start_gateway(awaited="/started")
    pods.recover(Recover(f"--endpoint-url={gateway.url}"), gateway)
    return count(gateway)


def test_a_lone_node_is_recovered_without_gateway_and_store_and_lost_nodes_stay_out(pods, tmp_path):
    pods.start_node(SURVIVOR, awaited="/started")
    pods.start_supervisor(awaited="/started")
    recover = Recover(*pods.without_gateway)

    status = pods.recover(recover)

    gateway = pods.start_gateway()
    surely(separate.put, separate.client_of(gateway), "after")
    for zone in LOST:  # Together they are a majority of the old pool.
        (tmp_path / f"lost-{zone}").rename(tmp_path / zone)
    for node in together(lambda zone: pods.start_node(zone, awaited="/started"), LOST):
        wait_until_it_says(node, "VolumeSealed")
    assert count(gateway) == count(pods.start_gateway()) == ITEMS + 1
    recover(f"--accept={status['PlanId']}")
    for zone in separate.ZONES:
        pods.nodes[zone].kill()
    assert count(gateway) == ITEMS + 1
    wait_for(lambda: pods.is_whole() or None, "three copies")


def test_no_pool_is_born_beside_a_survivor_that_starts_first(pods):
    for zone in (SURVIVOR, *LOST):
        pods.start_node(zone, awaited="/started")
    pods.start_supervisor(awaited="/started")

    assert "run `stator recover`" in init(pods, code=1)
    assert recover_and_count(pods) == ITEMS


def test_three_empty_nodes_wait_for_a_survivor_that_starts_last(pods, tmp_path):
    (tmp_path / SURVIVOR).rename(tmp_path / "aside")
    for zone in separate.ZONES:
        pods.start_node(zone)
    supervisor = pods.start_supervisor(awaited="/started")
    wait_until_it_says(supervisor, "no storage node that answers belongs to a pool")

    pods.nodes[SURVIVOR].kill()
    shutil.rmtree(tmp_path / SURVIVOR)
    (tmp_path / "aside").rename(tmp_path / SURVIVOR)
    pods.start_node(SURVIVOR, awaited="/started")

    assert LEADS not in supervisor.written
    assert recover_and_count(pods) == ITEMS


def test_a_pool_that_was_born_meanwhile_leaves_the_survivor_alone(pods, tmp_path):
    (tmp_path / SURVIVOR).rename(tmp_path / "aside")
    for zone in separate.ZONES:
        pods.start_node(zone)
    init(pods)
    supervisor = pods.start_supervisor()
    client = separate.client_of(pods.start_gateway())
    separate.create_music(client)  # It has the identifiers of the survivor's table.

    pods.nodes[SURVIVOR].kill()
    shutil.rmtree(tmp_path / SURVIVOR)
    (tmp_path / "aside").rename(tmp_path / SURVIVOR)
    survivor = pods.start_node(SURVIVOR, awaited="/started")
    for process in (supervisor, survivor):
        wait_until_it_says(process, "these are two pools, and each is left alone")
    wait_until_it_says(survivor, "VolumeSuperseded")
    with pytest.raises(HTTPError) as unready:
        urlopen(f"http://127.0.0.1:{survivor.health_port}/ready")
    with unready.value as answer:
        assert b"VolumeSuperseded" in answer.read()
    surely(separate.put, client, "of the new pool")
    later = separate.client_of(pods.start_gateway())
    assert surely(later.scan, TableName="Music", ConsistentRead=True)["Count"] == 1

    pods.end()
    for zone in LOST:
        shutil.rmtree(tmp_path / zone)
    for zone in separate.ZONES:
        pods.start_node(zone, awaited="/started")
    pods.start_supervisor(awaited="/started")  # Its directory is a copy of the other pool's.
    assert recover_and_count(pods) == ITEMS


def test_a_running_gateway_and_supervisor_end_when_a_later_pool_is_born(pods, tmp_path):
    survivor = pods.start_node(SURVIVOR, awaited="/started")
    running = pods.start_supervisor(awaited="/started"), pods.start_gateway(awaited="/started")
    wait_until_it_says(running[0], "the system partition has no leader")
    survivor.kill()
    shutil.rmtree(tmp_path / SURVIVOR)
    for zone in separate.ZONES:
        pods.start_node(zone)

    init(pods)

    for process in running:
        wait_until_it_says(process, "a pool of a later incarnation answers")
        assert process.process.wait(30) == 1
    pods.start_supervisor()
    assert separate.client_of(pods.start_gateway()).list_tables()["TableNames"] == []
