"""A replica as its node reports it (`replica_reports.py`), parsed once when it is received.

The cached properties are the types that the planner and the steps of a merge work with.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, fields
from functools import cached_property
from typing import Any, Final, NamedTuple

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.descriptor import Generation, PartitionDescriptor
from stator_core.engine.partitions.feed_position import owes_items_of_ended_stream
from stator_core.engine.partitions.merge_steps import ReplicaSeen
from stator_core.engine.partitions.state import FeedCursor
from stator_core.engine.placement.types import Receiving, ReplicaReport
from stator_core.json_types import Members
from stator_core.model.feeds import stream_shards
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.keys.bounds import Bound, bound_from_text
from stator_core.model.tables import table as table_format
from stator_core.model.tables.table import Table


@dataclass(frozen=True, slots=True)
class IndexLag:
    """How far an index is behind one partition: its oldest waiting change, and how many wait.

    `records` counts at most one batch.
    """

    seconds: float
    records: int


@dataclass(frozen=True, slots=True)
class Scrubbed:
    """What a replica held at an index of its log."""

    index: int
    digest: str
    is_damaged: bool = False  # An entry has a wrong checksum.


class StreamReader(NamedTuple):
    """The furthest `ReadPosition` at a replica, and the timestamp of the next record, if any."""

    label: str
    until: int
    oldest_unread: int | None


@dataclass(slots=True, kw_only=True)
class ReplicaMembers:
    """Each field is the member of that name. One that a node leaves out has its default.

    Nothing changes one. It is not frozen, because that would make each report dearer to read.
    """

    # The description, whose changes every reader gets at once.
    descriptor: PartitionDescriptor
    table: Table
    description_epoch: int = 0
    shards: Shards = ()
    frozen_for: Generation | None = None
    is_durably_frozen: bool = False
    absorbed: frozenset[int] = frozenset()
    replica_id: int = 0
    term: int = 0
    leads: bool = False
    serves: bool = False  # It leads, and may write.
    leader: str | None = None  # the node that it follows, or its own
    range_since: int | None = None  # milliseconds after its node's start
    rebuilding: bool = False
    # The figures, which are as old as the last poll that asked for them.
    applied: int = 0
    last: int = 0
    quiet: bool = False
    keeps_up: bool = False  # It applies all that it stores, and may not report each new entry.
    followers: tuple[FeedCursor, ...] = ()
    scrubbed: Scrubbed | None = None
    read: StreamReader | None = None
    receiving: Receiving | None = None
    size_bytes: int = 0
    item_count: int = 0
    item_bytes: int | None = None  # None until it has counted, which takes a moment after a start
    local_indexes: dict[str, list[int]] = field(default_factory=dict)  # entries and bytes
    operations_per_second: float = 0.0
    writes_per_second: float = 0.0
    extra_units_per_second: tuple[float, float] = (0.0, 0.0)  # of large reads, and of writes
    hot_key_share: float = 0.0
    hot_hash: int | None = None
    has_one_hash: bool = False
    byte_median: int | None = None
    traffic_median: int | None = None
    byte_cut: Bound | None = None
    traffic_cut: Bound | None = None
    # The figures that only a leader has.
    peers: dict[str, int] = field(default_factory=dict)  # by replica id: the last entry it stores
    index_lags: dict[str, IndexLag] = field(default_factory=dict)
    oldest_change: int | None = None
    time_to_live: Members | None = None  # as the status shows it
    has_delivered: bool = True  # all changes, when it is frozen


@dataclass(kw_only=True)
class ReportedReplica(ReplicaMembers):
    """`started_at` is when the node started, in epoch seconds by the receiver's clock.

    `received` is the JSON that the next short report changes. Nothing else reads it.
    """

    node_id: str
    started_at: float = 0.0
    received: Members = field(default_factory=dict, repr=False, compare=False)

    @cached_property
    def planned_by(self) -> ReplicaReport:
        """The replica as the planner's input."""
        since, writes = self.range_since, self.writes_per_second
        extra_reads, extra_writes = self.extra_units_per_second
        return ReplicaReport(
            node_id=self.node_id,
            replica_id=self.replica_id,
            descriptor=self.descriptor,
            is_leader=self.leads,
            term=self.term,
            applied_index=self.applied,
            last_index=self.last,
            size_bytes=self.size_bytes,
            read_units_per_second=self.operations_per_second - writes + extra_reads,
            write_units_per_second=writes + extra_writes,
            hot_key_share=self.hot_key_share,
            byte_median=self.byte_median,
            traffic_median=self.traffic_median,
            range_since=0.0 if since is None else self.started_at + since / 1000,
            receiving=self.receiving,
            is_rebuilding=self.rebuilding,
            started_at=self.started_at,
            byte_cut=self.byte_cut,
            traffic_cut=self.traffic_cut,
            hot_hash=self.hot_hash,
            has_one_hash=self.has_one_hash,
            owes_items=owes_items_of_ended_stream(self.table, self.followers),
        )

    @cached_property
    def merged_by(self) -> ReplicaSeen:
        """The replica as input for the steps of a merge."""
        return ReplicaSeen(
            self.node_id,
            self.descriptor,
            self.leads,
            self.frozen_for,
            self.is_durably_frozen and self.has_delivered,
            self.absorbed,
            self.table,
        )

    @property
    def has_counted(self) -> bool:
        return self.item_bytes is not None

    def figures(self, local_index: str | None = None) -> tuple[int, int]:
        """Return the count and bytes of items or a local index."""
        if local_index is None:
            return self.item_count, self.item_bytes or 0
        entries, size = self.local_indexes.get(local_index, (0, 0))
        return entries, size

    def entries_behind(self, leader: ReportedReplica) -> int:
        """Return how many of its leader's entries the replica has not applied."""
        applied = self.applied
        if self.keeps_up:
            applied = max(applied, leader.peers.get(str(self.replica_id), 0))
        return max(0, leader.last - applied)

    def routes_like(self, other: ReportedReplica) -> bool:
        """Return whether the two agree in everything that requests are routed by."""
        return (
            self.descriptor is other.descriptor
            and self.table is other.table
            and (self.leads, self.term) == (other.leads, other.term)
            and (self.shards, self.frozen_for) == (other.shards, other.frozen_for)
        )

    def has_applied(self, record: Table) -> bool:
        """Return whether it holds this revision of its table's description, or a later one."""
        return self.table.revision >= record.revision


