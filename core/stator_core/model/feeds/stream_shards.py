"""The shards of a table's streams: which part of a partition's feed is which shard, by lineage.

In: what happens to a partition (its stream is enabled or disabled, it splits, its shard is rolled,
its old records are trimmed), each at a timestamp. Out: its shards afterwards. Called where those
things are applied: by `partitions/state.py` on every replica, and by the one process of `stator
local`.

A shard is the records of one partition with `start` <= timestamp < `end` (open: no end yet).
Invariants: a partition has at most one open shard; the shards of one partition do not overlap; a
child begins at the timestamp at which its parent ended, so each key's records are in order along
one line of descent.

While a table has no stream, a trigger that follows its feed gets *gap shards*. They split, roll and
end as the others do, but belong to no stream, so no reader is shown them.

Flink and the adapter of the Kinesis Client Library read a shard's creation time from its id. So a
new stream has *dated* ids. One that is stored with plain ids keeps that form for its whole life,
because every replica computes the ids itself, and DescribeStream pages by their order.

    dated   shardId-MILLISECONDS-CCCCPPPPPPPPPPPPPPPP   C: the timestamp's counter; P: the partition
    plain   shardId-TIMESTAMP-PPPPPPPPPPPPPPPP

Source: AWS Developer Guide, "Change data capture for DynamoDB Streams", "Reading and processing a
stream".
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any, Final

from stator_core.clock import counter_of, milliseconds_of, stamp_at
from stator_core.limits import SHARD_ROLL_SECONDS
from stator_core.model.tables.description import moment_of
from stator_core.model.tables.table import GAP, Table

# How far apart timestamps (`clock.py`) of that many seconds are.
ROLL_STAMPS: Final = stamp_at(SHARD_ROLL_SECONDS * 1000)
_SHARD_ID: Final = re.compile(
    r"shardId-(?P<time>[0-9]{20})-(?P<counter>[0-9a-f]{4})?(?P<partition>[0-9a-f]{16})"
)
_PARTITION_IN_ID: Final = slice(-16, None)  # Faster than `partition_of`, for each read of a stream.

Shards = tuple["Shard", ...]


@dataclass(frozen=True, slots=True)
class Shard:
    """One shard. `label` names its stream, and `view_type` is that stream's StreamViewType.

    `end` is None while records may still come.
    """

    shard_id: str
    label: str
    view_type: str
    parent_id: str | None
    start: int
    end: int | None = None

    @property
    def is_open(self) -> bool:
        return self.end is None

    @property
    def is_gap(self) -> bool:
        return self.label.endswith(GAP)

    @property
    def stream_label(self) -> str:
        """The label of its stream, or of the stream that its gap follows."""
        return self.label.removesuffix(GAP)

    @property
    def until(self) -> int:
        """The bound below which its records' timestamps lie, also while it is open."""
        return 2**64 if self.end is None else self.end


def with_form_of_ids(table: Table, stored: Table | None) -> Table:
    """Return the table as it may replace `stored`: a new stream gets dated ids."""
    if table.stream is None:
        return table
    is_dated = True
    if stored and stored.stream and stored.latest_stream_label == table.latest_stream_label:
        is_dated = stored.stream.has_dated_shard_ids
    if is_dated == table.stream.has_dated_shard_ids:
        return table
    return table.changed(stream=replace(table.stream, has_dated_shard_ids=is_dated))


def shard_id(partition_id: int, start: int) -> str:
    """Return a shard's id in the plain form."""
    return f"shardId-{start:020d}-{partition_id:016x}"


def _dated_id(partition_id: int, created: int, earlier: Shards) -> str:
    """Return an id that sorts behind the dated ids of the earlier shards.

    That may take a later timestamp, because a first shard can be dated by another process' clock.
    """
    stamp = max([created, *((_date_of(each) or 0) + 1 for each in earlier)])
    return f"shardId-{milliseconds_of(stamp):020d}-{counter_of(stamp):04x}{partition_id:016x}"


def _date_of(shard: Shard) -> int | None:
    """Return the timestamp in a dated id, and None for the plain form."""
    time, counter = _parts_of(shard.shard_id).group("time", "counter")
    return None if counter is None else stamp_at(int(time)) + int(counter, 16)


def partition_of(identifier: str) -> int:
    """Return the partition that holds a shard. Raises ValueError: it is no name of ours."""
    return int(_parts_of(identifier)["partition"], 16)


def created_milliseconds(identifier: str) -> int:
    """Return the time in an id of either form. Raises ValueError: it is no name of ours."""
    time, counter = _parts_of(identifier).group("time", "counter")
    return milliseconds_of(int(time)) if counter is None else int(time)


def _parts_of(identifier: str) -> re.Match[str]:
    if (parts := _SHARD_ID.fullmatch(identifier)) is None:
        raise ValueError(f"no shard id: {identifier!r}")
    return parts


