"""A cluster's format level rises only when it is asked to, and then reaches every node."""

import asyncio

from stator_node.engine.cluster_client.view import SUPPORTED_LEVEL
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.supervisor.cluster_level import RETRY_SECONDS, first_level
from stator_node.interfaces import StorageFailed
from support.engine.upgraded_cluster import at_first_level, old_gateway, stored_levels
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_new_cluster_begins_at_the_newest_level():
    async with at_first_level(is_new=True) as cluster:
        await cluster.until(lambda: stored_levels(cluster) == [4, 4, 4])


@in_virtual_time
async def test_a_process_holds_back_only_the_levels_that_it_does_not_support():
    async with at_first_level() as cluster:
        with old_gateway(cluster.pods[0], level=2):
            await asyncio.sleep(1)
            assert await cluster.supervisor.level.obstacles(2) == []
            (named,) = await cluster.supervisor.level.obstacles(3)
            assert "old-gateway runs an older release, which supports format level 2" in named
            assert first_level(cluster.view) == 2


@in_virtual_time
async def test_an_upgraded_cluster_keeps_its_level_until_it_is_raised():
    async with at_first_level() as cluster:
        await cluster.create_table()
        level = cluster.supervisor.level
        assert (level.number, stored_levels(cluster)) == (1, [1, 1, 1])
        assert await level.obstacles(2) == []

        await level.raise_to(2)

        assert (level.number, stored_levels(cluster)) == (2, [2, 2, 2])
        await cluster.until(lambda: cluster.links.format_level == 2)  # as a gateway learns it


@in_virtual_time
async def test_an_old_gateway_an_old_node_and_a_silent_node_are_named():
    async with at_first_level() as cluster:
        new, old, lost = cluster.pods
        del old.node.requests.reported[SUPPORTED_LEVEL]
        with old_gateway(new):
            await asyncio.sleep(1)
            await lost.kill()
            named = await cluster.supervisor.level.obstacles(2)
            assert first_level(cluster.view) == 1
        assert named[0].startswith("node n1 in z1") and "older release" in named[0]
        assert named[1].startswith("old-gateway runs an older release")
        assert named[2].startswith("node n2 in z2") and "does not answer" in named[2]

        cluster.supervisor.membership.give_up(lost.node_id)
        await asyncio.sleep(1)
        assert await cluster.supervisor.level.obstacles(2) == named[:1]


@in_virtual_time
async def test_a_successor_finishes_what_no_node_has_heard_of():
    async with at_first_level() as cluster:
        for pod in cluster.pods:
            await pod.kill()
        await cluster.supervisor.level.raise_to(2)
        await cluster.begin_supervisor_anew()
        assert stored_levels(cluster) == [1, 1, 1]
        for pod in cluster.pods:
            await pod.start()
        await asyncio.sleep(RETRY_SECONDS)
        await cluster.until(lambda: stored_levels(cluster) == [2, 2, 2])


@in_virtual_time
async def test_a_node_whose_disk_refuses_is_named_and_asked_again(caplog):
    failures = [StorageFailed("No space left on device")]

    def write(_):
        if failures:
            raise failures.pop()

    cluster = at_first_level()
    cluster.pods[0].level = StoredLevel(1, write)
    async with cluster:
        await cluster.view.poll()
        await cluster.supervisor.level.raise_to(2)
        assert stored_levels(cluster) == [1, 2, 2]
        assert "node n0 has not stored the format level" in caplog.text
        await asyncio.sleep(RETRY_SECONDS + 1)
        assert stored_levels(cluster) == [2, 2, 2]
