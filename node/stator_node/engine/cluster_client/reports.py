"""Parses the nodes' reports of their replicas (`replica_reports.py`) into `ReportedReplica`.

A replica is parsed once, when it is received, and a node does not send it again until it changes.
Its cached properties are the types that the planner and the steps of a merge work with.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

import orjson

from stator_core import problems as reported_problems
from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor
from stator_core.engine.partitions.feed_position import owes_items_of_ended_stream
from stator_core.engine.partitions.map import PartitionMap
from stator_core.engine.partitions.merge_steps import ReplicaSeen
from stator_core.engine.placement.types import Receiving, ReplicaReport
from stator_core.json_types import Members
from stator_core.model.feeds import stream_shards
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.keys.bounds import FIRST_BOUND, LAST_BOUND, Bound, bound_from_text
from stator_core.model.tables import table
from stator_core.model.tables.description import IndexStatistics, TableStatistics
from stator_core.model.tables.table import Table
from stator_core.problems import Cause, Problem
from stator_node.engine.transport.links import Address

# In the report of a replica that applies all that it stores, and may not report each new entry.
KEEPS_UP = "keeps_up"


@dataclass(frozen=True)
class ReportedReplica:
    """A replica as its node last described it. `said` is its JSON object in the report.

    `started_at` is when the node started, in epoch seconds by the receiver's clock.
    """

    node_id: str
    said: Members
    descriptor: PartitionDescriptor
    table: Table
    started_at: float

    @cached_property
    def shards(self) -> Shards:
        return stream_shards.from_json(self.said.get("shards", ()))

    @cached_property
    def planned_by(self) -> ReplicaReport:
        """The replica as the planner's input."""
        said = self.said
        since, writes = said["range_since"], said.get("writes_per_second", 0.0)
        extra_reads, extra_writes = said.get("extra_units_per_second", (0.0, 0.0))
        return ReplicaReport(
            node_id=self.node_id,
            replica_id=said["replica_id"],
            descriptor=self.descriptor,
            is_leader=said["leads"],
            term=said["term"],
            applied_index=said["applied"],
            last_index=said["last"],
            size_bytes=said["size_bytes"],
            read_units_per_second=said["operations_per_second"] - writes + extra_reads,
            write_units_per_second=writes + extra_writes,
            hot_key_share=said["hot_key_share"],
            byte_median=_place(said["byte_median"]),
            traffic_median=_place(said["traffic_median"]),
            range_since=0.0 if since is None else self.started_at + since / 1000,
            receiving=Receiving(**said["receiving"]) if "receiving" in said else None,
            is_rebuilding=said.get("rebuilding", False),
            started_at=self.started_at,
            byte_cut=_bound(said.get("byte_cut")),
            traffic_cut=_bound(said.get("traffic_cut")),
            hot_hash=_place(said.get("hot_hash")),
            has_one_hash=said.get("has_one_hash", False),
            owes_items=owes_items_of_ended_stream(
                self.table, map(partition_state.cursor_of, said.get("followers", ()))
            ),
        )

    @cached_property
    def merged_by(self) -> ReplicaSeen:
        """The replica as input for the steps of a merge."""
        frozen_for = self.said["frozen_for"]
        return ReplicaSeen(
            self.node_id,
            self.descriptor,
            self.said["leads"],
            None if frozen_for is None else partition_state.generation_of(frozen_for),
            self.said["is_durably_frozen"] and self.said.get("has_delivered", True),
            frozenset(self.said["absorbed"]),
            self.table,
        )

    @property
    def has_counted(self) -> bool:
        """Whether the replica has counted its items, which takes a moment after a start."""
        return self.said["item_bytes"] is not None

    def figures(self, local_index: str | None = None) -> tuple[int, int]:
        """Return the count and bytes of items or a local index."""
        if local_index is None:
            return self.said["item_count"], self.said["item_bytes"] or 0
        entries, size = self.said["local_indexes"].get(local_index, (0, 0))
        return entries, size

    def routes_like(self, other: ReportedReplica) -> bool:
        """Return whether the two agree in everything that requests are routed by."""
        same = ("leads", "term", "shards", "frozen_for")
        return (
            self.descriptor is other.descriptor
            and self.table is other.table
            and all(self.said.get(name) == other.said.get(name) for name in same)
        )

    @property
    def is_unconfirmed(self) -> bool:
        """See `PartitionState.is_unconfirmed`."""
        return partition_state.is_unconfirmed_epoch(self.said["description_epoch"])

    def describes(self, wanted: Table) -> bool:
        """Return whether the replica holds exactly this description of its table."""
        if self.table == wanted:
            return True
        # Where `wanted` has plain JSON, it may have tuples that have come back as lists.
        return bool(self.said["table"] == orjson.loads(orjson.dumps(table.to_json(wanted))))


@dataclass(frozen=True, slots=True)
class FeedView:
    """The shards of one partition, as the replica that has applied most of its log has them."""

    applied: int
    descriptor: PartitionDescriptor
    table: Table
    shards: Shards


