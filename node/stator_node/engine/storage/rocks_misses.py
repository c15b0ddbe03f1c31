"""Reports which reads of the database would wait for the disk: the product's `Misses`.

RocksDB can say whether it has a key in memory, and can read a list of keys without holding the
GIL. For an iterator it can do neither. So for a scan, the indexes of the table files say which
bytes it will read, and a thread reads those into the page cache.
"""

from __future__ import annotations

import contextlib
import os
import time
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from threading import Thread
from typing import Final

from stator_node.engine.disk_reads.misses import Miss, PointRead, Walk
from stator_node.engine.storage.open_table_files import OpenTableFile, OpenTableFiles
from stator_node.engine.storage.rocksdb import COLUMN_OF, LiveFile, RocksItemStore
from stator_node.engine.storage.table_files import Extent, TableIndex, read_index
from stator_node.interfaces import Family, StorageFailed

NO_WAIT: Final[int] = getattr(os, "RWF_NOWAIT", 0)  # Only Linux has it.
# Listing the files holds the interpreter, for longer the more there are.
LISTING_SHARE: Final = 0.01
LISTING_SECONDS_MIN: Final = 0.1
CHECKED_BYTES_MAX: Final = 32 * 1024
COPIED_BYTES_MAX: Final = 2 << 20
SKIPPING_PAUSE_SECONDS: Final = 0.000_2
SKIPPING_SECONDS_MAX: Final = 0.8  # A longer load would be taken for a hanging disk.


@dataclass(frozen=True, slots=True, eq=False)
class _File:
    path: str
    first_key: bytes
    index: TableIndex


@dataclass(frozen=True, slots=True)
class _Run:
    """Table files that share no key, in order: a level, or one file of level 0."""

    last_keys: list[bytes]
    files: list[_File]

    def first_of(self, walk: Walk) -> _File | None:
        """Return the file in which a scan begins."""
        at = bisect_left(self.last_keys, walk.end if walk.reverse else walk.start)
        if walk.reverse and (at == len(self.files) or self.files[at].first_key >= walk.end):
            at -= 1
        if not 0 <= at < len(self.files):
            return None
        is_met = self.files[at].first_key < walk.end and self.last_keys[at] >= walk.start
        return self.files[at] if is_met else None


