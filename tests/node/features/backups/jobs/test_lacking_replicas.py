"""Backups, exports and restores of a replica that lacks items never pass for whole."""

import asyncio

from stator_core.model.replicas.marks import INCOMPLETE
from support.backups.archived_pool import ArchivedPool
from support.backups.restoring import LATEST, Restoring
from support.global_tables.virtual_regions import (
    DAY,
    in_regions,
    linked,
    merge,
    refusal,
    together,
    until,
    wanting,
)

BUCKET = {"S3Bucket": "harbour"}


async def with_recovery(region):
    if region.table is None:
        await region.create()
    await Restoring(region.node).set_recovery(True)
    await asyncio.sleep(3)


async def filling(west, east):
    """East, which has recovery, has joined west, and none of its items."""
    await west.create()
    await west.put("a")
    await with_recovery(east)
    east.takes_items = False
    await wanting(west, east)


async def merging(west, east):
    """The same, but east has an item of its own, and serves."""
    for each in (west, east):
        await each.create()
        await each.put(each.name[0])
    await with_recovery(east)
    east.takes_items = False
    await merge(west, east)
    await asyncio.sleep(3)


async def a_day_behind(west, east):
    """West has dropped the change that waited for east."""
    await linked(west, east)
    await with_recovery(east)
    east.takes_items = False
    await west.put("b")
    await asyncio.sleep(2)
    asyncio.get_running_loop().jumping.now += DAY
    await asyncio.sleep(10)


async def catch_up(west, east):
    east.takes_items = True
    await together(west, east)
    await asyncio.sleep(8)


async def back_up(region):
    return (await region.call("CreateBackup", BackupName="winter"))["BackupDetails"]


async def export(region, **members):
    asked = BUCKET | {"TableArn": region.table.arn} | members
    return (await region.call("ExportTableToPointInTime", **asked))["ExportDescription"]


async def restore(region, target="Copy", **source):
    """Return the warning of a restore that has ended, and whether its table is marked."""
    music = Restoring(region.node)
    await music.restore(target, **source)
    ended = await music.ended()
    assert ended["Status"] == "COMPLETED"
    return ended.get("Warning", ""), INCOMPLETE in music.tables[target].marks


async def give_up(region, lost):
    region.cut = {lost.name}
    asked = {"Action": "GIVE_UP", "RegionName": lost.name, "AcceptLoss": True}
    await region.call("StatorUpdateReplication", **asked)
    await together(region)


@in_regions
async def test_a_replica_is_backed_up_only_when_it_is_filled(west, east):
    await filling(west, east)
    await refusal(back_up(east))
    said = await refusal(east.call("StatorCreateBackup", BackupName="winter"))
    assert said.startswith("ContinuousBackupsUnavailableException") and "from west" in said
    assert "Warning" not in await back_up(west)

    await catch_up(west, east)

    made = await back_up(east)
    assert "Warning" not in made
    assert await restore(east, BackupArn=made["BackupArn"]) == ("", False)


@in_regions
async def test_a_table_that_is_merged_serves_but_is_not_backed_up(west, east):
    await merging(west, east)

    assert await east.held() == "e"
    assert "ContinuousBackupsUnavailable" in await refusal(back_up(east))
    assert "being filled" in await refusal(export(east))
    assert "being filled" in await refusal(restore(east, **LATEST))


@in_regions
async def test_a_fill_that_begins_while_a_backup_is_made_refuses_it(west, east):
    for each in (west, east):
        await each.create()
        await each.put(each.name[0])
    partitions = east.node.archive_manager.shared.partitions
    checkpoint = partitions.checkpoint

    async def slowly(*asked):
        await until(lambda: east.table.replication)
        return await checkpoint(*asked)

    partitions.checkpoint, east.takes_items = slowly, False
    refused = asyncio.create_task(refusal(back_up(east)))
    await merge(west, east)

    assert "being filled" in await refused
    assert not east.node.archive_manager.retained_points


@in_regions
async def test_a_time_within_a_fill_is_given_only_with_a_warning(west, east):
    await filling(west, east)
    within = east.now()
    await asyncio.sleep(2)
    await catch_up(west, east)
    source = {"SourceTableName": "Music", "RestoreDateTime": within}

    said = await refusal(east.call("RestoreTableToPointInTime", TargetTableName="Copy", **source))
    assert said.startswith("InvalidRestoreTimeException") and "stator archive restore" in said
    assert "InvalidExportTime" in await refusal(export(east, ExportTime=within))
    warning, is_marked = await restore(east, **source)
    assert "being filled" in warning and is_marked
    assert await restore(east, "Later", **LATEST) == ("", False)
    assert "Warning" not in await export(east)


@in_regions
async def test_a_dropped_backlog_holds_backups_until_its_round_is_over(west, east):
    await a_day_behind(west, east)
    within = east.now()
    assert "a day behind west" in await refusal(back_up(east))
    assert "PointInTimeRecoveryUnavailable" in await refusal(export(east))
    assert "Warning" not in await back_up(west)

    await catch_up(west, east)

    assert await east.held() == "ab"
    assert "Warning" not in await back_up(east)
    warning, _ = await restore(east, SourceTableName="Music", RestoreDateTime=within)
    assert "a day behind west" in warning


@in_regions
async def test_a_pause_does_not_pass_by_itself_so_it_holds_no_backup(west, east):
    await a_day_behind(west, east)
    await west.steer("PAUSE", "east")
    await asyncio.sleep(3)

    assert "a day behind west" in (await back_up(east))["Warning"]


@in_regions
async def test_all_that_comes_from_an_incomplete_table_says_so(west, east):
    await filling(west, east)
    await give_up(east, west)
    await asyncio.sleep(3)
    within, made = east.now(), await back_up(east)
    assert "west" in made["Warning"] and "west" in (await export(east))["Warning"]
    await asyncio.sleep(3)
    await east.steer("DISMISS_LOSS")

    listed = await east.call("ListBackups")
    assert [each["Warning"] for each in listed["BackupSummaries"]] == [made["Warning"]]
    assert await restore(east, BackupArn=made["BackupArn"]) == (made["Warning"], True)
    earlier = await restore(east, "Earlier", SourceTableName="Music", RestoreDateTime=within)
    assert earlier == (made["Warning"], True)
    assert "Warning" not in await back_up(east)


@in_regions
async def test_the_last_backup_of_a_table_that_was_behind_says_so(west, east):
    await a_day_behind(west, east)
    await give_up(east, west)
    await east.call("DeleteTable")
    await asyncio.sleep(8)

    (last,) = (await east.call("ListBackups", BackupType="SYSTEM"))["BackupSummaries"]
    assert "west" in last["Warning"]


@in_regions
async def test_a_pool_that_was_lost_during_a_fill_comes_back_with_a_warning(west, east):
    await merging(west, east)
    await east.put("f")
    await asyncio.sleep(10)
    pool = ArchivedPool(east.node.object_store)

    ended = await pool.restore_all()

    assert any("Music" in each and "being filled" in each for each in ended["Warnings"])
    assert "Music" in ended["Warning"] and INCOMPLETE in pool.tables["Music"].marks


@in_regions
async def test_an_incomplete_table_stays_so_through_the_restore_of_its_pool(west, east):
    await filling(west, east)
    await give_up(east, west)
    await east.put("f")
    await asyncio.sleep(10)
    pool = ArchivedPool(east.node.object_store)

    await pool.restore_all()

    assert pool.tables["Music"].marks[INCOMPLETE] == east.table.marks[INCOMPLETE]
