"""In-memory forms of the interfaces: an item store, and a clock that tests move.

Used by tests and by the simulator; `MemoryItemStore` keeps the durable and the merely written state
apart, so that `lose_power` shows what a crash would leave.
"""

from __future__ import annotations

import itertools
from bisect import bisect_left, insort
from collections.abc import Callable, Iterator, Sequence

from stator_node.interfaces import FAMILIES, TAKE_BYTES, Family, Operation, StorageFailed


class WalkCursor:
    """An `interfaces.Cursor` over entries that no write changes any more."""

    def __init__(self, entries: Iterator[tuple[bytes, bytes]]) -> None:
        self._rest = entries
        self.is_exhausted = False

    def take(self, count: int, bytes_max: int = TAKE_BYTES) -> list[tuple[bytes, bytes]]:
        found = []
        for entry in itertools.islice(self._rest, count):
            found.append(entry)
            bytes_max -= len(entry[1])
            if bytes_max <= 0:
                self.is_exhausted = False
                return found
        self.is_exhausted = len(found) < count
        return found

    def __iter__(self) -> Iterator[tuple[bytes, bytes]]:
        return self._rest


class MemoryCursor(WalkCursor):
    """An `interfaces.SeekingCursor` over sorted keys and their values. It pairs those it gives."""

    def __init__(self, keys: list[bytes], values: list[bytes], *, reverse: bool = False) -> None:
        self._keys, self._values, self._reverse = keys, values, reverse
        super().__init__(self._pairs(keys, values))

    def seek(self, key: bytes) -> None:
        at = bisect_left(self._keys, key)
        rest = slice(at) if self._reverse else slice(at, None)
        self._rest = self._pairs(self._keys[rest], self._values[rest])

    def _pairs(self, keys: list[bytes], values: list[bytes]) -> Iterator[tuple[bytes, bytes]]:
        if self._reverse:
            return zip(reversed(keys), reversed(values), strict=True)
        return zip(keys, values, strict=True)


class MemoryItemStore:
    """An `interfaces.ItemStore` in memory. `fail_with` makes it refuse, as a full disk would."""

    def __init__(self) -> None:
        self._values: dict[Family, dict[bytes, bytes]] = {name: {} for name in FAMILIES}
        self._keys: dict[Family, list[bytes]] = {name: [] for name in FAMILIES}
        self._unsynced: list[tuple[Family, bytes, bytes | None]] = []  # how to undo, newest last
        self.fail_with: str | None = None
        self.disk_reads: object = None
        self.get: Callable[[bytes], bytes | None] = self._values["items"].get

    def get_from(self, family: Family, key: bytes) -> bytes | None:
        return self._values[family].get(key)

    def cursor(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> MemoryCursor:
        keys = self._keys[family]
        found = keys[bisect_left(keys, start) : bisect_left(keys, end)]
        values = list(map(self._values[family].__getitem__, found))
        return MemoryCursor(found, values, reverse=reverse)

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        if self.fail_with is not None:
            raise StorageFailed(self.fail_with)
        for family, key, value in operations:
            self._unsynced.append((family, key, self._values[family].get(key)))
            self._set(family, key, value)
        if sync:
            self.sync()

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        self.write(operations, sync=sync)
        return True

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        self.write([(family, key, None) for key, _ in self.cursor(family, start, end)], sync=True)

    def sync(self) -> None:
        if self.fail_with is not None:
            raise StorageFailed(self.fail_with)
        self._unsynced.clear()

    def flush(self) -> None:
        self.sync()

    def lose_power(self) -> None:
        """Undo everything written since the last sync."""
        while self._unsynced:
            self._set(*self._unsynced.pop())

    def reopen(self) -> None:
        if self.fail_with is not None:
            raise StorageFailed(self.fail_with)

    def close(self) -> None:
        """Nothing to close; the content stays for whoever opens it again."""

    def _set(self, family: Family, key: bytes, value: bytes | None) -> None:
        values, keys = self._values[family], self._keys[family]
        if value is None:
            if values.pop(key, None) is not None:
                del keys[bisect_left(keys, key)]
            return
        if key not in values:
            insort(keys, key)
        values[key] = value


class ManualClock:
    """An `interfaces.Clock` that stands still until it is moved."""

    def __init__(self, now: float = 1_800_000_000.0) -> None:
        self._now = now
        self._monotonic = 0.0

    def now(self) -> float:
        return self._now

    def monotonic(self) -> float:
        return self._monotonic

    def advance(self, seconds: float) -> None:
        """Let time pass. Raises ValueError for a step back (`set_now` jumps the wall clock)."""
        if seconds < 0:
            raise ValueError("time passes forwards")
        self._now += seconds
        self._monotonic += seconds

    def set_now(self, now: float) -> None:
        """Jump the wall clock, as an operator or NTP may; monotonic time goes on."""
        self._now = now
