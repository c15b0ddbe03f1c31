"""Requests grow with busy nodes, and the store alone stays within five seconds of the writes."""

import asyncio
import itertools
import random
from types import SimpleNamespace

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions.changes import split_body
from stator_core.features.backups.archive import bundles
from stator_core.features.backups.archive.bundles import Part
from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management.interval import Interval
from stator_node.features.backups.archive.partitions import CheckpointRequest, Progress
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.writing import archivers as archivers_module
from stator_node.features.backups.archive.writing.archivers import (
    ALONE_SECONDS,
    BEGIN_SECONDS,
    Archivers,
)
from stator_node.memory import MemoryItemStore
from support.backups.archived_table import ArchivedTable
from support.backups.memory_store import MemoryBucket, at_once, requests_to
from support.backups.scripted_archive import LINE, cover
from support.engine.scripted_links import LoopClock
from support.monitoring.sdk_page import page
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
@in_virtual_time
async def test_five_seconds_take_one_bundle_of_a_node_and_one_checkpoint_of_a_busy_partition():
    async with SmallCluster(settings=SLOW) as cluster:
        cluster.archive_manager.shared.interval = Interval(5)
        it = await spread(cluster)
        await it.put("a", "begins the rounds")
        await asyncio.sleep(3)
        requests = requests_to(it.archive)
        assert await worst_lag(it, all_keys) <= 5
        for _ in range(2):  # In ten seconds alone, the count depends on the nodes' phases.
            await worst_lag(it, all_keys)
        assert sum(name.startswith("bundles/") for _, name in requests) <= 3 * (3 * 2 + 1)

        log = cluster.leader(2).partitions[2].log
        before, item = log.applied, {"pk": {"S": "a"}, "sk": {"S": "1"}}
        for _ in range(100):
            await cluster.execute(
                "PutItem", TableName="Idle", Item=item | {"at": {"N": str(it.now())}}
            )
            await asyncio.sleep(0.1)
        # Music is idle now, so this node carries its covers, and writes a bundle more.
        assert 100 + 2 <= log.applied - before <= 100 + 4


@pytest.mark.long
@in_virtual_time
async def test_partitions_that_are_idle_now_and_then_hold_no_write_back_beyond_five_seconds():
    async with SmallCluster(settings=SLOW) as cluster:
        cluster.archive_manager.shared.interval = Interval(5)
        it, chance, written = await spread(cluster), random.Random(1), []
        lines, requests = (await it.reader.timelines())[0], requests_to(it.archive)
        began = it.now()
        for step in range(60):
            await it.put([chance.choice(all_keys(step))], str(step))
            written.append(it.now())
            await asyncio.sleep(0.4)
            instant = min([(await it.reader.window(each)).latest for each in lines])
            assert all(each <= instant for each in written if it.now() - each > stamp_at(5_000))
        seconds = (it.now() - began) / stamp_at(1_000)
        assert sum(name.startswith("bundles/") for _, name in requests) <= 3 * (seconds / 4 + 1)


@pytest.mark.long
def test_a_store_that_fails_or_stalls_one_request_in_ten_delays_little():
    async def story():
        numbers = itertools.count()

        async def trouble(_verb, name):
            # A failed claim delays nothing, but is rightly shown as trouble.
            if (number := next(numbers)) % 10 == 0 and not name.startswith("claims/"):
                await asyncio.sleep(60 if number % 20 else 0)
                raise StoreFailed("503")

        async with SmallCluster(settings=SLOW) as cluster:
            it = await spread(cluster)
            it.archive.before = it.archive.after = trouble
            assert await worst_lag(it, all_keys) < 6
            it.archive.before = it.archive.after = at_once
            it.reader, it.history = Reader(it.archive), it.history[-1:]
            await it.check_history()

    run(story())


