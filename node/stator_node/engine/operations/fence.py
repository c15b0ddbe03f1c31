"""Checks that a request's keys are in the partition's range and locked by no transaction.

Every operation of a storage node shows its keys here before it begins anything.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from stator_core.engine.partitions.state import place_key
from stator_core.model.keys.key_format import PREFIX_BYTES, hash_of, identifier_of, successor
from stator_core.requests.ranges.read import RangeRead
from stator_node.engine.commit.open_records import LockCheck


class OutsideRange(Exception):
    """The request is for keys that another partition holds; nothing was begun."""


class Fence:
    """The hashes [start, end) that a partition holds. Checks raise OutsideRange, ItemsLocked.

    `guard` is set for the time of a request that must mind locks, while there are any.
    `is_eventual` says of the present request whether any replica may answer it.
    """

    def __init__(self, held: Callable[[], tuple[int, int]], note: Callable[[int], None]) -> None:
        """`note` is told of each hash that passes: the planner wants to know where traffic is."""
        self._held = held
        self._note = note
        self.guard: LockCheck | None = None
        self.is_eventual = False

    def check(self, key: bytes) -> None:
        """The stored key of one item."""
        start, end = self._held()
        place = hash_of(key)
        if not start <= place < end:
            raise OutsideRange
        self._note(place)
        if self.guard is not None:
            self.guard.check((key,))

    def check_held(self, key: bytes) -> None:
        """The range alone, for what is no traffic of clients."""
        start, end = self._held()
        if not start <= hash_of(key) < end:
            raise OutsideRange

    def check_all(self, keys: Sequence[bytes]) -> None:
        """Several items: all their locks are told at once."""
        for key in keys:
            self.check_held(key)
            self._note(hash_of(key))
        if self.guard is not None:
            self.guard.check(keys)

    def check_query(self, read: RangeRead) -> None:
        """A walk within one partition key."""
        for start, _ in read.ranges:
            self.check(start[:PREFIX_BYTES])
        self._check_walk(read)

    def clip(self, read: RangeRead, start: int, end: int) -> RangeRead:
        """Leave of a walk over many partition keys what lies in [start, end).

        Raises OutsideRange where less is held: the asker would take the rest for empty.
        """
        held_start, held_end = self._held()
        if start < held_start or held_end < end:
            raise OutsideRange
        clipped: list[tuple[bytes, bytes]] = []
        for low, high in read.ranges:
            identifier = identifier_of(low)
            low, high = (
                max(low, place_key(identifier, start)),
                min(high, place_key(identifier, end)),
            )
            if low < high:
                clipped.append((low, high))
        read.ranges = clipped
        self._check_walk(read)
        return read

    def _check_walk(self, read: RangeRead) -> None:
        if self.guard is None:
            return
        ranges = read.ranges
        if read.index is not None:  # Any item of a collection may get any entry of a local index.
            ranges = [(low[:PREFIX_BYTES], successor(high[:PREFIX_BYTES])) for low, high in ranges]
        self.guard.check_ranges(ranges)
