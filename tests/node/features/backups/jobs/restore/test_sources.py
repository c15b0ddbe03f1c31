"""Restores from the store alone, and what is tried of a cluster's own sources beforehand."""

from __future__ import annotations

import asyncio

from stator_node.engine.object_store.bucket import KeyMissing
from stator_node.features.backups.jobs.facts import RESTORE
from support.backups.archived_table import away
from support.backups.memory_store import at_once, requests_to
from support.backups.restoring import ITEMS, LATEST, Restoring, with_music

COPY = {"TargetTableName": "Copy"}


async def successor(music):
    await asyncio.sleep(5)
    await music.process.crash()
    return Restoring(object_store=music.process.object_store)


def lose_key(music, part):
    sealed = {name for name in music.archive.objects if part in name}

    async def before(verb, name):
        if verb == "get" and name in sealed:
            raise KeyMissing(f"{name} needs the key 1234")

    music.archive.before = before


@with_music
async def test_a_lost_clusters_tables_and_backups_are_listed_restored_and_left_alone(music):
    new = await successor(music)
    stored, listed = dict(new.archive.objects), await new.call("StatorListArchive")
    (table,), (backup,) = listed["Tables"], listed["Backups"]
    at = {"SourceTableName": "Music", "RestoreDateTime": table["EarliestRestorableDateTime"]}

    for number, source in enumerate((LATEST, at, {"BackupArn": backup["BackupArn"]})):
        await new.restore(f"Copy{number}", **source)
        await new.check_copy(f"Copy{number}")
    assert new.archive.objects == stored
    for source, text in (
        (at | {"RestoreDateTime": 1}, "InvalidRestoreTimeException"),
        (at | {"SourceTableName": "Other"}, "Table not found: Other"),
        ({"BackupArn": music.arn.replace("Music", "Other")}, "BackupNotFoundException"),
    ):
        assert text in await new.refusal("StatorRestore", **COPY, **source)


@with_music
async def test_a_missing_key_is_named_before_anything_is_made(music):
    new = await successor(music)
    for part in ("", "/changes/", "/bases/", "/slices/"):
        lose_key(new, part)
        for source in (LATEST, {"BackupArn": music.arn}):
            refusal = await new.refusal("StatorRestore", **COPY, **source)
            assert refusal.startswith("ValidationException") and "the key 1234" in refusal
    assert new.tables == {}

    lose_key(new, "")
    await new.make_music(ITEMS[:1])
    assert "the key 1234" in await new.refusal("StatorRestore", **COPY, **LATEST)


@with_music
async def test_of_two_tables_of_one_name_none_is_guessed(music):
    new = await (await successor(music)).make_music(ITEMS[:1])
    refusal = await new.refusal("StatorRestore", **COPY, **LATEST)

    for owner, items in ((music, ITEMS), (new, ITEMS[:1])):
        table_id = owner.tables["Music"].table_id
        assert table_id in refusal
        await new.restore(table_id, SourceTableId=table_id, **LATEST)
        await new.check_copy(table_id, items)


@with_music
async def test_the_latest_state_of_a_deleted_table_is_its_system_backup(music):
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: not music.tables)
    new = await successor(music)

    assert (await new.restore("Music", **LATEST))["SourceBackupArn"].endswith("-00000000")
    await new.check_copy("Music")


async def delete(pool):
    table_id = pool.tables["Music"].table_id
    await pool.call("DeleteTable", TableName="Music")
    await pool.until(lambda: "Music" not in pool.tables)
    return table_id


@with_music
async def test_a_lost_pools_table_is_not_taken_for_its_deleted_successor(music):
    new = await (await successor(music)).make_music(ITEMS[:1])
    table_id = await delete(new)

    refusal = await new.refusal("StatorRestore", **COPY, **LATEST)

    assert table_id in refusal and music.tables["Music"].table_id in refusal
    await new.restore(SourceTableId=table_id, **LATEST)
    await new.check_copy(items=ITEMS[:1])


