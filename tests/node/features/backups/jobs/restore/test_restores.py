"""A restore on its bad days: a crash, a full disk, a store that is away, damage, a name in use."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.limits import RESTORES_MAX
from stator_node.features.backups.jobs import jobs
from support.backups.archived_table import away
from support.backups.memory_store import at_once
from support.backups.restoring import LATEST, MUSIC, with_music
from support.one_node import item, key


@with_music
async def test_while_it_runs_its_table_and_its_backup_are_in_use_also_after_a_restart(music):
    free, arn = music.hold_slices(), music.arn
    await music.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName="Copy")
    await music.restart()
    await asyncio.sleep(30)

    shown = (await music.call("DescribeTable", TableName="Copy"))["Table"]
    assert (shown["TableStatus"], shown["RestoreSummary"]["SourceBackupArn"]) == ("CREATING", arn)
    in_use = "BackupInUseException: Backup is being used to restore"
    for operation, body, text in (
        ("GetItem", {"Key": key()}, "ResourceNotFoundException"),
        ("DeleteTable", {}, "ResourceInUseException"),
        ("CreateTable", MUSIC, "ResourceInUseException"),
        ("CreateBackup", {"BackupName": "abc"}, "TableNotFoundException"),
        ("DescribeContinuousBackups", {}, "TableNotFoundException"),
        ("DeleteBackup", {"BackupArn": arn}, f"{in_use} table: {arn}"),
        ("RestoreTableFromBackup", {"BackupArn": arn}, f"{in_use} another table: {arn}"),
        ("RestoreTableToPointInTime", LATEST, f"Copy is already being restored from backup: {arn}"),
    ):
        named = body | {"TableName": "Copy", "TargetTableName": "Copy"}
        assert text in await music.refusal(operation, **named)
    free.set()
    await music.check_copy()
    await music.call("DeleteBackup", BackupArn=arn)


@pytest.mark.long
@with_music
async def test_a_disk_that_fills_at_any_write_and_a_crash_there_only_delay_it(music):
    store = music.process.store

    def fill_after(writes):
        store.on_write = (lambda: fill_after(writes - 1)) if writes else None
        store.fail_with = None if writes else "No space left on device"

    for number in range(20):
        await music.restore(f"Copy{number}", BackupArn=music.arn)
        fill_after(number // 2)
        await asyncio.sleep(5)
        if number == 4:  # The first write of items.
            assert "storage refuses" in (await music.progress())["Message"]
        store.on_write = store.fail_with = None
        if number % 2:
            await music.restart()
        await music.check_copy(f"Copy{number}")


@with_music
async def test_it_waits_for_a_store_that_is_away_and_says_so(music):
    music.archive.before = away
    await music.restore(BackupArn=music.arn)
    await asyncio.sleep(100)
    assert (await music.progress())["Message"] == "the store does not answer"

    music.archive.before = at_once
    await music.check_copy()
    assert "Message" not in await music.progress()


@with_music
async def test_damage_is_named_and_leaves_no_table(music):
    (name,) = [each for each in music.archive.objects if "/slices/" in each]
    music.archive.objects[name] += b"!"
    await music.restore(**LATEST)
    await music.ended()
    await music.restart()

    shown = await music.progress()
    assert shown["Status"] == "FAILED" and f"{name} is damaged" in shown["Message"]
    assert list(music.tables) == ["Music"]


@with_music
async def test_its_source_is_kept_until_it_ends_and_no_longer(music):
    free = music.hold_slices()
    await music.restore(**LATEST)
    await music.call("DeleteBackup", BackupArn=music.arn)
    await music.set_recovery(False)
    await asyncio.sleep(60)
    free.set()

    await music.check_copy()
    await music.until(lambda: all("claims/" in name for name in music.archive.objects))


@with_music
async def test_one_restore_too_many_is_refused_and_makes_nothing(music):
    music.hold_slices()
    for number in range(RESTORES_MAX):
        await music.restore(f"Copy{number}", BackupArn=music.arn)

    refusal = await music.refusal("RestoreTableToPointInTime", TargetTableName="Copy", **LATEST)
    assert refusal.startswith("LimitExceededException: Only 50 restore operations")
    assert "Copy" not in music.tables and len(music.process.archive_manager.retained_points) == 1


@with_music
async def test_it_leaves_the_last_of_a_disk_to_clients_and_can_be_cancelled(music):
    music.process.free_bytes = 100 << 20
    await music.restore(BackupArn=music.arn)
    await asyncio.sleep(30)
    assert "less than 256 MiB left" in (await music.progress())["Message"]
    await music.call("PutItem", TableName="Music", Item=item())

    assert "No restore" in await music.refusal("StatorCancelRestore", TableName="Music")
    await music.call("StatorCancelRestore", TableName="Copy")
    shown = await music.ended()
    assert (shown["Status"], shown["Message"], shown["Items"]) == ("FAILED", "it was cancelled", 0)
    assert list(music.tables) == ["Music"]


@with_music
async def test_it_does_not_wait_for_ever(music):
    music.process.free_bytes = 100 << 20
    with pytest.MonkeyPatch.context() as shorter:
        shorter.setattr(jobs, "WAIT_SECONDS_MAX", 20)
        await music.restore(BackupArn=music.arn)
        shown = await music.ended()

    assert shown["Message"].startswith("it has waited too long: A disk has less")
    assert list(music.tables) == ["Music"]
