"""A disk in virtual time that notes each read which the event loop would have waited for."""

from __future__ import annotations

import re
import sys
from collections import Counter

from stator_node.engine.disk_reads.misses import Miss
from support.storage.slow_reads import SlowReads

STAYS_SECONDS = 0.5  # What work has just made sure of is still there after `forget`.
IN_PACKAGE = re.compile(r"/stator_(?:node|core)/(.*)")


OF_SYSTEM = {"items": bytes(4), "log": bytes(8)}  # how the system partition's keys begin


class WatchedDisk(SlowReads):
    """Lies below a store in memory. In its memory is what was written or loaded since `forget`.

    `waits` counts the other reads, by their family and the product's functions that made them. A
    walk has waited only if it meets an entry: this disk knows nothing of blocks.
    """

    def __init__(self, loop, store):
        super().__init__(loop)
        self.waits = Counter()
        self._keys = {}  # in memory: when it was last made sure of each
        self._written = set()
        self._spans = {}  # the same by (family, start, end)
        self._forgot_at = float("-inf")
        self._cursor, get, get_from, write = store.cursor, store.get, store.get_from, store.write

        def noting_write(operations, **how):
            self._written.update((family, key) for family, key, _ in operations)
            write(operations, **how)

        store.write = noting_write
        store.get = lambda key: self._note_get("items", key) or get(key)
        store.get_from = lambda *read: self._note_get(*read) or get_from(*read)
        store.cursor = lambda *read, **how: _Cursor(self, read[0], self._cursor(*read, **how))

    def forget(self):
        """As if all were flushed, and the caches dropped."""
        self._forgot_at = now = self._loop.time()
        self._keys |= dict.fromkeys(self._written, now)
        self._written.clear()

    def of_keys(self, reads):
        lacking = (each for each in reads if each not in self._written)
        return [Miss(self._load, (each,)) for each in lacking if not self._renew(self._keys, each)]

    def of_walk(self, walk):
        family, start, end = self._span(walk, walk.size)
        for span in self._spans:
            if span[0] == family and span[1] <= start and end <= span[2]:
                if self._renew(self._spans, span):
                    return []
        return [Miss(self._load_walk, (walk,))]

    def note_entries(self, family, found):
        spans = [span for span, at in self._spans.items() if span[0] == family and self._stays(at)]
        for key, _ in found:
            if not self._has((family, key)) and not any(it[1] <= key < it[2] for it in spans):
                self._note_wait(family)
                return

    def _renew(self, known, name):
        is_there = known.get(name, self._forgot_at) > self._forgot_at
        if is_there:
            known[name] = self._loop.time()
        return is_there

    def _load(self, read):
        self._keys[read] = self._loop.time()

    def _load_walk(self, walk):
        self._spans[self._span(walk, walk.size + walk.ahead)] = self._loop.time()

    def _span(self, walk, size):
        """The keys of so many bytes, and of the entry in which they end."""
        for key, value in self._cursor(*walk[:3], reverse=walk.reverse):
            size -= len(key) + len(value)
            if size <= 0:
                return walk.family, *(
                    (key, walk.end) if walk.reverse else (walk.start, key + b"\0")
                )
        return walk[:3]

    def _stays(self, at):
        return at > self._forgot_at or self._loop.time() - at < STAYS_SECONDS

    def _has(self, read):
        if read[1].startswith(OF_SYSTEM.get(read[0], ())):
            return True  # The system partition is read on the loop: it is small, and in use.
        return read in self._written or (read in self._keys and self._stays(self._keys[read]))

    def _note_get(self, *read):
        if not self._has(read):
            self._note_wait(read[0])

    def _note_wait(self, family):
        frame, places = sys._getframe(), []
        while frame := frame.f_back:
            if found := IN_PACKAGE.search(frame.f_code.co_filename):
                places.append(f"{found[1]}:{frame.f_code.co_name}")
        # Without places a test has read. Only a store in memory reads a range to delete it.
        if places and "memory.py:delete_range" not in places:
            self.waits[family, *places] += 1


class _Cursor:
    def __init__(self, disk, family, cursor):
        self._disk, self._family, self._cursor = disk, family, cursor

    def seek(self, key):
        self._cursor.seek(key)

    def take(self, count, *budget):
        found = self._cursor.take(count, *budget)
        self.is_exhausted = self._cursor.is_exhausted
        self._disk.note_entries(self._family, found)
        return found

    def __iter__(self):
        while found := self.take(1):
            yield from found