def newest_feeds(
    replicas: Iterable[ReportedReplica], known: PartitionMap | None, answering: Container[str]
) -> dict[int, FeedView]:
    """Return a table's feeds by partition.

    A quorum recovery cannot exclude a lost node that no survivor knows. Its last report may have a
    longer log than the recovered partition, or the child of a split that the recovery has undone.
    """
    current = {it.partition_id for it in known.partitions} if known and not known.gaps() else None
    feeds: dict[int, FeedView] = {}
    for each in replicas:
        partition, applied = each.descriptor, each.said.get("applied", 0)
        if current and partition.partition_id not in current and each.node_id not in answering:
            continue
        other, order = feeds.get(partition.partition_id), (partition.range_epoch, applied)
        if other is None or order > (other.descriptor.range_epoch, other.applied):
            feeds[partition.partition_id] = FeedView(applied, partition, each.table, each.shards)
    return feeds


def entries_behind(leader: Members, replica: Members) -> int:
    """Return how many of its leader's entries a replica has not applied."""
    applied = replica["applied"]
    if KEEPS_UP in replica:
        applied = max(applied, leader.get("peers", {}).get(str(replica["replica_id"]), 0))
    behind: int = leader["last"] - applied
    return max(0, behind)


def replicas_in(report: Members) -> list[Members]:
    """Return all replicas. The system partition's is listed apart from those of tables."""
    return [*report.get("partitions", ()), *report.get("system", ())]


def parse_replica(
    node_id: str, said: Members, started_at: float, others: Sequence[ReportedReplica] = ()
) -> ReportedReplica:
    """Parse one replica of a report. An equal descriptor or table of `others` is reused.

    Raises ValueError, KeyError or TypeError for a malformed one.
    """
    for other in others:
        if other.said["descriptor"] == said["descriptor"]:
            descriptor, said["descriptor"] = other.descriptor, other.said["descriptor"]
            break
    else:
        descriptor = partition_descriptor.from_json(said["descriptor"])
    for other in others:
        if other.said["table"] == said["table"]:
            described, said["table"] = other.table, other.said["table"]
            break
    else:
        described = table.from_json(said["table"])
    return ReportedReplica(node_id, said, descriptor, described, started_at)


def cover_all_hashes(ranges: Iterable[HashRange]) -> bool:
    """Return whether these sorted ranges cover every hash exactly once."""
    reached = FIRST_BOUND
    for held in ranges:
        if held.low != reached:
            return False
        reached = held.high
    return reached == LAST_BOUND


def holds_everywhere(leaders: Sequence[ReportedReplica], holds: Callable[[Members], bool]) -> bool:
    """Return whether these leaders, in order, cover all hashes, and `holds` is true of each."""
    is_whole = cover_all_hashes(each.descriptor.range for each in leaders)
    return is_whole and all(holds(each.said) for each in leaders)


def _place(text: str | None) -> int | None:
    return None if text is None else int(text, 16)


def _bound(text: str | None) -> Bound | None:
    return None if text is None else bound_from_text(text)


def identifiers_of(table: Table) -> list[int]:
    """Return the identifiers under which a table and its global indexes have partitions.

    An index that is being deleted is left out, because its partitions are to go.
    """
    kept = [index.identifier for index in table.global_indexes if index.status != "DELETING"]
    return [table.identifier, *kept]


def statistics_of(
    table: Table, counting: Callable[[int], list[ReportedReplica]]
) -> TableStatistics:
    """Add up a table's figures. `counting` gives one replica of each partition of an identifier."""
    own = counting(table.identifier)
    indexes = {
        index.name: _total(each.figures() for each in counting(index.identifier))
        for index in table.global_indexes
    }
    for index in table.local_indexes:
        indexes[index.name] = _total(each.figures(index.name) for each in own)
    items = _total(each.figures() for each in own)
    return TableStatistics(items.item_count, items.size_bytes, indexes)


def _total(figures: Iterable[tuple[int, int]]) -> IndexStatistics:
    return IndexStatistics(*map(sum, zip(*figures, strict=True)))


@dataclass(slots=True)
class NodeView:
    """One storage pod as it last reported. `heard_at` is monotonic, or None if it never has.

    `report` is its latest report, which omits unchanged replicas; `replicas` has them all.
    `pod` is its host name, which on Kubernetes is the pod's name. `members` is its list of the
    cluster's pods, from the latest report that had one.
    """

    node_id: str
    zone: str
    address: Address
    pod: str = ""
    heard_at: float | None = None
    report: dict[str, Any] = field(default_factory=dict)
    replicas: dict[int, ReportedReplica] = field(default_factory=dict)  # by partition
    book: list[Any] | None = None  # the version of its reports that has been read
    figures_version: int = 0  # the last version that was read with the replicas' figures
    members: dict[str, dict[str, Any]] = field(default_factory=dict)
    has_missed_poll: bool = False  # the latest request for its report has got none
    holds_report: bool = False  # a long poll is under way, which it answers when it has news
    doubted: set[int] = field(default_factory=set)  # partitions: see `PartitionView.doubt_leader`

    def is_continued_by(self, report: Members) -> bool:
        """Return whether a report is of the series that has been read, and is no older."""
        known, book = self.book, report.get("book")
        return bool(known and book and book[0] == known[0] and book[1] >= known[1])

    @property
    def process(self) -> str | None:
        """A name that changes at each start of the node."""
        return self.book[0] if self.book else None

    @property
    def has_hanging_disk(self) -> bool:
        return any(each.cause is Cause.DISK_HANGING for each in self.problems)

    @property
    def lacks_store(self) -> bool:
        return any(each.cause is Cause.OBJECT_STORE_FAILING for each in self.problems)

    @property
    def problems(self) -> list[Problem]:
        """The problems in its latest report."""
        return reported_problems.from_json(self.report.get("problems", ()))
