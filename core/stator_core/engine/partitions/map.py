"""A table's partition map: which partition owns a hash, as far as this process knows.

In: descriptors, one by one from redirects or together from all nodes' reports. Out: the descriptor
to send a request to. Routers keep one `PartitionMap` per table, and replace it when they learn
more. A map is only a cache of what the partitions' logs decide, and a wrong guess costs one hop.

Invariant: for each hash a map holds the newest descriptor that it was ever given. That is a
maximum, so the order in which descriptors arrive does not matter.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from operator import attrgetter

from stator_core.engine.partitions.descriptor import (
    DescriptorRefused,
    HashRange,
    PartitionDescriptor,
    gaps_between,
    range_between,
)
from stator_core.model.keys.bounds import FIRST_BOUND, Bound, bound_of
from stator_core.model.keys.key_format import hash_of


@dataclass(frozen=True, slots=True)
class Segment:
    """Keys whose newest known owner is `descriptor`, which is outdated if its range is wider."""

    range: HashRange
    descriptor: PartitionDescriptor

    @property
    def is_whole(self) -> bool:
        return self.range is self.descriptor.range or self.range == self.descriptor.range


@dataclass(frozen=True, slots=True)
class PartitionMap:
    """What is known of one table's partitions. Immutable: `updated` returns a new map."""

    table_identifier: int
    segments: tuple[Segment, ...] = ()  # in order, without overlap
    is_cut_at_keys: bool = field(init=False, repr=False, compare=False)
    _lows: tuple[Bound, ...] = field(init=False, repr=False, compare=False)
    # The first hash whose first key each has. Most requests look up a hash, and integers are quick.
    _starts: tuple[int, ...] = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        ranges = [segment.range for segment in self.segments]
        object.__setattr__(self, "is_cut_at_keys", any(it.is_cut_at_keys for it in ranges))
        object.__setattr__(self, "_lows", tuple(it.low for it in ranges))
        object.__setattr__(self, "_starts", tuple(it.start + bool(it.start_rest) for it in ranges))

    def partition_of(self, place: int) -> PartitionDescriptor | None:
        """Return the best guess at the owner of a hash's first key, or None if none is known.

        While a split is half known the guess is the outdated parent, whose members know the child.
        """
        index = bisect_right(self._starts, place) - 1
        if index < 0:
            return None
        segment = self.segments[index]
        held = segment.range
        return segment.descriptor if place < held.end or place == held.last_hash else None

    def partition_of_key(self, key: bytes) -> PartitionDescriptor | None:
        """Return the best guess at the owner of a stored key."""
        if self.is_cut_at_keys:
            return self.partition_at(bound_of(key))
        return self.partition_of(hash_of(key))

    def partition_at(self, bound: Bound, *, is_below: bool = False) -> PartitionDescriptor | None:
        """Return the best guess at the owner of the keys that begin at a bound, or end there."""
        index = (bisect_left if is_below else bisect_right)(self._lows, bound) - 1
        if index < 0:
            return None
        segment = self.segments[index]
        high = segment.range.high
        return segment.descriptor if bound < high or (is_below and bound == high) else None

    def partitions_of(self, start: int, end: int) -> tuple[PartitionDescriptor, ...]:
        """Return the best guesses for the hashes [start, end), in order."""
        return self.partitions_between((start, b""), (end, b""))

    def partitions_between(self, low: Bound, high: Bound) -> tuple[PartitionDescriptor, ...]:
        found = self.segments[self._first_touching(low) : bisect_left(self._lows, high)]
        return tuple(dict.fromkeys([segment.descriptor for segment in found]))

    @property
    def partitions(self) -> tuple[PartitionDescriptor, ...]:
        """The descriptors that nothing newer contradicts, in order of their ranges."""
        return tuple(segment.descriptor for segment in self.segments if segment.is_whole)

    def gaps(self) -> tuple[HashRange, ...]:
        """Return the hashes whose owner was never reported, or only by an outdated descriptor."""
        return tuple(gaps_between([each.range for each in self.partitions]))

    def updated(self, news: PartitionDescriptor) -> PartitionMap:
        """Return a map with `news` wherever it is the newest, or this map if it is nowhere."""
        if news.table_identifier != self.table_identifier:
            raise DescriptorRefused(
                f"partition {news.partition_id} is of table {news.table_identifier}, "
                f"this map is of table {self.table_identifier}"
            )
        start, end = news.range.low, news.range.high
        first, behind = self._first_touching(start), bisect_left(self._lows, end)
        middle: list[Segment] = []
        reached = start
        for segment in self.segments[first:behind]:
            low, high = segment.range.low, segment.range.high
            if not news.is_newer_than(segment.descriptor):
                _append(middle, reached, low, news)
                _append(middle, low, high, segment.descriptor)
                reached = high
                continue
            _append(middle, low, start, segment.descriptor)
            if high > end:
                _append(middle, reached, end, news)
                _append(middle, end, high, segment.descriptor)
                reached = high
        _append(middle, reached, end, news)
        if tuple(middle) == self.segments[first:behind]:
            return self
        return PartitionMap(
            self.table_identifier,
            (*self.segments[:first], *middle, *self.segments[behind:]),
        )

    def _first_touching(self, start: Bound) -> int:
        """Return the index of the first segment that ends after `start`."""
        index = bisect_right(self._lows, start) - 1
        return index if index >= 0 and self.segments[index].range.high > start else index + 1


