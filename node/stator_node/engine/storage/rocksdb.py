"""The item store on RocksDB. `memory.MemoryItemStore` is its in-memory form.

In: batches of puts and deletes from `group_commit.py`, point reads and range reads from
`item_executor.py`. Out: bytes. One database per process, with the column families `COLUMNS`. A
batch is atomic, also over families. `write(sync=False)` puts it in the log and in memory; `sync()`
makes everything written so far durable, may run in a thread and lets other threads run meanwhile.
While flushes are behind, `write` waits and holds the GIL; `offer` returns False instead.
Invariants: keys are raw bytes; no operation is retried here; after a failed write or sync RocksDB
refuses writes until `reopen`; a database whose logs are damaged is not opened (`log_files.py`);
whatever the disk or the system refuses is raised as StorageFailed.
"""

from __future__ import annotations

import gc
import logging
import os
import re
import shutil
from collections.abc import Callable, Iterator, Sequence
from enum import Enum, auto
from pathlib import Path
from typing import Any, NamedTuple

from rocksdict import (
    AccessType,
    BottommostLevelCompaction,
    Cache,
    CompactOptions,
    DBCompressionType,
    DBRecoveryMode,
    IngestExternalFileOptions,
    Options,
    Rdict,
    RdictIter,
    ReadOptions,
    WriteBatch,
    WriteBufferManager,
    WriteOptions,
)

from stator_node.engine.storage import log_files, log_holes
from stator_node.engine.storage.memory_budget import MemoryBudget, allowance
from stator_node.engine.storage.write_throttle import WriteThrottle
from stator_node.interfaces import (
    FAMILIES,
    TAKE_BYTES,
    Family,
    Operation,
    StorageDamaged,
    StorageFailed,
)

logger = logging.getLogger(__name__)

WRITE_BUFFERS_MAX = 4
# Flushes and compactions must fit into the reserve of a full disk (`full_disk.py`). So logs, levels
# and compactions are sized in table files, and those are smaller on a volume of less than 16 GiB.
TABLE_FILE_BYTES_MAX = 64 * 1024 * 1024
TABLE_FILE_BYTES_MIN = 256 * 1024
TABLE_FILES_IN_A_VOLUME = 256
WAL_FILES = 8
BASE_LEVEL_FILES = 4
COMPACTION_FILES = 8
INFO_LOGS_IN_A_FILE = 16  # for the size of each of the files LOG and LOG.old.*
INFO_LOGS_MAX = 4
BUFFERED_LOG_OPTIONS = Path(__file__).with_name("buffered_log")
LOG_BUFFER_BYTES = 8 * 1024 * 1024  # Beyond this, a buffered log is written out at once.
TABLE_OPTIONS = Path(__file__).with_name("table_options")
BACKGROUND_JOBS_MAX = 2
OPENING_THREADS_MAX = 16  # RocksDB's default
WALK_ENTRIES = 100  # how many entries `RocksCursor.__iter__` fetches at a time
# Opening writes what the logs hold into table files, and a new log, before it deletes the old ones.
REOPEN_BYTES_FREE_MIN = 8 * 1024 * 1024
OVERLAPS = "External file requires flush"  # in its refusal to flush for an ingestion
CLOSED = "the database is closed"
# Transactions share a column family, under keys of their own: a release that does not know one of
# a folder's column families cannot open it.
COLUMN_OF: dict[Family, Family] = {name: name for name in FAMILIES} | {"transactions": "meta"}
COLUMNS = tuple(dict.fromkeys(COLUMN_OF.values()))


class LiveFile(NamedTuple):
    """A table file, by a name like `000012.sst`."""

    name: str
    level: int
    first_key: bytes
    last_key: bytes


class Ingestion(Enum):
    DONE = auto()
    NOT_NOW = auto()  # Flushes or compactions are behind.
    NEEDS_FLUSH = auto()  # The write buffer has a key in the file's range.


def table_file_bytes(path: Path) -> int:
    """The size of table files for a database at `path`, which need not exist yet."""
    existing = next(each for each in (path, *path.absolute().parents) if each.exists())
    share = shutil.disk_usage(existing).total // TABLE_FILES_IN_A_VOLUME
    # Some file systems say that they have no size.
    return (
        min(max(share, TABLE_FILE_BYTES_MIN), TABLE_FILE_BYTES_MAX)
        if share
        else TABLE_FILE_BYTES_MAX
    )


