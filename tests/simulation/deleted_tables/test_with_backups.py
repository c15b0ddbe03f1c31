"""Undeleted tables with point-in-time recovery, and those that a job never finished."""

import asyncio

import pytest

from simulation.deleted_tables.keeping_pool import follow, in_both
from simulation.product.client import Failed
from simulation.product.stories import (
    DEFINED,
    DEFINITION,
    INDEX,
    INDEXED,
    KEYS,
    SMALL_STEPS,
    item_of,
)
from support.access.access_policies import deny, document
from support.table_bodies import attributes, index, keys

pytestmark = pytest.mark.long

RECOVERY = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 7}
WITH_LOCAL_INDEX = INDEXED | {
    "KeySchema": keys("pk", "sk"),
    "AttributeDefinitions": DEFINED + attributes(sk="S"),
    "LocalSecondaryIndexes": [index("local", "pk", "g")],
}


def stored(pool):
    """Of the node that is furthest, because a follower applies its entries late."""
    bounds = b"\0\0\0\1", b"\0\0\1\0"
    return max(len([*node.store.cursor("items", *bounds)]) for node in pool.storing)


async def until_stored(pool, count):
    while stored(pool) < count:  # noqa: ASYNC110  # Nothing announces it.
        await asyncio.sleep(0.001)


async def lose_once_archived(pool):
    await asyncio.sleep(8)
    for each in pool.region.processes():
        each.lose()
    pool.region = pool.replace(pool.region)


async def deleted_with_recovery(pool):
    await pool.create()
    await pool.ask("UpdateContinuousBackups", "Music", PointInTimeRecoverySpecification=RECOVERY)
    await pool.delete()


@in_both
def test_recovery_is_on_again_and_each_deletion_has_its_backup(tmp_path, nodes):
    async def story(pool):
        await deleted_with_recovery(pool)
        await pool.undelete()
        assert "InDays': 7" in str(await pool.ask("DescribeContinuousBackups", "Music"))
        await pool.back_up()
        await pool.ask("PutItem", "Music", Item=item_of("later"))
        await pool.delete()

        backups = (await pool.ask("ListBackups", BackupType="SYSTEM"))["BackupSummaries"]
        restored = []
        for name, each in zip(("First", "Second"), backups, strict=True):
            source = {"BackupArn": each["BackupArn"]}
            await pool.ask("RestoreTableFromBackup", TargetTableName=name, **source)
            await pool.active(name)
            restored.append(await pool.keys(name))
        assert sorted(restored) == [KEYS, [*KEYS, "later"]]

    follow(story, tmp_path, nodes)


@in_both
def test_a_restored_pool_has_the_table_that_was_undeleted_amid_a_power_cut(tmp_path, nodes):
    async def story(pool):
        await deleted_with_recovery(pool)
        await pool.cut_power()
        await pool.ask("StatorUndeleteTable", "Music", TargetTableName="Back")
        await pool.cut_power()
        await pool.active("Back")
        await pool.ask("PutItem", "Back", Item=item_of("later"))
        await pool.create("Kept")
        await pool.delete("Kept")
        await pool.until("LatestRestorableDateTime", "DescribeContinuousBackups", "Back")
        await lose_once_archived(pool)

        await pool.until("COMPLETED", "StatorRestoreAll", ClientToken="all")

        await pool.active("Back")
        assert (await pool.ask("ListTables"))["TableNames"] == ["Back"]
        assert await pool.keys("Back") == [*KEYS, "later"]

    follow(story, tmp_path, nodes)


@pytest.mark.parametrize(
    "nodes, by_files", [(1, {}), (3, {}), (3, {"files_from_bytes": 0, "run_bytes": 100})]
)
def test_a_cancelled_restore_comes_back_with_its_items_and_whole_indexes(tmp_path, nodes, by_files):
    async def story(pool):
        await pool.create(attributes={"sk": {"S": "s"}}, **WITH_LOCAL_INDEX)
        source = await pool.back_up()
        before = stored(pool)
        await pool.ask("RestoreTableFromBackup", TargetTableName="Half", **source)
        await until_stored(pool, before + 20)
        await pool.ask("StatorCancelRestore", "Half")
        assert (await pool.until_kept("Half"))["Unfinished"]

        assert "never finished" in await pool.undelete("Half", "Half")

        indexed = [await pool.keys("Half", IndexName=it) for it in ("local", INDEX["IndexName"])]
        assert indexed == [found := await pool.keys("Half")] * 2
        assert 10 <= len(found) < len(KEYS)
        await asyncio.sleep(11)  # Nobody takes it for the orphan of a job.
        assert await pool.keys("Half") == found

    follow(story, tmp_path, nodes, **SMALL_STEPS, **by_files)


