"""The cluster as one plan sees it: the reports grouped by partition, and what follows from them.

The rules ask it who leads, which copies are good, whose range is current and which node may take
more. It decides and changes nothing.

Invariant: `led` holds only partitions whose leader can be believed. No rule changes the members,
leader or range of any other.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, replace

from stator_core.engine.partitions.descriptor import Epochs, PartitionDescriptor, Replica
from stator_core.engine.partitions.map import PartitionMap, PartitionReport, from_reports
from stator_core.engine.placement.copies import copies_per_zone, system_copies, table_copies
from stator_core.engine.placement.readiness import is_too_wide
from stator_core.engine.placement.types import (
    InFlight,
    Node,
    NodeState,
    Observation,
    ReplicaReport,
    Specification,
    TableSpecification,
)

_HEARD = (NodeState.ALIVE, NodeState.DRAINING, NodeState.SUSPECT)
_SERVING = (NodeState.ALIVE, NodeState.DRAINING)
# Of halves: their table, whether their ranges are new, and whether they are cut at keys.
Group = tuple[int, bool, bool]


@dataclass(frozen=True, slots=True)
class Partition:
    """One partition: its descriptor (the leader's, else the newest) and its members' reports."""

    descriptor: PartitionDescriptor
    leader: ReplicaReport | None
    unled: str  # why there is no leader to talk to; empty if there is one
    members: dict[int, ReplicaReport]  # by replica id

    @property
    def partition_id(self) -> int:
        return self.descriptor.partition_id

    @property
    def as_planned(self) -> tuple[int, int, Epochs]:
        """The first fields of an action that changes it: its id, its table and its epochs."""
        return self.partition_id, self.descriptor.table_identifier, self.descriptor.epochs

    @property
    def leader_node_id(self) -> str:
        """The leader's node. The partition must have a leader, as all of `ClusterView.led` do."""
        assert self.leader is not None
        return self.leader.node_id

    @property
    def subject(self) -> str:
        return f"partition {self.partition_id} of {self.descriptor.table_name}"

    @property
    def size_bytes(self) -> int:
        if self.leader is not None:
            return self.leader.size_bytes
        return max((report.size_bytes for report in self.members.values()), default=0)

    @property
    def read_units(self) -> float:
        return sum(report.read_units_per_second for report in self.members.values())

    @property
    def write_units(self) -> float:
        return sum(report.write_units_per_second for report in self.members.values())

    @property
    def range_since(self) -> float:
        """When its range last changed. A replica that came later does not know."""
        return max((report.range_since for report in self.members.values()), default=0.0)

    @property
    def is_moving(self) -> bool:
        return self.descriptor.joint is not None or bool(self.descriptor.learners)


class Halves:
    """The partitions to spread apart from others of their table, counted by group and node.

    A table's halves of recent splits are one group. If it has several partitions for its units, the
    rest of them is another: counted together, two hot halves could hide among many cold ones. They
    are spread by these counts and not by traffic, so a load that swings moves nothing back.
    For the same reason, an index's parts of one partition key are counted apart from its others.
    """

    def __init__(self) -> None:
        self.groups: dict[int, Group] = {}  # by partition id
        self.voters: Counter[tuple[Group, str]] = Counter()
        self._leaders: Counter[tuple[Group, str]] = Counter()

    def add(self, partition: Partition, *, is_recent: bool) -> None:
        descriptor = partition.descriptor
        group = descriptor.table_identifier, is_recent, descriptor.range.is_cut_at_keys
        self.groups[partition.partition_id] = group
        self.voters.update((group, voter.node_id) for voter in partition.descriptor.voters)
        self._leaders[group, partition.leader_node_id] += 1

    def more_leaders(self, partition: Partition, here: str, there: str) -> int | None:
        """Return how many more of its group `here` leads than `there`, or None without a group."""
        if (group := self.groups.get(partition.partition_id)) is None:
            return None
        return self._leaders[group, here] - self._leaders[group, there]


class ClusterView:
    """Everything that the rules ask, computed once per plan."""

    def __init__(self, specification: Specification, observation: Observation, now: float) -> None:
        self.configuration = specification.configuration
        self.now = now
        nodes = sorted(observation.nodes, key=lambda node: node.node_id)
        self.nodes = {node.node_id: node for node in nodes}
        self.reports = sorted(
            (report for report in observation.replicas if self._is_heard(report)),
            key=lambda report: (report.descriptor.partition_id, report.node_id),
        )
        patience = self.configuration.in_flight_seconds
        self.in_flight: tuple[InFlight, ...] = tuple(
            flight for flight in observation.in_flight if now - flight.started < patience
        )
        # Zones with a node that serves or may yet come back, and is to stay.
        self.zones_in_service = frozenset(
            node.zone
            for node in self.nodes.values()
            if node.state is NodeState.ALIVE or self.is_awaited(node)
        )
        self.partitions = self._sorted_by_partition()
        system = self._system_partition(specification)
        self.table_copies = table_copies(nodes, system)
        self._system_copies = system_copies(nodes, system)
        self.tables = {table.identifier: self._with_copies(table) for table in specification.tables}
        assert len(self.tables) == len(specification.tables), "two tables of one identifier"
        self.maps = self._led_maps()
        self.led = self._led()
        # Each partition's traffic as a fraction of the rate that splits it. Reads and writes add
        # up.
        self.heat = {key: self._heat_of(each) for key, each in self.led.items()}
        since = max(now - self.configuration.merge_rest_seconds, 0.0)
        self.halves = Halves()
        for each in self.led.values():
            if (is_recent := each.range_since > since) or self.is_always_spread(each):
                self.halves.add(each, is_recent=is_recent)

    def _system_partition(self, specification: Specification) -> PartitionDescriptor | None:
        identifiers = {table.identifier for table in specification.tables if table.tokens_start}
        for partition in self.partitions.values():
            descriptor = partition.descriptor
            if descriptor.table_identifier in identifiers and descriptor.range.start == 0:
                return descriptor
        return None

    def _with_copies(self, table: TableSpecification) -> TableSpecification:
        if table.tokens_start:
            return replace(table, replication=self._system_copies)
        if table.replication > self.table_copies:
            return replace(table, replication=self.table_copies)
        return table

    def _heat_of(self, partition: Partition) -> float:
        limits, table = self.configuration, self.table_of(partition)
        if table is not None and table.tokens_start:
            # A claim of a token changes no item, so it is reported as a read. It costs a write.
            return partition.read_units / limits.split_write_units
        reads = partition.read_units / limits.split_read_units
        return reads + partition.write_units / limits.split_write_units

    def _is_heard(self, report: ReplicaReport) -> bool:
        node = self.nodes.get(report.node_id)
        return node is not None and node.state in _HEARD

    # ------------------------------------------------------------------------------- partitions

    def _sorted_by_partition(self) -> dict[int, Partition]:
        grouped: dict[int, list[ReplicaReport]] = {}
        for report in self.reports:
            grouped.setdefault(report.descriptor.partition_id, []).append(report)
        return {key: self._partition(reports) for key, reports in sorted(grouped.items())}

    def _partition(self, reports: list[ReplicaReport]) -> Partition:
        newest = max((r.descriptor for r in reports), key=lambda d: d.seniority)
        leader = max((r for r in reports if r.is_leader), key=lambda r: r.term, default=None)
        descriptor = newest if leader is None else leader.descriptor
        members = {
            report.replica_id: report
            for report in reports
            if (replica := descriptor.replica(report.replica_id)) is not None
            and replica.node_id == report.node_id
        }
        unled = self._doubt(leader, newest, members)
        return Partition(descriptor, None if unled else leader, unled, members)

    def _doubt(
        self,
        leader: ReplicaReport | None,
        newest: PartitionDescriptor,
        members: dict[int, ReplicaReport],
    ) -> str:
        """Return why this leader's report cannot be relied on, or "" if it can."""
        if leader is None:
            return "no member says that it leads"
        if leader.replica_id not in members:
            return f"{leader.node_id} says that it leads but is no member"
        if self.nodes[leader.node_id].state not in _SERVING:
            return f"its leader {leader.node_id} is silent"
        if any(report.term > leader.term for report in members.values()):
            return "an election is under way"
        if newest.epochs != leader.descriptor.epochs and newest.is_newer_than(leader.descriptor):
            return f"a member knows a later state than its leader {leader.node_id} reported"
        return ""

    def _led_maps(self) -> dict[int, PartitionMap]:
        maps, _ = from_reports(
            PartitionReport(each.leader.node_id, each.descriptor, True, each.leader.term)
            for each in self.partitions.values()
            if each.leader is not None
        )
        return maps

    def _led(self) -> dict[int, Partition]:
        """Return the partitions with a leader and a range that nothing newer contradicts.

        No rule moves those of a keyless or unknown table, so nothing may wait for them either.
        """
        current = {
            descriptor.partition_id
            for partition_map in self.maps.values()
            for descriptor in partition_map.partitions
        }
        return {
            key: partition
            for key, partition in self.partitions.items()
            if partition.leader is not None and key in current and self.table_of(partition)
        }

    def table_of(self, partition: Partition) -> TableSpecification | None:
        return self.tables.get(partition.descriptor.table_identifier)

    def partitions_for_units(self, partition: Partition) -> int:
        """Return how many partitions its table needs for its units."""
        table = self.table_of(partition)
        return 1 if table is None else table.partitions_for_units

    def is_always_spread(self, partition: Partition) -> bool:
        """Return whether it was made for its table's units, or is a part of one partition key."""
        return self.partitions_for_units(partition) > 1 or partition.descriptor.range.is_cut_at_keys

    def is_too_wide(self, first: Partition, last: Partition | None = None) -> bool:
        """Return whether the hashes from `first` to `last` take too much of their table's units."""
        hashes = (last or first).descriptor.range.end - first.descriptor.range.start
        return is_too_wide(hashes, self.partitions_for_units(first))

    def map_of(self, table_identifier: int) -> PartitionMap:
        return self.maps.get(table_identifier) or PartitionMap(table_identifier)

    # ------------------------------------------------------------------------------------ copies

    def is_caught_up(self, partition: Partition, replica: Replica) -> bool:
        """Return whether the replica holds all but the last few entries, on a node that serves."""
        report = partition.members.get(replica.replica_id)
        node = self.nodes.get(replica.node_id)
        if report is None or report.is_rebuilding or partition.leader is None or node is None:
            return False
        behind = partition.leader.last_index - report.applied_index
        return node.state in _SERVING and behind <= self.configuration.caught_up_entries

    def good_voters(self, partition: Partition) -> tuple[Replica, ...]:
        voters = partition.descriptor.voters
        return tuple(voter for voter in voters if self.is_caught_up(partition, voter))

    def has_good_majority(self, partition: Partition) -> bool:
        return len(self.good_voters(partition)) >= majority(len(partition.descriptor.voters))

    def is_lost(self, node_id: str) -> bool:
        """Return whether the node is given up, so that its replicas must be replaced."""
        node = self.nodes.get(node_id)
        if node is None or node.state is NodeState.REMOVED:
            return True
        overdue = self.now - node.since >= self.configuration.dead_node_seconds
        return node.state is NodeState.DEAD and (node.replace_now or overdue)

    # ------------------------------------------------------------------------------------- nodes

    def state_of(self, node_id: str) -> NodeState:
        node = self.nodes.get(node_id)
        return NodeState.REMOVED if node is None else node.state

    def zone_of(self, node_id: str) -> str | None:
        node = self.nodes.get(node_id)
        return None if node is None else node.zone

    def is_settled(self, node: Node) -> bool:
        return self.now - node.since >= self.configuration.settled_seconds

    def is_awaited(self, node: Node) -> bool:
        """Return whether the node is silent, but not yet given up."""
        silent = node.state in (NodeState.SUSPECT, NodeState.DEAD)
        return silent and not self.is_lost(node.node_id)

    def is_zone_strict(self, replication: int) -> bool:
        """Return whether there are enough zones that none needs more than its share."""
        return len(self.zones_in_service) * copies_per_zone(replication) >= replication

    def full_zones(self, replication: int, zones: Mapping[str, int]) -> set[str]:
        """Return the zones that may get no further voter. `zones` counts those that stay."""
        if not self.is_zone_strict(replication):
            return set()
        return {zone for zone, count in zones.items() if count >= copies_per_zone(replication)}

    def zone_use(self, replicas: tuple[Replica, ...]) -> Counter[str]:
        zones = (self.zone_of(replica.node_id) for replica in replicas)
        return Counter(zone for zone in zones if zone is not None)


def majority(voters: int) -> int:
    return voters // 2 + 1


def used_fraction(node: Node) -> float:
    return 1.0 - node.free_bytes / node.capacity_bytes if node.capacity_bytes else 1.0
