"""Plans the creation and deletion of tables, and the removal of stray replicas and empty nodes.

In: the view and the ledger. Out: CreatePartition, MarkTableActive, DeletePartition,
MarkTableDeleted, DeleteStray, RemoveNode.

Invariants: partitions are created only for a CREATING table, and each range is recorded once. A gap
in any other table is an outage to report, never a hole to fill. A replica is deleted only if its
table is, `leftovers.py` finds that nothing needs it, or it is abandoned (`renewals.py`). Partitions
of an unknown table stay, so that losing the catalog does not lose the tables too.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from itertools import pairwise

from stator_core.engine.partitions.descriptor import (
    HashRange,
    PartitionDescriptor,
    gaps_between,
    new_partition,
)
from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.leftovers import why_keep
from stator_core.engine.placement.renewals import is_abandoned
from stator_core.engine.placement.types import (
    AddLearner,
    CreatePartition,
    DeletePartition,
    DeleteStray,
    MarkTableActive,
    MarkTableDeleted,
    Node,
    NodeState,
    RemoveNode,
    ReplicaReport,
    TableSpecification,
    Unplaced,
)
from stator_core.engine.placement.view import ClusterView, majority
from stator_core.model.keys.key_format import HASH_SPACE

Rank = tuple[bool, bool, int, int, str]


def even_ranges(count: int) -> list[HashRange]:
    """Divide the hash space into `count` equal ranges."""
    assert count >= 1
    edges = [HASH_SPACE * index // count for index in range(count + 1)]
    return [HashRange(start, end) for start, end in pairwise(edges)]


class TableRules:
    """The rules for tables and nodes. A plan has one instance, because it hands out ids."""

    def __init__(self, view: ClusterView, ledger: Ledger, next_partition_id: int) -> None:
        self.view = view
        self.ledger = ledger
        self.next_partition_id = next_partition_id
        self.deletions = 0
        self.creations = sum(isinstance(it.action, CreatePartition) for it in view.in_flight)
        # The replicas and leaders that this plan creates, by table and node.
        self._new_replicas: Counter[tuple[int, str]] = Counter()
        self._new_leaders: Counter[tuple[int, str]] = Counter()

    # ------------------------------------------------------------------------------------- create

    def create(self, table: TableSpecification) -> None:
        """Make what a CREATING table still lacks; mark it ACTIVE when it lacks nothing."""
        subject = f"table {table.name}"
        gaps = self.view.map_of(table.identifier).gaps()
        if table.status != "CREATING":
            if gaps and table.status != "DELETING":
                self.ledger.skip(subject, f"no leader is known for {len(gaps)} ranges of hashes")
            return
        if not gaps:
            self._mark_active(table)
            return
        if not table.partitions_on_creation:
            self.ledger.skip(subject, "gets its partitions when its size is known")
            return
        creations_max = self.view.configuration.creations_per_node_max * len(self.view.nodes)
        if not table.recorded and 0 < creations_max <= self.creations:
            self.ledger.skip(subject, "waits until other tables have their partitions")
            return
        known = list(table.recorded)
        known += [
            flight.action.descriptor
            for flight in self.view.in_flight
            if isinstance(flight.action, CreatePartition)
            and flight.action.table_identifier == table.identifier
        ]
        known += [
            partition.descriptor
            for partition in self.view.partitions.values()
            if partition.descriptor.table_identifier == table.identifier
        ]
        for descriptor in table.recorded:
            self._repeat(descriptor)
        # The count may have changed since the first partitions were made, so only the gaps are cut.
        count = max(table.partitions_on_creation, table.partitions_for_units)
        for gap in gaps_between(sorted(descriptor.range for descriptor in known)):
            for range_ in filter(gap.overlaps, even_ranges(count)):
                self._create(
                    table, HashRange(max(gap.start, range_.start), min(gap.end, range_.end))
                )

    def _mark_active(self, table: TableSpecification) -> None:
        """Wait for a majority of copies, since replicas without a state can elect a leader too."""
        view = self.view
        for each in view.map_of(table.identifier).partitions:
            if not view.has_good_majority(view.partitions[each.partition_id]):
                text = f"partition {each.partition_id} waits for a majority of its replicas"
                self.ledger.skip(f"table {table.name}", text)
                return
        if table.identifier not in self.ledger.marked:
            self.ledger.decide(MarkTableActive(table.identifier))

    def _repeat(self, descriptor: PartitionDescriptor) -> None:
        """Send a recorded CreatePartition again, if a live node reports no whole replica."""
        key = descriptor.partition_id
        subject = f"partition {key} of {descriptor.table_name}"
        seen = self.view.partitions.get(key)
        if key in self.ledger.touched or (seen is not None and seen.leader is not None):
            return
        if seen is not None and seen.descriptor.epochs != descriptor.epochs:
            self.ledger.skip(subject, seen.unled)
            return
        reports = seen.members.values() if seen else ()
        shown = {each.node_id for each in reports if not each.is_rebuilding}
        silent = descriptor.node_ids - shown
        if any(self.view.state_of(it) in (NodeState.ALIVE, NodeState.DRAINING) for it in silent):
            self.ledger.decide(CreatePartition(descriptor))
        else:
            self.ledger.skip(subject, "its nodes are silent, or elect a leader")

    def _create(self, table: TableSpecification, range_: HashRange) -> None:
        chosen = self._nodes_for(table)
        serving = sum(node.state is NodeState.ALIVE for node in chosen)
        if serving < majority(table.replication):
            text = f"waits for nodes: {serving} of {table.replication} replicas are placed"
            self.ledger.skip(f"table {table.name}", text)
            self._note_unplaced(table, chosen)
            return
        self._new_replicas.update((table.identifier, node.node_id) for node in chosen)
        self._new_leaders[table.identifier, chosen[0].node_id] += 1
        descriptor = new_partition(
            self.next_partition_id,
            table.name,
            table.identifier,
            range_,
            tuple(node.node_id for node in chosen),
        )
        self.next_partition_id += 1
        self.creations += 1
        self.ledger.decide(CreatePartition(descriptor))

    def _note_unplaced(self, table: TableSpecification, chosen: list[Node]) -> None:
        view = self.view
        taken = view.full_zones(table.replication, Counter(node.zone for node in chosen))
        others = (node for node in view.nodes.values() if node.zone not in taken)
        if nodes := self.ledger.without_space(others, 0, view.configuration.filled_fraction_max):
            self.ledger.unplaced.add(Unplaced(table.identifier, "creation", nodes))

    def _nodes_for(self, table: TableSpecification) -> list[Node]:
        """Choose the emptiest node of each zone. The first has the fewest leaders, as it may lead.

        Spreading the table's own partitions comes before emptiness, or a new node would get them
        all. A zone that is silent but not given up still gets its replica. The table then serves
        with two copies like any other, and its third is filled or replaced in the same way.

        The last resort is a draining node, or a silent one in a zone that has its replica, because
        a partition of two replicas survives no loss.
        """
        limits, view = self.view.configuration, self.view
        zones: Counter[str] = Counter()
        chosen: list[Node] = []
        open_nodes = [
            node
            for node in view.nodes.values()
            if node.state is NodeState.ALIVE or view.is_awaited(node) or self._still_drains(node)
            if self.ledger.has_space_for(node, 0, limits.filled_fraction_max)
        ]

        def rank(node: Node, own: Counter[tuple[int, str]], all_: Counter[str]) -> Rank:
            is_silent, name = node.state is not NodeState.ALIVE, node.node_id
            return is_silent, node.is_unfit, own[table.identifier, name], all_[name], name

        def is_wanted(node: Node) -> bool:
            return node.state is NodeState.ALIVE or (view.is_awaited(node) and not zones[node.zone])

        while len(chosen) < table.replication:
            full = view.full_zones(table.replication, zones)
            fitting = [n for n in open_nodes if n.zone not in full and n not in chosen]
            if not fitting:
                break
            fitting = list(filter(is_wanted, fitting)) or fitting
            counts = self._new_replicas, self.ledger.replica_count
            best = min(fitting, key=lambda node: (zones[node.zone], rank(node, *counts)))
            chosen.append(best)
            zones[best.zone] += 1
        return sorted(chosen, key=lambda n: rank(n, self._new_leaders, self.ledger.leader_count))

    def _still_drains(self, node: Node) -> bool:
        """Return whether it drains and still holds a replica, so that it is not about to leave."""
        return node.state is NodeState.DRAINING and self._held[node.node_id] > 0

    # ------------------------------------------------------------------------------------- delete

    def delete(self, table_identifier: int) -> None:
        """Delete all reported partitions of a table that is DELETING or deleted."""
        busy = any(
            isinstance(flight.action, CreatePartition | AddLearner)
            and flight.action.table_identifier == table_identifier
            for flight in self.view.in_flight
        )
        left = [
            partition
            for partition in self.view.partitions.values()
            if partition.descriptor.table_identifier == table_identifier
        ]
        for partition in left:
            if partition.partition_id in self.ledger.touched or not self._may_delete():
                continue
            holders = sorted(
                report.node_id
                for report in self.view.reports
                if report.descriptor.partition_id == partition.partition_id
            )
            self.ledger.decide(
                DeletePartition(partition.partition_id, table_identifier, tuple(holders))
            )
            self.deletions += 1
        is_marked = table_identifier in self.ledger.marked
        if table_identifier in self.view.tables and not (left or busy or is_marked):
            self.ledger.decide(MarkTableDeleted(table_identifier))

    def _may_delete(self) -> bool:
        return self.deletions < self.view.configuration.deletions_max

    # ------------------------------------------------------------------------------------- strays

    def clear_stray(self, report: ReplicaReport) -> None:
        """Delete a replica that is no longer a member, if nothing could need it."""
        descriptor = report.descriptor
        table = self.view.tables[descriptor.table_identifier]
        if table.tokens_start and is_abandoned(descriptor, table.recorded):
            self._clear_abandoned(report)
            return
        led = self.view.led.get(descriptor.partition_id)
        is_member = led is not None and report.replica_id in led.members
        if is_member or descriptor.partition_id in self.ledger.touched:
            return
        subject = f"partition {descriptor.partition_id} of {descriptor.table_name}"
        why_not = why_keep(report, self.view, self.ledger)
        if why_not and led is None:
            self.ledger.skip(subject, self.view.partitions[descriptor.partition_id].unled)
        elif why_not:
            self.ledger.skip(subject, f"a leftover on {report.node_id} stays: {why_not}")
        elif self._may_delete():
            self.deletions += 1
            self.ledger.decide(
                DeleteStray(
                    descriptor.partition_id,
                    descriptor.table_identifier,
                    report.node_id,
                    report.replica_id,
                )
            )

    def _clear_abandoned(self, report: ReplicaReport) -> None:
        key, identifier = report.descriptor.partition_id, report.descriptor.table_identifier
        is_silent = self.view.state_of(report.node_id) is NodeState.SUSPECT
        if not is_silent and key not in self.ledger.touched:
            self.ledger.decide(
                DeleteStray(key, identifier, report.node_id, report.replica_id, is_abandoned=True)
            )

    # -------------------------------------------------------------------------------------- nodes

    def remove(self, node: Node) -> None:
        """Let a node go that was asked to leave and holds nothing any more."""
        is_dead = node.state is NodeState.DEAD and node.replace_now
        if node.state is not NodeState.DRAINING and not is_dead:
            return
        subject = f"node {node.node_id}"
        if node.node_id in self.ledger.leaving:
            return
        held = self._held[node.node_id]
        if held:
            self.ledger.skip(subject, f"leaves when it holds nothing; now {held}")
        elif self._is_awaiting_arrival(node.node_id):
            self.ledger.skip(subject, "leaves when an action that concerns it has ended")
        elif is_dead and self._has_gaps():
            self.ledger.skip(subject, "stays: it may hold what nobody leads")
        else:
            self.ledger.decide(RemoveNode(node.node_id))

    @cached_property
    def _held(self) -> Counter[str]:
        """By node, how many reports, descriptors and recorded creations name it."""
        view = self.view
        held = Counter(report.node_id for report in view.reports)
        held.update(
            r.node_id for each in view.partitions.values() for r in each.descriptor.replicas
        )
        held.update(
            replica.node_id
            for table in view.tables.values()
            if table.status == "CREATING"
            for descriptor in table.recorded
            if descriptor.partition_id not in view.partitions
            for replica in descriptor.replicas
        )
        return held

    def _is_awaiting_arrival(self, node_id: str) -> bool:
        for flight in self.view.in_flight:
            match flight.action:
                case AddLearner():
                    if flight.action.node_id == node_id:
                        return True
                case CreatePartition():
                    if node_id in flight.action.descriptor.node_ids:
                        return True
        return False

    def _has_gaps(self) -> bool:
        return any(
            self.view.map_of(table.identifier).gaps()
            for table in self.view.tables.values()
            if table.status != "DELETING"
        )
