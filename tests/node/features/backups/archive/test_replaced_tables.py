"""The archive of a table that another has replaced."""

import asyncio

import pytest

from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.backups.archived_table import away
from support.backups.memory_store import at_once
from support.deleted_tables.replacing import replace_table


@in_virtual_time
async def test_its_window_and_backups_stay_and_it_gets_no_system_backup():
    pool = await ArchivedPool().make("Music")
    old = pool.tables["Music"]
    await pool.call("CreateBackup", TableName="Music", BackupName="winter")
    await pool.put("Music", "second")
    await asyncio.sleep(8)

    await replace_table(pool.process)
    await asyncio.sleep(30)

    listed = (await pool.call("ListBackups", BackupType="ALL"))["BackupSummaries"]
    assert [(it["BackupName"], it["BackupStatus"]) for it in listed] == [("winter", "AVAILABLE")]
    kept = pool.process.archive_manager.shared.record.timelines[old.archive_timeline]
    assert kept.ended and kept.days == 35 and not kept.ends_with_table
    source = {"SourceTableName": "Music", "SourceTableId": old.table_id}
    await pool.restore(**source, UseLatestRestorableTime=True)
    await pool.ended()
    assert await pool.keys("Copy") == ["first", "second"]


@pytest.mark.parametrize("recovery", [False, True])
def test_a_pending_backup_fails_with_a_message(recovery):
    async def without_the_partition(verb, name):
        if verb in ("put", "create") and ("bundles/" in name or f"/changes/{1:016x}" in name):
            await away(verb, name)

    async def story():
        pool = await ArchivedPool().make("Music", recovery=recovery)
        pool.archive.before = away
        await pool.put("Music", "not archived")
        await pool.call("CreateBackup", TableName="Music", BackupName="pending")

        await replace_table(pool.process)
        pool.archive.before = without_the_partition
        await asyncio.sleep(30)
        pool.archive.before = at_once
        await asyncio.sleep(90)

        described = await pool.call("StatorDescribeArchive")
        [failed] = described["FailedBackups"]
        assert "replaced before the archive had all of it" in failed["Message"]
        assert (described["Jobs"], described.get("Trouble")) == ([], None)

    in_virtual_time(story)(None)
