"""Range reads of one column family, and what keeps deleted keys from slowing them down.

RocksDB steps over tombstones one by one inside a single call, and rocksdict holds the GIL for it.

- rocksdict cannot give an iterator a lower bound, so one that goes backwards would run on through
  whatever was deleted below its range. It is told to give up after a few tombstones instead. A
  spare iterator of the same moment then finds the range's first key, and goes no further than that.
- Reads are timed. Some of the slow ones are repeated to see whether deleted keys were the cause.
  If so, housekeeping hears of the range, and cursors seek past its empty start (`empty_ranges.py`).
- Before a request reads a range that begins with thousands of tombstones, a thread finds their end
  in short steps (`rocks_misses.py`), so that the first cursor seeks past them too.

A prefix extractor would bound a reverse read too. But it enlarges the filters, and plain and
encrypted keys need different prefixes.

RocksDB sorts a write buffer's range deletions again after each new one. So a buffer is flushed when
it holds 256, and each trim of a feed begins where the last one ended.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from time import perf_counter, thread_time
from typing import Any, Final

from rocksdict import RdictIter, ReadOptions

from stator_node.engine.storage.deleted_samples import DeletedSamples
from stator_node.engine.storage.empty_ranges import EmptyRanges
from stator_node.interfaces import TAKE_BYTES, StorageDamaged, StorageFailed

WALK_ENTRIES: Final = 100  # how many entries `RocksCursor.__iter__` fetches at a time
GAVE_UP: Final = "Result incomplete"  # how the status begins after too many skipped keys
REVERSE_SKIPS_MAX: Final = 24
PROBE_SKIPS_MAX: Final = 128
SEEK_SECONDS: Final = 80e-6  # A read is slow if it takes more than this,
ENTRY_SECONDS: Final = 6e-6  # and this for each entry.
PROBE_AFTER_SECONDS: Final = 0.001  # that slow reads have lost together
PROBE_BACKOFF_SECONDS: Final = 0.005  # more, after a probe that found no deleted keys
PROBE_MARGIN: Final = 2
LONG_RUN_SAMPLES: Final = 8  # A range with fewer samples of deleted keys is simply read.
STEP_SAMPLES: Final = 3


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


class ColumnReader:
    """What the reads of one column family share. Whoever writes to it holds `writing`."""

    def __init__(
        self,
        family: Any,
        failures: ReadFailures,
        writing: threading.Lock,
        on_slow: Callable[[bytes, bytes, float], None] | None,
    ) -> None:
        self.family = family
        self.failures = failures
        self.writing = writing
        self.empty = EmptyRanges()
        self.deleted = DeletedSamples()
        self._on_slow = on_slow
        self._lost_seconds = 0.0

    def get(self, key: bytes) -> bytes | None:
        """Return the value of a key, or None. Raises StorageFailed."""
        try:
            value: bytes | None = self.family.get(key)
        except Exception as error:  # rocksdict raises bare Exception with RocksDB's text.
            raise self.failures(error) from error
        return value

    def note_slow(
        self, start: bytes, end: bytes, entries: int, seconds: float, *, reverse: bool = False
    ) -> None:
        """A read of the `entries` in [start, end) has taken `seconds` longer than it should."""
        self._lost_seconds += seconds
        if self._lost_seconds < PROBE_AFTER_SECONDS or self._on_slow is None or start >= end:
            return
        lost, self._lost_seconds = self._lost_seconds, 0.0
        is_within = self._meets_deleted_keys(start, end, entries, reverse=False)
        if is_within:
            self._on_slow(start, end, lost)
        if is_within or (reverse and self._meets_deleted_keys(start, end, entries, reverse=True)):
            with self.writing:
                self.empty.extend(start, start)  # The next cursor from here finds out how far.
        else:
            self._lost_seconds = -PROBE_BACKOFF_SECONDS

    def begins_with_tombstones(self, start: bytes, end: bytes) -> bool:
        """Return whether a cursor over [start, end) may first meet thousands of them."""
        if self.deleted.after(start, LONG_RUN_SAMPLES, end) == end:
            return False
        with self.writing:
            known = self.empty.end_from(start) or start
        if self.deleted.after(known, LONG_RUN_SAMPLES, end) == end:
            return False
        options = read_options(end, skips_max=PROBE_SKIPS_MAX)
        iterator = self.family.iter(options)
        iterator.seek(known)
        return _has_given_up(iterator)

    def skip_some_tombstones(self, start: bytes, end: bytes) -> bool:
        """Extend the empty range at `start` by one step. Return whether more may follow."""
        with self.writing:
            if (known := self.empty.end_from(start) or start) >= end:
                return False
            bound = self.deleted.after(known, STEP_SAMPLES, end)
            options = read_options(bound)
            first = _first_key(self.family.iter(options), known, bound)
            self.empty.extend(start, first)
        return first == bound and bound < end

    def _meets_deleted_keys(self, start: bytes, end: bytes, entries: int, *, reverse: bool) -> bool:
        """Repeat a read. Its blocks are cached by now, and only CPU time counts.

        The time matters because RocksDB does not count the keys that a range deletion covers.
        """
        options = read_options(end, skips_max=PROBE_SKIPS_MAX)
        iterator, began = self.family.iter(options), thread_time()
        if reverse:
            iterator.seek_to_last()
        else:
            iterator.seek(start)
        for _ in range(entries):
            if iterator.valid():
                if reverse:
                    iterator.prev()
                else:
                    iterator.next()
        usual = SEEK_SECONDS + entries * ENTRY_SECONDS
        return _has_given_up(iterator) or thread_time() - began > PROBE_MARGIN * usual


def read_options(end: bytes, read_ahead_bytes: int = 0, skips_max: int = 0) -> ReadOptions:
    """An iterator reads its upper bound from these at every step, so they must outlive it."""
    options = ReadOptions()
    options.set_iterate_upper_bound(end)
    if skips_max:
        options.set_max_skippable_internal_keys(skips_max)
    if read_ahead_bytes:
        options.set_readahead_size(read_ahead_bytes)
        options.fill_cache(False)  # type: ignore[call-arg]  # Its stub is wrong.
    return options


def _has_given_up(iterator: RdictIter) -> bool:
    try:
        iterator.status()
    except Exception as error:  # noqa: BLE001  # The cursor raises any other status itself.
        return str(error).startswith(GAVE_UP)
    return False


class RocksCursor:
    """The `interfaces.SeekingCursor` that goes forwards.

    It shows the moment at which it was made. It reads nothing until an entry is asked for, unless
    it begins in a range that is known to be empty. An iterator that meets a damaged block just
    ends, and only `status` tells that from the real end.
    """

    __slots__ = (
        "_column",
        "_end",
        "_is_placed",
        "_iterator",
        "_must_step",
        "_options",
        "_position",
        "_start",
        "is_exhausted",
    )

    def __init__(self, column: ColumnReader, start: bytes, end: bytes, read_ahead: int) -> None:
        self._column = column
        self._start = self._position = start  # The position is the last key taken or sought.
        self._end = end
        self._options = read_options(end, read_ahead)
        # The iterator stays on the last entry taken, because a step reads the next entry's block.
        self._is_placed = self._must_step = self.is_exhausted = False
        if not column.empty.starts:
            self._iterator = column.family.iter(self._options)
            return
        with column.writing:
            self._iterator = column.family.iter(self._options)
            began, skipped = perf_counter(), _skip_empty(column, self._iterator, start, end)
        if skipped is not None:
            self._start = self._position = skipped[1]
            self._is_placed = True
            if (lost := perf_counter() - began - SEEK_SECONDS) > 0:
                column.note_slow(*skipped, 0, lost)

    def take(self, count: int, bytes_max: int = TAKE_BYTES) -> list[tuple[bytes, bytes]]:
        """As `interfaces.Cursor` says. Raises StorageFailed."""
        iterator, position, began = self._iterator, self._position, perf_counter()
        key, value, step = iterator.key, iterator.value, iterator.next
        found: list[tuple[bytes, bytes]] = []
        must_step, self.is_exhausted = self._must_step, False
        at = position
        try:
            if not self._is_placed:
                self._is_placed = True
                iterator.seek(position)
            for _ in range(count):
                if must_step:
                    step()
                if (next_key := key()) is None:
                    self._must_step = must_step = False
                    iterator.status()
                    at, self.is_exhausted = self._end, True
                    break
                at, stored = next_key, value()
                found.append((at, stored))
                must_step = True
                bytes_max -= len(stored)
                if bytes_max <= 0:
                    break
            self._must_step, self._position = must_step, at
            if (lost := perf_counter() - began - SEEK_SECONDS - len(found) * ENTRY_SECONDS) > 0:
                self._column.note_slow(position, at, len(found) + 1, lost)
        except Exception as error:
            raise self._column.failures(error) from error
        return found

    def seek(self, key: bytes) -> None:
        self._position = max(key, self._start)
        self._is_placed = self._must_step = False

    def __iter__(self) -> Iterator[tuple[bytes, bytes]]:
        while found := self.take(WALK_ENTRIES):
            yield from found


class ReverseCursor:
    """Like `RocksCursor`, backwards. It has yet to return the keys in [start, position)."""

    __slots__ = (
        "_column",
        "_end",
        "_is_placed",
        "_iterator",
        "_options",
        "_position",
        "_spare",
        "_start",
        "is_exhausted",
    )

    def __init__(self, column: ColumnReader, start: bytes, end: bytes, read_ahead: int) -> None:
        self._column = column
        self._start = start  # Without a spare, it is the first live key, or the end if none is.
        self._end = self._position = end
        self._is_placed = self.is_exhausted = False
        self._options = [read_options(end, read_ahead)]
        self._spare: Any = None
        with column.writing:
            self._iterator = column.family.iter(self._options[0])
            if (skipped := _skip_empty(column, self._iterator, start, end)) is not None:
                self._start = skipped[1]
            else:
                self._options.append(read_options(end, read_ahead, REVERSE_SKIPS_MAX))
                self._spare, self._iterator = self._iterator, column.family.iter(self._options[1])

    def take(self, count: int, bytes_max: int = TAKE_BYTES) -> list[tuple[bytes, bytes]]:
        """As `interfaces.Cursor` says. Raises StorageFailed."""
        start, position, began = self._start, self._position, perf_counter()
        found: list[tuple[bytes, bytes]] = []
        self.is_exhausted = False
        try:
            for _ in range(count):
                if (at := self._previous_key()) is None:
                    self._position, self.is_exhausted = start, True
                    break
                found.append((at, stored := self._iterator.value()))
                self._position = at
                bytes_max -= len(stored)
                if bytes_max <= 0:
                    break
            if (lost := perf_counter() - began - SEEK_SECONDS - len(found) * ENTRY_SECONDS) > 0:
                self._column.note_slow(self._position, position, len(found), lost, reverse=True)
        except Exception as error:
            self._is_placed = False  # so that the next `take` meets the error too
            raise self._column.failures(error) from error
        return found

    def _previous_key(self) -> bytes | None:
        iterator, position = self._iterator, self._position
        if position <= self._start:
            return None
        if self._is_placed:
            iterator.prev()
        else:
            self._is_placed = True
            if position == self._end:
                iterator.seek_to_last()
            else:
                iterator.seek_for_prev(position)
            if iterator.key() == position:
                iterator.prev()
        at: bytes | None = iterator.key()
        if at is not None:
            return at if at >= self._start else None
        if self._spare is None or not _has_given_up(iterator):
            iterator.status()
            return None
        began, start = perf_counter(), self._start
        self._start = _first_key(self._spare, start, self._end)
        self._iterator, self._spare, self._is_placed = self._spare, None, False
        if (lost := perf_counter() - began - SEEK_SECONDS) > 0:
            self._column.note_slow(start, self._start, 0, lost)
        return self._previous_key()

    def seek(self, key: bytes) -> None:
        self._position, self._is_placed = min(key, self._end), False

    def __iter__(self) -> Iterator[tuple[bytes, bytes]]:
        while found := self.take(WALK_ENTRIES):
            yield from found


def _first_key(iterator: Any, start: bytes, end: bytes) -> bytes:
    """Place the iterator on the first live key from `start` on, and return it, or else `end`."""
    iterator.seek(start)
    first: bytes | None = iterator.key()
    iterator.status()
    return end if first is None else first


def _skip_empty(
    column: ColumnReader, iterator: Any, start: bytes, end: bytes
) -> tuple[bytes, bytes] | None:
    """If `start` is in an empty range, place a new iterator behind it, and extend the range.

    Return the keys from and to which it had to search. The caller holds `column.writing`.
    """
    if (known := column.empty.end_from(start)) is None:
        return None
    if known >= end:
        return end, end  # A new iterator has no key, like one that has reached its end.
    try:
        first = _first_key(iterator, known, end)
    except Exception:  # noqa: BLE001  # Callers expect a damaged block to fail `take`.
        return None
    if first > known:
        column.empty.extend(start, first)
    return known, first
