"""Requests grow with busy nodes, and the store alone stays within five seconds of the writes."""

import asyncio
import itertools
from types import SimpleNamespace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions.changes import split_body
from stator_core.features.backups.archive.schedule import BUNDLE_SECONDS
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.settings import Settings
from stator_core.sdk_metrics import page
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.cluster import BUNDLES
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.writing.archivers import Archivers
from stator_node.memory import MemoryItemStore
from support.archived_table import ArchivedTable
from support.memory_store import MemoryBucket, requests_to
from support.scripted_links import LoopClock
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time, run

PARTITIONS, ROUNDS = 9, 5
SLOW = Settings(election_timeout=2_000, heartbeat_interval=500, clock_drift_max=100)


async def spread(cluster):
    """Music in even partitions that all nodes lead, and an idle table."""
    for name in ("Music", "Idle"):
        await cluster.create_table(name)
    ids = range(100 + PARTITIONS - 1, 100, -1)
    for child in ids:
        body = split_body((child - 100) * 2**64 // PARTITIONS, child)
        cluster.leader().partitions[1].propose_change(EntryKind.SPLIT, body)
        await cluster.until(lambda child=child: cluster.has_leader(child))
    for child, pod in zip(ids, itertools.cycle(cluster.pods)):
        leader = cluster.leader(child)
        if leader is not pod:
            to = {"node_id": pod.node_id}
            await cluster.ask(leader.node_id, child, OperationCode.TRANSFER_LEADER, to)
    await asyncio.sleep(2)
    assert len({cluster.leader(child).node_id for child in ids}) == 3
    for table in tuple(cluster.catalog.tables.values()):
        await cluster.archive_manager.set_recovery(table, 35)
    await asyncio.sleep(6)
    it, unwatched = ArchivedTable(cluster), MemoryBucket()
    unwatched.objects, unwatched.page_names = it.archive.objects, 1000
    it.reader = Reader(unwatched)
    return it


async def worst_lag(it, keys_of):
    """Writes every two seconds. In seconds, of the window as it is told and as it is stored."""
    lines, lag = (await it.reader.timelines())[0], 0
    for step in range(4 * ROUNDS):
        due = asyncio.get_running_loop().time() + 0.5
        if step % 4 == 0:
            await it.put(keys_of(step), str(step))
        windows = [it.window, *[await it.reader.window(each) for each in lines if step >= 10]]
        lag = max(lag, *(it.now() - each.latest for each in windows))
        await asyncio.sleep(due - asyncio.get_running_loop().time())
    return lag / stamp_at(1000)


def all_keys(_step):
    return [f"key-{number}" for number in range(3 * PARTITIONS)]


@pytest.mark.long
def test_a_round_takes_one_request_for_each_busy_node():
    async def story():
        async with SmallCluster(settings=SLOW) as cluster:
            it = await spread(cluster)
            requests = requests_to(it.archive)
            for keys_of, busy in ((lambda step: [f"key-{step}"], 2), (all_keys, 3)):
                requests.clear()
                assert await worst_lag(it, keys_of) < 5
                assert ROUNDS - 1 <= len(requests) <= busy * ROUNDS + 1
                assert all(name.startswith(("bundles/", "claims/")) for _, name in requests)
            requests.clear()
            await cluster.archive_manager.compaction.compact()
            assert sum("/changes/" in name for _, name in requests) in (PARTITIONS - 1, PARTITIONS)
            await it.check_history()

    run(story())


@pytest.mark.long
def test_a_store_that_fails_or_stalls_one_request_in_ten_delays_little():
    async def story():
        numbers = itertools.count()

        async def trouble(_verb, _name):
            if (number := next(numbers)) % 10 == 0:
                await asyncio.sleep(60 if number % 20 else 0)
                raise StoreFailed("503")

        async with SmallCluster(settings=SLOW) as cluster:
            it = await spread(cluster)
            it.archive.before = it.archive.after = trouble
            assert await worst_lag(it, all_keys) < 6
            it.reader, it.history = Reader(it.archive), it.history[-1:]
            await it.check_history()

    run(story())


@pytest.mark.long
def test_beside_a_node_of_a_release_segments_alone_have_every_moment():
    async def story():
        async with SmallCluster(settings=SLOW) as cluster:
            it = await spread(cluster)
            await it.put("ab", "in bundles")
            await asyncio.sleep(3)
            del cluster.pods[0].node.requests.reported[BUNDLES]
            await asyncio.sleep(2)
            await it.put("c", "beside it")
            it.reader = Reader(it.archive, by_watermarks=False)
            await it.check_history()

    run(story())


@in_virtual_time
async def test_an_archiver_gets_one_turn_at_a_time_and_none_without_work():
    turns, looks = [], []

    def archiver(name, has_work):
        return SimpleNamespace(
            feed=SimpleNamespace(timeline=f"owner/{name}", is_led=lambda: True),
            is_busy=False,
            waiting_bytes=7,
            lag_seconds=float,
            has_work=lambda: looks.append(name) or has_work,
            take_turn=lambda _: turns.append(name) or asyncio.sleep(60),
        )

    archivers = Archivers(
        MemoryBucket(), MemoryItemStore(), lambda _: asyncio.sleep(0), LoopClock(), int
    )
    archivers._running |= {1: archiver("slow", True), 2: archiver("idle", False)}
    archivers._begin_within(0)
    await asyncio.sleep(5 * BUNDLE_SECONDS)

    assert turns == ["slow"] and 1 < looks.count("idle") <= 6
    assert "stator_archive_waiting_bytes 14" in page(archivers.families())
    archivers.tasks.cancel()
