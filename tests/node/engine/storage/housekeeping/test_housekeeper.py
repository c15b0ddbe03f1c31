"""Deleted data leaves a real database, and a quiet one stays small."""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from stator_core.engine.housekeeping import MIB, Mode
from stator_core.model.formats.change_format import change_key
from stator_node.engine.storage.housekeeping.housekeeper import HOUR_SECONDS, Housekeeper
from stator_node.engine.storage.log_files import log_sizes
from stator_node.engine.storage.rocksdb import RocksItemStore
from support import virtual_hosts
from support.blackbox import wait_for
from support.storage.garbage import counted, delete, disk_bytes, key, put

TRIMS = 2_000


@pytest.fixture
def store(tmp_path):
    with contextlib.closing(RocksItemStore(tmp_path / "rocksdb")) as opened:
        yield opened


def write_and_trim(store, minutes):
    for minute in range(1, minutes + 1):
        key = change_key(1, minute)
        store.write([("items", b"only", b"%d" % minute), ("changes", key, b"record")], sync=False)
        trim = "changes", change_key(1, minute - 1), key
        wait_for(lambda trim=trim: store.offer_deletion(*trim) or None, "room for a write")


def keep_house_during(store, work, seconds=15, housekeeper=None):
    async def run():
        running = asyncio.create_task((housekeeper or Housekeeper(store)).run())
        await asyncio.sleep(5)
        work()
        await asyncio.sleep(seconds)
        assert not running.done(), running.exception()
        running.cancel()

    virtual_hosts.run(run())


def test_range_deletions_are_flushed_long_before_their_buffer_is_full(store):
    write_and_trim(store, TRIMS)

    assert len(log_sizes(store.path)) > TRIMS // 300  # Each flush begins a log.
    assert list(store.cursor("changes", b"", b"\xff")) == [(change_key(1, TRIMS), b"record")]


def test_the_logs_that_those_flushes_leave_are_deleted(store):
    keep_house_during(store, lambda: write_and_trim(store, TRIMS))

    wait_for(lambda: len(log_sizes(store.path)) == 1 or None, "old logs are deleted", 10)
    assert store.get(b"only") == b"%d" % TRIMS


def test_a_few_logs_cause_no_flush(store):
    keep_house_during(store, lambda: write_and_trim(store, 300))

    assert store.first_level_files("items") == 0


DELETIONS = {
    "table": ("items", lambda store: store.delete_range("items", b"\2", b"\3")),
    "expired items": ("items", lambda store: delete(store, 2, range(300))),
    "stream": ("changes", lambda store: store.delete_range("changes", b"\2", b"\3")),
    "transactions": ("transactions", lambda store: delete(store, 2, range(300), "transactions")),
}


def fill(store, family="items"):
    for table, count in ((1, 10), (2, 300), (3, 10)):
        put(store, table, range(count), 10_000, family)


@pytest.mark.parametrize("where", ["buffer", "file", "file before a restart"])
@pytest.mark.parametrize("what", DELETIONS)
def test_deleted_data_leaves_the_disk_within_seconds(store, what, where):
    family, remove = DELETIONS[what]
    fill(store, family)
    if where != "buffer":
        store.flush()
    before = disk_bytes(store)

    if where == "file before a restart":
        remove(store)
        store.close()
        store = RocksItemStore(store.path)
    with contextlib.closing(store):
        keep_house_during(store, lambda: "restart" in where or remove(store), seconds=5)

        wait_for(lambda: disk_bytes(store) < before / 5 or None, "the space is free", 5)
        assert len(list(store.cursor(family, b"", b"\xff"))) == 20


def test_tombstones_that_cover_nothing_are_removed_before_a_scan_meets_them(store):
    put(store, 1, range(10))
    store.compact(b"", b"\xff")

    keep_house_during(store, lambda: delete(store, 2, range(3_000)))

    assert (store.cursor("items", b"\2", b"\3").take(1), counted(store)) == ([], 0)


def test_a_few_tombstones_are_removed_if_reads_keep_skipping_them(store, monkeypatch):
    # A fast CPU skips them all within the time that any read is allowed.
    monkeypatch.setattr("stator_node.engine.storage.rocks_cursor.SEEK_SECONDS", 0)

    def poll_behind_a_stuck_job():
        put(store, 1, range(1_900))
        delete(store, 1, range(1, 1_899))
        for _ in range(400):
            store.cursor("items", b"\1", b"\2").take(2)

    keep_house_during(store, poll_behind_a_stuck_job)

    before = counted(store)
    assert len(store.cursor("items", b"\1", b"\2").take(2)) == 2
    assert counted(store) - before < 5


def test_replaced_values_leave_a_quiet_database_within_an_hour_and_then_it_rests(store):
    put(store, 1, range(50), 1_000)
    store.compact(b"", b"\xff")
    before = disk_bytes(store)

    keep_house_during(store, lambda: put(store, 1, range(50), 1_000), 48 * HOUR_SECONDS)

    wait_for(lambda: disk_bytes(store) < 1.1 * before or None, "the space is free", 5)
    assert len(store.live_files()) == 1
    assert store.pace.seconds < 3 * virtual_hosts.THREAD_SECONDS + 20 * virtual_hosts.TURN_SECONDS


def test_a_restart_compacts_nothing_that_has_no_garbage(store):
    for _ in range(2):
        fill(store)
        store.flush()

    keep_house_during(store, lambda: None, 600)

    assert store.pace.seconds == 0


@pytest.mark.parametrize("free, is_compacted", [(12 * MIB, True), (11 * MIB, False)])
def test_a_compaction_keeps_out_of_the_reserve(store, free, is_compacted, caplog):
    fill(store)
    store.flush()
    store.delete_range("items", key(2, 0), key(2, 150))
    housekeeper = Housekeeper(store)
    housekeeper.free_bytes, housekeeper.reserve_bytes = lambda: free, 10 * MIB

    virtual_hosts.run(housekeeper.round(Mode.CALM))

    assert bool(counted(store, "compact.write.bytes")) == is_compacted
    assert ("enlarge the volume" in caplog.text) != is_compacted


def test_a_compaction_that_would_fill_the_disk_is_not_begun_even_to_make_room(store):
    put(store, 1, range(2_000), 1_000)
    store.flush()
    delete(store, 1, range(5))
    housekeeper = Housekeeper(store)
    housekeeper.free_bytes = lambda: 2 * MIB

    virtual_hosts.run(housekeeper.reclaim())

    assert counted(store, "compact.write.bytes") == 0


def test_a_column_with_a_damaged_file_is_not_compacted(store):
    fill(store)
    store.flush()
    damaged = set(store.table_files())
    delete(store, 2, range(300))

    virtual_hosts.run(Housekeeper(store, damaged).round(Mode.CALM))

    assert damaged < set(store.table_files())


def test_nothing_is_flushed_or_compacted_before_the_slot_of_the_zone(store):
    fill(store)
    store.pace.seconds_until_slot = lambda _: 20

    keep_house_during(store, lambda: store.delete_range("items", b"\2", b"\3"))

    assert store.pace.seconds == 0
