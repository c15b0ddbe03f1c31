"""Bundles do not last, nothing is lost with them, and a pool at rest makes next to no requests."""

import asyncio

import pytest

from stator_node.features.backups.archive.reader import Reader
from support.archived_node import copy_of, hours_pass, music
from support.archived_pool import ArchivedPool, in_virtual_time
from support.memory_store import requests_to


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
    start_copy, line = copy_of(original), original.window.line
    await original.put("az", "lost with the folder")
    await original.check_history()
    await original.process.crash()
    it = start_copy()
    await it.put("b", "the copy's")
    for _ in range(4):
        await hours_pass(1)
        [old] = [each for each in (await it.reader.lines())[0] if each.name == line]
        moment, items = original.history[-1]
        last = moment._replace(stamp=(await it.reader.window(old)).latest)
        assert await it.restored(moment) == await it.restored(last) == items
    assert (it.names("bundles/"), it.window.line != line) == ([], True)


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
