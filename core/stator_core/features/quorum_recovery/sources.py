"""Chooses, for each range of a table's keys, the replicas from which it is read.

Survivors may stand before or after a split or a merge, so their ranges can overlap or leave gaps.
The choice is therefore made for each hash: the latest partition that holds it, and of that the
longest log. The other replicas only stand in for items that cannot be read.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.descriptor import HashRange
from stator_core.engine.partitions.state import place_key
from stator_core.features.quorum_recovery.survey import Condition, Survey, Survivor
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.records import Record


@dataclass(frozen=True, slots=True)
class Holder(Record):
    node_id: str
    partition_id: int


@dataclass(frozen=True, slots=True)
class Source(Record):
    """Where the stored keys [start, end) are read. They are in hexadecimal.

    The `newest` have equal logs, so any one will do. Without them the range has no survivor.
    `log_end` and the two timestamps are theirs: see `Survivor`.
    """

    start: str
    end: str
    newest: tuple[Holder, ...] = ()
    older: tuple[Holder, ...] = ()
    log_end: tuple[int, ...] = ()
    applied_until: int = 0
    logged_until: int = 0
    size: int = 0

    @property
    def keys(self) -> tuple[bytes, bytes]:
        return bytes.fromhex(self.start), bytes.fromhex(self.end)

    @property
    def seconds(self) -> float:
        """The time from which writes may be missing, or 0 for the beginning."""
        return milliseconds_of(self.applied_until) / 1000


def by_identifier(surveys: Iterable[Survey]) -> dict[int, list[Survivor]]:
    """Return the survivors of each table and index."""
    found = defaultdict(list)
    for survey in surveys:
        for survivor in survey.survivors:
            found[survivor.descriptor.table_identifier].append(survivor)
    return found


def sources_of(identifier: int, survivors: Sequence[Survivor]) -> list[Source]:
    """Return sources that cover all keys of a table, in order. An index is never read."""
    whole = [survivor for survivor in survivors if survivor.condition is Condition.WHOLE]
    return [_source(identifier, hashes, holders) for hashes, holders in _cut_by_ranges(whole)]


def _cut_by_ranges(survivors: Sequence[Survivor]) -> Iterator[tuple[HashRange, list[Survivor]]]:
    """Cut the hashes wherever a survivor's range begins or ends."""
    starting = defaultdict(list)
    for survivor in survivors:
        starting[survivor.descriptor.range.start].append(survivor)
    cuts = {0, HASH_SPACE, *starting, *(survivor.descriptor.range.end for survivor in survivors)}
    holders: list[Survivor] = []
    for low, high in pairwise(sorted(cuts)):
        holders = [held for held in (*holders, *starting[low]) if held.descriptor.range.end > low]
        yield HashRange(low, high), holders


def has_later_writes(now: Iterable[Source], read: Sequence[Source]) -> bool:
    """Return whether a replica has come back that has more than those which were read."""
    known = {holder for source in read for holder in (*source.newest, *source.older)}
    for source in now:
        if source.newest and known.isdisjoint(source.newest):
            overlapping = (old for old in read if old.start < source.end and source.start < old.end)
            if any(source.logged_until > old.logged_until for old in overlapping):
                return True
    return False


def _source(identifier: int, hashes: HashRange, holders: Sequence[Survivor]) -> Source:
    start, end = (place_key(identifier, place).hex() for place in (hashes.start, hashes.end))
    if not holders:
        return Source(start, end)
    ranked = newest_first(holders)
    best = ranked[0]
    newest = [held for held in ranked if _has_same_log(held, best)]
    width = best.descriptor.range.end - best.descriptor.range.start
    return Source(
        start,
        end,
        tuple(Holder(held.node_id, held.partition_id) for held in newest),
        tuple(Holder(held.node_id, held.partition_id) for held in ranked if held not in newest),
        best.log_end,
        max(held.applied_until for held in newest),
        best.logged_until,
        max(held.size for held in newest) * (hashes.end - hashes.start) // width,
    )


def newest_first(holders: Sequence[Survivor]) -> list[Survivor]:
    """Order replicas that share a hash.

    A rewound volume may have elected leaders of its own, so then terms say nothing, and times do.
    """
    if any(held.is_rewound for held in holders):
        return sorted(holders, key=lambda held: (-held.logged_until, held.is_rewound, held.node_id))
    epochs: dict[int, int] = defaultdict(int)
    for held in holders:
        epochs[held.partition_id] = max(epochs[held.partition_id], held.descriptor.range_epoch)
    in_order = sorted(holders, key=lambda held: held.node_id)
    return sorted(
        in_order, key=lambda held: (epochs[held.partition_id], held.log_end), reverse=True
    )


def _has_same_log(one: Survivor, other: Survivor) -> bool:
    is_same = (one.partition_id, one.log_end) == (other.partition_id, other.log_end)
    return is_same and one.logged_until == other.logged_until