def described(shards: Shards, partition_id: int, table: Table, stamp: int) -> Shards:
    """Return the shards once the table has this description, which may begin or end a stream."""
    present, label = open_shard(shards), _open_label(table)
    if label is None:
        return closed(shards, stamp)
    if present is not None and present.label == label:
        return shards
    if table.stream is None or table.stream_view is None:
        view_type = shards[-1].view_type if shards else "NEW_AND_OLD_IMAGES"
        return opened(shards, partition_id, label, view_type, stamp)
    is_dated = table.stream.has_dated_shard_ids
    return opened(shards, partition_id, label, table.stream_view, stamp, is_dated=is_dated)


def is_ending(shards: Shards, table: Table) -> bool:
    """Return whether this description closes the open shard."""
    present = open_shard(shards)
    if present is None:
        return False
    return _open_label(table) != present.label


def _open_label(table: Table) -> str | None:
    """Return the label of the shards that take the table's changes now, if any do."""
    label = table.latest_stream_label
    if label is not None and table.has_gap_shards:
        return label + GAP
    return None if table.stream_view is None else label


def opened(
    shards: Shards,
    partition_id: int,
    label: str,
    view_type: str,
    stamp: int,
    *,
    is_dated: bool = False,
) -> Shards:
    """Return the shards after the stream `label` is enabled at this timestamp.

    A partition that is created with its table begins at timestamp 0, so the label dates its shard.
    """
    if is_dated:
        name = _dated_id(partition_id, stamp or stamp_at(round(moment_of(label) * 1000)), shards)
    else:
        name = shard_id(partition_id, stamp)
    return (*closed(shards, stamp), Shard(name, label, view_type, None, stamp))


def closed(shards: Shards, stamp: int) -> Shards:
    """Return the shards with the open one ended at this timestamp."""
    if open_shard(shards) is None:
        return shards
    return tuple(replace(each, end=stamp) if each.is_open else each for each in shards)


def rolled(shards: Shards, partition_id: int, stamp: int) -> Shards:
    """End the open shard at this timestamp, and begin its child in the same partition."""
    parent = open_shard(shards)
    if parent is None:
        return shards
    return (*closed(shards, stamp), _child(parent, partition_id, stamp))


def split(shards: Shards, left_id: int, right_id: int, stamp: int) -> tuple[Shards, Shards]:
    """Return the shards of both halves: the left one keeps what was written before."""
    parent = open_shard(shards)
    if parent is None:
        return shards, ()
    return rolled(shards, left_id, stamp), (_child(parent, right_id, stamp),)


def trimmed(shards: Shards, until: int) -> Shards:
    """Return the shards without those that ended by `until`, whose records are gone."""
    return tuple(each for each in shards if each.end is None or each.end > until)


def with_known_parents(shards: Sequence[Shard]) -> Iterator[Shard]:
    """Yield the shards of one stream, from all partitions, each with a parent that readers find.

    An earlier release may have stored a partition without the shard that was split. Then the older
    records are in its last shard before the child. A trimmed parent has none, and stays named.
    """
    known = {each.shard_id for each in shards}
    by_partition = defaultdict(list)
    for shard in shards:
        by_partition[shard.shard_id[_PARTITION_IN_ID]].append(shard)
    for shard in shards:
        if shard.parent_id is None or shard.parent_id in known:
            yield shard
            continue
        candidates = by_partition[shard.parent_id[_PARTITION_IN_ID]]
        earlier = [each.shard_id for each in candidates if each.start < shard.start]
        yield replace(shard, parent_id=max(earlier)) if earlier else shard


def is_due(shards: Shards, stamp: int) -> bool:
    """Return whether the open shard is old enough at this timestamp to be rolled."""
    present = open_shard(shards)
    return present is not None and stamp - present.start >= ROLL_STAMPS


def open_shard(shards: Iterable[Shard]) -> Shard | None:
    """Return the shard that takes new records."""
    return next((each for each in shards if each.is_open), None)


def _child(parent: Shard, partition_id: int, stamp: int) -> Shard:
    """Return the shard that follows a parent, which ends at this timestamp."""
    is_dated = _date_of(parent) is not None
    name = _dated_id(partition_id, stamp, (parent,)) if is_dated else shard_id(partition_id, stamp)
    return Shard(name, parent.label, parent.view_type, parent.shard_id, stamp)


def to_json(shards: Shards) -> list[dict[str, Any]]:
    """Return the stored form. Timestamps pass 2**53, and orjson keeps integers of 64 bits whole."""
    return [asdict(each) for each in shards]


def from_json(stored: Iterable[Any]) -> Shards:
    """Read shards from JSON. Raises TypeError for members that are not a shard's."""
    return tuple(Shard(**members) for members in stored)
