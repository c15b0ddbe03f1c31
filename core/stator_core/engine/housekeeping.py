"""Decides when the database's write buffers are flushed, and which key ranges are compacted.

RocksDB flushes and compacts according to how much is written. Deletions write almost nothing, so
it would keep deleted data and its tombstones indefinitely. These rules weigh the garbage in a key
range against the bytes that a compaction would rewrite. They read the garbage from the table files
themselves, so they also find what an earlier process has left.

Every figure is an estimate. A wrong one costs time or space, and never changes what a read returns.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Final, NamedTuple

KIB: Final = 1 << 10
MIB: Final = 1 << 20
KeyRange = tuple[bytes, bytes]  # [start, end)

CALM_BYTES_PER_SECOND: Final = 100 * KIB
GARBAGE_BYTES_MIN: Final = MIB
TOMBSTONES_MIN: Final = 2_000  # A read skips so many in about a millisecond.
BASE_LEVEL_BYTES: Final = 256 * MIB  # the most that a flushed file is merged with
SMALL_COLUMN_BYTES: Final = 8 * MIB
SMALL_LOG_BYTES: Final = 4 * MIB
SMALL_LOGS_MAX: Final = 4
SLICES_PER_STEP: Final = 4
STEP_SECONDS_MIN: Final = 0.005
COMPACTED_BYTES_PER_SECOND: Final = 400 * MIB
RESTS_PER_STEP: Final = 4
SLOT_SECONDS: Final = 2.0
SLOT_OPEN_SECONDS: Final = 1.25  # The rest of a slot lets the last step end.
LARGE_STEP_BYTES: Final = 64 * MIB  # On a slow disk, writing more would outlast two slots.
LARGE_STEP_SLOTS: Final = 5


class Mode(Enum):
    """How much garbage is worth a compaction, from the most to the least."""

    BUSY = auto()  # Clients write so much that RocksDB's own compactions do most of the work.
    CALM = auto()
    HOURLY = auto()
    SHORT_OF_SPACE = auto()


class _Limits(NamedTuple):
    garbage_share: float  # of a slice
    garbage_bytes: int
    tombstones: int
    bytes_per_tombstone: int  # that may be rewritten to remove it


_LIMITS: Final = {
    Mode.BUSY: _Limits(1 / 2, 16 * MIB, 5 * TOMBSTONES_MIN, 2 * KIB),
    Mode.CALM: _Limits(1 / 6, GARBAGE_BYTES_MIN, TOMBSTONES_MIN, 16 * KIB),
    Mode.HOURLY: _Limits(1 / 20, 1, 1, 64 * KIB),
}


@dataclass(frozen=True, slots=True)
class TableFile:
    name: str
    level: int
    first_key: bytes
    last_key: bytes
    size: int
    values: int
    tombstones: int  # of single keys
    deleted_ranges: Sequence[KeyRange]
    share_below: Callable[[bytes], float]  # of its bytes, for a key between its first and last

    def share(self, start: bytes, end: bytes) -> float:
        """Return the fraction of the file that lies in [start, end)."""
        if start >= end or end <= self.first_key or start > self.last_key:
            return 0.0
        below_end = 1.0 if end > self.last_key else self.share_below(end)
        return below_end - (0.0 if start <= self.first_key else self.share_below(start))


@dataclass(frozen=True, slots=True)
class WriteBuffer:
    size: int = 0
    entries: int = 0
    tombstones: int = 0
    deleted_keys: Sequence[bytes] = ()  # a sample
    deleted_ranges: Sequence[KeyRange] = ()


@dataclass(slots=True)
class Slice:
    """The keys of one file of the last level, with the parts of all newer files that have them."""

    start: bytes
    end: bytes
    files: list[TableFile] = field(default_factory=list)  # the newest first
    size: float = 0.0
    values: float = 0.0
    tombstones: float = 0.0
    covered_bytes: float = 0.0  # by range deletions

    @property
    def garbage_bytes(self) -> float:
        deleted = min(1.0, self.tombstones / max(self.values, 1.0))
        return self.covered_bytes + deleted * (self.size - self.covered_bytes)

    @property
    def is_merged(self) -> bool:
        return len(self.files) == 1 and not (self.tombstones or self.files[0].deleted_ranges)


class Step(NamedTuple):
    """One compaction of the keys from `first` to `last`, inclusive."""

    first: bytes
    last: bytes
    written_bytes: int  # at most, before the files that it replaces are deleted
    files: frozenset[str]  # the oldest of each slice; if they are gone, it was compacted


class Column:
    """One column family at one moment."""

    def __init__(self, files: Iterable[TableFile], buffer: WriteBuffer) -> None:
        self.files = sorted(files, key=lambda it: (-it.level, len(it.name), it.name), reverse=True)
        self.buffer = buffer
        self.size = sum(each.size for each in self.files)
        self.slices = _slices(self.files)
        self.garbage_bytes = int(sum(each.garbage_bytes for each in self.slices))
        self.buffered_garbage_bytes = min(self._deleted_by_buffer(), self.size - self.garbage_bytes)
        self._largest_file_bytes = max((each.size for each in self.files), default=0)

    def _deleted_by_buffer(self) -> int:
        """Return how many bytes of the files the write buffer's deletions make garbage."""
        buffer, total = self.buffer, 0.0
        for start, end in merged(buffer.deleted_ranges):
            for each in self._slices_in(start, end):
                within = max(start, each.start), min(end, each.end)
                total += sum(file.size * file.share(*within) for file in each.files)
        for key in buffer.deleted_keys:
            for each in self._slices_in(key, key + b"\0"):
                entry_bytes = each.size / max(each.values + each.tombstones, 1.0)
                total += entry_bytes * buffer.tombstones / len(buffer.deleted_keys)
        return int(total)

    def _slices_in(self, start: bytes, end: bytes) -> list[Slice]:
        return _overlapping(self.slices, start, end)

    def needs_flush(self, mode: Mode) -> bool:
        """Return whether the write buffer has deletions that a compaction should see."""
        limits, tombstones = _LIMITS[mode], self.buffer.tombstones
        cost = min(self.size, BASE_LEVEL_BYTES)
        if tombstones >= max(limits.tombstones, cost / limits.bytes_per_tombstone):
            return True
        garbage = self.buffered_garbage_bytes
        return garbage >= max(limits.garbage_bytes, cost * limits.garbage_share / SLICES_PER_STEP)

    @property
    def has_garbage_in_buffer(self) -> bool:
        """Whether much of the write buffer, and so of the write-ahead logs, may be deleted."""
        buffer = self.buffer
        is_large = buffer.size >= max(2 * GARBAGE_BYTES_MIN, min(self.size, BASE_LEVEL_BYTES) / 6)
        return is_large and (bool(buffer.deleted_ranges) or 6 * buffer.tombstones >= buffer.entries)

    def steps(self, mode: Mode) -> list[Step]:
        """Return the compactions that are worth their cost."""
        return list(self._steps([each for each in self.slices if self._is_due(each, mode)], mode))

    def steps_for_reads(self, start: bytes, end: bytes, wasted_seconds: float) -> list[Step]:
        """Return the compactions of a range, once its tombstones have cost reads as much time."""
        steps = [
            each._replace(first=max(each.first, start), last=min(each.last, end))
            for each in self._steps(self._slices_in(start, end), Mode.CALM)
        ] or [Step(start, end, 0, frozenset())]
        # The write buffer may have keys beyond those of the files.
        steps[0] = steps[0]._replace(first=start)
        steps[-1] = steps[-1]._replace(last=end)
        written = self.buffer.size + sum(each.written_bytes for each in steps)
        cost = STEP_SECONDS_MIN + written / COMPACTED_BYTES_PER_SECOND
        return steps if wasted_seconds >= cost else []

    def _is_due(self, part: Slice, mode: Mode) -> bool:
        if part.is_merged or mode is Mode.SHORT_OF_SPACE:
            return not part.is_merged
        limits, garbage = _LIMITS[mode], part.garbage_bytes
        if mode is Mode.HOURLY and self.size <= SMALL_COLUMN_BYTES:
            return True
        if mode is Mode.HOURLY and self.size <= BASE_LEVEL_BYTES:
            garbage += part.size - part.files[-1].size  # Newer values may have replaced as much.
        if part.tombstones >= max(limits.tombstones, part.size / limits.bytes_per_tombstone):
            return True
        is_enough = max(garbage, self.garbage_bytes) >= limits.garbage_bytes
        return is_enough and garbage >= limits.garbage_share * part.size

    def _steps(self, slices: Sequence[Slice], mode: Mode) -> Iterator[Step]:
        together = 1 if mode is Mode.SHORT_OF_SPACE else SLICES_PER_STEP
        groups: list[list[Slice]] = []
        for each in slices:
            if groups and len(groups[-1]) < together and groups[-1][-1].end == each.start:
                groups[-1].append(each)
            else:
                groups.append([each])
        for group in groups:
            files = {file.name: file.size for each in group for file in each.files}
            # A newer file is rewritten whole, and so are its neighbours in the level below it.
            read = min(self.size, sum(files.values()) + SLICES_PER_STEP * self._largest_file_bytes)
            # Tombstones may be of keys that no file has, so only range deletions count as certain.
            written = read - int(sum(each.covered_bytes for each in group))
            oldest = frozenset(each.files[-1].name for each in group)
            yield Step(group[0].start, group[-1].end[:-1], written, oldest)