def database_options(
    *, create: bool, strict_log: bool, buffered_log: bool, file_bytes: int = TABLE_FILE_BYTES_MAX
) -> Options:
    """The options of the database. `strict_log` refuses an incomplete last record too."""
    options, _ = Options.load_latest(str(BUFFERED_LOG_OPTIONS if buffered_log else TABLE_OPTIONS))
    if buffered_log:
        options.set_writable_file_max_buffer_size(LOG_BUFFER_BYTES)
    options.create_if_missing(create)
    options.create_missing_column_families(True)
    options.set_max_background_jobs(BACKGROUND_JOBS_MAX)
    options.set_max_total_wal_size(WAL_FILES * file_bytes)
    options.set_max_log_file_size(file_bytes // INFO_LOGS_IN_A_FILE)
    options.set_keep_log_file_num(INFO_LOGS_MAX)
    options.set_bytes_per_sync(1024 * 1024)
    # A log record cut short at the very end was never acknowledged; any other damage in the log is
    # refused at opening instead of silently dropping the acknowledged writes behind it.
    options.set_wal_recovery_mode(
        DBRecoveryMode.absolute_consistency()
        if strict_log
        else DBRecoveryMode.tolerate_corrupted_tail_records()
    )
    options.set_paranoid_checks(True)
    return options


def family_options(
    cache: Cache, budget: MemoryBudget, file_bytes: int = TABLE_FILE_BYTES_MAX
) -> Options:
    """The options of one column family; all share one block cache."""
    _, families = Options.load_latest(str(TABLE_OPTIONS), cache=cache)
    options: Options = families["default"]
    options.set_compression_type(DBCompressionType.lz4())
    options.set_write_buffer_size(min(file_bytes, budget.write_buffers_bytes // len(COLUMNS)))
    options.set_target_file_size_base(file_bytes)
    options.set_max_bytes_for_level_base(BASE_LEVEL_FILES * file_bytes)
    options.set_max_compaction_bytes(COMPACTION_FILES * file_bytes)
    options.set_max_write_buffer_number(WRITE_BUFFERS_MAX)
    options.set_level_compaction_dynamic_level_bytes(True)
    return options


class ReadFailures:
    """Turns read errors into StorageFailed. Damage also goes to `on_damage`, in any thread."""

    def __init__(self) -> None:
        self.on_damage: Callable[[StorageDamaged], None] = lambda _: None

    def __call__(self, error: Exception) -> StorageFailed:
        """Classify an error by RocksDB's text, which begins with the kind of failure."""
        text = str(error)
        if not text.startswith("Corruption"):
            return StorageFailed(text)
        self.on_damage(damage := StorageDamaged(text))
        return damage


class RocksCursor:
    """The `interfaces.Cursor` over a RocksDB iterator.

    It shows the moment at which it was made, but reads nothing until an entry is asked for. An
    iterator that meets a damaged block just ends, and only `status` tells that from the real end.
    The iterator reads its upper bound at every step from memory that `options` owns. So the cursor
    keeps `options` alive, or a walk would end at a random place.
    """

    __slots__ = (
        "_end",
        "_failure",
        "_is_placed",
        "_iterator",
        "_must_step",
        "_options",
        "_reverse",
        "_start",
        "is_exhausted",
    )

    def __init__(
        self,
        iterator: RdictIter,
        options: ReadOptions,
        start: bytes,
        end: bytes,
        failure: ReadFailures,
        *,
        reverse: bool,
    ) -> None:
        self._failure = failure
        self._iterator = iterator
        self._options = options
        self._start = start
        self._end = end
        self._reverse = reverse
        self._is_placed = self.is_exhausted = False
        # The iterator stays on the last entry taken, because a step reads the next entry's block.
        self._must_step = False

    def take(self, count: int, bytes_max: int = TAKE_BYTES) -> list[tuple[bytes, bytes]]:
        """As `interfaces.Cursor` says. Raises StorageFailed."""
        iterator = self._iterator
        key, value = iterator.key, iterator.value
        found: list[tuple[bytes, bytes]] = []
        try:
            if not self._is_placed:
                self._is_placed = True
                iterator.seek_to_last() if self._reverse else iterator.seek(self._start)
            # rocksdict takes a lower bound and then ignores it, so it is kept here.
            start, step = (self._start, iterator.prev) if self._reverse else (None, iterator.next)
            must_step, self.is_exhausted = self._must_step, False
            for _ in range(count):
                if must_step:
                    step()
                if (at := key()) is None or (start is not None and at < start):  # past the end
                    self._must_step = False
                    iterator.status()
                    self.is_exhausted = True
                    return found
                found.append((at, stored := value()))
                must_step = True
                bytes_max -= len(stored)
                if bytes_max <= 0:
                    break
            self._must_step = must_step
        except Exception as error:
            raise self._failure(error) from error
        return found

    def seek(self, key: bytes) -> None:
        """As `interfaces.SeekingCursor` says. What fails here is raised by the next `take`."""
        iterator, self._is_placed, self._must_step = self._iterator, True, False
        if not self._reverse:
            iterator.seek(max(key, self._start))
        elif key >= self._end:
            iterator.seek_to_last()
        else:
            iterator.seek_for_prev(key)
            if iterator.valid() and iterator.key() == key:
                iterator.prev()

    def __iter__(self) -> Iterator[tuple[bytes, bytes]]:
        while found := self.take(WALK_ENTRIES):
            yield from found


class RocksItemStore:
    """The `interfaces.ItemStore` on disk."""

    def __init__(
        self,
        path: Path,
        *,
        create: bool = True,
        read_only: bool = False,
        strict_log: bool = False,
        buffered_log: bool = False,
        forgetful: bool = False,
        budget: MemoryBudget | None = None,
    ) -> None:
        """Open the database at `path`, made first if `create` and there is none.

        `buffered_log`: the log's file is written by `sync`, and until then a write dies with the
        process. `forgetful`: MANIFEST is written anew at each change, and so does not go on quoting
        the keys of deleted files. Without a `budget`, that of the container's limit holds.
        Raises StorageFailed, with RocksDB's own text, or StorageDamaged, with the damaged log.
        """
        self.path = path
        self.failures = ReadFailures()
        self.throttle = WriteThrottle()
        self._strict_log = strict_log
        self._create = create and not read_only
        self._read_only = read_only
        self._buffered_log = buffered_log
        self._forgetful = forgetful
        self._budget = budget or MemoryBudget.of(allowance(None))
        # Flushes begin at two thirds. RocksDB must not wait for room itself, or it could deadlock:
        # cursors keep flushed buffers alive, and cannot end while the write holds the GIL.
        self._buffers = WriteBufferManager(self._budget.write_buffers_bytes * 2 // 3, False)
        self._waiting = _write_options(no_slowdown=False)
        self._at_once = _write_options(no_slowdown=True)
        self.deletions = dict.fromkeys(FAMILIES, 0)  # of keys and ranges, since the process began
        self.read_ahead_bytes = 0  # for a store whose cursors all walk far, and only once
        self._database: Any = None  # None: closed
        self._handles: dict[Family, Any] = {}
        self._families: dict[Family, Any] = {}
        # The hot path's point read of the family "items". Raises StorageFailed.
        self.get: Callable[[bytes], bytes | None] = _get_of_nothing
        self._open()

    def _open(self) -> None:
        try:
            self._check_logs()
            self._open_database()
        except OSError as error:
            raise StorageFailed(f"cannot open the database at {self.path}: {error}") from error

    def _check_logs(self) -> None:
        if damages := log_files.damages(self.path):
            raise StorageDamaged("; ".join(damages))
        behind = log_holes.behind_hole(self.path)
        if behind and self._read_only:
            raise StorageFailed(f"file {behind[0].name}: the log before it has lost its end")
        log_holes.set_aside(behind)

    def _access(self) -> AccessType:
        return AccessType.read_only(False) if self._read_only else AccessType.read_write()

    def _open_database(self) -> None:
        cache = Cache(self._budget.cache_bytes)
        create = self._create and not _holds_data(self.path)
        file_bytes = table_file_bytes(self.path)
        try:
            options = database_options(
                create=create,
                strict_log=self._strict_log,
                buffered_log=self._buffered_log,
                file_bytes=file_bytes,
            )
            options.set_write_buffer_manager(self._buffers)
            if self._forgetful:
                options.set_max_manifest_file_size(1)
            # RocksDB starts these threads anew for each column, even for one without files.
            files = sum(1 for _ in self.path.glob("*.sst"))
            options.set_max_file_opening_threads(min(max(files, 1), OPENING_THREADS_MAX))
            of_family = family_options(cache, self._budget, file_bytes)
            database = Rdict(
                str(self.path),
                options,
                column_families=dict.fromkeys(COLUMNS, of_family),
                access_type=self._access(),
            )
        except Exception as error:  # rocksdict raises bare Exception with RocksDB's text.
            # That text does not name a damaged log, so look for one.
            damages = [] if self._strict_log else log_files.damages(self.path, thorough=True)
            kind = StorageDamaged if damages or "Corruption" in str(error) else StorageFailed
            damages = damages or [f"cannot open the database at {self.path}: {error}"]
            raise kind("; ".join(damages)) from error
        self._database = database
        self._handles = {
            name: database.get_column_family_handle(of) for name, of in COLUMN_OF.items()
        }
        self._families = {name: database.get_column_family(of) for name, of in COLUMN_OF.items()}
        self.get = _get_of(self._families["items"].get, self.failures)

    def get_from(self, family: Family, key: bytes) -> bytes | None:
        """The value of a key of any family, or None. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        return _get_of(self._families[family].get, self.failures)(key)

    def is_in_memory(self, family: Family, key: bytes) -> bool:
        """Whether a read of the key needs no block that RocksDB's cache lacks."""
        if self._database is None:
            return True
        may_exist, value = self._families[family].key_may_exist(key, True)
        # Where a partition of the index is not in the cache, RocksDB gives an empty value.
        return not may_exist or bool(value)

    def load(self, family: Family, key: bytes) -> None:
        """Bring a key's blocks into the cache. Call this in a thread: it releases the GIL."""
        self._families[family].get([key])  # Only the form with a list lets go of the interpreter.

    def cursor(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> RocksCursor:
        """A walk over the entries with start <= key < end, as of now. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        options = ReadOptions()
        options.set_iterate_upper_bound(end)
        if self.read_ahead_bytes:
            options.set_readahead_size(self.read_ahead_bytes)
            options.fill_cache(False)  # type: ignore[call-arg]  # Its stub is wrong.
        try:
            iterator = self._families[family].iter(options)
        except Exception as error:
            raise self.failures(error) from error
        return RocksCursor(iterator, options, start, end, self.failures, reverse=reverse)

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        """Apply a batch atomically; durable on return if `sync`. Raises StorageFailed."""
        self._write(self._batch(operations), self._waiting[sync])

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        """Like `write`, but return False instead of waiting for flushes or compactions."""
        if self._buffers.get_usage() > self._budget.write_buffers_bytes and self._is_flushing():
            return False
        if not self.throttle.admits(self._database):
            return False
        return self._write(self._batch(operations), self._at_once[sync])

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        """Delete every key in [start, end), durably. Raises StorageFailed."""
        self._write(self._deletion(family, start, end), self._waiting[True])

    def offer_deletion(self, family: Family, start: bytes, end: bytes) -> bool:
        """Like `delete_range`, but without a sync, and returning False instead of waiting."""
        if not self.throttle.admits(self._database):
            return False
        return self._write(self._deletion(family, start, end), self._at_once[False])

    def ingest(self, family: Family, path: Path) -> Ingestion:
        """Move a table file into the database, durably. Raises StorageFailed."""
        # An empty batch between any two ingestions, for `log_holes.py`.
        if not self.offer((), sync=False):
            return Ingestion.NOT_NOW
        options = IngestExternalFileOptions()
        options.set_move_files(True)
        options.set_allow_blocking_flush(False)
        try:
            self._families[family].ingest_external_file([str(path)], options)
        except Exception as error:
            if OVERLAPS in str(error):
                return Ingestion.NEEDS_FLUSH
            raise StorageFailed(str(error)) from error
        return Ingestion.DONE

    def first_level_files(self, family: Family) -> int:
        """How many table files wait for their first compaction. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        return int(self._families[family].property_value("rocksdb.num-files-at-level0"))

    def _is_flushing(self) -> bool:
        if self._database is None:
            return False
        return bool(self._database.property_int_value("rocksdb.num-running-flushes"))

    def _batch(self, operations: Sequence[Operation]) -> WriteBatch:
        if self._database is None:
            raise StorageFailed(CLOSED)
        batch = WriteBatch(raw_mode=True)
        handles = self._handles
        for family, key, value in operations:
            if value is None:
                batch.delete(key, handles[family])
                self.deletions[family] += 1
            else:
                batch.put(key, value, handles[family])
        return batch

    def _deletion(self, family: Family, start: bytes, end: bytes) -> WriteBatch:
        batch = self._batch(())
        batch.delete_range(start, end, self._handles[family])
        self.deletions[family] += 1
        return batch

    def _write(self, batch: WriteBatch, options: WriteOptions) -> bool:
        return self.throttle.write(self._database, batch, options)

    def sync(self) -> None:
        """Make everything written so far durable. Releases the interpreter while it waits."""
        try:
            self._database.flush_wal(True)
        except Exception as error:
            raise StorageFailed(str(error)) from error

    def reopen(self) -> None:
        """Close and open again: the way out of a failed state. Raises StorageFailed.

        Where the disk has no room for what opening writes, or no file can be opened, the database
        stays open as it is, so that reads go on.
        """
        if self._database is not None:
            self.check_room_to_flush()
            self.close()
        # RocksDB keeps its lock while a cursor lives, be it in the traceback of some past error.
        gc.collect()
        self._open()

    def check_room_to_flush(self) -> None:
        """Raises StorageFailed unless what the logs hold would fit into table files too."""
        try:
            disk = os.statvfs(self.path)
            logs = sum(path.stat().st_size for path in self.path.iterdir() if path.suffix == ".log")
        except OSError as error:
            raise StorageFailed(str(error)) from error
        free = disk.f_bavail * disk.f_frsize
        if free < logs + REOPEN_BYTES_FREE_MIN:
            raise StorageFailed(
                f"{free:,} bytes are free at {self.path}; "
                f"{logs + REOPEN_BYTES_FREE_MIN:,} are needed to go on"
            )

    def table_files(self) -> dict[str, bytes]:
        """The table files of the database by name (`000012.sst`), with the last key of each."""
        return {name: last for name, (_, last) in self.key_ranges().items()}

    def key_ranges(self) -> dict[str, tuple[bytes, bytes]]:
        """Return each table file's first and last key, by name. Raises StorageFailed."""
        return {each.name: (each.first_key, each.last_key) for each in self.live_files()}

    def live_files(self) -> list[LiveFile]:
        """The table files of all column families. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        return [
            LiveFile(each["name"].lstrip("/"), each["level"], each["start_key"], each["end_key"])
            for each in self._database.live_files()
        ]

    def columns_of_files(self) -> dict[str, Family]:
        """Return the column of each table file that holds no items. Raises StorageFailed.

        RocksDB is asked, because an ingested file does not name its column.
        """
        if self._database is None:
            raise StorageFailed(CLOSED)
        return {
            f"{number:0>6}.sst": column
            for column in COLUMNS
            if column != "items"
            for number in re.findall(
                r"(?m)^ (\d+):", self._families[column].property_value("rocksdb.sstables")
            )
        }

    def files_version(self) -> object:
        """Return a value that changes when a table file comes or goes. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        number = "rocksdb.current-super-version-number"
        return id(self._database), [it.property_int_value(number) for it in self._families.values()]

    def compact(
        self,
        first: bytes,
        last: bytes,
        *,
        rewrites_last_level: bool = True,
        columns: Sequence[Family] = COLUMNS,
    ) -> None:
        """Write the table files with such keys anew, without what is deleted. For a thread.

        Without `rewrites_last_level`, a file there stays unless newer files touch its keys.
        """
        options, level = CompactOptions(), BottommostLevelCompaction
        options.set_bottommost_level_compaction(
            level.force_optimized() if rewrites_last_level else level.skip()
        )
        options.set_exclusive_manual_compaction(False)
        try:
            for family in [self._families[name] for name in columns]:
                family.compact_range(first, last, options)
        except Exception as error:
            raise StorageFailed(str(error)) from error

    def flush(self, columns: Sequence[Family] = COLUMNS) -> None:
        """Move what the log holds into checksummed tables: a clean stop leaves no log to replay."""
        try:
            for name, family in tuple(self._families.items()):
                if name in columns:
                    family.flush(True)
        except Exception as error:
            raise StorageFailed(str(error)) from error

    def close(self) -> None:
        """Close the database. Everything synced is there at the next opening. Safe to call twice.

        RocksDB lets go of the folder when the last cursor has gone too.
        """
        database, self._database = self._database, None
        self.get = _get_of_nothing
        self._families.clear()  # In place: a frame of an error on its way out may hold them.
        self._handles.clear()
        if database is None:
            return
        try:
            database.close()
        except Exception as error:  # noqa: BLE001  # It flushes first; a full disk refuses that.
            logger.warning("the database was closed without flushing: %s", error)


def _write_options(*, no_slowdown: bool) -> dict[bool, WriteOptions]:
    """Return the write options, keyed by whether the write is synced."""
    both = {False: WriteOptions(), True: WriteOptions()}
    for sync, options in both.items():
        options.sync, options.no_slowdown = sync, no_slowdown
    return both


def _get_of(
    get: Callable[[bytes], bytes | None], failure: ReadFailures
) -> Callable[[bytes], bytes | None]:
    """A point read that raises StorageFailed where rocksdict raises bare Exception."""

    def get_value(key: bytes) -> bytes | None:
        try:
            return get(key)
        except Exception as error:
            raise failure(error) from error

    return get_value


def _get_of_nothing(_key: bytes) -> bytes | None:
    raise StorageFailed(CLOSED)


def _holds_data(path: Path) -> bool:
    """Whether there are entries at `path`, so that no empty database may be made over them.

    RocksDB would do that if CURRENT were lost. It writes CURRENT before its first log or table.
    """
    return any(path.glob("*.sst")) or any(path.glob("*.log"))
