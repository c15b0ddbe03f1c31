"""A full disk is named, and what is deleted from a real database leaves its files."""

from __future__ import annotations

import asyncio
import os
from contextlib import closing

import pytest

from stator_core.engine.full_disk import Space
from stator_core.problems import Cause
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
        watch = SpaceWatch(SmallVolume(tmp_path, 600 * KIB), store, problems, seen.append)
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