@with_music
async def test_nor_for_a_successor_without_recovery(music):
    new, old_id = (
        await (await successor(music)).make_music(ITEMS[:1]),
        music.tables["Music"].table_id,
    )
    await new.set_recovery(False)
    await asyncio.sleep(5)
    assert old_id in await new.refusal("StatorRestore", **COPY, **LATEST)
    await new.call("DeleteBackup", BackupArn=new.arn)
    await asyncio.sleep(60)

    assert f"give SourceTableId {old_id}" in await new.refusal("StatorRestore", **COPY, **LATEST)


@with_music
async def test_the_timeline_from_before_a_gap_is_not_the_latest_state(music):
    music.give_up_timeline()
    await asyncio.sleep(5)
    key = {name: ITEMS[0][name] for name in music.tables["Music"].key_names}
    await music.call("DeleteItem", TableName="Music", Key=key)
    table_id = await delete(music)
    await asyncio.sleep(5)

    for name, choice in (("Named", {}), ("Chosen", {"SourceTableId": table_id})):
        await music.restore(name, **LATEST, **choice)
        await music.check_copy(name, ITEMS[1:])


@with_music
async def test_a_system_backup_is_not_taken_for_a_later_table_that_has_only_a_backup(music):
    await delete(music)
    await music.make_music(ITEMS[:1])
    await music.set_recovery(False)
    await delete(music)
    await asyncio.sleep(5)

    assert music.arn in await music.refusal("StatorRestore", **COPY, **LATEST)


def own_restores(music):
    backup, named = {"BackupArn": music.arn}, {"SourceTableId": music.tables["Music"].table_id}
    return (
        ("RestoreTableFromBackup", backup),
        ("RestoreTableToPointInTime", LATEST),
        ("StatorRestore", backup),
        ("StatorRestore", LATEST | named),
    )


@with_music
async def test_a_key_that_its_own_cluster_has_lost_is_named_before_anything_is_made(music):
    for part in ("/changes/", "/bases/", "/slices/"):
        lose_key(music, part)
        for operation, source in (*own_restores(music), ("StatorRestore", LATEST)):
            refusal = await music.refusal(operation, **COPY, **source)
            assert refusal.startswith("ValidationException") and "the key 1234" in refusal
    assert (
        list(music.tables) == ["Music"] and len(music.process.archive_manager.retained_points) == 1
    )
    assert not music.process.backups.jobs.of(RESTORE)


@with_music
async def test_a_store_that_is_away_or_silent_refuses_no_restore_of_its_own_cluster(music):
    for problem in (away, lambda *_: asyncio.sleep(20)):
        for operation, source in own_restores(music):
            music.archive.before, name = problem, f"Copy{len(music.tables)}"
            async with asyncio.timeout(3):
                await music.call(operation, TargetTableName=name, **source)
            music.archive.before = at_once
            await music.check_copy(name)


@with_music
async def test_nor_does_a_base_that_is_not_written_yet(music):
    await music.set_recovery(False)
    await music.call("DeleteBackup", BackupArn=music.arn)
    await music.until(lambda: all("claims/" in name for name in music.archive.objects))
    music.archive.before = lambda verb, name: (away if "/slices/" in name else at_once)(verb, name)
    await music.set_recovery(True)
    await music.call("RestoreTableToPointInTime", **COPY, **LATEST)

    music.archive.before = at_once
    await music.check_copy()


@with_music
async def test_a_backup_that_is_deleted_while_its_keys_are_tried_is_not_restored(music):
    music.hold_slices()
    asked = asyncio.gather(*(music.refusal(o, **COPY, **of) for o, of in own_restores(music)[::2]))
    await asyncio.sleep(1)
    await music.call("DeleteBackup", BackupArn=music.arn)

    assert all(each.startswith("BackupNotFoundException") for each in await asked)


@with_music
async def test_each_restore_reads_a_small_segment_once(music):
    await asyncio.sleep(5)
    requests = requests_to(music.archive)
    for number, source in enumerate([LATEST, *[{"BackupArn": music.arn}] * 2]):
        requests.clear()
        await music.restore(f"Copy{number}", **source)
        await music.check_copy(f"Copy{number}")
        read = [name for verb, name in requests if verb == "get" and "/changes/" in name]
        assert read and len(read) == len(set(read))
