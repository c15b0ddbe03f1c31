"""Bundles do not last, nothing is lost with them, and a pool at rest makes next to no requests."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.features.backups.archive import bundles, objects
from stator_core.features.backups.archive.schedule import COMPACTION_SECONDS
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management.compaction import (
    LOOK_SECONDS,
    SOON_SECONDS,
    Compaction,
)
from stator_node.features.backups.archive.management.missing_segments import stored_watermark
from stator_node.features.backups.archive.management.record import TimelineRecord
from stator_node.features.backups.archive.management.timeline_maintenance import TIDY_SECONDS
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.writing.archiver import Archiver
from support import virtual_hosts
from support.backups.archived_node import copy_of, hours_pass, music
from support.backups.archived_pool import ArchivedPool
from support.backups.archived_table import ArchivedTable, away
from support.backups.memory_store import at_once, requests_to
from support.backups.scripted_archive import LINE, ScriptedArchive, cover, store_bundle
from support.small_cluster import QuietCluster
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_segments_take_over_from_bundles():
    it = await music()
    await asyncio.sleep(5)
    before = it.names("/changes/")
    for step in range(5):
        await it.put("ab", str(step))
        await it.check_history()
    assert it.names("/changes/") == before
    bundles = it.names("bundles/")
    await hours_pass(0.25)
    assert len(it.names("/changes/")) == len(before) + 1
    assert not set(bundles) & set(it.names("bundles/"))
    await it.check_history()


@in_virtual_time
async def test_a_deleted_tables_changes_leave_the_bundles_that_it_shared():
    pool = await ArchivedPool().make("Gone", "Kept")
    await asyncio.sleep(5)
    await pool.put("Gone", "its secret")
    await pool.put("Kept", "second")
    await asyncio.sleep(5)
    await pool.call("CreateBackup", TableName="Kept", BackupName="for-years")
    off = {"PointInTimeRecoveryEnabled": False}
    await pool.call(
        "UpdateContinuousBackups", TableName="Gone", PointInTimeRecoverySpecification=off
    )
    await pool.call("DeleteTable", TableName="Gone")
    await asyncio.sleep(5)
    assert any(b"its secret" in each for each in pool.archive.objects.values())
    await hours_pass(0.25)
    assert not any(b"its secret" in each for each in pool.archive.objects.values())


@in_virtual_time
async def test_what_only_bundles_have_of_a_timeline_outlasts_a_folder_that_is_put_back():
    original = await music()
    await asyncio.sleep(5)
    start_copy, timeline = copy_of(original), original.window.timeline
    await original.put("az", "lost with the folder")
    await original.check_history()
    await original.process.crash()
    it = start_copy()
    await it.put("b", "the copy's")
    for _ in range(4):
        await hours_pass(1)
        [old] = [each for each in (await it.reader.timelines())[0] if each.name == timeline]
        moment, items = original.history[-1]
        last = moment._replace(stamp=(await it.reader.window(old)).latest)
        assert await it.restored(moment) == await it.restored(last) == items
    assert (it.names("bundles/"), it.window.timeline != timeline) == ([], True)


@in_virtual_time
async def test_a_reader_misses_nothing_that_is_compacted_under_its_hands():
    it = await music()
    await asyncio.sleep(5)
    await it.put("ad", "second")
    await it.check_history()  # Its reader knows the bundles now.

    async def compact_first(verb, name):
        if verb == "get" and name.startswith("bundles/") and not compacting:
            compacting.append(name)
            await it.archive_manager.compaction.compact()

    for reader in (it.reader, Reader(it.archive)):
        compacting, it.reader, it.archive.before = [], reader, compact_first
        await it.put("e", str(it.now()))
        await it.check_history()
        assert compacting


def test_a_timeline_is_not_settled_while_one_of_its_partitions_has_not_answered(monkeypatch):
    """The changes of that partition are only in the bundles, which the compaction deletes."""
    settled_cover = Archiver.settled_cover

    async def only_the_lower_half_answers(archiver):
        return None if archiver.feed.held()[0] else await settled_cover(archiver)

    async def story():
        async with QuietCluster() as cluster:
            await cluster.create_table()
            cluster.leader().partitions[1].propose_change(EntryKind.SPLIT, split_body(2**63, 9))
            await cluster.until(lambda: cluster.has_leader(9))
            it = ArchivedTable(cluster)
            await it.archive_manager.set_recovery(it.table, 35)
            await it.backup("segments have all before this")
            await it.put("abcdefgh", "only in bundles")
            moment, items = it.history[-1]
            await cluster.until(lambda: it.window.latest >= moment.stamp)
            bundles = it.names("bundles/")

            monkeypatch.setattr(Archiver, "settled_cover", only_the_lower_half_answers)
            assert await it.archive_manager.compaction.compact()

            assert bundles and not set(bundles) & set(it.names("bundles/"))
            assert await it.restored(moment) == items

    virtual_hosts.run(story())


@in_virtual_time
async def test_bundles_stay_until_the_store_has_taken_the_segment():
    async def take_no_segment(verb, name):
        if verb == "create" and "/changes/" in name:
            await asyncio.sleep(1)
            raise StoreFailed("the store does not answer")

    it = await music()
    await asyncio.sleep(5)
    await it.put("ab", "only in bundles")
    await it.check_history()
    bundles, it.archive.before = it.names("bundles/"), take_no_segment

    with pytest.raises(StoreFailed):
        await it.archive_manager.compaction.compact()

    assert bundles and set(bundles) <= set(it.names("bundles/"))


@in_virtual_time
async def test_bundles_stay_once_a_copy_of_the_pool_is_known():
    """Whether the compaction finds the copy itself, or had begun before that was found."""
    it = await music()
    await asyncio.sleep(5)
    await it.put("ab", "only in bundles")
    await it.check_history()
    shared, compaction = it.archive_manager.shared, it.archive_manager.compaction
    bundles = it.names("bundles/")

    async def delete_nothing(verb, _name):
        if verb == "delete":
            raise StoreFailed("the store does not answer")

    shared.claims.is_alone = lambda: asyncio.sleep(0, False)
    assert not await compaction.compact()
    del shared.claims.is_alone
    it.archive.before = delete_nothing
    with pytest.raises(StoreFailed):
        await compaction.compact()
    it.store_is_away(False)
    shared.record.wary_seconds = 60.0
    assert not await compaction.compact()

    assert bundles and set(bundles) <= set(it.names("bundles/"))


@pytest.mark.long
@in_virtual_time
async def test_a_pool_at_rest_makes_under_2000_requests_a_day_whatever_its_tables():
    pool = await ArchivedPool().make("One", "Two", "Three")
    # A supervisor probes the store meanwhile.
    probing = asyncio.create_task(pool.process.archive_manager.health.probe())
    for _ in range(40):
        await hours_pass(24)
    requests = requests_to(pool.archive)
    await asyncio.sleep(3_600)
    probing.cancel()

    assert 60 < len(requests) <= 2_000 / 24
    assert not any(
        it.archive_timeline in name for _, name in requests for it in pool.tables.values()
    )


def compaction_of(it):
    """Of one timeline, which is fed while there are tables."""
    work = SimpleNamespace(table=lambda: it.tables, confirm_covers=lambda _: None)
    return Compaction(it.shared, {LINE: work})


@in_virtual_time
async def test_it_runs_every_quarter_with_changes_hourly_without_and_soon_after_the_last_table():
    it, times = ScriptedArchive(), []
    compaction = compaction_of(it)

    async def compact():
        times.append(round(it.clock.monotonic()))
        if len(times) == 1:
            raise StoreFailed("the store does not answer")
        compaction.has_changes = len(times) == 2
        return len(times) != 2

    compaction.compact = compact
    running = asyncio.create_task(compaction.run())
    await asyncio.sleep(4_600)
    it.tables.clear()
    compaction.news.set()
    await asyncio.sleep(100)
    running.cancel()

    failed = SOON_SECONDS + COMPACTION_SECONDS
    done = failed + SOON_SECONDS + LOOK_SECONDS
    assert times == [failed, failed + SOON_SECONDS, done, done + TIDY_SECONDS, 4_600 + SOON_SECONDS]


@pytest.mark.parametrize("owner, is_lost", [("", False), ("owner", True)])
@in_virtual_time
async def test_nothing_is_compacted_without_a_complete_record(owner, is_lost):
    it = ScriptedArchive()
    it.record.save_owner(owner, is_lost=is_lost)
    requests, running = (
        requests_to(it.archive),
        asyncio.create_task(Compaction(it.shared, {}).run()),
    )
    await asyncio.sleep(2 * LOOK_SECONDS)
    running.cancel()
    assert requests == []


@in_virtual_time
async def test_a_bundle_that_comes_during_a_compaction_stays():
    it = ScriptedArchive()
    it.record.save_timeline(TimelineRecord(LINE, it.table, days=1))
    store_bundle(it.archive, 1, bundles.Part(LINE, cover(0, 5)))

    async def settled_covers(_timelines):
        store_bundle(it.archive, 2)
        return {LINE: [cover(0, 9)]}

    it.settled_covers, compaction = settled_covers, compaction_of(it)
    assert await compaction.compact() and not compaction.has_changes
    assert (objects.numbers_in(it.names("bundles/")), it.names("data/")) == ([(1, 2)], [])


@pytest.mark.parametrize("days, is_kept", [(1, True), (None, True), (0, False)])
@in_virtual_time
async def test_a_windows_covers_go_into_a_segment_before_they_leave_the_watermark(days, is_kept):
    """With None for days, only the store knows the timeline."""
    it = ScriptedArchive()
    await it.archive.put(objects.TIMELINES + LINE, b"")
    if days is not None:
        it.record.save_timeline(TimelineRecord(LINE, it.table, days))
    it.settled_covers = lambda _: asyncio.sleep(0, {LINE: [cover(0, 9)]})
    compaction = compaction_of(it)
    await compaction.compact()
    assert await stored_watermark(it.archive, "owner") == {LINE: [cover(0, 9)]}

    it.tables.clear()
    await compaction.compact()
    assert bool(it.names("/changes/")) is is_kept
    assert not it.names("watermarks/") and not compaction.has_changes


@pytest.mark.parametrize("is_fed, segments", [(True, 2), (False, 1)])
@in_virtual_time
async def test_a_silent_timeline_is_read_from_bundles_each_time_and_an_ended_one_once(
    is_fed, segments
):
    it = ScriptedArchive()
    await it.archive.put(objects.TIMELINES + LINE, b"")
    compaction = compaction_of(it) if is_fed else Compaction(it.shared, {})
    for number in (1, 2):
        store_bundle(it.archive, number, bundles.Part(LINE, cover(0, number)))
        await compaction.compact()
    assert (len(it.names("/changes/")), compaction.has_changes) == (segments, not is_fed)


@in_virtual_time
async def test_a_compaction_that_failed_halfway_is_soon_finished_and_its_partitions_asked_once():
    async def settled_covers(timelines):
        asked.append(timelines)
        it.archive.before = away
        return {LINE: [cover(0, 9)]}

    it, asked = ScriptedArchive(), []
    store_bundle(it.archive, 1)
    it.settled_covers, compaction = settled_covers, compaction_of(it)
    with pytest.raises(StoreFailed):
        await compaction.compact()
    it.archive.before, it.running = at_once, asyncio.create_task(compaction.run())
    index = it.shared.bundles(LINE)
    assert it.shared.bundles(LINE) is index
    await asyncio.sleep(SOON_SECONDS + 1)
    assert (it.names("bundles/"), len(asked)) == ([], 1) and it.shared.bundles(LINE) is not index


@in_virtual_time
async def test_a_compaction_at_rest_takes_two_listings_and_a_put():
    it = ScriptedArchive()
    it.settled_covers = lambda _: asyncio.sleep(0, {LINE: [cover(0, 9)]})
    await (compaction := compaction_of(it)).compact()
    requests = requests_to(it.archive)
    await compaction.compact()
    assert [verb for verb, _ in requests] == ["list", "list", "put"]


@in_virtual_time
async def test_a_watermark_whose_put_had_no_answer_is_read_before_it_is_written_again():
    it = ScriptedArchive()
    await (compaction := compaction_of(it)).compact()
    it.settled_covers = lambda _: asyncio.sleep(0, {LINE: [cover(0, 9)]})
    it.archive.after = lambda verb, name: (away if verb == "put" else at_once)(verb, name)
    with pytest.raises(StoreFailed):
        await compaction.compact()
    it.archive.after, requests = at_once, requests_to(it.archive)
    await compaction.compact()
    assert [verb for verb, _ in requests] == ["get", "put"]
