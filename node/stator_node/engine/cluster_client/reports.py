"""What a view keeps of each node's reports, and what follows from several replicas' reports."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any

from stator_core import problems as reported_problems
from stator_core import records
from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor
from stator_core.engine.partitions.map import PartitionMap
from stator_core.json_types import Members
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.keys.bounds import FIRST_BOUND, LAST_BOUND
from stator_core.model.tables.description import IndexStatistics, TableStatistics
from stator_core.model.tables.table import Table
from stator_core.problems import Cause, Problem
from stator_node.engine.cluster_client.node_report import NodeReport
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.transport.links import Address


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

    A silent node's last report counts only for the partitions that the table still has.
    """
    current = {it.partition_id for it in known.partitions} if known and not known.gaps() else None
    feeds: dict[int, FeedView] = {}
    for each in replicas:
        partition, applied = each.descriptor, each.applied
        if current and partition.partition_id not in current and each.node_id not in answering:
            continue
        other, order = feeds.get(partition.partition_id), (partition.range_epoch, applied)
        if other is None or order > (other.descriptor.range_epoch, other.applied):
            feeds[partition.partition_id] = FeedView(applied, partition, each.table, each.shards)
    return feeds


def replicas_in(report: Members) -> list[Members]:
    """Return all replicas. The system partition's is listed apart from those of tables."""
    return [*report.get("partitions", ()), *report.get("system", ())]


def cover_all_hashes(ranges: Iterable[HashRange]) -> bool:
    """Return whether these sorted ranges cover every hash exactly once."""
    reached = FIRST_BOUND
    for held in ranges:
        if held.low != reached:
            return False
        reached = held.high
    return reached == LAST_BOUND


def holds_everywhere(
    leaders: Sequence[ReportedReplica], holds: Callable[[ReportedReplica], bool]
) -> bool:
    """Return whether these leaders, in order, cover all hashes, and `holds` is true of each."""
    is_whole = cover_all_hashes(each.descriptor.range for each in leaders)
    return is_whole and all(holds(each) for each in leaders)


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

    `pod` is its host name, which on Kubernetes is the pod's name. `members` is its list of the
    cluster's pods, from the latest report that had one.
    """

    node_id: str
    zone: str
    address: Address
    pod: str = ""
    heard_at: float | None = None
    report: NodeReport = field(default_factory=NodeReport)
    received: Members = field(default_factory=dict)  # `report` as JSON, for the next short one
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
    def has_reported(self) -> bool:
        return self.heard_at is not None

    @property
    def process(self) -> str | None:
        """A name that changes at each start of the node."""
        return self.book[0] if self.book else None

    @property
    def has_hanging_disk(self) -> bool:
        return any(problem.cause == Cause.DISK_HANGING.value for problem in self.report.problems)

    @property
    def lacks_store(self) -> bool:
        return any(
            problem.cause == Cause.OBJECT_STORE_FAILING.value for problem in self.report.problems
        )

    @property
    def problems(self) -> list[Problem]:
        """The problems in its latest report whose causes this release knows."""
        return reported_problems.from_json(map(records.to_json, self.report.problems))
