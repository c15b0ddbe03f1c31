"""A cluster's format level rises only when it is asked to, and then reaches every node."""

import asyncio

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import SUPPORTED_LEVEL
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.supervisor.cluster_level import RETRY_SECONDS, first_level
from stator_node.engine.transport.links import NOT_SENT
from stator_node.interfaces import StorageFailed
from support.engine.upgraded_cluster import old_gateway, stored_levels, upgraded
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_new_cluster_begins_at_the_newest_level(monkeypatch):
    async with upgraded(monkeypatch, is_new=True) as cluster:
        await cluster.until(lambda: stored_levels(cluster) == [6, 6, 6])


@in_virtual_time
async def test_a_process_holds_back_only_the_levels_that_it_does_not_support(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        with old_gateway(cluster.pods[0], level=5):
            await asyncio.sleep(1)
            assert await cluster.supervisor.level.obstacles(5) == []
            (named,) = await cluster.supervisor.level.obstacles(6)
            assert "old-gateway runs an older release, which supports format level 5" in named
            assert first_level(cluster.view) == 5


@in_virtual_time
async def test_an_upgraded_cluster_keeps_its_level_until_it_is_raised(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        await cluster.create_table()
        level = cluster.supervisor.level
        assert (level.number, stored_levels(cluster)) == (4, [4, 4, 4])
        assert await level.obstacles(5) == []

        await level.raise_to(5)

        assert (level.number, stored_levels(cluster)) == (5, [5, 5, 5])
        await cluster.until(lambda: cluster.links.format_level == 5)  # as a gateway learns it


@in_virtual_time
async def test_an_old_gateway_an_old_node_and_a_silent_node_are_named(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        new, old, lost = cluster.pods
        old.node.requests.reported[SUPPORTED_LEVEL] = lambda: 4
        with old_gateway(new):
            await asyncio.sleep(1)
            await lost.kill()
            named = await cluster.supervisor.level.obstacles(5)
            assert first_level(cluster.view) == 4
        assert named[0].startswith("node n1 in z1") and "older release" in named[0]
        assert named[1].startswith("old-gateway runs an older release")
        assert named[2].startswith("node n2 in z2") and "does not answer" in named[2]

        cluster.supervisor.membership.give_up(lost.node_id)
        await asyncio.sleep(1)
        assert await cluster.supervisor.level.obstacles(5) == named[:1]


@in_virtual_time
async def test_a_successor_finishes_what_no_node_has_heard_of(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        ask = cluster.links.ask

        def lose_raises(*asked):
            if asked[2] is OperationCode.RAISE_FORMAT_LEVEL:
                return asked[6](*NOT_SENT)
            return ask(*asked)

        with monkeypatch.context() as losing:
            losing.setattr(cluster.links, "ask", lose_raises)
            await cluster.supervisor.level.raise_to(5)
            await cluster.begin_supervisor_anew()
            assert stored_levels(cluster) == [4, 4, 4]
        await asyncio.sleep(RETRY_SECONDS)
        await cluster.until(lambda: stored_levels(cluster) == [5, 5, 5])


@in_virtual_time
async def test_a_node_whose_disk_refuses_is_named_and_asked_again(monkeypatch, caplog):
    failures = [StorageFailed("No space left on device")]

    def write(_):
        if failures:
            raise failures.pop()

    cluster = upgraded(monkeypatch)
    cluster.pods[0].level = StoredLevel(4, write)
    async with cluster:
        await cluster.view.poll()
        await cluster.supervisor.level.raise_to(5)
        assert stored_levels(cluster) == [4, 5, 5]
        assert "node n0 has not stored the format level" in caplog.text
        await asyncio.sleep(RETRY_SECONDS + 1)
        assert stored_levels(cluster) == [5, 5, 5]
