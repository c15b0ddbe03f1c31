"""The object store holds no name, and the lists and the status say what it does hold."""

import asyncio

import pytest

from simulation.deleted_tables.keeping_pool import follow, in_both
from simulation.product.outside import BUCKET
from simulation.product.stories import KEYS, STREAM, item_of

pytestmark = pytest.mark.long

RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}


async def with_recovery(pool, **members):
    shown = await pool.create(**members)
    await pool.ask("UpdateContinuousBackups", "Music", **RECOVERY)
    await pool.until("LatestRestorable", "DescribeContinuousBackups", "Music")
    return shown


@in_both
def test_the_name_is_free_though_a_stream_a_backup_and_an_export_wait(tmp_path, nodes):
    async def story(pool):
        old = await with_recovery(pool, **STREAM)
        pool.region.outside.failing["store"] = 1
        await pool.ask("PutItem", "Music", Item=item_of("later"))
        await pool.ask("CreateBackup", "Music", BackupName="late")
        await pool.ask("ExportTableToPointInTime", TableArn=old["TableArn"], S3Bucket=BUCKET)
        began = pool.now

        kept = await pool.delete()

        assert pool.now < began + 3 and kept["TableId"] == old["TableId"]
        await pool.create()
        await pool.until("its last backup is not whole", "StatorListDeletedTables")
        told = await pool.until("its last backup is not whole", "StatorDescribePool")
        assert nodes == 1 or (told["TableCount"], told["DeletedTableCount"]) == (1, 1)
        assert "AVAILABLE" not in str(await pool.ask("ListBackups", BackupType="ALL"))

        pool.region.outside.failing["store"] = 0
        pool.allow_time()
        await pool.until("'DeletedTables': []", "StatorListDeletedTables")
        await pool.until("COMPLETED", "ListExports")
        backups = (await pool.ask("ListBackups", BackupType="ALL"))["BackupSummaries"]
        assert [each["BackupStatus"] for each in backups] == ["AVAILABLE"] * 2
        (last,) = (each for each in backups if each["BackupType"] == "SYSTEM")
        shown = (await pool.ask("DescribeBackup", BackupArn=last["BackupArn"]))["BackupDescription"]
        assert shown["SourceTableDetails"]["ItemCount"] == len(KEYS) + 1

    follow(story, tmp_path, nodes, kept_seconds=0)


@in_both
def test_a_kept_table_is_restored_to_just_before_its_deletion(tmp_path, nodes):
    async def story(pool):
        await with_recovery(pool)
        await pool.ask("PutItem", "Music", Item=item_of("later"))
        await asyncio.sleep(2)
        before = pool.node.clock.now()
        await asyncio.sleep(2)
        await pool.ask("DeleteItem", "Music", Key={"pk": {"S": "later"}})
        await pool.delete()
        await asyncio.sleep(20)

        source = {"SourceTableName": "Music", "RestoreDateTime": before, "ClientToken": "t"}
        await pool.ask("StatorRestore", TargetTableName="Copy", **source)

        await pool.active("Copy")
        assert await pool.keys("Copy") == [*KEYS, "later"]

    follow(story, tmp_path, nodes)


@in_both
@pytest.mark.parametrize("is_away", [False, True], ids=["slow", "away"])
def test_a_purge_gives_up_only_backups_that_cannot_become_whole(tmp_path, nodes, is_away):
    async def story(pool):
        await with_recovery(pool)
        pool.region.outside.failing["store"] = int(is_away)
        await pool.ask("PutItem", "Music", Item=item_of("later"))
        await pool.ask("CreateBackup", "Music", BackupName="late")
        await pool.delete()

        await pool.ask("StatorPurgeTable", "Music", retry_if="purged yet")

        await asyncio.sleep(15)
        assert not (await pool.ask("StatorListDeletedTables"))["DeletedTables"]
        listed = str(await pool.ask("ListBackups", BackupType="ALL"))
        assert listed.count("AVAILABLE") == (0 if is_away else 2)

    follow(story, tmp_path, nodes, store_seconds=0.15)