@in_virtual_time
async def test_an_archiver_gets_one_turn_at_a_time_and_none_without_work():
    turns, looks = [], []

    def archiver(name, has_work):
        return SimpleNamespace(
            feed=SimpleNamespace(timeline=f"owner/{name}", is_led=lambda: True),
            is_busy=False,
            work=name,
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
    await asyncio.sleep(5 * INTERVAL_SECONDS)

    assert turns == ["slow"] and 1 < looks.count("idle") <= 6
    assert "stator_archive_waiting_bytes 14" in page(archivers.families())
    archivers.tasks.cancel()


class Led:
    """A partition that is its own source, feed and archiver. It stores `parts` in its turns."""

    is_lost = False

    def __init__(self, partition_id, timeline=LINE):
        self.partition_id, self.work, self.feed = partition_id, f"work {partition_id}", self
        self.timeline = self.archive_timeline = timeline
        self.leads, self.frozen, self.is_busy, self.writes_all = True, False, False, False
        self.parts, self.waiting_bytes, self.seconds, self.cover = [], 0, 0, cover(0, 5)
        self.is_led, self.awaited_stamp = lambda: self.leads, lambda: int(self.frozen)
        self.table, self.has_work = lambda: self, lambda: bool(self.parts)

    async def take_turn(self, join):
        await asyncio.sleep(self.seconds)
        await join(self.parts[0], True)
        del self.parts[0]

    def awaits_bundle(self):
        return bool(self.parts)

    async def idle_cover(self, _above=0):
        return await asyncio.sleep(self.seconds, self.cover)

    async def until_stored(self, _stamp):
        return not self.frozen

    def write_until(self, _stamp):
        self.writes_all = True

    def progress(self, request, *, is_too_large):
        return self.partition_id, request.at_once, is_too_large


@pytest.fixture
def running(monkeypatch):
    """Makes the archivers of some `Led` partitions, on a disk with 10 free bytes."""

    def archiver(feed, *_):
        return feed

    archiver.settled_cover = Led.idle_cover
    monkeypatch.setattr(archivers_module, "TimelineFeed", lambda source, *_: source)
    monkeypatch.setattr(archivers_module, "Archiver", archiver)

    def make(*partitions):
        made = Archivers(
            MemoryBucket(),
            MemoryItemStore(),
            lambda _: asyncio.sleep(0),
            LoopClock(),
            lambda: 10,
        )
        for each in partitions:
            made.wake(each)
        return made

    return make


def bundled_by(archivers):
    return [bundles.read_bundle(*each).parts for each in sorted(archivers.archive.objects.items())]


@pytest.mark.parametrize("may_begin, seconds", [(True, 0.2), (False, BEGIN_SECONDS)])
@in_virtual_time
async def test_the_first_bundle_waits_to_hear_that_no_node_is_a_copy(running, may_begin, seconds):
    led = Led(1)
    led.parts.append(part := Part(LINE, led.cover))
    archivers = running(led)
    assert not archivers.is_original and archivers.is_about_to_write()
    archivers.progress({}, may_begin=False)
    await asyncio.sleep(3)
    assert archivers.is_original and led.parts and bundled_by(archivers) == []

    archivers.progress({}, may_begin=may_begin)
    await asyncio.sleep(seconds)
    assert bundled_by(archivers) == [[part]] and not archivers.is_about_to_write()


@pytest.mark.parametrize("interval", [2, 5])
@in_virtual_time
async def test_a_bundle_waits_briefly_for_every_turn_and_a_slow_one_joins_the_next(
    running, interval
):
    partitions = [Led(1), Led(2), Led(3)]
    for led, seconds in zip(partitions, (0, 0.4, 1), strict=True):
        led.seconds, led.parts = seconds, [Part(LINE, led.cover, led.partition_id)]
    (archivers := running(*partitions)).progress({})
    archivers.interval_seconds = interval
    await asyncio.sleep(INTERVAL_SECONDS + 0.1)
    assert [[it.partition_id for it in parts] for parts in bundled_by(archivers)] == [[1, 2], [3]]


@pytest.mark.parametrize("larger, gives_up", [(6, False), (7, True)])
@in_virtual_time
async def test_only_the_largest_backlog_is_given_up_when_all_exceed_the_free_space(
    running, larger, gives_up
):
    one, other = Led(1), Led(2, "owner/other")
    one.waiting_bytes, other.waiting_bytes = 4, larger
    reports = running(one, other, Led(3, None)).progress({LINE: CheckpointRequest(0, 9)})
    assert reports == [(1, 9, False), (2, 0, gives_up)]


@in_virtual_time
async def test_a_frozen_partition_writes_all_and_a_deposed_one_is_forgotten_with_its_problem(
    running,
):
    first, second = Led(1), Led(1)
    archivers = running(first)
    for first.frozen in (False, True):
        archivers.wake(first)
        assert first.writes_all is first.frozen

    first.leads, archivers.problems.present[first.work] = False, {}
    archivers.wake(second)
    assert archivers.progress({}) and not archivers.problems.present
    second.leads, archivers.problems.present[second.work] = False, {}
    await asyncio.sleep(INTERVAL_SECONDS)
    assert not archivers.progress({}) and not archivers.problems.present


@in_virtual_time
async def test_a_timeline_is_asked_again_if_a_partition_is_slow_or_locked(running):
    names = ["owner/ready", "owner/slow", "owner/locked", "owner/frozen", "owner/unasked"]
    ready, slow, locked, frozen, _ = partitions = [Led(*each) for each in enumerate(names)]
    slow.seconds, locked.cover, frozen.cover = 1, cover(0, 4), None
    archivers = running(*partitions)

    covers, again = await archivers.idle_covers(names[:4], 5)
    assert (covers, again) == ({it.timeline: [it.cover] for it in (ready, locked)}, names[1:3])
    assert await archivers.settled_covers([slow.timeline]) == {slow.timeline: [slow.cover]}


@pytest.mark.parametrize("news, count", [("a cover", 1), ("a first change", 1), ("one more", 0)])
@in_virtual_time
async def test_a_bundle_comes_early_only_for_a_partition_that_was_idle(running, news, count):
    busy, idle = Led(1), Led(2, "owner/idle")
    busy.parts = [Part(LINE, busy.cover)] * 2
    (archivers := running(busy, idle)).progress({})
    archivers.interval_seconds = 5
    await asyncio.sleep(0.5)
    idle.parts = [Part(idle.timeline, idle.cover)] if news == "a first change" else []
    covers, _ = await archivers.idle_covers([LINE, idle.timeline], 0)
    archivers.relay(covers if news == "a cover" else {})
    await asyncio.sleep(2.9)
    assert len(bundled_by(archivers)) == 1
    await asyncio.sleep(0.11)
    assert len(bundled_by(archivers)) == 1 + count


@in_virtual_time
async def test_idle_covers_are_stored_once_a_minute_while_no_manager_asks(running):
    archivers = running(Led(1))
    await asyncio.sleep(11)
    archivers.progress({})
    await asyncio.sleep(ALONE_SECONDS - 1)
    assert bundled_by(archivers) == []
    await asyncio.sleep(10)
    assert bundled_by(archivers) == [[Part(LINE, cover(0, 5))]]


@in_virtual_time
async def test_a_copy_reports_its_timeline_lost_and_adds_neither_changes_nor_covers(running):
    archivers = running(led := Led(1))
    led.parts = [Part(LINE, led.cover)] * 2
    archivers.progress({})
    await asyncio.sleep(1)
    taken = next(iter(archivers.archive.objects))[:-1] + "2"
    await archivers.archive.put(taken, bundles.encode_bundle(taken, bundles.Bundle(7, True, [])))
    await asyncio.sleep(3 * INTERVAL_SECONDS)

    assert not archivers.is_original and Progress.of_lost(LINE) in archivers.progress({})
    assert await archivers.idle_covers([LINE], 0) == ({}, [])
    assert sorted(map(len, bundled_by(archivers))) == [0, 0, 1]


@in_virtual_time
async def test_a_new_leader_and_the_first_request_start_a_round_that_ends_with_its_turns(
    running,
):
    archivers, busy, idle = running(), Led(1), Led(2)
    idle.has_work, idle.take_turn = lambda: True, lambda _: asyncio.sleep(0)
    archivers.progress({})
    await asyncio.sleep(1)
    busy.parts = [Part(LINE, busy.cover)] * 9
    for each in (busy, idle):
        archivers.wake(each)
    for requests, count in (
        ({}, 1),
        ({}, 1),
        ({LINE: CheckpointRequest()}, 2),
        ({LINE: CheckpointRequest()}, 2),
    ):
        archivers.progress(requests)
        await asyncio.sleep(0.1)
        assert len(bundled_by(archivers)) == count
    assert len(asyncio.all_tasks()) == 2


@in_virtual_time
async def test_without_a_manager_it_begins_by_itself(running):
    led = Led(1)
    led.parts.append(Part(LINE, led.cover))
    archivers = running(led)
    await asyncio.sleep(BEGIN_SECONDS + INTERVAL_SECONDS)
    assert bundled_by(archivers)


@pytest.mark.parametrize("leads", [True, False])
@in_virtual_time
async def test_a_turns_problem_is_dropped_if_its_leadership_has_ended(running, leads):
    async def fail(_join):
        led.leads, archivers.problems.present[led.work] = leads, {}

    archivers = running(led := Led(1))
    led.has_work, led.take_turn = lambda: True, fail
    await asyncio.sleep(0.1)
    assert bool(archivers.problems.present) is leads


@in_virtual_time
async def test_a_process_without_archivers_shows_no_lag_and_no_failures(running):
    shown = page(running().families())
    assert "\nstator_archive_lag_seconds 0" in shown and "stator_archive_failures_total" in shown


@in_virtual_time
async def test_a_partition_that_has_missed_a_round_does_not_wait_a_whole_interval_more(running):
    led = Led(1)
    led.is_busy, led.parts = True, [Part(LINE, led.cover)]  # It still uploads a segment.
    (archivers := running(led)).progress({})
    archivers.interval_seconds = 5
    await asyncio.sleep(0.1)
    led.is_busy = False
    await asyncio.sleep(2)
    assert bundled_by(archivers)


@in_virtual_time
async def test_confirmed_covers_share_one_bundle_that_counts_as_no_change(running):
    ready, slow, failing, without = partitions = [Led(n, f"owner/{n}") for n in range(4)]
    slow.seconds, failing.frozen, without.cover = 1, True, None
    (archivers := running(*partitions)).progress({})
    archivers.interval_seconds = 5
    await asyncio.sleep(0.1)

    async with asyncio.timeout(1.1):
        covers = await archivers.stored_covers([each.timeline for each in partitions], 0)

    assert covers == {each.timeline: [each.cover] for each in (ready, slow)}
    (bundle,) = (bundles.read_bundle(*each) for each in archivers.archive.objects.items())
    assert (len(bundle.parts), bundle.has_changes) == (3, False)


@in_virtual_time
async def test_a_failed_turn_is_repeated_without_waiting_a_whole_interval(running):
    async def fail(_join):
        turns.append(archivers.problems.present.setdefault(led.work, {}))

    turns, archivers = [], running(led := Led(1))
    led.has_work, led.take_turn, archivers.interval_seconds = lambda: True, fail, 5
    await asyncio.sleep(2 * archivers_module.RETRY_SECONDS + 0.1)
    assert len(turns) == 3