def _slices(files: Sequence[TableFile]) -> list[Slice]:
    """Divide a column, whose files are given the newest first."""
    if not files:
        return []
    last_level = files[-1].level
    deepest = [it for it in files if it.level == last_level] if last_level > 0 else []
    edges = sorted({it.last_key + b"\0" for it in deepest})[:-1]
    starts = [min(each.first_key for each in files), *edges]
    ends = [*edges, max(each.last_key for each in files) + b"\0"]
    slices = list(map(Slice, starts, ends))
    for file in files:
        for each in _overlapping(slices, file.first_key, file.last_key + b"\0"):
            each.files.append(file)
    for each in slices:
        deleted: list[KeyRange] = []
        for file in each.files:
            share = file.share(each.start, each.end)
            covered = sum(file.share(*within) for within in deleted)
            each.size += share * file.size
            each.covered_bytes += covered * file.size
            each.values += (share - covered) * file.values
            each.tombstones += (share - covered) * file.tombstones
            own = ((max(low, each.start), min(high, each.end)) for low, high in file.deleted_ranges)
            deleted = merged([*deleted, *own])
    return slices


def _overlapping(slices: list[Slice], start: bytes, end: bytes) -> list[Slice]:
    first = bisect_left(slices, start + b"\0", key=lambda each: each.end)
    return slices[first : bisect_left(slices, end, key=lambda each: each.start)]