class RocksMisses:
    """Call this on the event loop. The `Miss`es that it returns are loaded in threads."""

    def __init__(self, store: RocksItemStore) -> None:
        self._store = store
        self._runs: dict[str, list[_Run]] = {}  # by column family; replaced as a whole
        self._indexes: dict[str, TableIndex | None] = {}  # by file; None: it cannot be used
        self._version: object = None  # of the files that were listed
        self._list_at = 0.0
        self._open_files = OpenTableFiles()
        self.lister: Thread | None = None
        self._list_if_changed()

    def of_keys(self, reads: Iterable[PointRead]) -> list[Miss]:
        """Return the misses. Checking copies a value, so threads check the rest of a large read."""
        store, misses, copied = self._store, [], 0
        for read in reads:
            size = store.bytes_in_memory(*read) if copied < COPIED_BYTES_MAX else None
            if size is None:
                misses.append(Miss(store.load, read))
            else:
                copied += size
        return misses

    def of_walk(self, walk: Walk) -> list[Miss]:
        """Return a scan's misses. Files newer than the last listing are taken to be cached."""
        if walk.start >= walk.end:
            return []
        self._list_if_changed()
        files = (run.first_of(walk) for run in self._runs.get(COLUMN_OF[walk.family], ()))
        misses = [miss for file in files if file and (miss := self._miss_in(file, walk))]
        # With a miss, looking for tombstones would itself wait for the disk.
        reader = None if misses else self._store.reader_of(walk.family)
        if reader is not None and reader.begins_with_tombstones(walk.start, walk.end):
            return [Miss(self._skip_tombstones, (walk.family, walk.start, walk.end))]
        return misses

    def _skip_tombstones(self, family: Family, start: bytes, end: bytes) -> None:
        """Each step holds the GIL and the lock of writes, so a pause lets the event loop run."""
        ends_at = time.monotonic() + SKIPPING_SECONDS_MAX
        while time.monotonic() < ends_at and (reader := self._store.reader_of(family)):
            if not reader.skip_some_tombstones(start, end):
                return
            time.sleep(SKIPPING_PAUSE_SECONDS)

    def _miss_in(self, file: _File, walk: Walk) -> Miss | None:
        """Return a scan's miss in one file, or None if its bytes are cached or unknown.

        The index is usually cached, so the extent is computed here and the thread only reads it.
        """

        def read(partition: Extent) -> bytes:
            if (found := _read_if_cached(opened, partition)) is None:
                raise BlockingIOError
            return bytes(found)

        try:
            opened = self._open_files.get(file.path)
            extent = _extent(file, walk, walk.size, read)
            if _is_cached(opened, extent):
                return None
            if not walk.ahead:
                return Miss(self._read, (file.path, extent))
        except BlockingIOError:
            pass
        except OSError, ValueError:  # It is gone or damaged, or the file system cannot tell.
            return None
        return Miss(self._load, (file, walk))

    def _load(self, file: _File, walk: Walk) -> None:
        read = partial(self._read, file.path)
        read(_extent(file, walk, walk.size + walk.ahead, read))

    def _read(self, path: str, extent: Extent) -> bytes:
        opened = self._open_files.get(path)
        return os.pread(opened.descriptor, extent.size, extent.offset)

    def _list_if_changed(self) -> None:
        began = time.monotonic()
        if not NO_WAIT or began < self._list_at or (self.lister and self.lister.is_alive()):
            return
        with contextlib.suppress(StorageFailed, RuntimeError):  # closed, or no thread to be had
            if (version := self._store.files_version()) != self._version:
                self._version, files = version, self._store.live_files()
                if files or self._runs:
                    # Asked after the files, so a file that it lacks holds items, or is gone.
                    columns = self._store.columns_of_files()
                    self.lister = Thread(target=self._list, args=(files, columns), daemon=True)
                    self.lister.start()
        took = time.monotonic() - began
        self._list_at = began + max(took / LISTING_SHARE, LISTING_SECONDS_MIN)

    def _list(self, files: list[LiveFile], columns: dict[str, Family]) -> None:
        """Rebuild the runs. This runs in a thread, because it reads each new file's top index."""
        known, self._indexes = self._indexes, {}
        runs = defaultdict[tuple[str, int, str], _Run](lambda: _Run([], []))
        for each in sorted(files, key=lambda each: each.first_key):
            path = str(self._store.path / each.name)
            index = self._indexes[path] = known[path] if path in known else read_index(path)
            if index is not None:
                column = columns.get(each.name, "items")
                run = runs[column, each.level, "" if each.level else each.name]
                run.last_keys.append(each.last_key)
                run.files.append(_File(path, each.first_key, index))
        by_family = defaultdict[str, list[_Run]](list)
        for (family, _, _), run in runs.items():
            by_family[family].append(run)
        self._runs = by_family


def _read_if_cached(file: OpenTableFile, extent: Extent) -> bytearray | None:
    found = bytearray(extent.size)
    try:
        is_whole = os.preadv(file.descriptor, (found,), extent.offset, NO_WAIT) == extent.size
    except BlockingIOError:
        return None
    return found if is_whole else None


def _is_cached(file: OpenTableFile, extent: Extent) -> bool:
    """Return whether an extent is in the page cache, judging a long one by its two ends."""
    if extent.size <= CHECKED_BYTES_MAX:
        return _read_if_cached(file, extent) is not None
    ends = Extent(sum(extent) - 1, 1), Extent(extent.offset, 1)
    return all(_read_if_cached(file, each) for each in ends)


def _extent(file: _File, walk: Walk, size: int, read: Callable[[Extent], bytes]) -> Extent:
    return file.index.extent(walk.start, walk.end, walk.reverse, size, read)
