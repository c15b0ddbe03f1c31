"""When the control records are written to the archive, and how long they stay."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.clock import last_stamp_at, milliseconds_of
from stator_core.features.backups.archive import pool_objects
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.features.backups.archive.management.record import TimelineRecord
from stator_node.features.backups.archive.writing.pool_records import ControlRecords, RecordArchiver
from support.backups.archived_node import hours_pass
from support.backups.archived_pool import ArchivedPool
from support.backups.archived_table import away
from support.backups.memory_store import at_once, requests_to
from support.backups.scripted_archive import ScriptedArchive
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_they_are_written_when_they_change_and_when_the_store_is_back():
    pool = ArchivedPool()
    await asyncio.sleep(10)
    assert pool.archive.objects == {}
    pool.iam("CreateUser", UserName="ann")
    await hours_pass(3)
    assert len(pool.names("records/")) == 1

    pool.archive.before = away
    pool.iam("CreateUser", UserName="bob")
    await asyncio.sleep(5)
    assert pool.process.archive_manager.status()["trouble"]["reason"] == "StoreAway"
    pool.archive.before = at_once
    await asyncio.sleep(5)
    assert len(pool.names("records/")) == 2
    assert pool.process.archive_manager.status()["trouble"] is None

    pool.archive.objects.clear()
    await hours_pass(1)
    new = await pool.lose()
    await new.restore_all()
    assert new.users == ["ann", "bob"]


@in_virtual_time
async def test_the_last_one_counts_though_the_clock_has_gone_back():
    pool = ArchivedPool()
    pool.iam("CreateUser", UserName="ann")
    await asyncio.sleep(3)
    pool.process.clock.ahead = -3600
    await pool.restart()
    pool.iam("CreateUser", UserName="bob")
    new = await pool.lose()
    await new.restore_all()
    assert new.users == ["ann", "bob"]


@in_virtual_time
async def test_a_pool_removes_its_own_after_35_days_and_never_another_s():
    old = ArchivedPool()
    for name in ("ann", "bob"):
        old.iam("CreateUser", UserName=name)
        await asyncio.sleep(3)
    pool = await old.lose()
    others = pool.names("records/")
    for name in ("cy", "di"):
        pool.iam("CreateUser", UserName=name)
        await asyncio.sleep(3)
    own = pool.names(f"records/{pool.owner}")

    await hours_pass(34 * 24)
    assert (len(own), pool.names("records/")) == (2, sorted(others + own))
    await hours_pass(2 * 24)
    assert pool.names("records/") == sorted(others + own[1:])


async def archiving(it, *, is_asked_for=True, kinds=None):
    records = ControlRecords(kinds or {}, PoolKey(), "1" * 12, "a test")
    it.running = asyncio.create_task(
        RecordArchiver(it.manager, records, is_asked_for=is_asked_for).run()
    )
    await asyncio.sleep(1.5)


@pytest.mark.parametrize(
    "owner, is_asked_for, count", [("", False, 0), ("", True, 1), ("owner", False, 1)]
)
@in_virtual_time
async def test_records_are_written_once_an_archive_is_named_or_used(owner, is_asked_for, count):
    await archiving(it := ScriptedArchive(owner), is_asked_for=is_asked_for)
    assert len(it.names("records/")) == count


@in_virtual_time
async def test_a_change_that_is_undone_after_a_put_without_an_answer_is_written_again():
    await archiving(it := ScriptedArchive())
    table, it.archive.after = it.tables.pop("Music"), away
    await asyncio.sleep(1)
    it.tables["Music"], it.archive.after = table, at_once
    await asyncio.sleep(3)
    assert len(it.names("records/")) == 3


@pytest.mark.parametrize("days, wary_seconds, count", [(0, 0, 2), (1, 0, 3), (0, 60, 3)])
@in_virtual_time
async def test_an_old_record_stays_for_a_window_and_beside_a_copy(days, wary_seconds, count):
    it = ScriptedArchive()
    it.archive.objects = {pool_objects.record_name("owner", stamp): b"" for stamp in (10, 20)}
    it.record.save_timeline(TimelineRecord("owner/line", it.table, days, earliest=15))
    it.record.save_claims([], wary_seconds)
    await archiving(it)
    assert len(it.names("records/")) == count


@pytest.mark.parametrize("is_secret", [True, False])
def test_only_secret_records_are_sealed(is_secret):
    key = SimpleNamespace(seal=lambda _, text: text[::-1], open=lambda _, text: text[::-1] or None)
    records = ControlRecords({"kind": SimpleNamespace(is_secret=is_secret)}, key, "", "")
    part = records.sealed("kind", {"name": "value"})
    assert (b"value" not in part) is is_secret and records.opened("kind", part) == {"name": "value"}
    if is_secret:
        assert records.opened("kind", b"") is None


@in_virtual_time
async def test_each_new_record_advances_the_watermark_and_at_rest_they_are_listed_hourly():
    it, advances = ScriptedArchive(), []
    it.manager.watermark.advance = lambda: advances.append(True)
    await archiving(it)
    requests = requests_to(it.archive)
    await hours_pass(1)
    assert (requests, advances) == ([("list", pool_objects.records_of("owner"))], [True])


@in_virtual_time
async def test_a_cover_that_the_newest_record_does_not_vouch_for_takes_no_writes_from_a_restore():
    old = await ArchivedPool().make("Music")
    await asyncio.sleep(10)
    old.process.archive_manager.shared.partitions.records_until = int
    archive, owner = old.process.object_store.archive, old.process.archive_manager.known_owner
    listed = await archive.listed(pool_objects.records_of(owner))
    stamp = pool_objects.stamps_in(each.name for each in listed)[-1]
    name = pool_objects.record_name(owner, stamp)
    record = pool_objects.read_record(owner, stamp, await archive.get(name))
    await archive.put(name, pool_objects.encode_record(replace(record, is_covered=False)))
    await asyncio.sleep(10)
    await old.put("Music", "later")
    pool = await old.lose()

    await pool.restore_all()

    assert await pool.keys("Music") == ["first", "later"]


def newest_record(it):
    name = it.names("records/")[-1]
    return pool_objects.read_record(
        "owner", *pool_objects.stamps_in([name]), it.archive.objects[name]
    )


def change_catalog(it, name):
    it.save(it.table.changed(name=name))
    it.on_changed()
    return it.shared.now()


@in_virtual_time
async def test_records_count_as_complete_only_up_to_the_first_change_that_none_has():
    await archiving(it := ScriptedArchive())
    assert it.records_until() == last_stamp_at(milliseconds_of(it.shared.now()))
    it.archive.before, first = away, change_catalog(it, "Films")
    await asyncio.sleep(2)
    last = change_catalog(it, "Books")
    assert it.records_until() == first - 1

    it.archive.before = at_once
    await asyncio.sleep(1)
    record = newest_record(it)
    assert (record.changed, record.is_covered, len(record.tables)) == ((first, last), True, 3)
    assert it.records_until() > last


@in_virtual_time
async def test_a_change_during_a_put_is_left_to_the_next_record():
    async def change_meanwhile(_verb, _name):
        it.archive.before = at_once
        times.append(change_catalog(it, "Books"))

    await archiving(it := ScriptedArchive())
    it.archive.before, times = change_meanwhile, [change_catalog(it, "Films")]
    await asyncio.sleep(1)
    assert it.records_until() == times[1] - 1
    least = newest_record(it).stamp + 1
    await asyncio.sleep(1)
    assert newest_record(it).changed == (least, least)


def policies(offered, watchers):
    """Return kinds of records, of which only the policies guard items."""
    return {
        kind: SimpleNamespace(offer=offered[kind].copy, watch=watch, is_secret=False)
        for kind, watch in (("policies", watchers.append), ("notes", None))
    }


@pytest.mark.parametrize("changed", [None, "notes", "policies", "tables", "damaged"])
@in_virtual_time
async def test_after_a_start_what_guards_items_may_have_changed_since_the_last_record(changed):
    offered, watchers = {"policies": {"a": 1}, "notes": {"a": 1}}, []
    await archiving(it := ScriptedArchive(), kinds=policies(offered, watchers))
    last = newest_record(it).stamp
    await it.halt()
    offered.get(changed, {})["b"] = 2
    if changed == "tables":
        it.tables.clear()
    if changed == "damaged":
        it.archive.objects[it.names("records/")[-1]] += b"!"

    it.archive.before, began = away, it.shared.now()
    await archiving(it, kinds=policies(offered, watchers))
    assert it.records_until() == 0
    it.archive.before = at_once
    await asyncio.sleep(1)
    assert newest_record(it).changed == (None if changed in (None, "notes") else (last + 1, began))

    watchers[-1]()
    assert it.records_until() == it.shared.now() - 1
