"""Keeps what writes replace in some ranges, so that a later view reads as an earlier one.

A scrub must see its replica at one index, and a worker needs seconds to open its view. Writes do
not wait for it. Until it has the view, the node reads the old value of each key in those ranges
before it first writes the key. The worker puts these values in place of what its view has.
Invariant: an `Overwritten` has every key that has changed since it began, or else it `is_given_up`.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final

from stator_node.engine.storage.worker.range_walks import Entries, slices_of
from stator_node.interfaces import Family, ItemStore, KeyRange, Operation, StorageFailed

OldValues = dict[Family, dict[bytes, bytes | None]]  # None: there was no such key

BYTES_MAX: Final = 8 << 20
ENTRY_BYTES: Final = 200  # the memory that a key takes besides its own bytes
DELETED_ENTRIES_MAX: Final = 2_000  # of one deleted range: requests wait while they are read


class Overwritten:
    """The old values of one set of ranges."""

    def __init__(self, store: ItemStore, ranges: Sequence[KeyRange]) -> None:
        self._store = store
        self._bounds: dict[Family, list[tuple[bytes, bytes]]] = {}
        for family, start, end in ranges:
            self._bounds.setdefault(family, []).append((start, end))
        self._values: OldValues = {family: {} for family in self._bounds}
        self._bytes = 0
        self.is_given_up = False

    def hand_over(self) -> OldValues | None:
        """Stop watching, and return the old values, or None if watching was given up before."""
        values = None if self.is_given_up else self._values
        self.give_up()
        return values

    def give_up(self) -> None:
        self.is_given_up, self._bounds, self._values = True, {}, {}

    def give_up_within(self, family: Family, start: bytes, end: bytes) -> None:
        """Give up if this range overlaps ours, because any key in it may have changed."""
        if any(low < end and start < high for low, high in self._bounds.get(family, ())):
            self.give_up()

    def before_write(self, operations: Sequence[Operation]) -> None:
        try:
            for family, key, _ in operations:
                for start, end in self._bounds.get(family, ()):
                    if start <= key < end and key not in self._values[family]:
                        self._keep(family, key, self._store.get_from(family, key))
                        break
        except StorageFailed:  # An unreadable old value must not fail the write.
            self.give_up()

    def before_deletion(self, family: Family, start: bytes, end: bytes) -> None:
        try:
            for low, high in self._bounds.get(family, ()):
                if (low := max(low, start)) < (high := min(high, end)):
                    for count, entry in enumerate(self._store.cursor(family, low, high)):
                        if count == DELETED_ENTRIES_MAX:
                            self.give_up()
                        if self.is_given_up:
                            return
                        self._keep(family, *entry)
        except StorageFailed:
            self.give_up()

    def _keep(self, family: Family, key: bytes, value: bytes | None) -> None:
        self._values[family].setdefault(key, value)
        self._bytes += ENTRY_BYTES + len(key) + len(value or b"")
        if self._bytes > BYTES_MAX:
            self.give_up()


class WatchedItemStore:
    """An `interfaces.ItemStore` that shows each write to the `Overwritten`s before it is made."""

    def __init__(self, store: ItemStore) -> None:
        """All writes must go through this wrapper from now on. `store` must never be reopened."""
        self._store = store
        self.get, self.get_from, self.cursor = store.get, store.get_from, store.cursor
        self.watchers: list[Overwritten] = []
        self.disk_reads: object = None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._store, name)

    @contextmanager
    def watch(self, ranges: Sequence[KeyRange]) -> Iterator[Overwritten]:
        overwritten = Overwritten(self._store, ranges)
        self.watchers.append(overwritten)
        try:
            yield overwritten
        finally:
            self.watchers.remove(overwritten)

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        for each in self.watchers:
            each.before_write(operations)
        self._store.write(operations, sync=sync)

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        for each in self.watchers:
            each.before_write(operations)
        return self._store.offer(operations, sync=sync)

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        for each in self.watchers:
            each.before_deletion(family, start, end)
        self._store.delete_range(family, start, end)


def as_it_was(view: ItemStore, walked: KeyRange, old_values: OldValues) -> Iterator[Entries]:
    """Yield the slices of a later view, with the old values put back. Raises StorageFailed."""
    family, start, end = walked
    old = old_values.get(family, {})
    changed, done = sorted([key for key in old if start <= key < end]), 0
    for entries in slices_of([view.cursor(family, start, end)]):
        reached = bisect_right(changed, entries[-1][0], done)
        if reached == done:
            yield entries
        elif restored := _restored(entries, changed[done:reached], old):
            yield restored
        done = reached
    if restored := _restored([], changed[done:], old):
        yield restored


def _restored(entries: Entries, changed: list[bytes], old: dict[bytes, bytes | None]) -> Entries:
    found = [entry for entry in entries if entry[0] not in old]
    found += [(key, value) for key in changed if (value := old[key]) is not None]
    return sorted(found)
