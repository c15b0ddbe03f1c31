"""The item store on RocksDB. `memory.MemoryItemStore` is its in-memory form.

In: batches of puts and deletes from `group_commit.py`, point reads and range reads from
`item_executor.py`. Out: bytes. One database per process, with the column families `COLUMNS`. A
batch is atomic, also over families. `write(sync=False)` puts it in the log and in memory; `sync()`
makes everything written so far durable, may run in a thread and lets other threads run meanwhile.
While flushes are behind, `write` waits and holds the GIL; `offer` returns False instead.
Invariants: keys are raw bytes; no operation is retried here; after a failed write or sync RocksDB
refuses writes until `reopen`; a database whose logs are damaged (`log_files.py`) or missing
(`lost_writes.py`) is not opened; whatever the disk or the system refuses is raised as
StorageFailed.
"""

from __future__ import annotations

import gc
import logging
import os
import re
import shutil
import threading
from collections.abc import Callable, Sequence
from enum import Enum, auto
from functools import partial
from operator import itemgetter
from pathlib import Path
from typing import Any, NamedTuple

from rocksdict import (
    AccessType,
    BottommostLevelCompaction,
    Cache,
    CompactOptions,
    DBRecoveryMode,
    IngestExternalFileOptions,
    Options,
    Rdict,
    WriteBatch,
    WriteBufferManager,
    WriteOptions,
)

from stator_node.engine.storage import log_files, log_holes
from stator_node.engine.storage.housekeeping.backlog import Backlog
from stator_node.engine.storage.housekeeping.pace import Pace
from stator_node.engine.storage.losses import lost_writes
from stator_node.engine.storage.losses.manifest import Manifest
from stator_node.engine.storage.losses.sync_mark import SyncMark
from stator_node.engine.storage.memory_budget import MemoryBudget, allowance
from stator_node.engine.storage.rocks_cursor import (
    ColumnReader,
    ReadFailures,
    ReverseCursor,
    RocksCursor,
)
from stator_node.engine.storage.write_batches import batch_of
from stator_node.engine.storage.write_throttle import WriteThrottle
from stator_node.interfaces import (
    FAMILIES,
    Family,
    Operation,
    SeekingCursor,
    StorageDamaged,
    StorageFailed,
)

logger = logging.getLogger(__name__)

WRITE_BUFFERS_MAX = 4
BUFFER_FILTER_SHARE = 0.002  # of a write buffer: 16 bits for an entry of 1 KB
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
# MANIFEST is written again when it has grown to this, plus so much for each table file.
MANIFEST_BYTES, MANIFEST_BYTES_PER_FILE = 32 * 1024, 1024
# Opening writes what the logs hold into table files, and a new log, before it deletes the old ones.
REOPEN_BYTES_FREE_MIN = 8 * 1024 * 1024
OVERLAPS = "External file requires flush"  # in its refusal to flush for an ingestion
CLOSED = "the database is closed"
# Transactions share the column family of "meta", under keys of their own.
COLUMN_OF: dict[Family, Family] = {name: name for name in FAMILIES} | {"transactions": "meta"}
COLUMNS = tuple(dict.fromkeys(COLUMN_OF.values()))


class LiveFile(NamedTuple):
    """A table file, by a name like `000012.sst`."""

    name: str
    level: int
    first_key: bytes
    last_key: bytes
    size: int
    entries: int
    deletions: int  # among the entries, of keys and of ranges


class Ingestion(Enum):
    DONE = auto()
    NOT_NOW = auto()  # Flushes or compactions are behind.
    NEEDS_FLUSH = auto()  # The write buffer has a key in the file's range.


