"""Reads of a disk in virtual time, for a store that is in memory."""

from __future__ import annotations

import itertools

from stator_node.engine.disk_reads.misses import Miss
from stator_node.engine.disk_reads.waiting import ThreadedReads


class _Threads:
    """`ReaderThreads` that read this disk."""

    def __init__(self, disk, loaded):
        self._disk, self._loaded = disk, loaded

    @property
    def ended_count(self):
        return self._disk.ended_count

    def blocks_read(self):
        return self._disk.blocks_read()

    def begin(self, miss):
        self._disk.begin(miss, self._loaded)

    def close(self):
        pass


class SlowReads:
    """`Misses`, and the threads that load them. Nothing is in memory until it is loaded."""

    def __init__(self, loop, seconds=lambda: 0.001):
        self.loaded = set()
        self.hanging = None  # a list: the reads that have begun since, and do not end
        self.begun = self.ended_count = 0
        self._loop, self._seconds = loop, seconds
        self._tells = {}  # by miss: who has begun it, of clients and background work
        self.blocks_read = itertools.count().__next__  # The disk is always in use.
        self.disk_reads = ThreadedReads(loop, self, self.threads)

    def of_keys(self, reads):
        return [Miss(self._load, (each,)) for each in reads if not self.has(each)]

    def of_walk(self, walk):
        return self.of_keys([(walk.family, walk.start, walk.end)])

    def has(self, read):
        return read in self.loaded

    def _load(self, read):
        self.loaded.add(read)

    def threads(self, _loop, loaded, _count_max=None):
        return _Threads(self, loaded)

    def begin(self, miss, tell):
        self.begun += 1
        self._tells.setdefault(miss, []).append(tell)
        if self.hanging is None:
            seconds = self._seconds()
            self._loop.call_later(seconds, self.end, miss, seconds)
        else:
            self.hanging.append(miss)

    def end(self, miss, seconds=0.0):
        miss.load(*miss.arguments)
        self.ended_count += 1
        tell, *self._tells[miss] = self._tells[miss]
        if not self._tells[miss]:
            del self._tells[miss]
        tell(miss, seconds)


class RandomReads(SlowReads):
    """For the simulator: a third of the reads miss, and they overtake each other."""

    def __init__(self, loop, chance):
        super().__init__(loop, lambda: chance.random() * chance.choice((0.002, 0.002, 0.02, 0.2)))
        self._chance = chance

    def has(self, read):
        return self._chance.random() < 2 / 3

    def _load(self, read):
        pass
