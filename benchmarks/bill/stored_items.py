"""Prints what an item takes in a copy of a pod's folder, and what its scans cost an hour.

    python -P stored_items.py FOLDER KEY_FILE TABLE_COUNT

A pool scrubs each replica once an hour and counts it more rarely, which no short run meets. So this
does a worker's part of both. It runs with the measured build's code.
Before each scrub it rewrites as many items as the example does in an hour, so it changes the copy.
"""

from __future__ import annotations

import asyncio
import contextlib
import gc
import json
import os
import pickle
import random
import statistics
import sys
import time
from functools import partial
from pathlib import Path
from typing import Any

from stator_node import freed_memory
from stator_node.__main__ import OBJECTS_BETWEEN_COLLECTIONS
from stator_node.engine.replicas.scrub_sums import memories, scan
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.worker import range_walks, still_view, worker_walks
from stator_node.engine.storage.worker.overwritten import OldValues
from stator_node.engine.storage.worker.worker_process import folded
from stator_node.engine.tables.range_count import CountedRange, Counting
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.opening import Encryption
from stator_node.interfaces import ItemStore

SCRUBS = 3
CHANGED_SHARE = 0.018  # of the example's items, in an hour
POD_ITEMS = 42_000_000  # of one of the example's pods, which share its memory of buckets


async def main() -> None:
    """An encrypted store needs an event loop."""
    node, key, tables = sys.argv[1:]
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    freed_memory.keep(freed_memory.OF_A_WORKER)
    with DataFolder(Path(node), create=False, now=0) as folder:
        encryption = Encryption(folder, FileKeySource(Path(key)))
        below = RocksItemStore(folder.database_path, budget=still_view.BUDGET)
        below.read_ahead_bytes = worker_walks.SCAN_READ_AHEAD_BYTES
        with contextlib.closing(store := encryption.over(below)):
            files = below.files_by_column()["items"]
            numbers = range(1, int(tables) + 1)
            replicas = [Replica(store, Path(node), number) for number in numbers]
            hours = []
            for _ in range(1 + SCRUBS):  # The first is that after a start, which remembers nothing.
                for each in replicas:
                    each.rewrite_some()
                store.flush()
                hours.append(sum(each.scan_for_an_hour() for each in replicas))
    items = sum(len(each.keys) for each in replicas)
    found = {
        "bytes": sum(it.size for it in files) / sum(it.entries - it.deletions for it in files),
        "scrub_microseconds": statistics.median(hours[1:]) / items * 1e6,
    }
    print(json.dumps(found))


class Replica:
    """The items of one table, with buckets as large as those of the example's partitions."""

    def __init__(self, store: ItemStore, node: Path, table: int) -> None:
        self._store, self._node, self._chance = store, node, random.Random(table)
        self._counted = CountedRange("items", table.to_bytes(4), (table + 1).to_bytes(4))
        self._memory = b""
        self.keys = [key for key, _ in store.cursor(*self._counted.key_range)]

    def rewrite_some(self) -> None:
        """A write has a new nonce, so it changes the stored bytes even of an equal item."""
        keys = self._chance.sample(self.keys, round(CHANGED_SHARE * len(self.keys)))
        self._store.write([("items", key, self._store.get(key)) for key in keys], sync=False)

    def scan_for_an_hour(self) -> float:
        """Return the seconds of CPU time."""
        ranges, counting = [self._counted.key_range], partial(Counting, self._counted)
        # A busy partition is written to while the worker of its scrub starts.
        old: OldValues = {"items": {key: self._store.get(key) for key in self.keys[-1:]}}
        memory = self._memory or memories.Memories().for_scan(0, len(self.keys), POD_ITEMS)
        job = scan.summing_job(ranges, 0, {"items": counting}, memory)
        seconds, (digested, _) = self._timed(job, old)
        self._memory = digested.memory
        return seconds

    def _timed(self, job: range_walks.RangeJob[Any], old: OldValues) -> tuple[float, Any]:
        """Return the CPU time of a job with its way to a worker and back, and its result."""
        drop_from_page_cache(self._node)
        began = time.thread_time()
        steps = folded(pickle.loads(pickle.dumps(job)), old, None, self._store)
        try:
            while True:
                next(steps)
        except StopIteration as end:
            result = pickle.loads(pickle.dumps(end.value))
            return time.thread_time() - began, result


def drop_from_page_cache(node: Path) -> None:
    for path in node.glob("*/*.sst"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


if __name__ == "__main__":
    asyncio.run(main())