def merged(ranges: Iterable[KeyRange]) -> list[KeyRange]:
    """Return the union of the ranges, as sorted ranges that do not touch."""
    union: list[KeyRange] = []
    for start, end in sorted(each for each in ranges if each[0] < each[1]):
        if union and start <= union[-1][1]:
            union[-1] = union[-1][0], max(end, union[-1][1])
        else:
            union.append((start, end))
    return union


def mode_of(written_bytes: int, seconds: float, *, has_dropped: bool) -> Mode:
    """Choose the mode by the rate of writes.

    `has_dropped` means that a table, an index or a replica was deleted, which is rare and frees
    much.
    """
    is_calm = has_dropped or written_bytes <= CALM_BYTES_PER_SECOND * seconds
    return Mode.CALM if is_calm else Mode.BUSY


def must_flush_all(
    columns: Iterable[Column], log_sizes: Collection[int], mode: Mode, *, has_dropped: bool
) -> bool:
    """Return whether all buffers should be flushed, so that RocksDB deletes its write-ahead logs.

    Each flush of one column begins a new log, and a log stays until every column that wrote to it
    has been flushed. RocksDB limits only their total size. `columns` leaves out the Raft logs,
    whose buffer always holds garbage.
    """
    if mode is Mode.HOURLY or sum(size < SMALL_LOG_BYTES for size in log_sizes) > SMALL_LOGS_MAX:
        return True
    if mode is Mode.BUSY or sum(log_sizes) < GARBAGE_BYTES_MIN:
        return False
    return has_dropped or any(it.has_garbage_in_buffer or it.needs_flush(mode) for it in columns)


def has_room(written_bytes: int, free_bytes: int, reserve_bytes: int, mode: Mode) -> bool:
    """Return whether a step may write so much.

    Only one that is needed to make room uses the reserve.
    """
    return free_bytes - written_bytes >= (MIB if mode is Mode.SHORT_OF_SPACE else reserve_bytes)


def rest_seconds(step_seconds: float, *, beside_clients: bool) -> float:
    return RESTS_PER_STEP * step_seconds if beside_clients else 0.0


def seconds_until_slot(
    now: float, zone: str, zones: Collection[str], written_bytes: int = 0
) -> float:
    """Return how long a node waits before a step, so that the zones compact one after another.

    `now` is the cluster's agreed time. No message is needed, so a lost zone holds up no other.
    """
    ranked = sorted({zone, *zones})
    slots = LARGE_STEP_SLOTS if written_bytes > LARGE_STEP_BYTES else 1
    period = len(ranked) * slots * SLOT_SECONDS
    since_opened = (now - ranked.index(zone) * slots * SLOT_SECONDS) % period
    is_open = len(ranked) == 1 or since_opened < slots * SLOT_OPEN_SECONDS
    return 0.0 if is_open else period - since_opened
