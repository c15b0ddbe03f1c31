"""Tracks a plan as it is made: actions in flight, actions decided, and what may still start.

The rules ask the ledger whether an action may start, and then record it with `decide`. Reports do
not show an action until it is done, so the ledger counts it at once. Otherwise every rule, in every
round, would choose the same emptiest node.

Invariants, counting the actions in flight: a partition has one action, and a table one disruptive
action. No move begins from or to a node that has reached its limit of moves. Moves of one table do
not wait for each other, because a learner holds up no client, and a large table would otherwise be
repaired one partition at a time.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable

from stator_core.engine.partitions.descriptor import Replica, Role
from stator_core.engine.placement.types import (
    Action,
    AddLearner,
    CreatePartition,
    Decision,
    Disruptive,
    MarkTableActive,
    MarkTableDeleted,
    Node,
    NodeState,
    Reason,
    RemoveNode,
    RemoveReplica,
    TransferLeader,
    Unplaced,
    partitions_of,
)
from stator_core.engine.placement.view import ClusterView, Partition, used_fraction

ONE_AT_A_TIME = "its splits, merges and changes of leader are made one at a time"


class Ledger:
    """Counts replicas and leaders as they will be once everything under way is done."""

    def __init__(self, view: ClusterView) -> None:
        self.view = view
        self.actions: list[Action] = []
        self.reasons: list[Reason] = []
        self.unplaced: set[Unplaced] = set()
        self.touched: set[int] = set()  # partitions with an action in flight or planned
        self.disrupted: set[int] = set()  # tables with a disruptive action in flight or planned
        self.marked: set[int] = set()  # tables about to be marked ACTIVE or deleted
        self.leaving: set[str] = set()  # nodes about to be removed
        self.transfers = 0
        # The replicas that are being copied, by node. A partition's leader is taken to send them.
        self.sending: Counter[str] = Counter()
        self.receiving: Counter[str] = Counter()
        self.waiting: set[int] = set()  # partitions whose move waits for one of those to end
        self.replica_count: Counter[str] = Counter()
        self.halves_count = view.halves.voters.copy()  # replicas of `Halves`, by group and node
        self.leader_count: Counter[str] = Counter()
        self.reserved_bytes: Counter[str] = Counter()
        # By partition: the voter that will probably leave when the move under way is done.
        self.departing: dict[int, Replica] = {}
        self._count_present()
        for flight in view.in_flight:
            self._note(flight.action)

    def decision(self, *, lacks_copies: bool) -> Decision:
        if count := len(self.waiting):
            most = self.view.configuration.moves_per_node_max
            text = (
                f"{count} wait for others to end; a node sends {most} and receives {most} at a time"
            )
            self.skip("moves", text)
        reasons, unplaced = tuple(sorted(set(self.reasons))), tuple(sorted(self.unplaced))
        return Decision(tuple(self.actions), reasons, lacks_copies, unplaced=unplaced)

    def decide(self, action: Action) -> None:
        assert not self.touched & set(partitions_of(action)), "one action per partition"
        self.actions.append(action)
        self._note(action)

    def skip(self, subject: str, text: str) -> None:
        self.reasons.append(Reason(subject, text))

    # ------------------------------------------------------------------------------- may it start?

    def may_touch(self, partition: Partition) -> bool:
        """Return whether the partition has no action in flight or planned."""
        return partition.partition_id not in self.touched

    def may_begin(self, partition: Partition) -> bool:
        """Return whether the partition has no action or move under way. Records why not."""
        if not self.may_touch(partition):
            self.skip(partition.subject, "waits: one change of a partition at a time")
            return False
        if partition.is_moving:
            self.skip(partition.subject, "waits for its own change of members")
            return False
        return True

    def may_disturb(self, partition: Partition) -> bool:
        """Return whether a disruptive action may begin on this partition. Records why not."""
        return self._is_turn_of_table(partition) and self.may_begin(partition)

    def may_transfer(self, partition: Partition) -> bool:
        if not self._is_turn_of_table(partition):
            return False
        if self.transfers >= self.view.configuration.leader_transfers_max:
            self.skip(partition.subject, f"waits: {self.transfers} leader transfers under way")
            return False
        return True

    def _is_turn_of_table(self, partition: Partition) -> bool:
        if partition.descriptor.table_identifier in self.disrupted:
            self.skip(f"table {partition.descriptor.table_name}", ONE_AT_A_TIME)
            return False
        return True

    def may_send(self, partition: Partition, *, of_choice: bool) -> bool:
        """Return whether the partition's leader has room for one more move."""
        return self.sending[partition.leader_node_id] < self._moves_max(of_choice)

    def may_receive(self, node: Node, *, of_choice: bool) -> bool:
        """Return whether the node has room for one more move."""
        return self.receiving[node.node_id] < self._moves_max(of_choice)

    def _moves_max(self, of_choice: bool) -> int:
        """Return a node's limit. Optional moves leave half free, so a repair begins at once."""
        most = self.view.configuration.moves_per_node_max
        return max(1, most // 2) if of_choice else most

    # ---------------------------------------------------------------------------------------- room

    def has_space_for(self, node: Node, size_bytes: int, fraction: float) -> bool:
        """Return whether `size_bytes` more keeps the node within `fraction` of its capacity."""
        return node.free_bytes >= self._needed_free(node, size_bytes, fraction)

    def without_space(
        self, nodes: Iterable[Node], size_bytes: int, fraction: float
    ) -> tuple[tuple[str, int], ...]:
        """Return the live nodes that lack this space, each with what it would need to have free."""
        return tuple(
            sorted(
                (node.node_id, self._needed_free(node, size_bytes, fraction))
                for node in nodes
                if node.state is NodeState.ALIVE and not node.has_hanging_disk
                if not self.has_space_for(node, size_bytes, fraction)
            )
        )

    def _needed_free(self, node: Node, size_bytes: int, fraction: float) -> int:
        margin = math.ceil((1.0 - fraction) * node.capacity_bytes)
        return self.reserved_bytes[node.node_id] + size_bytes + margin

    # ------------------------------------------------------------------------------------- counting

    def _count_present(self) -> None:
        for partition in self.view.partitions.values():
            if partition.partition_id not in self.view.led and partition.leader is not None:
                continue  # A newer partition holds its hashes, or its table serves nobody.
            descriptor = partition.descriptor
            incoming = None if descriptor.joint is None else descriptor.joint.incoming
            for replica in descriptor.replicas:
                if incoming is None or replica.replica_id in incoming:
                    self.replica_count[replica.node_id] += 1
            if partition.leader is not None:
                self.leader_count[partition.leader.node_id] += 1
        for partition in self.view.led.values():
            for learner in partition.descriptor.learners:
                self._reserve(partition, learner)
                self._count_half(partition, learner.node_id, 1)
                self._expect_departure(partition, learner.node_id)
                if not self.view.is_caught_up(partition, learner):
                    self._count_copying(partition, learner.node_id)
            for report in partition.members.values():
                # Raft sends snapshots to voters without asking the planner. They take room too.
                if report.is_rebuilding and not self._gives_replicas_away(report.node_id):
                    descriptor = partition.descriptor
                    if descriptor.replica(report.replica_id) in descriptor.voters:
                        self._count_copying(partition, report.node_id)

    def _gives_replicas_away(self, node_id: str) -> bool:
        """Return whether a node is full or draining.

        Snapshots to such a node may never end, and must not hold up the moves away from it.
        """
        node = self.view.nodes[node_id]
        is_full = used_fraction(node) > self.view.configuration.full_fraction
        return is_full or node.state is NodeState.DRAINING

    def _count_copying(self, partition: Partition, receiver: str) -> None:
        """Count a copy at both of its ends, but not at one that only waits for the other's disk.

        Otherwise the copies from or to one bad disk would use up the limits of the healthy nodes.
        """
        nodes = self.view.nodes
        sender = None if partition.leader is None else nodes[partition.leader.node_id]
        if sender is None or not sender.has_hanging_disk:
            self.receiving[receiver] += 1
        if sender is not None and not (receiver in nodes and nodes[receiver].has_unfit_disk):
            self.sending[sender.node_id] += 1

    def _count_half(self, partition: Partition, node_id: str, change: int) -> None:
        if (group := self.view.halves.groups.get(partition.partition_id)) is not None:
            self.halves_count[group, node_id] += change

    def _count_replica(self, partition: Partition, node_id: str, change: int) -> None:
        self.replica_count[node_id] += change
        self._count_half(partition, node_id, change)

    def _reserve(self, partition: Partition, learner: Replica) -> None:
        report = partition.members.get(learner.replica_id)
        copied = 0 if report is None else report.size_bytes
        self.reserved_bytes[learner.node_id] += max(0, partition.size_bytes - copied)

    def _expect_departure(self, partition: Partition, arriving_node_id: str) -> None:
        table = self.view.table_of(partition)
        voters = partition.descriptor.voters
        if table is None or len(voters) < table.replication:
            return

        def likelihood(voter: Replica) -> tuple[bool, bool, bool, int, int]:
            zone = self.view.zone_of(voter.node_id)
            return (
                self.view.is_lost(voter.node_id),
                self.view.state_of(voter.node_id) is NodeState.DRAINING,
                zone == self.view.zone_of(arriving_node_id),
                self.replica_count[voter.node_id],
                -voter.replica_id,
            )

        departing = max(voters, key=likelihood)
        if partition.partition_id not in self.departing:
            self.departing[partition.partition_id] = departing
            self._count_replica(partition, departing.node_id, -1)

    def _note(self, action: Action) -> None:
        self.touched.update(partitions_of(action))
        if isinstance(action, Disruptive):
            self.disrupted.add(action.table_identifier)
        match action:
            case AddLearner():
                self._note_arrival(action)
            case RemoveReplica():
                self._note_removal(action)
            case TransferLeader():
                self._note_transfer(action)
            case CreatePartition() if action.partition_id not in self.view.partitions:
                self.replica_count.update(r.node_id for r in action.descriptor.replicas)
                self.leader_count[action.descriptor.replicas[0].node_id] += 1  # It campaigns.
            case MarkTableActive() | MarkTableDeleted():
                self.marked.add(action.table_identifier)
            case RemoveNode():
                self.leaving.add(action.node_id)

    def _note_transfer(self, action: TransferLeader) -> None:
        self.transfers += 1
        self.leader_count[action.to_node_id] += 1
        # Subtract from the leader that was counted, which by now may be the successor, or none.
        partition = self.view.led.get(action.partition_id)
        if partition is not None and partition.leader is not None:
            self.leader_count[partition.leader.node_id] -= 1

    def _note_arrival(self, action: AddLearner) -> None:
        partition = self.view.partitions.get(action.partition_id)
        if partition is None or partition.descriptor.replica_on(action.node_id) is not None:
            return  # The report already shows it.
        self._count_replica(partition, action.node_id, 1)
        self._count_copying(partition, action.node_id)
        self.reserved_bytes[action.node_id] += partition.size_bytes
        self._expect_departure(partition, action.node_id)

    def _note_removal(self, action: RemoveReplica) -> None:
        partition = self.view.partitions.get(action.partition_id)
        replica = None if partition is None else partition.descriptor.replica(action.replica_id)
        if partition is None or replica is None:
            return
        self._count_replica(partition, replica.node_id, -1)
        # Removing the learner cancels the move, so the voter that it would have replaced stays.
        if replica.role is Role.LEARNER and action.partition_id in self.departing:
            self._count_replica(partition, self.departing.pop(action.partition_id).node_id, 1)
