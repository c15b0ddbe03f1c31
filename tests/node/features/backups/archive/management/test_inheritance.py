"""A pool adopts its predecessor's backups and windows, and removes them only as its own."""

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management import inheritance
from stator_node.features.backups.archive.management.archive_manager import (
    ArchiveManager,
)
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.timeline_maintenance import TIDY_SECONDS
from stator_node.features.backups.archive.problems import NoArchive
from stator_node.memory import MemoryItemStore
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.backups.memory_store import at_once
from support.backups.scripted_archive import ScriptedArchive

DAY_SECONDS = 86_400


def copy_of(pool):
    copy, records = MemoryItemStore(), pool.process.store.cursor("meta", b"archive", b"archivf")
    copy.write([("meta", key, value) for key, value in records], sync=True)
    return copy


def manager_of(pool):
    return pool.process.archive_manager


async def begin_backup(pool, name, table="Music"):
    made = await pool.call("CreateBackup", TableName=table, BackupName=name)
    return made["BackupDetails"]["BackupArn"]


async def back_up(pool, name, table="Music"):
    arn = await begin_backup(pool, name, table)
    await pool.until(lambda: not manager_of(pool).shared.retained_points.waiting)
    return arn


async def statuses(pool):
    listed = (await pool.call("ListBackups"))["BackupSummaries"]
    return {each["BackupName"]: each["BackupStatus"] for each in listed}


async def successor(pool, former=None):
    await asyncio.sleep(8)
    former = former or copy_of(pool)
    heir = await pool.lose(after=0)
    await manager_of(heir).inherit(former)
    return heir


async def restored(pool, **source):
    await pool.restore(UseLatestRestorableTime=True, **source)
    assert (await pool.ended())["Status"] == "COMPLETED"
    return await pool.keys("Copy")


async def pass_days(pool, days):
    """Both of its clocks move on, without the rounds of so many days."""
    pool.process.clock.ahead += days * DAY_SECONDS
    for work in manager_of(pool)._works.values():
        work._aged_at -= days * DAY_SECONDS
    await asyncio.sleep(4 * TIDY_SECONDS)


async def fail(_verb, _name):
    raise StoreFailed("the store is away")


async def hang(_verb, _name):
    await asyncio.sleep(30)


@in_virtual_time
async def test_the_store_decides_over_a_record_that_is_older():
    pool = await ArchivedPool().make("Music")
    deleted = await back_up(pool, "deleted")
    await back_up(pool, "known")
    await pool.call("DeleteBackup", BackupArn=deleted)
    await begin_backup(pool, "creating")
    former = copy_of(pool)
    await pool.put("Music", "second")
    later = await back_up(pool, "later")

    heir = await successor(pool, former)

    assert await statuses(heir) == dict.fromkeys(["known", "creating", "later"], "AVAILABLE")
    assert heir.owner not in ("", pool.owner)
    await heir.call("RestoreTableFromBackup", BackupArn=later, TargetTableName="Copy")
    await heir.ended()
    assert await heir.keys("Copy") == ["first", "second"]


@in_virtual_time
async def test_a_backup_whose_copy_and_data_have_gone_since_is_not_listed():
    pool = await ArchivedPool().make("Music", recovery=False)
    arn = await back_up(pool, "gone")
    former = copy_of(pool)
    await pool.call("DeleteBackup", BackupArn=arn)
    assert await statuses(await successor(pool, former)) == {}


@in_virtual_time
async def test_backups_and_their_teams_are_passed_on_twice_and_a_repetition_changes_nothing():
    first = await ArchivedPool().make("Music")
    await back_up(first, "first")
    manager_of(first).follow_owner(first.tables["Music"].changed(owner="red"))
    second = await (await successor(first)).make("Films")
    arn = await back_up(second, "second", "Films")
    former = copy_of(second)

    third = await successor(second, former)

    assert await statuses(third) == {"first": "AVAILABLE", "second": "AVAILABLE"}
    points = manager_of(third).retained_points.values()
    assert {each.table.name: each.table.owner for each in points} == {"Music": "red", "Films": None}
    await third.call("DeleteBackup", BackupArn=arn)
    manager_of(third).own_inherited()
    await asyncio.sleep(10)
    await manager_of(third).inherit(former)
    assert list(await statuses(third)) == ["first"]
    assert not manager_of(third).shared.record.spared_owners


