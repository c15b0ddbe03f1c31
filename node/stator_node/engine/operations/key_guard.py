"""Checks that a request's keys are in the partition's range and locked by no transaction.

Every operation of a storage node checks all its keys here before it begins anything. So a refused
request has changed nothing, and the gateway may send it again.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.model.keys.bounds import Bound, bound_key
from stator_core.model.keys.key_format import PREFIX_BYTES, hash_of, identifier_of, successor
from stator_core.requests.ranges.read import RangeRead
from stator_node.engine.commit.open_records import LockCheck


class OutsideRange(Exception):
    """The request is for keys that another partition holds; nothing was begun."""


class KeyGuard:
    """Guards the hashes [start, end) of a partition. Checks raise OutsideRange or ItemsLocked.

    `partition_requests.py` sets two attributes for each request: `locks` if there are any that it
    must respect, and `is_eventual` if any replica may answer it.
    """

    def __init__(self, held: Callable[[], tuple[int, int]], note: Callable[[int], None]) -> None:
        """`note` gets each hash that passes, so that the planner learns where the traffic is."""
        self._held = held
        self._note = note
        self.locks: LockCheck | None = None
        self.is_eventual = False

    def check(self, key: bytes) -> None:
        """Check the stored key of one item."""
        start, end = self._held()
        place = hash_of(key)
        if not start <= place < end:
            raise OutsideRange
        self._note(place)
        if self.locks is not None:
            self.locks.check((key,))

    def check_held(self, key: bytes) -> None:
        """Check the range alone: no locks, and no traffic is noted."""
        start, end = self._held()
        if not start <= hash_of(key) < end:
            raise OutsideRange

    def check_all(self, keys: Sequence[bytes]) -> None:
        """Check several keys, so that one ItemsLocked names all their locks."""
        for key in keys:
            self.check_held(key)
            self._note(hash_of(key))
        if self.locks is not None:
            self.locks.check(keys)

    def check_query(self, read: RangeRead) -> None:
        """Check a read within one partition key."""
        for start, _ in read.ranges:
            self.check(start[:PREFIX_BYTES])
        self._check_walk(read)

    def clip(self, read: RangeRead, low: Bound, high: Bound) -> None:
        """Narrow a read to the keys [low, high), and check it for locks.

        Raises OutsideRange if the partition holds less: the gateway would take the rest for empty.
        """
        if not self._holds(low, high):
            raise OutsideRange
        clipped: list[tuple[bytes, bytes]] = []
        for start, end in read.ranges:
            identifier = identifier_of(start)
            first, behind = bound_key(identifier, low), bound_key(identifier, high)
            read.goes_on = read.goes_on or (behind < end if read.reverse else start < first)
            if max(start, first) < min(end, behind):
                clipped.append((max(start, first), min(end, behind)))
        read.ranges = clipped
        self._check_walk(read)

    def _holds(self, low: Bound, high: Bound) -> bool:
        start, end = self._held()
        return (start, b"") <= low and high <= (end, b"")

    def _check_walk(self, read: RangeRead) -> None:
        if self.locks is None:
            return
        ranges = read.ranges
        if read.index is not None:  # Any item of a collection may get any entry of a local index.
            ranges = [(low[:PREFIX_BYTES], successor(high[:PREFIX_BYTES])) for low, high in ranges]
        self.locks.check_ranges(ranges)


class IndexGuard(KeyGuard):
    """Guards a partition of a global index, which may hold only some of one hash's keys.

    An index has no locks. `note` gets each stored key at which a request begins.
    """

    def __init__(
        self, held: Callable[[], PartitionDescriptor], note: Callable[[bytes], None]
    ) -> None:
        super().__init__(lambda: (held().range.start, held().range.end), lambda _: None)
        self._descriptor = held
        self._note_key = note
        self._known: PartitionDescriptor | None = None  # whose stored keys the next two bound
        self._start = self._end = b""

    def check(self, key: bytes) -> None:
        self.check_held(key)
        self._note_key(key)

    def check_held(self, key: bytes) -> None:
        self._refresh()
        if not self._start <= key < self._end:
            raise OutsideRange

    def check_query(self, read: RangeRead) -> None:
        self._refresh()
        for start, end in read.ranges:
            if start < self._start or self._end < end:
                raise OutsideRange
            self._note_key(end if read.reverse else start)

    def _holds(self, low: Bound, high: Bound) -> bool:
        held = self._descriptor().range
        return held.low <= low and high <= held.high

    def _refresh(self) -> None:
        if (now := self._descriptor()) is not self._known:
            self._known = now
            self._start = bound_key(now.table_identifier, now.range.low)
            self._end = bound_key(now.table_identifier, now.range.high)
