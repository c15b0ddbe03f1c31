"""The backup that a deletion makes: once, before the items go, and for 35 days."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.model.evidence.purges import purge_requested
from support.backups import archived_node
from support.backups.archived_table import away
from support.backups.memory_store import at_once
from support.backups.restoring import ITEMS, with_music
from support.one_node import item
from support.virtual_hosts import in_virtual_time


async def system_backups(music):
    return (await music.call("ListBackups", BackupType="SYSTEM"))["BackupSummaries"]


async def until_collected(music):
    await music.until(lambda: not (music.tables or music.process.catalog.kept()))


@with_music
async def test_only_the_items_wait_for_the_store_through_a_crash_and_the_last_write_stays(music):
    music.archive.before = away
    await music.call("DeleteTable", TableName="Music")
    await music.call("PutItem", TableName="Music", Item=item(b=1))
    await asyncio.sleep(10)
    await music.restart()
    assert "Table not found" in await music.refusal(
        "CreateBackup", TableName="Music", BackupName="abc"
    )
    await asyncio.sleep(10)
    (kept,) = music.process.catalog.kept()
    assert not music.tables and "last backup" in music.process.life.why_not_collected(kept)
    latest = {"SourceTableName": "Music", "TargetTableName": "Copy", "ClientToken": "t"}
    refusal = await music.refusal("StatorRestore", UseLatestRestorableTime=True, **latest)
    assert "does not have the last state" in refusal
    music.archive.before = at_once
    await until_collected(music)

    (last,) = await system_backups(music)
    await music.restore(BackupArn=last["BackupArn"])
    await music.check_copy(items=[*ITEMS, item(b=1)])


@with_music
async def test_a_purge_does_without_it_and_leaves_the_window(music):
    music.archive.before = away
    await music.call("DeleteTable", TableName="Music")
    await asyncio.sleep(10)
    (kept,) = music.process.catalog.kept()
    music.process.life.purge(kept, purge_requested(kept))
    music.archive.before = at_once
    await asyncio.sleep(30)

    assert all(each["BackupStatus"] == "AVAILABLE" for each in await system_backups(music))
    assert len((await music.call("StatorListArchive"))["Tables"]) == 1


@with_music
async def test_a_kept_table_keeps_its_window_until_its_purge(music):
    music.process.life.kept_seconds = lambda _: 86_400
    await music.call("PutItem", TableName="Music", Item=item(b=1))
    await asyncio.sleep(1)
    before = music.process.clock.now()
    await asyncio.sleep(1)
    await music.call("DeleteItem", TableName="Music", Key=item())
    await music.call("DeleteTable", TableName="Music")
    await asyncio.sleep(30)

    await music.restore(SourceTableName="Music", RestoreDateTime=before)
    await music.check_copy(items=[*ITEMS, item(b=1)])
    (kept,) = music.process.catalog.kept()
    music.process.life.purge(kept, purge_requested(kept))
    await asyncio.sleep(30)
    assert (await music.call("StatorListArchive", TableName="Music"))["Tables"] == []
    assert len(await system_backups(music)) == 1


@pytest.mark.long
@with_music
async def test_it_expires_after_35_days_but_a_clock_that_jumps_destroys_nothing(music):
    await music.call("DeleteTable", TableName="Music")
    await until_collected(music)
    (last,) = await system_backups(music)
    assert round(last["BackupExpiryDateTime"] - last["BackupCreationDateTime"]) == 35 * 86_400
    clock, points = music.process.clock, music.process.archive_manager.retained_points

    clock.now = lambda: last["BackupExpiryDateTime"]
    await asyncio.sleep(3_600)
    assert await system_backups(music) == []
    assert "not found" in await music.refusal("DescribeBackup", BackupArn=last["BackupArn"])
    del clock.now
    assert await system_backups(music) == [last]

    clock.now = lambda: last["BackupExpiryDateTime"]
    await asyncio.sleep(25 * 3_600)
    assert [point.note["backup"]["BackupDetails"]["BackupArn"] for point in points.values()] == [
        music.arn
    ]


@with_music
async def test_a_backup_over_damage_says_so_and_a_deletion_makes_a_sound_one(music):
    async def damage():
        await music.call("PutItem", TableName="Music", Item=item(b=len(music.archive.objects)))
        await music.call("DeleteItem", TableName="Music", Key=item())
        await asyncio.sleep(10)
        name = max(each for each in music.archive.objects if "/changes/" in each)
        music.archive.objects[name] += b"!"
        return name

    name, asked = await damage(), {"TableName": "Music", "BackupName": "abc", "ClientToken": "t"}
    await music.call("StatorCreateBackup", **asked)
    await asyncio.sleep(10)
    (failed,) = (await music.call("StatorDescribeArchive"))["FailedBackups"]
    assert name in failed["Message"] and name in await music.refusal("StatorCreateBackup", **asked)

    await damage()
    await music.call("DeleteTable", TableName="Music")
    await until_collected(music)
    (last,) = await system_backups(music)
    await music.restore(BackupArn=last["BackupArn"])
    await music.check_copy()


@with_music
async def test_a_deletion_makes_its_backup_in_an_empty_store_that_replaces_a_lost_one(music):
    music.archive.before = away
    await music.call("DeleteTable", TableName="Music")
    await asyncio.sleep(10)
    music.archive.objects.clear()
    await music.restart()
    music.archive.before = at_once
    await until_collected(music)

    (last,) = await system_backups(music)
    await music.restore(BackupArn=last["BackupArn"])
    await music.check_copy()


@in_virtual_time
async def test_a_deletion_at_the_start_of_a_folder_that_was_put_back_makes_its_backup():
    original = await archived_node.music()
    await asyncio.sleep(5)
    start_copy = archived_node.copy_of(original)
    await original.put("a", "second")
    await asyncio.sleep(5)
    await original.process.crash()

    copy = start_copy()
    await copy.process.call("DeleteTable", TableName="Music")
    await asyncio.sleep(30)

    assert not copy.process.catalog.tables
    (last,) = copy.archive_manager.retained_points.values()
    assert await copy.restored(last.moment) == copy.items


@in_virtual_time
async def test_a_base_that_reaches_the_store_after_the_deletion_leaves_the_last_backup_sound():
    it, hanging = await archived_node.music(), {}
    await it.put("a", "second")
    await archived_node.hours_pass(1)
    put = it.archive.put

    async def hang_at_a_base(name, content):
        if "/bases/" in name:
            hanging[name] = content
            await asyncio.Future()
        await put(name, content)

    it.archive.put = hang_at_a_base
    await archived_node.hours_pass(3 * 24)
    await it.process.call("DeleteTable", TableName="Music")
    await asyncio.sleep(5)
    assert hanging and not it.process.catalog.tables

    it.archive.objects |= hanging

    (last,) = it.archive_manager.retained_points.values()
    assert await it.restored(last.moment) == it.items


@in_virtual_time
async def test_a_deletion_makes_its_backup_although_the_feed_is_damaged():
    it = await archived_node.music()
    await asyncio.sleep(5)
    await it.put("a", "second")
    await asyncio.sleep(5)
    # The change is in a bundle. The segment that the backup needs reads it from the feed again.
    ((key, change),) = it.process.store.cursor("changes", b"", b"\xff")
    it.process.store.write([("changes", key, change.replace(b"second", b"rotten"))], sync=True)

    await it.process.call("DeleteTable", TableName="Music")
    await asyncio.sleep(30)

    assert not it.process.catalog.tables
    (last,) = it.archive_manager.retained_points.values()
    assert await it.restored(last.moment) == it.items


@in_virtual_time
async def test_recovery_that_is_switched_on_as_a_deletion_begins_comes_back_with_the_table():
    it = await archived_node.music(days=0)
    switching = asyncio.create_task(it.archive_manager.set_recovery(it.table, 7))
    await asyncio.sleep(0)
    await it.process.call("DeleteTable", TableName="Music")
    await switching

    assert it.table.deletion.recovery_days == it.table.recovery_days == 7
