"""Prints what an item takes in a copy of a pod's folder, and what its scrub costs.

    python -P stored_items.py FOLDER KEY_FILE TABLE_COUNT

A pool scrubs each replica once an hour, which no short run meets. So this does a worker's part of a
scrub. It runs with the measured version's code, and must use only what the last release has too.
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
from pathlib import Path

from stator_node import freed_memory
from stator_node.__main__ import OBJECTS_BETWEEN_COLLECTIONS
from stator_node.engine.replicas import scrub_comparison
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.memory_budget import MemoryBudget
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.worker.overwritten import as_it_was
from stator_node.engine.storage.worker.range_walks import slices_of
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.opening import Encryption
from stator_node.interfaces import ItemStore

SCRUBS = 3
DIGEST = getattr(scrub_comparison, "CheckedDigest", scrub_comparison.Digest)  # 0.4.0 has the second


async def main() -> None:
    """An encrypted store needs an event loop."""
    node, key, tables = sys.argv[1:]
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    freed_memory.keep(freed_memory.OF_A_WORKER)
    with DataFolder(Path(node), create=False, now=0) as folder:
        encryption = Encryption(folder, FileKeySource(Path(key)))
        below = RocksItemStore(folder.database_path, budget=MemoryBudget.of(0))
        with contextlib.closing(store := encryption.over(below)):
            files = below.files_by_column()["items"]
            scrubs = [scrub(store, Path(node), int(tables)) for _ in range(SCRUBS)]
    size = sum(it.size for it in files) / sum(it.entries - it.deletions for it in files)
    print(json.dumps({"bytes": size, "scrub_microseconds": statistics.median(scrubs)}))


def scrub(store: ItemStore, node: Path, tables: int) -> float:
    """Return the microseconds of CPU time for an item."""
    drop_from_page_cache(node)
    digest, items, began = DIGEST(), 0, time.thread_time()
    for each in range(1, tables + 1):
        cursor = as_it_was(store, ("items", each.to_bytes(4), (each + 1).to_bytes(4)), {})
        for entries in slices_of([cursor]):
            digest.add(entries)
            items += len(entries)
    return (time.thread_time() - began) / items * 1e6


def drop_from_page_cache(node: Path) -> None:
    for path in node.glob("*/*.sst"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


if __name__ == "__main__":
    asyncio.run(main())