@pytest.mark.parametrize("outage", [fail, hang])
def test_without_the_store_the_list_is_unknown_until_it_is_back(outage):
    async def story():
        pool = await ArchivedPool().make("Music")
        former = copy_of(pool)
        await back_up(pool, "later")
        heir = await pool.lose()
        heir.archive.before, began = outage, heir.now()

        await manager_of(heir).inherit(former)

        assert heir.now() - began <= inheritance.INHERIT_SECONDS + 0.1
        with pytest.raises(ServiceUnavailable, match="being read from the archive"):
            await statuses(heir)
        await heir.restart()
        heir.archive.before = at_once
        await asyncio.sleep(40)
        assert await statuses(heir) == {"later": "AVAILABLE"}

    in_virtual_time(story)(None)


@in_virtual_time
async def test_nothing_is_removed_until_it_is_owned_and_then_all_of_it_in_its_time():
    pool = await ArchivedPool().make("Music")
    arn, table_id = await back_up(pool, "winter"), pool.tables["Music"].table_id
    await pool.put("Music", "only in a bundle")
    heir = await successor(pool)
    left = set(heir.names(pool.owner))
    assert heir.names(f"bundles/{pool.owner}")
    own = await back_up(await heir.make("Films", recovery=False), "own", "Films")

    for each in (arn, own):
        await heir.call("DeleteBackup", BackupArn=each)
    await pass_days(heir, 40)
    assert left <= set(heir.names(pool.owner))
    assert not heir.names(f"pins/{heir.owner}")
    source = {"SourceTableName": "Music", "SourceTableId": table_id}
    assert await restored(heir, **source) == ["first", "only in a bundle"]

    manager_of(heir).own_inherited()
    await pass_days(heir, 0)
    assert heir.names(pool.owner) == []
    assert ArchiveRecord(heir.process.store).former_owners == ()


@in_virtual_time
async def test_an_owned_window_keeps_what_only_bundles_had_and_the_records_of_its_pool():
    pool = await ArchivedPool().make("Music")
    await asyncio.sleep(8)
    await pool.put("Music", "only in a bundle")
    heir = await successor(pool)

    manager_of(heir).own_inherited()
    await asyncio.sleep(10)

    assert not heir.names(f"bundles/{pool.owner}") and heir.names(f"records/{pool.owner}")
    assert await restored(heir, SourceTableName="Music") == ["first", "only in a bundle"]


@in_virtual_time
async def test_a_provisional_pool_writes_nothing():
    pool = await ArchivedPool().make("Music")
    await begin_backup(pool, "creating")
    former = copy_of(pool)
    heir = await pool.lose()
    manager_of(heir).shared.is_provisional = lambda: True
    before = dict(heir.archive.objects)

    await manager_of(heir).inherit(former)
    await heir.make("Films", recovery=False)
    await asyncio.sleep(120)

    assert heir.archive.objects == before
    assert await statuses(heir) == {"creating": "AVAILABLE"}
    manager_of(heir).shared.is_provisional = bool
    await asyncio.sleep(5)
    assert heir.names(f"records/{heir.owner}")


@in_virtual_time
async def test_a_pool_without_an_object_store_inherits_nothing():
    it, disk = ScriptedArchive(), MemoryItemStore()
    manager = ArchiveManager(disk, it, it, NoArchive(), it.clock)
    await manager.inherit(it.disk)
    manager.own_inherited()
    manager.check_found()
    assert not list(disk.cursor("meta", b"", b"\xff"))


def test_a_copy_that_shared_the_archive_with_the_predecessor_still_stops_removal():
    former, record = ArchiveRecord(MemoryItemStore()), ArchiveRecord(MemoryItemStore())
    former.save_owner("former")
    former.save_sharing(1.0, None, is_shared=True)
    inheritance.copy_record(record, former, 1)
    assert record.is_shared and record.wary_seconds
