"""The backup that a deletion makes: once, before the items go, and for 35 days."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.features.backups.jobs import table_backups
from support.backups import archived_node
from support.backups.archived_table import away
from support.backups.memory_store import at_once
from support.backups.restoring import ITEMS, with_music
from support.one_node import item, table_body
from support.virtual_hosts import in_virtual_time


async def system_backups(music):
    return (await music.call("ListBackups", BackupType="SYSTEM"))["BackupSummaries"]


@with_music
async def test_a_deletion_waits_for_the_store_through_a_crash_and_keeps_the_last_write(music):
    music.archive.before = away
    await music.call("DeleteTable", TableName="Music")
    await music.call("PutItem", TableName="Music", Item=item(b=1))
    await asyncio.sleep(10)
    await music.restart()
    assert "Table not found" in await music.refusal(
        "CreateBackup", TableName="Music", BackupName="abc"
    )
    await asyncio.sleep(10)
    assert music.tables["Music"].status == "DELETING"
    music.archive.before = at_once
    await music.until(lambda: not music.tables)

    (last,) = await system_backups(music)
    await music.restore(BackupArn=last["BackupArn"])
    await music.check_copy(items=[*ITEMS, item(b=1)])


@with_music
async def test_a_table_whose_key_is_disabled_begins_no_recovery(music):
    music.process.catalog.keys_away = {""}
    await music.set_recovery(True)
    await music.set_recovery(False)

    wanted = {"PointInTimeRecoveryEnabled": True}
    assert "KMS key disabled" in await music.refusal(
        "UpdateContinuousBackups", TableName="Music", PointInTimeRecoverySpecification=wanted
    )


@with_music
async def test_switching_recovery_off_prevents_it_and_frees_the_deletion(music):
    music.archive.before = away
    await music.call("DeleteTable", TableName="Music")
    await asyncio.sleep(10)
    await music.set_recovery(False)

    await music.until(lambda: not music.tables)
    assert await system_backups(music) == []


@pytest.mark.long
@with_music
async def test_it_expires_after_35_days_but_a_clock_that_jumps_destroys_nothing(music):
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: not music.tables)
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
    await music.until(lambda: not music.tables)
    (last,) = await system_backups(music)
    await music.restore(BackupArn=last["BackupArn"])
    await music.check_copy()


@with_music
async def test_a_backup_says_why_it_waits_and_fails_unless_its_table_is_being_deleted(music):
    await music.process.create(table_body("Other"))
    music.archive.before = away
    await music.call("PutItem", TableName="Music", Item=item(b=1))
    for name in ("Music", "Other"):
        await music.call("CreateBackup", TableName=name, BackupName="late")
    await music.call("DeleteTable", TableName="Other")
    with pytest.MonkeyPatch.context() as shorter:
        shorter.setattr(table_backups, "ARCHIVE_WAIT_SECONDS_MAX", 20)
        await asyncio.sleep(45)

    shown = await music.call("StatorDescribeArchive")
    (failed,), (waiting,) = shown["FailedBackups"], shown["Jobs"]
    assert "/Music/" in failed["BackupArn"] and "waited too long" in failed["Message"]
    assert waiting["TableName"] == "Other" and "does not answer" in waiting["Message"]
    await music.call("DeleteBackup", BackupArn=waiting["Id"])
    await music.until(lambda: "Other" not in music.tables)


@with_music
async def test_a_deletion_makes_its_backup_in_an_empty_store_that_replaces_a_lost_one(music):
    music.archive.before = away
    await music.call("DeleteTable", TableName="Music")
    await asyncio.sleep(10)
    music.archive.objects.clear()
    await music.restart()
    music.archive.before = at_once
    await music.until(lambda: not music.tables)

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


@with_music
async def test_no_moment_is_retained_before_a_new_timeline_has_begun(music):
    music.process.archive_manager.leave_timeline(table := music.tables["Music"])
    asked = {"TableArn": table.arn, "S3Bucket": "harbour"}

    assert "ServiceUnavailable" in await music.refusal("ExportTableToPointInTime", **asked)
    await asyncio.sleep(2)
    assert await music.call("ExportTableToPointInTime", **asked)