def _append(segments: list[Segment], low: Bound, high: Bound, owner: PartitionDescriptor) -> None:
    """Add [low, high) unless it is empty, and join it to a neighbour with the same owner."""
    if low >= high:
        return
    if segments and segments[-1].range.high == low and segments[-1].descriptor == owner:
        low = segments.pop().range.low
    segments.append(Segment(range_between(low, high), owner))


# ------------------------------------------------------------------------------------------ leaders


@dataclass(frozen=True, slots=True)
class LeaderHint:
    """A report that this node led the partition in this term."""

    partition_id: int
    node_id: str
    term: int


@dataclass(frozen=True, slots=True)
class LeaderHints:
    """The latest hint for each partition. Kept apart from the map, which changes far less often."""

    by_partition: dict[int, LeaderHint] = field(default_factory=dict)

    def leader_of(self, partition_id: int) -> LeaderHint | None:
        return self.by_partition.get(partition_id)

    def note(self, hint: LeaderHint) -> None:
        """Keep the hint, if its term is later than what is known."""
        known = self.by_partition.get(hint.partition_id)
        if known is None or (known.term, known.node_id) < (hint.term, hint.node_id):
            self.by_partition[hint.partition_id] = hint

    def keep_only(self, maps: Iterable[PartitionMap]) -> None:
        """Drop the hints of partitions that none of the maps has, such as a deleted table's."""
        kept = {partition.partition_id for each in maps for partition in each.partitions}
        for partition_id in self.by_partition.keys() - kept:
            del self.by_partition[partition_id]

    def forget(self, partition_id: int, node_id: str) -> None:
        """Drop the hint at a node that turned out not to lead. A hint at another node stays."""
        known = self.by_partition.get(partition_id)
        if known is not None and known.node_id == node_id:
            del self.by_partition[partition_id]


# ------------------------------------------------------------------------------------------ reports


@dataclass(frozen=True, slots=True)
class PartitionReport:
    """What a node reports of one of its replicas."""

    node_id: str
    descriptor: PartitionDescriptor
    is_leader: bool
    term: int


def from_reports(
    reports: Iterable[PartitionReport],
) -> tuple[dict[int, PartitionMap], LeaderHints]:
    """Return the maps by table identifier, and the leaders, from the nodes' reports.

    Leaders' reports come first, and the highest epochs win. A partition without a leader is
    believed only where no led one claims its hashes: it may be electing, but it may also be a
    leftover that was never told of its end.
    """
    hints = LeaderHints()
    by_table: dict[int, list[PartitionReport]] = {}
    for report in reports:
        by_table.setdefault(report.descriptor.table_identifier, []).append(report)
        if report.is_leader:
            hints.note(LeaderHint(report.descriptor.partition_id, report.node_id, report.term))
    maps = {
        identifier: PartitionMap(
            identifier, tuple(each for part in _overlapping(of_table) for each in _segments(part))
        )
        for identifier, of_table in by_table.items()
    }
    return maps, hints


def _overlapping(reports: list[PartitionReport]) -> Iterator[list[PartitionReport]]:
    """Yield a table's reports in groups that share no key, in order. Most are one partition's."""
    part: list[PartitionReport] = []
    end = FIRST_BOUND
    for report in sorted(reports, key=attrgetter("descriptor.range.low")):
        if part and report.descriptor.range.low >= end:
            yield part
            part = []
        part.append(report)
        end = max(end, report.descriptor.range.high)
    yield part


def _segments(reports: list[PartitionReport]) -> tuple[Segment, ...]:
    """Return the segments for one table's reports, by the rules of `from_reports`."""
    first = reports[0].descriptor
    if all(each.descriptor is first or each.descriptor == first for each in reports[1:]):
        return (Segment(first.range, first),)
    led = unled = PartitionMap(first.table_identifier)
    for report in reports:
        if report.is_leader:
            led = led.updated(report.descriptor)
        else:
            unled = unled.updated(report.descriptor)
    claimed = [segment.descriptor.range for segment in led.segments]
    for segment in unled.segments:
        if not any(segment.descriptor.range.overlaps(range_) for range_ in claimed):
            led = led.updated(segment.descriptor)
    return led.segments