def table_file_bytes(path: Path) -> int:
    """Return the size of table files for a database at `path`, which need not exist yet."""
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
    """Return the options of the database. `strict_log` refuses an incomplete last record too."""
    options, _ = Options.load_latest(str(BUFFERED_LOG_OPTIONS if buffered_log else TABLE_OPTIONS))
    if buffered_log:
        options.set_writable_file_max_buffer_size(LOG_BUFFER_BYTES)
    options.create_if_missing(create)
    options.create_missing_column_families(True)
    options.set_max_background_jobs(BACKGROUND_JOBS_MAX)
    options.set_max_total_wal_size(WAL_FILES * file_bytes)
    options.set_max_log_file_size(file_bytes // INFO_LOGS_IN_A_FILE)
    options.set_keep_log_file_num(INFO_LOGS_MAX)
    options.set_stats_dump_period_sec(0)
    options.set_stats_persist_period_sec(0)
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
    cache: Cache,
    budget: MemoryBudget,
    file_bytes: int = TABLE_FILE_BYTES_MAX,
    *,
    encrypted: bool = False,
    appended: bool = False,
) -> Options:
    """Return the options of one column family; all share one block cache."""
    _, families = Options.load_latest(str(TABLE_OPTIONS), cache=cache)
    section = "encrypted" if encrypted else "default"
    options: Options = families[f"{section}-appended" if appended else section]
    options.set_write_buffer_size(min(file_bytes, budget.write_buffers_bytes // len(COLUMNS)))
    options.set_target_file_size_base(file_bytes)
    options.set_max_bytes_for_level_base(BASE_LEVEL_FILES * file_bytes)
    options.set_max_compaction_bytes(COMPACTION_FILES * file_bytes)
    options.set_max_write_buffer_number(WRITE_BUFFERS_MAX)
    options.set_level_compaction_dynamic_level_bytes(True)
    return options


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
        encrypted: bool = False,
        budget: MemoryBudget | None = None,
    ) -> None:
        """Open the database at `path`, made first if `create` and there is none.

        `buffered_log`: the log's file is written by `sync`, and until then a write dies with the
        process. `forgetful`: MANIFEST is written again at each change, and so does not go on
        quoting the keys of deleted files. `encrypted`: all values are ciphertext. Without a
        `budget`, that of the container's limit holds.
        Raises StorageFailed, with RocksDB's own text, or StorageDamaged, with the damaged log.
        """
        self.path = path
        self.failures = ReadFailures()
        self.throttle = WriteThrottle()
        self.disk_reads: object = None
        self._strict_log = strict_log
        self._create = create and not read_only
        self._read_only = read_only
        self._buffered_log = buffered_log
        self._forgetful = forgetful
        self._encrypted = encrypted
        self._budget = budget or MemoryBudget.of(allowance(None))
        # Flushes begin at two thirds. RocksDB must not wait for room itself, or it could deadlock:
        # cursors keep flushed buffers alive, and cannot end while the write holds the GIL.
        self._buffers = WriteBufferManager(self._budget.write_buffers_bytes * 2 // 3, False)
        self._waiting = _write_options(no_slowdown=False)
        self._at_once = _write_options(no_slowdown=True)
        self.backlog, self.pace = Backlog(), Pace()
        self.kept_open = threading.Lock()  # `close` waits for the thread that holds it
        self.statistics: Callable[[], Any] = str  # RocksDB's counters as text, since it was opened
        self._writing = threading.Lock()  # `empty_ranges.py` says why
        self._readers: dict[Family, ColumnReader] = {}
        self.read_ahead_bytes = 0  # for a store whose cursors all scan far, and only once
        self._database: Any = None  # None: closed
        self._mark: SyncMark  # unless it is read-only
        self._handles: dict[Family, Any] = {}
        self._families: dict[Family, Any] = {}
        # The hot path's point read of the family "items". Raises StorageFailed.
        self.get: Callable[[bytes], bytes | None] = _get_of_nothing
        self._open()

    def _open(self) -> None:
        try:
            self._check_logs()
            self._open_database()
            if not self._read_only:  # Opening has synced all that it found.
                self._mark = SyncMark(self.path, Manifest(self.path).database_id)
                self._mark.note(self._database.latest_sequence_number())
        except OSError as error:
            raise StorageFailed(f"cannot open the database at {self.path}: {error}") from error

    def _check_logs(self) -> None:
        if damages := log_files.damages(self.path):
            raise StorageDamaged("; ".join(damages))
        behind = log_holes.behind_hole(self.path)
        lost_writes.check(self.path, behind)
        if behind and self._read_only:
            raise StorageFailed(f"file {behind[0].name}: the log before it has lost its end")
        log_holes.set_aside(behind)

    def _access(self) -> AccessType:
        return AccessType.read_only(False) if self._read_only else AccessType.read_write()

    def _options(self, file_bytes: int) -> Options:
        return database_options(
            create=self._create and not holds_data(self.path),
            strict_log=self._strict_log,
            buffered_log=self._buffered_log,
            file_bytes=file_bytes,
        )

    def _open_database(self) -> None:
        cache = Cache(self._budget.cache_bytes)
        file_bytes = table_file_bytes(self.path)
        try:
            options = self._options(file_bytes)
            options.set_write_buffer_manager(self._buffers)
            options.enable_statistics()
            # RocksDB starts these threads again for each column, even for one without files.
            files = sum(1 for _ in self.path.glob("*.sst"))
            options.set_max_file_opening_threads(min(max(files, 1), OPENING_THREADS_MAX))
            manifest_bytes = MANIFEST_BYTES + files * MANIFEST_BYTES_PER_FILE
            options.set_max_manifest_file_size(1 if self._forgetful else manifest_bytes)
            database = Rdict(
                str(self.path),
                options,
                column_families=self._column_options(cache, file_bytes),
                access_type=self._access(),
            )
        except Exception as error:  # rocksdict raises bare Exception with RocksDB's text.
            # That text does not name a damaged log, so look for one.
            damages = [] if self._strict_log else log_files.damages(self.path, thorough=True)
            damages += lost_writes.named(str(error))
            kind = StorageDamaged if damages or "Corruption" in str(error) else StorageFailed
            damages = damages or [f"cannot open the database at {self.path}: {error}"]
            raise kind("; ".join(damages)) from error
        self._database = database
        self._handles = {
            name: database.get_column_family_handle(of) for name, of in COLUMN_OF.items()
        }
        self._families = {name: database.get_column_family(of) for name, of in COLUMN_OF.items()}
        self.statistics = options.get_statistics
        readers = {name: self._reader(name) for name in COLUMNS}
        self._readers = {name: readers[of] for name, of in COLUMN_OF.items()}
        self.get = readers["items"].get

    def _column_options(self, cache: Cache, file_bytes: int) -> dict[str, Options]:
        made = partial(family_options, cache, self._budget, file_bytes, encrypted=self._encrypted)
        of_items, of_appended, of_others = made(), made(appended=True), made()
        # Most items that are read are not in the write buffer, and a filter spares its search.
        of_items.set_memtable_whole_key_filtering(True)
        of_items.set_memtable_prefix_bloom_ratio(BUFFER_FILTER_SHARE)
        special = {"items": of_items, "log": of_appended, "changes": of_appended}
        return {name: special.get(name, of_others) for name in COLUMNS}

    def _reader(self, column: Family) -> ColumnReader:
        on_slow = None if self._read_only else partial(self.backlog.note_slow_read, column)
        return ColumnReader(self._families[column], self.failures, self._writing, on_slow)

    def get_from(self, family: Family, key: bytes) -> bytes | None:
        """Return the value of a key of any family, or None. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        return self._readers[family].get(key)

    def bytes_in_memory(self, family: Family, key: bytes) -> int | None:
        """Return the size of a key's value, or None if a read needs a block that is not cached."""
        # rocksdict leaks 32 bytes if it is asked for the value of a key that does not exist.
        if self._database is None or not self._families[family].key_may_exist(key, False):
            return 0
        may_exist, value = self._families[family].key_may_exist(key, True)
        # Where a partition of the index is not in the cache, RocksDB gives an empty value.
        return len(value) if value else None if may_exist else 0

    def load(self, family: Family, key: bytes) -> None:
        """Bring a key's blocks into the cache. Call this in a thread: it releases the GIL."""
        self._families[family].get([key])  # Only the form with a list lets go of the interpreter.

    def cursor(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> SeekingCursor:
        """Return a scan of the entries with start <= key < end, as of now. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        kind = ReverseCursor if reverse else RocksCursor
        try:
            return kind(self._readers[family], start, end, self.read_ahead_bytes)
        except Exception as error:
            raise self.failures(error) from error

    def reader_of(self, family: Family) -> ColumnReader | None:
        """Return None while the database is closed. Keeping the result keeps it from reopening."""
        return None if self._database is None else self._readers.get(family)

    def forget_empty_ranges(self) -> None:
        """Spare puts the look at ranges that may no longer be read."""
        with self._writing:
            for each in self._readers.values():
                each.empty.clear()

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        """Apply a batch atomically; durable on return if `sync`. Raises StorageFailed."""
        with self._writing:
            self._write(self._batch(operations), self._waiting[sync])

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        """Like `write`, but return False instead of waiting for flushes or compactions."""
        if self._buffers.get_usage() > self._budget.write_buffers_bytes and self._is_flushing():
            self.throttle.note_stall()
            return False
        if not self.throttle.admits(self._database):
            return False
        with self._writing:
            return self._write(self._batch(operations), self._at_once[sync])

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        """Delete every key in [start, end), durably. Raises StorageFailed."""
        self._delete(family, start, end, self._waiting[True])

    def offer_deletion(self, family: Family, start: bytes, end: bytes) -> bool:
        """Like `delete_range`, but without a sync, and returning False instead of waiting."""
        if not self.throttle.admits(self._database):
            return False
        return self._delete(family, start, end, self._at_once[False])

    def ingest(self, family: Family, path: Path) -> Ingestion:
        """Move a table file into the database, durably. Raises StorageFailed."""
        # An empty batch between any two ingestions, for `log_holes.py`.
        if not self.offer((), sync=False):
            return Ingestion.NOT_NOW
        options = IngestExternalFileOptions()
        options.set_move_files(True)
        options.set_allow_blocking_flush(False)
        try:
            with self._writing:
                self._readers[family].empty.clear()
                self._families[family].ingest_external_file([str(path)], options)
        except Exception as error:
            if OVERLAPS in str(error):
                return Ingestion.NEEDS_FLUSH
            raise StorageFailed(str(error)) from error
        self._mark.flush_drive()
        return Ingestion.DONE

    def first_level_files(self, family: Family) -> int:
        """Return how many table files wait for their first compaction. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        return int(self._families[family].property_value("rocksdb.num-files-at-level0"))

    def figure(self, column: Family, name: str) -> int:
        """Return one of RocksDB's numeric properties. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        return int(self._families[column].property_int_value(f"rocksdb.{name}"))

    def _is_flushing(self) -> bool:
        if self._database is None:
            return False
        return bool(self._database.property_int_value("rocksdb.num-running-flushes"))

    def _batch(self, operations: Sequence[Operation]) -> WriteBatch:
        if self._database is None:
            raise StorageFailed(CLOSED)
        batch, deleted = batch_of(operations, self._handles, self._readers)
        for family, keys in deleted.items():
            self.backlog.note_keys(COLUMN_OF[family], len(keys), keys[-1])
            self._readers[family].deleted.note(keys)
        return batch

    def _delete(self, family: Family, start: bytes, end: bytes, options: WriteOptions) -> bool:
        batch = self._batch(())
        if start != end:  # RocksDB would give it a sequence number that a flush forgets.
            batch.delete_range(start, end, self._handles[family])
        with self._writing:
            is_written = self._write(batch, options)
        if is_written:
            self.backlog.note_range(COLUMN_OF[family], start, end)
        return is_written

    def _write(self, batch: WriteBatch, options: WriteOptions) -> bool:
        self.backlog.written_bytes += batch.size_in_bytes()
        is_written = self.throttle.write(self._database, batch, options)
        if is_written and (options is self._at_once[True] or options is self._waiting[True]):
            self._mark.note(self._database.latest_sequence_number())
        return is_written

    def sync(self) -> None:
        """Make everything written so far durable. Releases the interpreter while it waits."""
        try:
            database, mark = self._database, self._mark
            sequence = database.latest_sequence_number()  # Later writes may miss this sync.
            database.flush_wal(True)
            mark.note(sequence)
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
        """Return the table files by name (`000012.sst`), with the last key of each."""
        return {name: last for name, (_, last) in self.key_ranges().items()}

    def key_ranges(self) -> dict[str, tuple[bytes, bytes]]:
        """Return each table file's first and last key, by name. Raises StorageFailed."""
        return {each.name: (each.first_key, each.last_key) for each in self.live_files()}

    def live_files(self) -> list[LiveFile]:
        """Return the table files of all column families. Raises StorageFailed."""
        if self._database is None:
            raise StorageFailed(CLOSED)
        members = itemgetter(
            "level", "start_key", "end_key", "size", "num_entries", "num_deletions"
        )
        return [
            LiveFile(it["name"].lstrip("/"), *members(it)) for it in self._database.live_files()
        ]

    def files_by_column(self) -> dict[Family, list[LiveFile]]:
        """Return the table files of each column family. Raises StorageFailed."""
        # Asked before and after, so that a file that comes or goes is not taken for one of items.
        columns, files = self.columns_of_files(), self.live_files()
        columns |= self.columns_of_files()
        return {of: [it for it in files if columns.get(it.name, "items") == of] for of in COLUMNS}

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
        """Write the table files with such keys again, without what is deleted. For a thread.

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
                    self.backlog.note_flush(name)
                    family.flush(True)
        except Exception as error:
            raise StorageFailed(str(error)) from error

    def close(self) -> None:
        """Close the database. Everything synced is there at the next opening. Safe to call twice.

        RocksDB lets go of the directory when the last cursor has gone too.
        """
        with self.kept_open:
            database, self._database = self._database, None
        self.get = _get_of_nothing
        self._families.clear()  # In place: a frame of an error on its way out may hold them.
        self._handles.clear()
        self._readers.clear()
        self.statistics = str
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


def _get_of_nothing(_key: bytes) -> bytes | None:
    raise StorageFailed(CLOSED)


def holds_data(path: Path) -> bool:
    """Return whether there are entries at `path`, so that no empty database may be made over them.

    RocksDB would do that if CURRENT were lost. It writes CURRENT before its first log or table.
    """
    return any(path.glob("*.sst")) or any(path.glob("*.log"))
