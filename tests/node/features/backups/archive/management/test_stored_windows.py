"""The latest restorable time never falls, and any cluster can restore what a client is shown."""

import asyncio
from contextlib import asynccontextmanager, suppress

import pytest

from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive.timelines import Moment
from stator_node.features.backups.archive.management.stored_windows import (
    OVERDUE_WAIT_SECONDS,
    RETRY_SECONDS,
    REUSE_SECONDS,
    WAIT_SECONDS,
)
from stator_node.features.backups.archive.management.timeline_maintenance import SILENT_SECONDS
from stator_node.features.backups.archive.reading.reader import Reader
from support.backups.archived_pool import ArchivedPool
from support.backups.archived_table import away
from support.backups.memory_store import MemoryStore, at_once, requests_to
from support.backups.restoring import LATEST, Restoring
from support.backups.scripted_archive import ScriptedArchive
from support.one_node import item
from support.small_cluster import QuietCluster
from support.virtual_hosts import in_virtual_time

TIME = "LatestRestorableDateTime"
WITHOUT_TIMES = {"PointInTimeRecoveryStatus": "ENABLED", "RecoveryPeriodInDays": 35}
RESTORE = "RestoreTableToPointInTime"
KEYS = list("abcdefgh")


def recovery_in(answer):
    return answer["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]


async def described(pool):
    return recovery_in(await pool.call("DescribeContinuousBackups", TableName="Music"))


async def shown_after_writing(pool, keys):
    """Write the keys, and return the first latest restorable time that includes them."""
    for key in keys:
        await pool.call("PutItem", TableName="Music", Item=item(key))
    written = pool.process.clock.now() + 0.002
    async with asyncio.timeout(5):
        while (latest := (await described(pool))[TIME]) < written:  # noqa: ASYNC110
            await asyncio.sleep(0.1)
    return latest


def heir_of(pool):
    """Return another cluster, which has only what the pool's archive holds at this moment."""
    store = MemoryStore()
    store.archive.objects = dict(pool.archive.objects)
    return ArchivedPool(store)


async def restored_elsewhere(pool, seconds):
    heir = heir_of(pool)
    await heir.restore(SourceTableName="Music", RestoreDateTime=seconds)
    await heir.ended()
    return await heir.keys("Copy")


def hold_bases(pool):
    released = asyncio.Event()

    async def before(verb, name):
        if verb == "put" and "/slices/" in name:
            await released.wait()

    pool.archive.before = before
    return released


@asynccontextmanager
async def two_partitions(*, beside_a_copy=False):
    async with QuietCluster() as cluster:
        cluster.archive_manager.shared.record.wary_seconds = 3_600 if beside_a_copy else 0
        await cluster.create_table()
        await cluster.split_in_two(9)
        pool = Restoring(cluster)
        await pool.set_recovery(True)
        await asyncio.sleep(3)
        yield cluster, pool


@pytest.mark.parametrize("operation", [RESTORE, "StatorRestore"])
@pytest.mark.parametrize("by_time", [False, True])
@in_virtual_time
async def test_a_restore_just_after_a_crash_has_what_only_bundles_hold(operation, by_time):
    pool = await ArchivedPool().make("Music")
    await asyncio.sleep(3)
    shown = await shown_after_writing(pool, KEYS)
    await pool.restart()

    source = {"SourceTableName": "Music", "RestoreDateTime": shown} if by_time else LATEST
    await pool.call(operation, TargetTableName="Copy", **source)

    await pool.ended()
    assert await pool.keys("Copy") == sorted([*KEYS, "first"])


@pytest.mark.parametrize("operation", ["StatorDescribeArchive", "StatorListArchive", None])
@in_virtual_time
async def test_no_answer_just_after_a_crash_shows_an_earlier_time(operation):
    pool = await ArchivedPool().make("Music")
    await asyncio.sleep(3)
    shown = await shown_after_writing(pool, KEYS)
    await pool.restart()

    again = (await pool.call(operation))["Tables"][0] if operation else await described(pool)

    assert again[TIME] >= shown


@pytest.mark.parametrize("restarts", [True, pytest.param(False, marks=pytest.mark.long)])
@in_virtual_time
async def test_the_time_does_not_fall_while_partitions_have_no_leader(restarts):
    async with two_partitions() as (cluster, pool):
        await shown_after_writing(pool, KEYS)
        await asyncio.sleep(6)
        times = [(await described(pool))[TIME]]
        cluster.lose_tables()
        if restarts:
            await cluster.begin_supervisor_anew()
            refusal = await pool.refusal(RESTORE, TargetTableName="Copy", **LATEST)
            assert refusal.startswith("ServiceUnavailable: The latest restorable time of table")

        for _ in range(int(SILENT_SECONDS) + 2):
            with suppress(ServiceUnavailable):
                times.append((await described(pool))[TIME])
            await asyncio.sleep(1)

        assert len(times) > 1 and times == sorted(times)
        assert await restored_elsewhere(pool, times[-1]) == KEYS


@pytest.mark.parametrize("beside_a_copy", [False, pytest.param(True, marks=pytest.mark.long)])
@in_virtual_time
async def test_another_cluster_restores_a_shown_time_although_a_partition_is_idle(beside_a_copy):
    async with two_partitions(beside_a_copy=beside_a_copy) as (_, pool):
        assert await restored_elsewhere(pool, await shown_after_writing(pool, "a")) == ["a"]
        await asyncio.sleep(8)
        latest = (await described(pool))[TIME]
        assert latest > pool.process.clock.now() - 2
        assert await restored_elsewhere(pool, latest) == ["a"]


@in_virtual_time
async def test_another_cluster_restores_the_time_that_switching_on_has_shown():
    pool = await ArchivedPool().make("Music", recovery=False)
    pool.archive.before = lambda *_: asyncio.sleep(0.05)

    shown = recovery_in(await pool.set_recovery(True))

    assert shown[TIME] == shown["EarliestRestorableDateTime"]
    assert await restored_elsewhere(pool, shown[TIME]) == ["first"]


@in_virtual_time
async def test_no_time_is_shown_until_the_first_base_is_stored():
    pool = await ArchivedPool().make("Music", recovery=False)
    released = hold_bases(pool)

    assert recovery_in(await pool.set_recovery(True)) == WITHOUT_TIMES
    async with asyncio.timeout(0.5):  # Only the first request waits long.
        assert await described(pool) == WITHOUT_TIMES
    status = await pool.call("StatorDescribeArchive")
    assert status["Tables"] == (await pool.call("StatorListArchive"))["Tables"] == []
    assert "first full copy" in status["PendingTables"][0]["Message"]
    asked = {"TargetTableName": "Copy", **LATEST}
    assert "no full copy of it yet" in await heir_of(pool).refusal("StatorRestore", **asked)
    pool.process.clock.ahead = 301
    assert "first full copy" in await pool.refusal(RESTORE, **asked)

    released.set()
    await asyncio.sleep(1)
    assert TIME in await described(pool)


@in_virtual_time
async def test_a_start_without_the_store_shows_the_setting_but_restores_no_old_state():
    pool = await ArchivedPool().make("Music")
    shown = await shown_after_writing(pool, KEYS)
    pool.archive.before = away
    await pool.restart()

    assert await described(pool) == WITHOUT_TIMES
    refusal = await pool.refusal(RESTORE, TargetTableName="Copy", **LATEST)
    assert refusal.startswith("ServiceUnavailable") and "the store does not answer" in refusal

    pool.archive.before = at_once
    await asyncio.sleep(5)
    assert (await described(pool))[TIME] >= shown


@in_virtual_time
async def test_a_start_with_a_slow_store_refuses_to_show_the_setting_only_for_some_seconds():
    pool = await ArchivedPool().make("Music")
    await shown_after_writing(pool, KEYS)
    pool.archive.before = lambda *_: asyncio.sleep(8)
    await pool.restart()
    with pytest.raises(ServiceUnavailable):
        await described(pool)

    await asyncio.sleep(SILENT_SECONDS)

    assert await described(pool) == WITHOUT_TIMES
    refusal = await pool.refusal(RESTORE, TargetTableName="Copy", **LATEST)
    assert refusal.startswith("ServiceUnavailable: The latest restorable time")


@in_virtual_time
async def test_the_result_of_an_abandoned_lookup_is_not_taken_for_the_latest_state():
    pool = await ArchivedPool().make("Music")
    pool.archive.before = lambda verb, _: asyncio.sleep(1.9 if verb in ("get", "list") else 0)
    assert "ask again" in await pool.refusal("StatorRestore", TargetTableName="Copy", **LATEST)
    pool.archive.before = at_once
    await asyncio.sleep(10)
    await shown_after_writing(pool, ["later"])

    await pool.restore(**LATEST)

    await pool.ended()
    assert await pool.keys("Copy") == ["first", "later"]


@in_virtual_time
async def test_a_client_that_polls_causes_few_bundles_and_nothing_that_lasts():
    pool = await ArchivedPool().make("Music")
    await asyncio.sleep(10)
    requests, began = requests_to(pool.archive), pool.now()
    while pool.now() - began < 10 * REUSE_SECONDS:
        await described(pool)
        await asyncio.sleep(0.1)

    assert len(requests) <= 10 and all(name.startswith("bundles/") for _, name in requests)


async def scripted():
    """Return an archive with a window, and the list of the confirmations that it is asked for."""
    it, asked = await ScriptedArchive().start(days=1), []
    stored_covers = it.stored_covers
    it.stored_covers = lambda *given: asked.append(given) or stored_covers(*given)
    return it, asked


async def seconds_to_refresh(it, **options):
    began = it.clock.monotonic()
    await it.manager.refresh_windows([it.table], **options)
    return it.clock.monotonic() - began


@in_virtual_time
async def test_a_recent_confirmation_serves_those_who_may_reuse_it():
    it, asked = await scripted()
    await asyncio.gather(seconds_to_refresh(it), seconds_to_refresh(it))
    await asyncio.sleep(REUSE_SECONDS - 0.1)
    assert (await seconds_to_refresh(it), len(asked)) == (0, 1)
    assert await seconds_to_refresh(it, may_reuse=False) < 0.1 and len(asked) == 2
    assert await seconds_to_refresh(it, may_reuse=False) < 0.1 and len(asked) == 3
    await asyncio.sleep(REUSE_SECONDS)
    assert await seconds_to_refresh(it) < 0.1 and len(asked) == 4


@in_virtual_time
async def test_only_the_first_request_waits_long_for_a_confirmation_that_fails():
    it, asked = await scripted()
    working = it.stored_covers
    for _ in range(2):
        it.stored_covers = lambda *given: asyncio.sleep(0, asked.append(given) or {})
        asked.clear()
        assert await seconds_to_refresh(it) == pytest.approx(WAIT_SECONDS, abs=0.02)
        assert len(asked) == pytest.approx(WAIT_SECONDS / RETRY_SECONDS, abs=1)
        assert await seconds_to_refresh(it) == pytest.approx(OVERDUE_WAIT_SECONDS, abs=0.02)
        it.stored_covers = working
        await asyncio.sleep(RETRY_SECONDS)
        assert await seconds_to_refresh(it) < 0.1
        await asyncio.sleep(REUSE_SECONDS)


@pytest.mark.parametrize("lack", ["a report", "a sound beginning"])
@in_virtual_time
async def test_no_confirmation_is_asked_for_that_cannot_succeed(lack):
    it, asked = await scripted()
    it.is_silent = lack == "a report"
    if not it.is_silent:
        it.record.change_timeline(it.table.archive_timeline, whole_from=0)
    await asyncio.sleep(1)
    await seconds_to_refresh(it)
    assert asked == []


@in_virtual_time
async def test_a_request_stops_waiting_when_recovery_is_switched_off():
    it, _ = await scripted()
    it.is_silent = True
    waiting = asyncio.create_task(seconds_to_refresh(it))
    await asyncio.sleep(0.1)
    it.save(it.table.changed(recovery_days=0))
    assert await waiting < 0.2


@in_virtual_time
async def test_beside_a_copy_only_segments_confirm_a_time():
    it, asked = await scripted()
    it.record.save_claims(it.record.claims, 3_600)
    now = it.shared.now()
    assert await seconds_to_refresh(it) < 0.1 and asked == []
    shown = it.manager.stored_window(it.table)
    assert await Reader(it.archive).whole_at(Moment(shown.timeline, shown.latest)) >= now

    it.reported = {"watermark": shown.latest}
    await seconds_to_refresh(it, may_reuse=False)
    assert it.manager.stored_window(it.table).latest == shown.latest >= now
