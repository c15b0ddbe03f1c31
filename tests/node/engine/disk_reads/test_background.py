"""Background work waits for what it will read, apart from clients' requests."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.engine.disk_reads import loads
from stator_node.engine.disk_reads.background import (
    AHEAD_BYTES,
    COLD_SECONDS,
    WARM_CHECKS_MAX,
    load,
    load_range,
    loading,
)
from stator_node.engine.disk_reads.misses import NotInMemory
from stator_node.engine.replicas.scrub_sums.scan import summing_job
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.memory import MemoryItemStore
from support import virtual_hosts
from support.storage.slow_reads import SlowReads
from support.storage.watched_disk import WatchedDisk

A, B = ("items", b"a"), ("log", b"b")


def cold():
    store, disk = MemoryItemStore(), SlowReads(asyncio.get_running_loop())
    disk.disk_reads.serve(store)
    return store, disk


def test_it_waits_for_what_is_not_in_memory_and_for_nothing_else():
    async def run():
        store, disk = cold()
        assert not await load(MemoryItemStore(), [A])

        assert await asyncio.gather(load(store, [A, B]), load(store, [B])) == [True, True]
        assert (disk.loaded, disk.begun) == ({A, B}, 2)
        assert not await load(store, [A, B])
        assert await load_range(store, "changes", b"a", b"b")
        assert not await load_range(store, "changes", b"a", b"b")

    virtual_hosts.run(run())


def test_a_read_that_hangs_is_waited_for_and_takes_nothing_of_clients_bounds(monkeypatch):
    monkeypatch.setattr(loads, "MISSES_MAX", 1)
    monkeypatch.setattr(loads, "REQUESTS_MAX", 1)

    async def run():
        store, disk = cold()
        disk.hanging = hanging = []
        loaded = loading(store, [A])
        disk.hanging = None
        of_client = disk.disk_reads.load(NotInMemory(disk.of_keys([B])))
        await asyncio.sleep(10 * loads.WAIT_SECONDS_MAX)

        assert (of_client.done, of_client.error, loaded.done) == (True, None, False)
        disk.end(*hanging)
        assert loaded.done

    virtual_hosts.run(run())


def test_few_reads_are_checked_until_a_device_is_read():
    async def run():
        store, disk = cold()
        disk.blocks_read, checked = lambda: 8, []
        disk.of_keys = lambda reads: checked.extend(reads) or []

        async def checks():
            checked.clear()
            for _ in range(50):
                await load(store, [A])
            return len(checked)

        assert await checks() == 50
        await asyncio.sleep(COLD_SECONDS + 1)
        assert await checks() == WARM_CHECKS_MAX

    virtual_hosts.run(run())


def test_no_work_goes_on_once_the_store_is_being_closed():
    async def run():
        store, disk = cold()
        loaded = loading(store, [A])
        disk.disk_reads.close()
        await asyncio.sleep(1)

        assert not loaded.done
        assert loading(store, [B]) is None

    virtual_hosts.run(run())


@pytest.mark.parametrize("entry_bytes, count", [(1_000, 4_000), (8_000, 1_000)])
def test_a_long_walk_stays_behind_what_is_loaded_and_seldom_waits(entry_bytes, count):
    async def run():
        store = MemoryItemStore()
        entries = [("items", b"%05d" % number, bytes(entry_bytes)) for number in range(count)]
        store.write(entries, sync=True)
        disk = WatchedDisk(asyncio.get_running_loop(), store)
        disk.disk_reads.serve(store)

        await Walker(store).recent(summing_job([("items", b"", b"z")], 0, {}, b""))
        assert not disk.waits
        assert 3 <= disk.begun <= 2 * entry_bytes * count // AHEAD_BYTES

    virtual_hosts.run(run())
