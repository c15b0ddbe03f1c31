"""A pool adopts its predecessor's backups and windows, and removes them only as its own."""

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import bundles, objects, pool_objects
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management import inheritance
from stator_node.features.backups.archive.management.archive_manager import (
    ArchiveManager,
)
from stator_node.features.backups.archive.management.record import ArchiveRecord, TimelineRecord
from stator_node.features.backups.archive.management.timeline_maintenance import DAY, TIDY_SECONDS
from stator_node.features.backups.archive.problems import NoArchive
from stator_node.memory import MemoryItemStore
from support.backups.archived_pool import ArchivedPool
from support.backups.memory_store import at_once
from support.backups.scripted_archive import ScriptedArchive, store_base
from support.virtual_hosts import in_virtual_time, run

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

    run(story())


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


FORMER = "former/line"


def predecessor(it):
    """Return the disk and the record of a pool that had one window."""
    former = ArchiveRecord(disk := MemoryItemStore())
    former.save_owner("former")
    former.save_timeline(TimelineRecord(FORMER, it.table, 1, ends_with_table=True))
    return disk, former


def point_of(it, name, note):
    return RetainedPoint(name, Moment(FORMER, 5), 5, it.table, note)


@in_virtual_time
async def test_a_copy_has_the_backups_releases_and_ended_windows_but_no_points_of_jobs():
    it = ScriptedArchive()
    _, former = predecessor(it)
    former.save_timeline(TimelineRecord("former/ended", it.table, 1, ended=7))
    for name in ("backup", "deleted"):
        former.save_retained_point(point_of(it, name, {"backup": {}}))
    former.save_retained_point(point_of(it, "job", {}))
    former.remove_retained_point("deleted")

    inheritance.copy_record(it.record, former, 99)

    record = ArchiveRecord(it.disk)
    assert (record.owner, record.is_lost, record.spared_owners) == ("owner", True, ("former",))
    ends = {name: (each.ended, each.ends_with_table) for name, each in record.timelines.items()}
    assert ends == {FORMER: (99, False), "former/ended": (7, False)}
    assert list(record.retained_points) == ["backup"]
    assert (record.unpinned, record.is_shared) == ({"pins/former/deleted": "deleted"}, False)


@in_virtual_time
async def test_a_repeated_copy_undoes_nothing_that_the_pool_has_done_since():
    it = ScriptedArchive()
    _, former = predecessor(it)
    for name in ("changed", "deleted"):
        former.save_retained_point(point_of(it, name, {"backup": {}}))
    inheritance.copy_record(it.record, former, 99)
    it.record.save_retained_point(changed := point_of(it, "changed", {"backup": {"new": 1}}))
    it.record.remove_retained_point("deleted")

    inheritance.copy_record(it.record, former, 100)
    assert it.record.retained_points == {"changed": changed}
    assert (it.record.timelines[FORMER].ended, it.record.former_owners) == (99, ("former",))

    it.record.save_owner("owner")
    it.record.remove_timeline(FORMER)
    inheritance.copy_record(it.record, former, 101)
    assert not it.record.timelines and not it.record.is_lost


@in_virtual_time
async def test_a_predecessor_that_has_archived_nothing_leaves_nothing():
    it = ScriptedArchive()
    await it.manager.inherit(MemoryItemStore())
    assert (it.record.former_owners, it.record.is_lost) == ((), False)


@in_virtual_time
async def test_an_inherited_timeline_is_taken_up_at_once_and_goes_as_soon_as_it_is_owned():
    it = await ScriptedArchive().start()
    disk, former = predecessor(it)
    former.change_timeline(FORMER, days=0, began=1)
    base = store_base(it.archive, 1, 2, timeline=FORMER)

    await it.manager.inherit(disk)
    await asyncio.sleep(1)
    assert it.names(FORMER) == [base, objects.TIMELINES + FORMER]
    it.manager.own_inherited()
    await asyncio.sleep(1)
    assert it.names(FORMER) == []


def left_by_former(it, age_days):
    """Store what belongs to no timeline. Return its bundle, claim and watermark, and its record."""
    it.record.save_former_owners(["former"], spares=False)
    stamp = it.shared.now() - int(age_days * DAY)
    passing = {
        bundles.bundle_name("former", 1, 1): b"",
        objects.claim_name("former", 1, 1): b"",
        pool_objects.watermark_name("former"): pool_objects.encode_watermark("former", {}),
    }
    it.archive.objects |= passing | {pool_objects.record_name("former", stamp): b""}
    return sorted(passing), it.names("records/former")


@pytest.mark.parametrize(
    "age_days, line, days, has_records, is_remembered",
    [
        (35.01, "owner/line", 1, False, False),
        (34.99, "owner/line", 1, True, True),
        (35.01, FORMER, 0, False, True),
        (35.01, FORMER, 1, True, True),
    ],
)
@in_virtual_time
async def test_a_former_owners_records_go_after_35_days_and_its_last_window(
    age_days, line, days, has_records, is_remembered
):
    it = ScriptedArchive()
    it.record.save_timeline(TimelineRecord(line, it.table, days))
    _, records = left_by_former(it, age_days)
    it.running = asyncio.create_task(inheritance.Inheritance(it.shared).run())
    await asyncio.sleep(1)

    assert it.names("former") == (records if has_records else [])
    assert it.record.former_owners == (("former",) if is_remembered else ())


@pytest.mark.parametrize("doubt", ["spared", "lost", "a copy", "an outage"])
@in_virtual_time
async def test_what_a_former_owner_has_left_stays_in_any_doubt_and_goes_once_that_ends(doubt):
    it = ScriptedArchive()
    passing, records = left_by_former(it, 40)
    it.record.save_former_owners(["former"], spares=doubt == "spared")
    it.record.save_owner("owner", is_lost=doubt == "lost")
    it.archive.before = fail if doubt == "an outage" else at_once
    if doubt == "a copy":
        it.archive.objects[objects.claim_name("owner", 7, 1)] = b""
    it.running = asyncio.create_task((heir := inheritance.Inheritance(it.shared)).run())
    await asyncio.sleep(1)
    assert it.names("former") == sorted(passing + records)

    heir.own()
    it.record.save_owner("owner")
    it.archive.before = at_once
    await asyncio.sleep(1 if doubt == "spared" else inheritance.RETRY_SECONDS)
    assert bool(it.names("former")) is (doubt == "a copy")
