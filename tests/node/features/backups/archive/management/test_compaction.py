"""Bundles do not last, nothing is lost with them, and a pool at rest makes next to no requests."""

import asyncio

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.writing.archiver import Archiver
from support import virtual_hosts
from support.archived_node import copy_of, hours_pass, music
from support.archived_pool import ArchivedPool, in_virtual_time
from support.archived_table import ArchivedTable
from support.memory_store import requests_to
from support.small_cluster import SmallCluster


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
        async with SmallCluster() as cluster:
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
    probing = asyncio.create_task(pool.process.archive_manager._probe())  # as a supervisor does
    for _ in range(40):
        await hours_pass(24)
    requests = requests_to(pool.archive)
    await asyncio.sleep(3_600)
    probing.cancel()

    assert 60 < len(requests) <= 2_000 / 24
    assert not any(it.archive_line in name for _, name in requests for it in pool.tables.values())