def test_a_restore_that_is_cancelled_amid_the_creation_of_its_partitions_ends(tmp_path):
    async def story(pool):
        await pool.create(**INDEXED)
        source = await pool.back_up()
        with pool.storing[0].down():
            await pool.ask("RestoreTableFromBackup", TargetTableName="Half", **source)
            await asyncio.sleep(0.1)
            await pool.ask("StatorCancelRestore", "Half")
        await pool.until_kept("Half")

        await pool.undelete("Half", "Half")

        assert await pool.keys("Half") == await pool.keys("Half", IndexName=INDEX["IndexName"])

    follow(story, tmp_path, 3)


def test_a_deletion_does_not_hold_up_recovery_that_is_being_switched_on(tmp_path):
    async def story(pool):
        await pool.create()
        await asyncio.sleep(3)  # The supervisor then rests between its rounds.
        body = {"TableName": "Music", "PointInTimeRecoverySpecification": RECOVERY}
        switch = asyncio.ensure_future(
            pool.client.once(pool.region, "UpdateContinuousBackups", body)
        )
        await asyncio.sleep(0.005)
        await pool.delete()

        assert "ENABLED" in str(await switch)

    follow(story, tmp_path, 3)


def test_a_table_that_never_got_a_partition_is_not_kept(tmp_path):
    async def story(pool):
        await pool.create()
        made = {"InputFormat": "DYNAMODB_JSON", "S3BucketSource": pool.upload()}
        made["TableCreationParameters"] = DEFINITION | {"TableName": "Half"}
        begun = (await pool.ask("ImportTable", ClientToken="t", **made))["ImportTableDescription"]
        await asyncio.sleep(0.03)  # Its size is known then, but the planner has had no round.

        await pool.ask("StatorCancelImport", ImportArn=begun["ImportArn"])

        await pool.until("['Music']", "ListTables")
        kept = (await pool.ask("StatorListDeletedTables"))["DeletedTables"]
        assert pool.holders("Half") or not kept

    follow(story, tmp_path, 3)


@in_both
def test_the_table_of_a_cancelled_pool_restore_comes_back_with_its_policy_and_tags(tmp_path, nodes):
    async def story(pool):
        tags = [{"Key": "team", "Value": "payroll"}]
        arn = (await pool.create(Tags=tags))["TableArn"]
        policy = document(deny("dynamodb:GetItem", arn) | {"Principal": "*"})
        await pool.ask("PutResourcePolicy", ResourceArn=arn, Policy=policy)
        await pool.back_up()
        await lose_once_archived(pool)
        await pool.ask("StatorRestoreAll", ClientToken="all")
        await until_stored(pool, 10)
        with pytest.raises(Failed, match="takes no change until its first table serves"):
            await pool.client.once(pool.region, "iam:CreateUser", {"UserName": "early"})
        await pool.ask("StatorCancelRestore", "Music")
        await pool.until_kept()

        await pool.undelete()

        assert await pool.keys()
        assert "Deny" in (await pool.ask("GetResourcePolicy", ResourceArn=arn))["Policy"]
        assert (await pool.ask("ListTagsOfResource", ResourceArn=arn))["Tags"] == tags

    follow(story, tmp_path, nodes, **SMALL_STEPS)


def test_a_restored_pool_fills_a_table_from_its_backup_of_before_the_undeletion(tmp_path):
    async def story(pool):
        await pool.create()
        await pool.back_up()
        await pool.delete()
        await pool.undelete(target="Back")
        await pool.create()  # The backup is not this table's.
        await lose_once_archived(pool)

        await pool.until("COMPLETED", "StatorRestoreAll", ClientToken="all", AllowEmpty=True)

        await pool.until("'Jobs': []", "StatorDescribeArchive")
        assert (await pool.keys("Back"), await pool.keys("Music")) == (KEYS, [])

    follow(story, tmp_path, 1)
