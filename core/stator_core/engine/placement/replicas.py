"""Places replicas: replaces lost ones, spreads over zones, drains, balances and spares full nodes.

In: the view and the ledger. Out: AddLearner, PromoteLearner, RemoveReplica, and the TransferLeader
that must precede a leader's removal. A move has three steps, each planned afresh from the reports:
add a learner, wait until it has caught up, and swap it for the old voter in one joint change.
Nothing records why a learner was added. It stays while some `Purpose` would still add it.

Each node sends and receives a limited number of replicas at a time (`ledger.py`). If the emptiest
node is busy, a repair takes another in that zone. So all nodes restore third copies at once, and
balancing fills the new node afterwards. While a repair waits, no optional move (`OF_CHOICE`)
begins, except away from a full node.

Invariants: a voter leaves only if the remaining good copies are a majority of the remaining voters.
A good copy leaves only if another replaces it, or all the others are good.

A move that is under way is not stopped for a repair, because its bytes would be lost. The limit
counts moves and not bytes, because only the node knows its speed.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from enum import Enum

from stator_core.engine.partitions.descriptor import Replica
from stator_core.engine.placement.copies import copies_per_zone
from stator_core.engine.placement.leaders import successors, transfer_from
from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.receivers import Receivers, is_open
from stator_core.engine.placement.types import (
    AddLearner,
    Node,
    NodeState,
    PromoteLearner,
    RemoveReplica,
    Unplaced,
)
from stator_core.engine.placement.view import ClusterView, Group, Partition, majority, used_fraction


class Purpose(Enum):
    """Why a replica should move to a node, the most urgent first. The value is shown to people."""

    LOST = "replaces a lost replica"
    MISSING = "completes the number of replicas"
    ZONE = "takes two replicas out of one zone"
    DRAIN = "empties a draining node"
    SPACE = "relieves a full node"
    MERGE = "brings a partition to the nodes of its neighbour, to merge them"
    APART = "moves the halves of a hot split apart"
    BALANCE = "evens out the nodes"


REPAIRS = (Purpose.LOST, Purpose.MISSING)
EVENING_OUT = (Purpose.APART, Purpose.BALANCE)
OF_CHOICE = (Purpose.SPACE, Purpose.MERGE, *EVENING_OUT)
# Nodes that a partition should come to before it can merge; by partition id.
DesiredMoves = Mapping[int, frozenset[str]]


@dataclass(frozen=True, slots=True)
class Swap:
    """The node that should get a replica, and the voter that it replaces, if any."""

    target: Node
    victim: Replica | None


class ReplicaRules:
    """The rules for replicas, for one plan."""

    def __init__(self, view: ClusterView, ledger: Ledger, desired: DesiredMoves) -> None:
        self.view = view
        self.ledger = ledger
        self.desired = desired
        nodes = view.nodes.values()
        full = view.configuration.full_fraction
        self._are_draining = any(node.state is NodeState.DRAINING for node in nodes)
        self._are_full = any(used_fraction(node) > full for node in nodes)
        self._does_repair_wait = False
        # A cache by purpose and group of halves, valid while the ledger has `_receivers_after`
        # actions.
        self._receivers: dict[tuple[Purpose, Group | None], Receivers] = {}
        self._receivers_after = 0
        self._emptied_of_leaders_first = frozenset(
            partition.leader.node_id
            for partition in view.led.values()
            if partition.leader is not None
            and view.state_of(partition.leader.node_id) is NodeState.DRAINING
            and successors(partition, view, ledger)
        )

    # ------------------------------------------------------------------------- finish what began

    def go_on(self, partition: Partition) -> None:
        """Plan the next step of a partition whose members are changing."""
        descriptor = partition.descriptor
        if not self.ledger.may_touch(partition):
            self.ledger.skip(partition.subject, "its change of members waits for an action to end")
            return
        if descriptor.joint is not None:
            self.ledger.skip(partition.subject, "a joint configuration is being left")
            return
        useful: list[tuple[Replica, Swap, Purpose]] = []
        for learner in descriptor.learners:
            found = None if self._is_hopeless(learner) else self._use_of(partition, learner)
            if found is None or useful:
                self._remove(partition, learner)
                return
            useful.append((learner, *found))
        for learner, swap, purpose in useful:
            if self.view.is_caught_up(partition, learner):
                self._promote(partition, learner, swap)
            else:
                text = f"the learner on {learner.node_id} catches up; it {purpose.value}"
                self.ledger.skip(partition.subject, text)

    def _is_hopeless(self, learner: Replica) -> bool:
        """Return whether the learner's node is gone, draining or too full to finish the copy."""
        node = self.view.nodes.get(learner.node_id)
        if node is None or node.state not in (NodeState.ALIVE, NodeState.SUSPECT):
            return True
        return used_fraction(node) > self.view.configuration.stuffed_fraction

    def _use_of(self, partition: Partition, learner: Replica) -> tuple[Swap, Purpose] | None:
        """Return what a learner is good for, or None if nothing, or a more urgent move is due."""
        node = self.view.nodes[learner.node_id]
        for purpose in Purpose:
            swap = self._swap(partition, purpose, (node,), learner)
            if swap is not None:
                # A learner on a disk that hangs or is full is awaited only as the last resort.
                is_stuck = node.has_unfit_disk and (
                    purpose in OF_CHOICE or self._best_swap(partition, purpose) is not None
                )
                return None if is_stuck else (swap, purpose)
            if purpose not in OF_CHOICE and self._best_swap(partition, purpose):
                return None
        return None

    def _promote(self, partition: Partition, learner: Replica, swap: Swap) -> None:
        victim = swap.victim
        if self._leads(partition, victim) and not successors(partition, self.view, self.ledger):
            # Nobody else could lead: the learner gets its vote first, and then leads instead.
            victim = None
        staying = tuple(voter for voter in partition.descriptor.voters if voter != victim)
        good = sum(self.view.is_caught_up(partition, r) for r in (*staying, learner))
        enough = good >= majority(len(staying) + 1)
        if not enough or not self.view.has_good_majority(partition):
            self.ledger.skip(partition.subject, "too few good copies to change its members")
            return
        if self._leads(partition, victim):
            transfer_from(partition, self.view, self.ledger)
            return
        replaces = None if victim is None else victim.replica_id
        self.ledger.decide(PromoteLearner(*partition.as_planned, learner.replica_id, replaces))

    @staticmethod
    def _leads(partition: Partition, replica: Replica | None) -> bool:
        leader = partition.leader
        return leader is not None and replica is not None and leader.node_id == replica.node_id

    def _remove(self, partition: Partition, replica: Replica) -> None:
        self.ledger.decide(RemoveReplica(*partition.as_planned, replica.replica_id))

    # --------------------------------------------------------------------------- voters too many

    def drop_surplus(self, partition: Partition) -> None:
        """Take one voter out of a partition that has more than its table asks for."""
        table = self.view.table_of(partition)
        voters = partition.descriptor.voters
        if table is None or partition.is_moving or len(voters) <= table.replication:
            return
        if not self.ledger.may_begin(partition):
            return
        zones = self.view.zone_use(voters)

        def worth(voter: Replica) -> tuple[bool, bool, bool, int, int]:
            return (
                zones[self.view.zone_of(voter.node_id) or ""] <= 1,
                self.view.state_of(voter.node_id) is NodeState.ALIVE,
                self.view.is_caught_up(partition, voter),
                -self.ledger.replica_count[voter.node_id],
                voter.replica_id,
            )

        for victim in sorted(voters, key=worth):
            if not self._can_spare(partition, victim):
                continue
            if self._leads(partition, victim):
                transfer_from(partition, self.view, self.ledger)
            else:
                self._remove(partition, victim)
            return
        self.ledger.skip(partition.subject, "one voter too many, but too few good copies")

    def _can_spare(self, partition: Partition, victim: Replica) -> bool:
        rest = [voter for voter in partition.descriptor.voters if voter != victim]
        good = sum(self.view.is_caught_up(partition, voter) for voter in rest)
        whole = good == len(rest)
        enough = good >= majority(len(rest)) and self.view.has_good_majority(partition)
        return enough and (whole or not self.view.is_caught_up(partition, victim))

    # ------------------------------------------------------------------------------ start a move

    def begin(self, partition: Partition, purpose: Purpose) -> None:
        """Add the learner that serves this purpose, if there is a need, a node and room."""
        if not self._is_called_for(purpose):
            return
        if purpose in EVENING_OUT and not self._has_emptier_node(partition, purpose):
            return
        victims = self._victims(partition, purpose)
        if not victims or not self._may_move(partition):
            return
        if purpose is Purpose.DRAIN:
            busy = self._emptied_of_leaders_first & partition.descriptor.node_ids
            if busy:
                self.ledger.skip(partition.subject, f"leaders leave {min(busy)} first")
                return
        if (swap := self._swap_with_room(partition, purpose, victims)) is not None:
            self.ledger.decide(AddLearner(*partition.as_planned, swap.target.node_id))

    def _may_move(self, partition: Partition) -> bool:
        """Return whether a move may begin.

        None may while a more urgent one waits, because `go_on` would remove the new learner for it.
        """
        is_waiting = partition.partition_id in self.ledger.waiting
        return self.ledger.may_touch(partition) and not partition.is_moving and not is_waiting

    def _swap_with_room(
        self, partition: Partition, purpose: Purpose, victims: list[Replica | None]
    ) -> Swap | None:
        """Return the best swap that may begin now, or record why there is none."""
        if not self.ledger.may_send(partition, of_choice=purpose in OF_CHOICE):
            self._wait(partition, purpose)
            return None
        receivers, taken = self._receivers_for(partition, purpose), self._taken(partition, victims)
        free = self._open_nodes(partition, purpose, receivers.free_outside(taken))
        swap = self._swap(partition, purpose, free, None) if free else None
        if swap is not None and not self._has_better_place(partition, purpose, swap):
            return swap
        if swap is not None or receivers.is_any_busy_outside(taken):
            self._wait(partition, purpose)
        elif purpose not in EVENING_OUT:
            text = f"no node that {purpose.value} has room in a free zone"
            self.ledger.skip(partition.subject, text)
            if purpose in (*REPAIRS, Purpose.DRAIN):
                self._note_unplaced(partition, purpose, taken)
        return None

    def _note_unplaced(self, partition: Partition, purpose: Purpose, taken: set[str]) -> None:
        descriptor, full = partition.descriptor, self.view.configuration.full_fraction
        others = (
            node
            for node in self.view.nodes.values()
            if node.zone not in taken and descriptor.replica_on(node.node_id) is None
        )
        if nodes := self.ledger.without_space(others, partition.size_bytes, full):
            identifier, is_repair = descriptor.table_identifier, purpose in REPAIRS
            self.ledger.unplaced.add(
                Unplaced(identifier, "repair" if is_repair else "drain", nodes)
            )

    def _taken(self, partition: Partition, victims: list[Replica | None]) -> set[str]:
        """Return the zones that the new replica cannot go to, whichever voter it replaces."""
        table = self.view.table_of(partition)
        if table is None:
            return set()
        staying = tuple(voter for voter in partition.descriptor.voters if voter not in victims)
        return self.view.full_zones(table.replication, self.view.zone_use(staying))

    def _has_better_place(self, partition: Partition, purpose: Purpose, swap: Swap) -> bool:
        """Return whether to wait for a busy node that is fit, or in a zone with fewer copies."""

        def drawback(each: Swap) -> tuple[int, bool]:
            staying = tuple(voter for voter in partition.descriptor.voters if voter != each.victim)
            return self.view.zone_use(staying)[each.target.zone], each.target.is_unfit

        if drawback(swap) == (0, False):
            return False
        best = self._best_swap(partition, purpose)
        return best is not None and drawback(best) < drawback(swap)

    def _wait(self, partition: Partition, purpose: Purpose) -> None:
        if purpose not in EVENING_OUT:  # It is not yet known which of these will have to move.
            self.ledger.waiting.add(partition.partition_id)
        self._does_repair_wait |= purpose in REPAIRS

    def balance(self, partitions: list[Partition]) -> None:
        """Even out the numbers of replicas, so that traffic is evened out too.

        Traffic only chooses which partitions go first. If it could justify a move, the move would
        be abandoned when the traffic ends.
        """
        if not self._is_called_for(Purpose.BALANCE):
            return
        heat = self.view.heat
        movable = [each for each in partitions if self._has_emptier_node(each, Purpose.BALANCE)]
        movable.sort(key=lambda each: heat[each.partition_id])
        traffic: defaultdict[str, float] = defaultdict(float)
        for key, partition in self.view.led.items() if movable else ():
            for replica in partition.descriptor.replicas:
                if replica != self.ledger.departing.get(key):
                    traffic[replica.node_id] += heat[key]
        is_hot_one_next = False
        for partition in reversed(movable):
            own = heat[partition.partition_id]
            if not own:
                break
            if not self._has_emptier_node(partition, Purpose.BALANCE):
                continue
            victims = self._victims(partition, Purpose.BALANCE)
            swap = self._swap_with_room(partition, Purpose.BALANCE, victims)
            if swap is not None and swap.victim is not None:
                if traffic[swap.target.node_id] + own < traffic[swap.victim.node_id]:
                    is_hot_one_next |= not self._may_move(partition)
                    self.begin(partition, Purpose.BALANCE)
                    traffic[swap.target.node_id] += own
                    traffic[swap.victim.node_id] -= own
        if is_hot_one_next:
            return  # Cold ones would replace it on the emptier node while it ends another move.
        # The rest goes coldest first. Much hotter ones do not jump in while a cold one is held up.
        heat_max = math.inf
        for partition in movable:
            if heat[partition.partition_id] > heat_max:
                break
            if self._may_move(partition) and self.ledger.may_send(partition, of_choice=True):
                self.begin(partition, Purpose.BALANCE)
            else:
                heat_max = min(heat_max, 2 * heat[partition.partition_id])

    def _has_emptier_node(self, partition: Partition, purpose: Purpose) -> bool:
        """Return whether evening out could move it now. It is asked often, so it scans no nodes."""
        view, count = self.view, self._count_for(partition, purpose)
        voters, least = partition.descriptor.voters, view.configuration.replica_imbalance_min
        if all(count(voter.node_id) < least for voter in voters):
            return False
        zones = [view.zone_of(voter.node_id) for voter in voters]
        return any(
            count(voter.node_id) - fewest >= least
            for zone, fewest in self._receivers_for(partition, purpose).fewest.items()
            for voter, own in zip(voters, zones, strict=True)
            if zone == own or zones.count(zone) < zones.count(own)
        )

    def _count_for(self, partition: Partition, purpose: Purpose) -> Callable[[str], int]:
        """Return a function that counts a node's replicas: all, or for APART this group's."""
        if purpose is not Purpose.APART:
            return self.ledger.replica_count.__getitem__
        group = self.view.halves.groups[partition.partition_id]
        return lambda node_id: self.ledger.halves_count.get((group, node_id), 0)

    def _receivers_for(self, partition: Partition, purpose: Purpose) -> Receivers:
        if self._receivers_after != len(self.ledger.actions):
            self._receivers, self._receivers_after = {}, len(self.ledger.actions)
        groups = self.view.halves.groups
        key = purpose, groups[partition.partition_id] if purpose is Purpose.APART else None
        if (known := self._receivers.get(key)) is None:
            count = self._count_for(partition, purpose) if purpose in EVENING_OUT else None
            known = Receivers(self.ledger, of_choice=purpose in OF_CHOICE, count=count)
            self._receivers[key] = known
        return known

    def _is_called_for(self, purpose: Purpose) -> bool:
        """Return whether any partition could move for this purpose, to skip a costly search."""
        match purpose:
            case Purpose.DRAIN:
                return self._are_draining
            case Purpose.SPACE:
                return self._are_full
            case Purpose.MERGE:
                return bool(self.desired) and not self._does_repair_wait
            case Purpose.APART | Purpose.BALANCE:
                return not self._does_repair_wait
            case Purpose.LOST | Purpose.MISSING | Purpose.ZONE:
                return True  # It concerns one partition alone.

    def _open_nodes(
        self, partition: Partition, purpose: Purpose, nodes: Iterable[Node]
    ) -> list[Node]:
        """Return the nodes that could take a replica of this partition."""
        return [
            node
            for node in nodes
            if partition.descriptor.replica_on(node.node_id) is None
            and is_open(node, partition.size_bytes, self.ledger, of_choice=purpose in OF_CHOICE)
        ]

    def _best_swap(self, partition: Partition, purpose: Purpose) -> Swap | None:
        """Return the best swap with any node, however many moves that node has under way."""
        if not self._victims(partition, purpose):
            return None
        nodes = self._open_nodes(partition, purpose, self.view.nodes.values())
        return self._swap(partition, purpose, nodes, None)

    # --------------------------------------------------------------------------- who goes, to whom

    def _swap(
        self,
        partition: Partition,
        purpose: Purpose,
        nodes: Iterable[Node],
        learner: Replica | None,
    ) -> Swap | None:
        """Return the best swap with one of `nodes`. `learner` is given if the move has begun."""
        nodes = tuple(nodes)
        for victim in self._victims(partition, purpose):
            zones = self.view.zone_use(
                tuple(voter for voter in partition.descriptor.voters if voter != victim)
            )
            fitting = [
                node
                for node in nodes
                if self._fits_zones(partition, purpose, node, victim, zones)
                and self._serves(partition, purpose, node, victim, learner)
            ]
            if fitting:
                count = self.ledger.replica_count
                best = min(
                    fitting, key=lambda n: (zones[n.zone], n.is_unfit, count[n.node_id], n.node_id)
                )
                return Swap(best, victim)
        return None

    def _victims(self, partition: Partition, purpose: Purpose) -> list[Replica | None]:
        """Return the voters to replace, first choice first, or [None] to only add one."""
        table = self.view.table_of(partition)
        count_of_voters = len(partition.descriptor.voters)
        if table is None or count_of_voters > table.replication:
            return []
        if count_of_voters < table.replication:
            return [None] if purpose is Purpose.MISSING else []
        away = self._wanted_away(partition, purpose)
        if not away:
            return []
        if purpose in OF_CHOICE and not self._could_be_led_by_others(partition):
            away = [voter for voter in away if not self._leads(partition, voter)]
        count = self.ledger.replica_count
        away.sort(key=lambda v: (self._leads(partition, v), -count[v.node_id], v.replica_id))
        return list(away)

    def _could_be_led_by_others(self, partition: Partition) -> bool:
        """Return whether the leader has somebody to hand over to, now or when it has caught up."""
        return any(
            not self._leads(partition, voter)
            and self.view.state_of(voter.node_id) in (NodeState.ALIVE, NodeState.SUSPECT)
            for voter in partition.descriptor.voters
        )

    def _wanted_away(self, partition: Partition, purpose: Purpose) -> list[Replica]:
        view, voters = self.view, partition.descriptor.voters
        match purpose:
            case Purpose.LOST:
                return [each for each in voters if view.is_lost(each.node_id)]
            case Purpose.MISSING:
                return []
            case Purpose.ZONE:
                zones, share = view.zone_use(voters), copies_per_zone(len(voters))
                return [each for each in voters if zones[view.zone_of(each.node_id) or ""] > share]
            case Purpose.DRAIN:
                return self._in_state(voters, NodeState.DRAINING)
            case Purpose.SPACE:
                full = view.configuration.full_fraction
                alive = self._in_state(voters, NodeState.ALIVE)
                return [each for each in alive if used_fraction(view.nodes[each.node_id]) > full]
            case Purpose.MERGE:
                moves = self.desired.get(partition.partition_id, frozenset())
                return [each for each in voters if moves and each.node_id not in moves]
            case Purpose.APART | Purpose.BALANCE:
                # A partition that is too wide splits first. A move would delay that and copy too
                # much.
                stays = partition.partition_id in self.desired or view.is_too_wide(partition)
                return [] if stays else self._in_state(voters, NodeState.ALIVE)

    def _in_state(self, voters: Iterable[Replica], state: NodeState) -> list[Replica]:
        return [each for each in voters if self.view.state_of(each.node_id) is state]

    def _fits_zones(
        self,
        partition: Partition,
        purpose: Purpose,
        node: Node,
        victim: Replica | None,
        zones: Mapping[str, int],
    ) -> bool:
        table = self.view.table_of(partition)
        used = zones.get(node.zone, 0)
        if (
            used
            and table is not None
            and node.zone in self.view.full_zones(table.replication, zones)
        ):
            return False
        left = zones.get(self.view.zone_of(victim.node_id) or "", 0) if victim is not None else 0
        if purpose is Purpose.ZONE:
            return used < left
        return used <= left if purpose in OF_CHOICE else True

    def _serves(
        self,
        partition: Partition,
        purpose: Purpose,
        node: Node,
        victim: Replica | None,
        learner: Replica | None,
    ) -> bool:
        if purpose is Purpose.MERGE:
            return node.node_id in self.desired.get(partition.partition_id, frozenset())
        if purpose not in EVENING_OUT or victim is None:
            return True
        # The ledger counts a move under way as done; here it is weighed as if it had not begun.
        begun = (learner is not None) + (
            self.ledger.departing.get(partition.partition_id) == victim
        )

        def more(counted_for: Purpose) -> int:
            count = self._count_for(partition, counted_for)
            return count(victim.node_id) - count(node.node_id) + begun

        is_half = partition.partition_id in self.view.halves.groups
        if not is_half and purpose is Purpose.APART:
            return False
        if is_half and more(Purpose.APART) <= 0:
            return False  # It would bring halves together again.
        return more(purpose) >= self.view.configuration.replica_imbalance_min
