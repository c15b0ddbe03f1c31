"""A full disk is named, and what is deleted from a real database leaves its files."""

from __future__ import annotations

import asyncio
import os
from contextlib import closing

import pytest

from stator_core.engine.full_disk import Space
from stator_core.problems import Cause
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.space_watch import SpaceWatch
from stator_node.engine.storage.volume import Volume
from stator_node.problems import Problems
from support import virtual_hosts

KIB = 1024
KEYS = [b"%03d" % number for number in range(100)]


class SmallVolume(Volume):
    """Only table files count, and 1,500 KiB of them fit."""

    def free_bytes(self):
        return 1_500 * KIB - sum(each.stat().st_size for each in self._folder.glob("*.sst"))


def delete_items(store):
    store.write([("items", key, None) for key in KEYS[::2]], sync=False)


def delete_range(store):
    store.delete_range("items", KEYS[0], KEYS[50])


@pytest.mark.parametrize("delete", [delete_items, delete_range])
def test_deleting_half_of_a_full_database_makes_room(tmp_path, delete):
    async def run(store):
        problems, seen = Problems(), []
        watch = SpaceWatch(
            SmallVolume(tmp_path, 600 * KIB), Housekeeper(store), problems, seen.append
        )
        watching = asyncio.create_task(watch.run())
        await asyncio.sleep(3)
        assert (seen[-1], Cause.DISK_FULL in problems) == (Space.FULL, True)

        delete(store)
        await asyncio.sleep(3)

        assert (seen[-1], Cause.DISK_FULL in problems) == (Space.AMPLE, False)
        assert sum(store.get(key) is not None for key in KEYS) == 50
        watching.cancel()

    with closing(RocksItemStore(tmp_path)) as store:
        store.write([("items", key, os.urandom(10 * KIB)) for key in KEYS], sync=False)
        store.flush()
        virtual_hosts.run(run(store))


def test_a_shortened_log_is_compacted_and_the_items_are_left_alone(tmp_path):
    async def run(store):
        volume = SmallVolume(tmp_path, 400 * KIB)
        watching = asyncio.create_task(
            SpaceWatch(volume, Housekeeper(store), Problems(), [].append).run()
        )
        await asyncio.sleep(2)
        free = volume.free_bytes()

        store.write([("items", b"item", b"new")], sync=False)
        store.delete_range("log", KEYS[0], KEYS[50])
        await asyncio.sleep(2)

        assert volume.free_bytes() > free + 400 * KIB
        assert b"item" not in store.table_files().values()
        watching.cancel()

    with closing(RocksItemStore(tmp_path)) as store:
        store.write([("log", key, os.urandom(10 * KIB)) for key in KEYS], sync=False)
        store.flush()
        virtual_hosts.run(run(store))


@pytest.mark.parametrize("reserve, rounds", [(1_200 * KIB, 2), (1_600 * KIB, 8)])
def test_long_rounds_are_followed_by_longer_rests_unless_the_disk_is_full(
    tmp_path, reserve, rounds
):
    begun = []

    async def slow_round():
        begun.append(True)
        await asyncio.sleep(3)

    async def run(store):
        housekeeper = Housekeeper(store)
        housekeeper.reclaim = slow_round
        watch = SpaceWatch(SmallVolume(tmp_path, reserve), housekeeper, Problems(), [].append)
        watching = asyncio.create_task(watch.run())
        await asyncio.sleep(29)
        watching.cancel()

    with closing(RocksItemStore(tmp_path)) as store:
        virtual_hosts.run(run(store))
    assert len(begun) == rounds
