"""A quiet database keeps few range deletions in memory, and few write-ahead logs on disk."""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from stator_core.model.formats.change_format import change_key
from stator_node.engine.storage import housekeeping
from stator_node.engine.storage.log_files import log_sizes
from stator_node.engine.storage.rocksdb import RocksItemStore
from support import virtual_hosts
from support.blackbox import wait_for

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


def keep_house_during(store, work):
    async def run():
        running = asyncio.create_task(housekeeping.run(store))
        await asyncio.sleep(0)
        work()
        await asyncio.sleep(1.5 * housekeeping.CHECK_SECONDS)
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
