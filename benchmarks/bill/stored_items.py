"""Prints what an item takes in a copy of a pod's folder, and what its scans cost.

    python -P stored_items.py FOLDER KEY_FILE TABLE_COUNT

A pool scrubs each replica once an hour and counts it more rarely, which no short run meets. So this
does a worker's part of both. It runs with the measured version's code, the last release's too.
"""

from __future__ import annotations

import asyncio
import contextlib
import gc
import json
import os
import statistics
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from stator_node import freed_memory
from stator_node.__main__ import OBJECTS_BETWEEN_COLLECTIONS
from stator_node.engine.replicas import scrub_comparison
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
DOES_SCRUB_COUNT = hasattr(range_walks, "SharedFold")  # That of 0.4.0 does not.


async def main() -> None:
    """An encrypted store needs an event loop."""
    node, key, tables = sys.argv[1:]
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    freed_memory.keep(freed_memory.OF_A_WORKER)
    with DataFolder(Path(node), create=False, now=0) as folder:
        encryption = Encryption(folder, FileKeySource(Path(key)))
        below = RocksItemStore(folder.database_path, budget=still_view.BUDGET)
        below.read_ahead_bytes = getattr(worker_walks, "SCAN_READ_AHEAD_BYTES", 0)
        with contextlib.closing(store := encryption.over(below)):
            files = below.files_by_column()["items"]
            counted = CountedRange("items", (1).to_bytes(4), (int(tables) + 1).to_bytes(4))
            timed = partial(scan, store, Path(node), counted)
            count_seconds, count = timed(partial(Counting, counted), {})
            # A busy partition is written to while the worker of its scrub starts.
            old: OldValues = {"items": dict(store.cursor(*counted.key_range, reverse=True).take(1))}
            scrub_seconds = statistics.median(timed(scrub(counted), old)[0] for _ in range(SCRUBS))
    found = {
        "bytes": sum(it.size for it in files) / sum(it.entries - it.deletions for it in files),
        "scrub_microseconds": scrub_seconds / count.found.entries * 1e6,
        "count_microseconds": 0 if DOES_SCRUB_COUNT else count_seconds / count.found.entries * 1e6,
    }
    print(json.dumps(found))


def scrub(counted: CountedRange) -> Callable[[], Any]:
    """Return what begins a scrub's fold."""
    if not DOES_SCRUB_COUNT:
        return scrub_comparison.Digest
    sides: range_walks.SideFolds = {"items": partial(Counting, counted)}
    return partial(range_walks.SharedFold, scrub_comparison.CheckedDigest, sides)


def scan(
    store: ItemStore, node: Path, counted: CountedRange, begin: Callable[[], Any], old: OldValues
) -> tuple[float, Any]:
    """Return the seconds of CPU time that a fold takes, and its result."""
    drop_from_page_cache(node)
    steps = folded(range_walks.RangeJob(begin, [counted.key_range], 0), old, None, store)
    began = time.thread_time()
    try:
        while True:
            next(steps)
    except StopIteration as end:
        return time.thread_time() - began, end.value


def drop_from_page_cache(node: Path) -> None:
    for path in node.glob("*/*.sst"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


if __name__ == "__main__":
    asyncio.run(main())