def _hash_of(text: str) -> int:
    return int(text, 16)


MEMBERS: Final = frozenset(member.name for member in fields(ReplicaMembers))
_READERS: Final[dict[str, Callable[[Any], Any]]] = {
    "descriptor": partition_descriptor.from_json,
    "table": table_format.from_json,
    "shards": stream_shards.from_json,
    "frozen_for": partition_state.generation_of,
    "absorbed": frozenset,
    "followers": lambda cursors: tuple(map(partition_state.cursor_of, cursors)),
    "scrubbed": lambda members: Scrubbed(**members),
    "read": lambda members: StreamReader(**members),
    "receiving": lambda members: Receiving(**members),
    "extra_units_per_second": tuple,
    "hot_hash": _hash_of,
    "byte_median": _hash_of,
    "traffic_median": _hash_of,
    "byte_cut": bound_from_text,
    "traffic_cut": bound_from_text,
    "index_lags": lambda lags: {name: IndexLag(**lag) for name, lag in lags.items()},
}


def parse_replica(
    node_id: str, received: Members, started_at: float, others: Sequence[ReportedReplica] = ()
) -> ReportedReplica:
    """Parse one replica of a report. What one of `others` has too is shared, and not parsed again.

    Raises ValueError, KeyError or TypeError for a malformed one.
    """
    # Python finds a keyword argument quickly only by an interned name, which JSON's are not.
    members = {name: received[name] for name in MEMBERS if name in received}
    for name, read in _READERS.items():
        if (value := members.get(name)) is None:
            continue
        for other in others:
            if other.received.get(name) == value:
                received[name], members[name] = other.received[name], getattr(other, name)
                break
        else:
            members[name] = read(value)
    return ReportedReplica(node_id=node_id, started_at=started_at, received=received, **members)
