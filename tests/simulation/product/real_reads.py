"""A real RocksDB that follows a simulated disk, and answers its reads: the feature "rocksdb".

The simulated disk still decides how long a write takes, whether it fails, and what a power cut
keeps. So a seed has the same history with and without RocksDB, unless the product's use of RocksDB
gives a wrong answer. Flushes and compactions have a chance of their own for that reason.
"""

import random

from stator_node.engine.storage.memory_budget import MIB, MemoryBudget
from stator_node.engine.storage.rocksdb import COLUMN_OF, COLUMNS, RocksItemStore

BUDGET = MemoryBudget(cache_bytes=MIB // 4, write_buffers_bytes=8 * MIB)
FLUSH_CHANCE = 0.01  # after each write
COMPACTION_CHANCE = 0.3  # after each flush
SLOW_READ_CHANCE = 0.2
FIRST_KEY, LAST_KEY = b"", b"\xff" * 64


class RealReads:
    """It stays open through all lives of its process, so that deleted keys pile up in it."""

    def __init__(self, path, seed):
        path.parent.mkdir(exist_ok=True)
        self._store = store = RocksItemStore(path, buffered_log=True, budget=BUDGET)
        self._chance = random.Random(f"{seed} {path.name}")
        self.get, self.get_from, self.close = store.get, store.get_from, store.close

    def follow(self, disk):
        """Take back whatever the disk has lost since the last life."""
        for column in COLUMNS:
            families = [family for family, of in COLUMN_OF.items() if of == column]
            wanted = {key: value for each in families for key, value in disk.content(each)}
            held = dict(self._store.cursor(column, FIRST_KEY, LAST_KEY))
            wrong = [key for key in held | wanted if held.get(key) != wanted.get(key)]
            self.write([(column, key, wanted.get(key)) for key in wrong])

    def write(self, operations):
        self._store.write(operations, sync=False)
        if self._chance.random() < FLUSH_CHANCE:
            columns = [self._chance.choice(COLUMNS)]
            self._store.flush(columns)
            if self._chance.random() < COMPACTION_CHANCE:
                self._store.compact(FIRST_KEY, LAST_KEY, columns=columns)

    def delete_range(self, family, start, end):
        self._store.delete_range(family, start, end)

    def cursor(self, family, start, end, *, reverse=False):
        """Some reads count as slow, after which cursors remember and skip their empty start."""
        if start < end and self._chance.random() < SLOW_READ_CHANCE:
            reader = self._store.reader_of(family)
            with reader.writing:
                reader.empty.extend(start, start)
        return self._store.cursor(family, start, end, reverse=reverse)
