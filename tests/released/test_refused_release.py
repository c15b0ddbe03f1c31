"""Processes of protocol 1 and today's refuse each other, say what to do, and harm nothing."""

import time

import pytest

from cluster.separate import ZONES, Pods, client_of, create_music, has, put
from released import releases
from support.blackbox import surely, wait_for

REMEDY = "stop all processes of the cluster, and start the newer release in their place"
CALLED_BY_TODAYS = "refused: protocol version '2 (if it is refused, " + REMEDY
CALLED_BY_RELEASE = "refused: a process of protocol 1 cannot join one of protocol 2; " + REMEDY


def wait_until_logged(process, words):
    wait_for(lambda: words in process.written or None, words)


@pytest.fixture
def pods(tmp_path):
    started = Pods(tmp_path)
    yield started
    started.end()


@pytest.mark.long
def test_both_sides_log_the_remedy_once_and_it_works(pods):
    pods.environment, pods.needs_birth = releases.environment(releases.SIXTH), False
    old_node, *_ = [pods.start_node(zone, awaited="/started") for zone in ZONES]
    pods.start_supervisor()
    client = client_of(pods.start_gateway())
    create_music(client)
    put(client, "before")

    pods.environment = {}
    gateway = pods.start_gateway(awaited="/alive")  # It calls, and nobody calls it.
    for process in (gateway, old_node):
        wait_until_logged(process, CALLED_BY_TODAYS)
    time.sleep(1)
    assert gateway.health("/ready") != 200
    pods.nodes[ZONES[2]].kill()
    node = pods.start_node(ZONES[2], awaited="/started")
    wait_until_logged(node, CALLED_BY_RELEASE)
    wait_until_logged(old_node, CALLED_BY_RELEASE)

    time.sleep(3)  # Each side has tried again by now.
    assert node.written.count(CALLED_BY_RELEASE) == 1
    assert gateway.written.count(CALLED_BY_TODAYS) <= len(ZONES) + 1  # and the supervisor
    surely(client.put_item, TableName="Music", Item={"pk": {"S": "meanwhile"}})

    pods.end()
    for zone in ZONES:
        pods.start_node(zone, awaited="/started")
    pods.start_supervisor()
    client = client_of(pods.start_gateway())
    assert has(client, "before") and has(client, "meanwhile")
