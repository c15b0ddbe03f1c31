"""The `staging.Staging` of a data directory: RocksDB's table files, which it takes by moving them.

    FOLDER/staging/N/   the files of one job; all of `staging` is deleted at each start

Ingesting holds the GIL for a few syncs. It would hold it for a whole flush if the write
buffer had a key in the file's range, so RocksDB is told to refuse then, and a thread flushes first.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Final, Protocol

from rocksdict import Cache, DBCompressionType, SstFileWriter

from stator_node.engine.storage.housekeeping import steps
from stator_node.engine.storage.memory_budget import DEFAULT_BYTES, MemoryBudget
from stator_node.engine.storage.queued_store import QueuedStore
from stator_node.engine.storage.rocksdb import (
    COLUMN_OF,
    Ingestion,
    RocksItemStore,
    family_options,
    table_file_bytes,
)
from stator_node.engine.storage.staged_files.staging import (
    Mode,
    Place,
    SealedItems,
    TableFile,
    TableWriter,
)
from stator_node.engine.storage.staged_files.write_back import is_sync_due
from stator_node.engine.storage.worker.overwritten import WatchedItemStore
from stator_node.engine.storage.worker.range_walks import Entries
from stator_node.interfaces import Family, ItemStore, KeyRange, StorageFailed

STAGING: Final = "staging"
RETRY_SECONDS: Final = 0.01
FIRST_LEVEL_FILES_MAX: Final = 10  # RocksDB compacts from 4 on, and slows writes from 20 on.
SAMPLE_BYTES: Final = 64 << 10
BLOCK_BYTES: Final = 4096  # RocksDB's
COMPRESSED_SHARE_MAX: Final = 7 / 8  # RocksDB stores a block as it is unless it gets so small.


class Sealer(Protocol):
    """Encrypts the entries of one file. It returns them in the order of their stored keys."""

    def add(self, entries: Entries) -> Entries: ...

    def rest(self) -> Entries: ...


class TableSeal(Protocol):
    """What encrypts the entries of one table in one directory. It is pickled with its secret."""

    @property
    def name(self) -> str:
        """As `Place.seal_name`."""

    def sealer(self, family: Family) -> Sealer: ...

    def sealed_items(self, store: ItemStore, walked: KeyRange) -> SealedItems | None:
        """See `Place.sealed_items`."""

    def stored_range(self, family: Family, first: bytes, last: bytes) -> KeyRange:
        """Return where the keys from `first` to `last` are stored."""


class Sealing(Protocol):
    """The keys of an encrypted directory."""

    def seal_of(self, table_identifier: int) -> TableSeal:
        """Raises StorageFailed."""

    def opens(self, seal: TableSeal) -> bool:
        """Return whether the directory still has these keys."""


@dataclass(frozen=True)
class FolderPlace:
    path: Path
    seal: TableSeal | None = field(repr=False)

    @property
    def seal_name(self) -> str:
        return "" if self.seal is None else self.seal.name

    def table_writer(self, name: str, family: Family, *, takes_sealed: bool = False) -> TableWriter:
        if self.seal is None:
            return _Writer(self, name, family, None)
        sealer = _SealedAlready() if takes_sealed else self.seal.sealer(family)
        return _Writer(self, name, family, sealer)

    def sealed_items(self, store: ItemStore, walked: KeyRange) -> SealedItems | None:
        return None if self.seal is None else self.seal.sealed_items(store, walked)

    def open(self, name: str, mode: Mode) -> IO[bytes]:
        return (self.path / name).open(mode)

    def sync(self, name: str) -> None:
        with self.open(name, "rb") as file:
            os.fsync(file.fileno())


class _SealedAlready:
    def add(self, entries: Entries) -> Entries:
        return entries

    def rest(self) -> Entries:
        return []


class _Writer:
    def __init__(
        self, place: FolderPlace, name: str, family: Family, sealer: Sealer | None
    ) -> None:
        self._place, self._path = place, place.path / name
        self._family, self._sealer = family, sealer
        self._file: SstFileWriter | None = None  # It is opened once there is a sample.
        self._sample: Entries = []
        self._sample_bytes = 0
        self._keys: tuple[bytes, bytes] | None = None  # the first and the last

    def add(self, entries: Entries) -> None:
        if not entries:
            return
        self._keys = (self._keys or entries[0])[0], entries[-1][0]
        if self._sealer is not None:
            self._put(self._sealer.add(entries))
        elif self._file is not None:
            self._put(entries)
        else:
            self._sample += entries
            self._sample_bytes += sum([len(key) + len(value) for key, value in entries])
            if self._sample_bytes >= SAMPLE_BYTES:
                self._put([])

    def finish(self) -> TableFile | None:
        if self._keys is None:
            return None
        file = self._put([] if self._sealer is None else self._sealer.rest())
        try:
            file.finish()
            return TableFile(self._path.name, self._family, *self._keys, self._path.stat().st_size)
        except Exception as error:
            raise StorageFailed(str(error)) from error

    def _put(self, stored: Entries) -> SstFileWriter:
        try:
            if (file := self._file) is None:
                budget = MemoryBudget.of(DEFAULT_BYTES)
                options = family_options(Cache(0), budget, encrypted=self._sealer is not None)
                if self._sample and not _is_worth_compressing(self._sample):
                    options.set_compression_type(DBCompressionType.none())
                file = self._file = SstFileWriter(options)
                file.open(str(self._path))
                stored, self._sample = self._sample + stored, []
            size_before = file.file_size()
            for key, value in stored:
                file[key] = value
            if is_sync_due(size_before, file.file_size()):
                self._place.sync(self._path.name)
        except Exception as error:  # rocksdict raises bare Exception with RocksDB's text.
            raise StorageFailed(str(error)) from error
        return file


def _is_worth_compressing(sample: Entries) -> bool:
    """Return whether the sample compresses. Trying LZ4 in vain triples the time to write a file.

    At a negative level zstd finds the repeats that LZ4 would, and leaves the other bytes alone.
    """
    import zstandard  # Few nodes need its memory.

    content = b"".join(itertools.chain.from_iterable(sample))[:SAMPLE_BYTES]
    blocks = (content[at : at + BLOCK_BYTES] for at in range(0, len(content), BLOCK_BYTES))
    compressed = map(zstandard.ZstdCompressor(level=-1).compress, blocks)
    return sum(map(len, compressed)) < COMPRESSED_SHARE_MAX * len(content)


class FolderStaging:
    def __init__(
        self, store: ItemStore, below: RocksItemStore | QueuedStore, sealing: Sealing | None
    ) -> None:
        """`store` is the one that everybody uses, and `below` the one under the encryption."""
        self._watchers = store.watchers if isinstance(store, WatchedItemStore) else []
        self._queued = below if isinstance(below, QueuedStore) else None
        self._database = below.database if isinstance(below, QueuedStore) else below
        self._sealing = sealing
        self._path = self._database.path.with_name(STAGING)
        self._numbers = itertools.count(1)
        self._thread = ThreadPoolExecutor(1, "staging")  # Deleting a large file takes a while.
        self.is_sealed = sealing is not None
        self.file_bytes = table_file_bytes(self._database.path)
        shutil.rmtree(self._path, ignore_errors=True)

    async def new_place(self, table_identifier: int) -> Place:
        seal = None if self._sealing is None else self._sealing.seal_of(table_identifier)
        place = FolderPlace(self._path / str(next(self._numbers)), seal)
        try:
            await asyncio.wrap_future(self._thread.submit(os.makedirs, place.path))
        except OSError as error:
            raise StorageFailed(str(error)) from error
        except asyncio.CancelledError:
            self.clear(place)
            raise
        return place

    def seal_name(self, table_identifier: int) -> str:
        return "" if self._sealing is None else self._sealing.seal_of(table_identifier).name

    def is_behind(self) -> bool:
        return self._database.first_level_files("items") >= FIRST_LEVEL_FILES_MAX

    def remove(self, place: Place, name: str) -> None:
        assert isinstance(place, FolderPlace)
        self._thread.submit((place.path / name).unlink, missing_ok=True)

    def clear(self, place: Place) -> None:
        assert isinstance(place, FolderPlace)
        self._thread.submit(_delete, place.path)

    async def ingest(
        self, place: Place, file: TableFile, is_wanted: Callable[[], bool] = lambda: True
    ) -> bool:
        assert isinstance(place, FolderPlace)
        while is_wanted():
            outcome = self._offer(place, file)
            if outcome is Ingestion.DONE:
                for each in self._watchers:
                    each.give_up_within(file.family, file.first_key, file.last_key + b"\0")
                return True
            if outcome is Ingestion.NEEDS_FLUSH:
                await steps.flush(self._database, [COLUMN_OF[file.family]])
            else:
                await asyncio.sleep(RETRY_SECONDS)
        return False

    def close(self) -> None:
        """Delete all staging areas. Call this after the worker process has ended."""
        self._thread.submit(_delete, self._path).result()

    def _offer(self, place: FolderPlace, file: TableFile) -> Ingestion:
        stored: KeyRange = file.family, file.first_key, file.last_key + b"\0"
        if place.seal is not None:
            # A database with entries whose key set is gone does not open.
            if self._sealing is None or not self._sealing.opens(place.seal):
                raise StorageFailed("the data keys of the file's table have been deleted")
            stored = place.seal.stored_range(file.family, file.first_key, file.last_key)
        if self._queued is not None and self._queued.has_queued(*stored):
            return Ingestion.NOT_NOW  # Those older writes would land on top of the file's entries.
        return self._database.ingest(file.family, place.path / file.name)


def _delete(path: Path) -> None:
    """Delete a directory twice, because a worker that is being killed may add a file meanwhile."""
    for _ in range(2):
        shutil.rmtree(path, ignore_errors=True)
