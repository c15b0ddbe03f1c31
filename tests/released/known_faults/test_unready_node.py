"""The nodes that 0.4.0 kept unready (`unready_node.py`) become ready, without the deleted key."""

import pytest

from released import story
from released.deployments import Pool, nobody_at
from released.known_faults.unready_node import GONE, KEPT
from released.releases import FIFTH, unpack

DAY = 24 * story.HOUR


def wait_until_ready(pool):
    nodes = pool.pods.nodes.values()
    story.wait_until(lambda: all(it.health("/ready") == 200 for it in nodes), "ready nodes")


@pytest.mark.long
def test_the_nodes_become_ready_and_the_table_goes(tmp_path):
    expected = unpack(FIFTH, "unready-node", tmp_path)
    with nobody_at(expected["ports"]), Pool(tmp_path, expected["now"]) as pool:
        pool.start(None, *pool.key_flags())

        wait_until_ready(pool)
        story.wait_until(pool.pods.is_whole, "no partition lacks a copy")
        assert story.items(pool.server, KEPT) == expected["items"]

        pool.calendar.advance(2 * DAY)
        story.wait_until(lambda: not pool.steering.partitions(GONE), "its partition is removed")
        pool.settle()
        pool.stop()
