"""Plans a recovery: which replica serves each range of hashes, and the steps that lead there.

Survivors may stand before or after a split or a merge, so their ranges can overlap or leave gaps.
The plan is therefore made for each hash, which goes to the newest whole replica that holds it.

A plan depends on the surveys alone, so an interrupted recovery is continued by planning again.
Invariant: no step touches a member of a partition that has its majority and no rewound member.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from enum import Enum
from itertools import count
from typing import Final, NamedTuple

from stator_core.engine.partitions.descriptor import (
    Generation,
    HashRange,
    PartitionDescriptor,
    gaps_between,
)
from stator_core.engine.partitions.map import PartitionMap
from stator_core.engine.quorum_recovery import record
from stator_core.engine.quorum_recovery.record import (
    MARGIN,
    LostNode,
    Recovery,
    TableLoss,
)
from stator_core.engine.quorum_recovery.survey import Condition, Keyspace, Survey, Survivor
from stator_core.engine.system_partition.records import (
    SYSTEM_IDENTIFIER,
    SYSTEM_NAME,
    SYSTEM_PARTITION,
    TOKENS_NAME,
    TOKENS_START,
)

# A supervisor that still leads gives out the ids just above each one that it sees.
PARTITION_ID_STRIDE: Final = 1_000
SYSTEM: Final = Keyspace(SYSTEM_IDENTIFIER, SYSTEM_NAME, SYSTEM_NAME)
TOKENS: Final = Keyspace(SYSTEM_IDENTIFIER, TOKENS_NAME, TOKENS_NAME)


class Outcome(Enum):
    """What becomes of a range that has lost its majority. The values are shown to people."""

    RECOVERED = "RECOVERED"
    EMPTIED = "EMPTIED"  # It has no survivor, and serves again without its items.
    NO_SURVIVOR = "NO_SURVIVOR"
    SURVIVOR_STOPPED = "SURVIVOR_STOPPED"


class Loss(NamedTuple):
    keyspace: Keyspace
    range: HashRange
    outcome: Outcome
    survivor: Survivor | None = None

    @property
    def serves_again(self) -> bool:
        return self.outcome in (Outcome.RECOVERED, Outcome.EMPTIED)

    def of_table(self) -> TableLoss:
        of, since = self.keyspace, self.survivor.complete_until if self.survivor else 0.0
        return TableLoss(of.name, of.table_name, since, of.strong_group)


class Action(Enum):
    """What a node does, in the order required: a promotion deletes what it does not keep."""

    APPLY_LOG = 1  # The replica applies its whole log, committed or not.
    CARVE = 2  # A new partition takes over a range of the replica's items.
    CREATE_EMPTY = 3
    PROMOTE = 4  # The replica becomes the only voter, for the beginning of its range or all of it.
    DISCARD = 5


class Step(NamedTuple):
    """An action on one replica, or CREATE_EMPTY on none. `result` is the partition it makes."""

    action: Action
    node_id: str
    partition_id: int = 0
    replica_id: int = 0
    result: Result | None = None


class Result(NamedTuple):
    identifier: int
    range: HashRange
    generation: Generation


@dataclass(frozen=True)
class Plan:
    """The plan of a recovery.

    `lost_nodes` are silent and not excluded yet. An exclusion counts only if a node has the record
    of its recovery: that may be lost before all nodes were told. `orphans` discard blanks of
    unknown origin.

    `stalled` names the new tables and indexes that lack a partition. They need no step, because the
    supervisor creates it anew once the lost nodes are excluded.
    """

    lost_nodes: tuple[LostNode, ...]
    losses: tuple[Loss, ...]
    steps: tuple[Step, ...]
    orphans: frozenset[Step]
    epoch: int
    recoveries: tuple[Recovery, ...]
    stalled: tuple[str, ...]

    @property
    def unfinished(self) -> Recovery | None:
        return next((each for each in self.recoveries if each.epoch > self.epoch), None)

    def is_within(self, confirmed: Recovery) -> bool:
        """Return whether it loses no more than an interrupted recovery was confirmed to."""
        losses = [each.of_table() for each in self.losses if each.serves_again]
        return confirmed.extended(self.lost_nodes, losses) == confirmed

    @property
    def plan_id(self) -> str:
        """A digest of all that a person is shown, so that a confirmation is for that alone."""
        losses = [
            (it.of_table(), it.range, it.outcome, it.survivor and it.survivor.node_id)
            for it in self.losses
        ]
        nodes = [each.node_id for each in self.lost_nodes]
        shown = nodes, losses, [each.epoch for each in self.recoveries]
        return hashlib.sha256(repr(shown).encode()).hexdigest()[:12]


def plan(
    surveys: Sequence[Survey], excluded: Collection[str], emptied: Collection[int] | None = ()
) -> Plan:
    """Plan the next steps. The gaps of the tables in `emptied` are filled, or with None of all."""
    return _Planner(surveys, excluded, emptied).plan()


class _Planner:
    def __init__(
        self, surveys: Sequence[Survey], excluded: Collection[str], emptied: Collection[int] | None
    ) -> None:
        self._surveys = {it.node_id: it for it in sorted(surveys, key=lambda it: it.node_id)}
        self._emptied = emptied
        self._by_partition: dict[int, list[Survivor]] = defaultdict(list)
        self._by_keyspace: dict[int, list[Survivor]] = defaultdict(list)
        for survey in self._surveys.values():
            for each in survey.survivors:
                self._by_partition[each.partition_id].append(each)
                self._by_keyspace[each.keyspace.identifier].append(each)
        self._newest = {
            partition_id: max((it.descriptor for it in held), key=lambda it: it.seniority)
            for partition_id, held in self._by_partition.items()
        }
        self._recoveries = record.merged(it for each in surveys for it in each.recoveries)
        recorded = {it.node_id for each in self._recoveries for it in each.lost_nodes}
        settled = recorded.intersection(excluded)
        self._lost = tuple(it for it in self._silent() if it.node_id not in settled)
        self._rewound = {each.node_id for each in surveys if each.rewound_to is not None}
        away = {*excluded, *(each.node_id for each in self._lost)}
        # With fewer, whatever else looks like a loss is a partition that is being destroyed.
        self._are_two_lost = len(away) + len(self._rewound) >= 2
        self._intact = {key for key, each in self._newest.items() if self._is_intact(each)}
        used = [key for each in surveys for key in (*each.tombstones, *each.blanks)]
        self._new_ids = count(max([0, *used, *self._newest]) + MARGIN, PARTITION_ID_STRIDE)
        self._epoch = max((each.epoch for each in surveys), default=0)
        self._losses: list[Loss] = []
        self._steps: list[Step] = []
        self._creating = {identifier for each in surveys for identifier in each.creating}
        self._stalled: list[str] = []

    def plan(self) -> Plan:
        for keyspace, node_id in sorted(self._keyspaces(), key=lambda each: each[0].name):
            self._plan_keyspace(keyspace, node_id)
        self._losses += self._lost_streams()
        # A log's tail may hold splits, merges and changes of members, so all else waits for it.
        tails = [each for each in self._steps if each.action is Action.APPLY_LOG]
        # The system partition comes last, because a supervisor may act as soon as that serves.
        steps = sorted(tails or self._steps, key=lambda it: (it.action.value, -it.partition_id))
        orphans = frozenset(
            Step(Action.DISCARD, survey.node_id, partition_id, replica_id)
            for survey in self._surveys.values()
            for partition_id, replica_id in survey.blanks.items()
            if partition_id not in self._intact
        )
        losses, recoveries, stalled = tuple(self._losses), self._recoveries, tuple(self._stalled)
        return Plan(self._lost, losses, tuple(steps), orphans, self._epoch, recoveries, stalled)

    def _silent(self) -> list[LostNode]:
        """Return all silent nodes, since a survivor may not know where its peers have moved."""
        known = {it: LostNode(it) for each in self._newest.values() for it in each.node_ids}
        for survey in self._surveys.values():
            for node_id, member in survey.members.items():
                known[node_id] = LostNode(node_id, member["zone"], member.get("pod", ""))
        return [known[node_id] for node_id in sorted(known.keys() - self._surveys.keys())]

    def _is_intact(self, partition: PartitionDescriptor) -> bool:
        """Return whether it can elect a leader that has its items. A replica yet to come votes."""
        partition_id = partition.partition_id
        if len(partition.replicas) > 1 and partition.node_ids & self._rewound:
            return False  # A member has forgotten votes and entries, so the group must not go on.
        able = [each for each in partition.voters if each.node_id in self._surveys]
        if self._are_two_lost:
            if all(it.condition is Condition.PARTIAL for it in self._by_partition[partition_id]):
                return False
            able = [
                each
                for each in able
                if self._surveys[each.node_id].tombstones.get(partition_id, 0) < each.replica_id
            ]
        joint, voters = partition.joint, frozenset(each.replica_id for each in partition.voters)
        sides = (voters,) if joint is None else (joint.incoming, joint.outgoing)
        return all(2 * sum(it.replica_id in side for it in able) > len(side) for side in sides)

    def _with_newest_catalog(self) -> Survey | None:
        system = self._by_partition.get(SYSTEM_PARTITION, [])
        whole = [each for each in system if each.condition is Condition.WHOLE]
        return self._surveys[max(whole, key=lambda each: each.log_end).node_id] if whole else None

    def _lost_streams(self) -> Iterator[Loss]:
        """Name the deleted tables' streams that no node has. The supervisor removes the records."""
        survey = self._with_newest_catalog()
        for each in survey.streams if survey and self._are_two_lost else ():
            if not self._by_keyspace.get(each.identifier):
                yield from (Loss(each, gap, Outcome.NO_SURVIVOR) for gap in gaps_between(()))

    def _known_by_indexes(self) -> list[tuple[Keyspace, str]]:
        """Return the tables that the supervisor records again, even if only an index is left.

        A table's latest description comes last.
        """
        if SYSTEM_PARTITION in self._intact:
            return []
        newest = self._with_newest_catalog() or Survey("")
        recorded = {each.identifier for each in newest.catalog}
        found = (
            (each, survey.node_id)
            for survey in self._surveys.values()
            for each in survey.indexed
            if each.identifier in recorded or each.identifier >= newest.next_identifier
        )
        return sorted(found, key=lambda each: (each[0].undeletions, not each[0].may_have_gaps))

    def _keyspaces(self) -> Collection[tuple[Keyspace, str]]:
        """Return all tables and indexes, each with a node that has its table's description."""
        indexed = {each[0].identifier: each for each in self._known_by_indexes()}
        found = {key: (it[0].keyspace, it[0].node_id) for key, it in self._by_keyspace.items()}
        if survey := self._with_newest_catalog():
            found |= {each.identifier: (each, survey.node_id) for each in survey.catalog}
        elif self._epoch:
            found[SYSTEM_IDENTIFIER] = SYSTEM, ""
        held = ((it.keyspace, it.node_id) for some in self._by_keyspace.values() for it in some)
        for each in (*held, *indexed.values()):  # Any may have missed an undeletion.
            known = found.get(each[0].identifier, each), each
            found[each[0].identifier] = max(known, key=lambda it: it[0].undeletions)
        orders = _name_orders([keyspace for keyspace, _ in found.values()])
        newest = {each.name: orders[each] for each in sorted(orders, key=orders.__getitem__)}
        return [(_told_apart(it, orders[it], newest), node_id) for it, node_id in found.values()]

    def _plan_keyspace(self, keyspace: Keyspace, describing_node: str) -> None:
        held = self._by_keyspace[keyspace.identifier]
        losses = sorted(map(_of_tokens, self._losses_of(keyspace, held)), key=lambda it: it.range)
        if any(it.survivor and it.survivor.condition is Condition.STOPPED for it in losses):
            if keyspace.is_disposable and not (keyspace.is_index or keyspace.is_kept):
                return  # A deleted table's key may be gone for good. It goes without a leader.
            self._losses += [each._replace(outcome=Outcome.SURVIVOR_STOPPED) for each in losses]
            return
        self._losses += losses
        range_epoch = max((each.descriptor.range_epoch for each in held), default=0) + MARGIN
        taken = self._intact.union(*(each.absorbed for each in held)) if losses else set()
        unused = [each for each in held if each.partition_id not in self._intact]
        for loss in filter(lambda each: each.serves_again, losses):
            source = loss.survivor
            if source is None:
                step = Step(Action.CREATE_EMPTY, describing_node)
            elif source.has_tail and source.partition_id not in self._intact:
                step = _step(Action.APPLY_LOG, source)
            elif source.partition_id in taken or source.descriptor.range.low < loss.range.low:
                step = _step(Action.CARVE, source)
                unused += [source] * (source.partition_id in self._intact)
            else:
                step = _step(Action.PROMOTE, source)
                unused.remove(source)
            new_id = step.partition_id if step.action is Action.PROMOTE else next(self._new_ids)
            result = Result(keyspace.identifier, loss.range, Generation(new_id, range_epoch))
            self._steps.append(step._replace(result=result))
        gaps = [each.range for each in losses if not each.serves_again]
        self._steps += [
            _step(Action.DISCARD, each)
            for each in unused
            if not any(map(each.descriptor.range.overlaps, gaps))
        ]

    def _losses_of(self, keyspace: Keyspace, held: list[Survivor]) -> Iterator[Loss]:
        owners, sources = PartitionMap(keyspace.identifier), dict[Generation, Survivor]()
        for each in sorted(held, key=lambda each: each.log_end):
            newest = self._newest[each.partition_id]
            if each.partition_id in self._intact:
                owners = owners.updated(newest)
                if newest.replica(each.replica_id) or newest.range == each.descriptor.range:
                    # It catches up by itself, and then has the children of the splits it missed.
                    continue
            if each.condition is not Condition.PARTIAL:
                sources[each.descriptor.generation] = each
        for each in sources.values():
            owners = owners.updated(each.descriptor)
        for part in owners.segments:
            if (source := sources.get(part.descriptor.generation)) is not None:
                yield Loss(keyspace, part.range, Outcome.RECOVERED, source)
        gaps = [*gaps_between(each.range for each in owners.segments)] if self._are_two_lost else []
        if not keyspace.may_have_gaps:
            outcome = Outcome.EMPTIED if self._may_empty(keyspace) else Outcome.NO_SURVIVOR
            for gap in gaps:
                yield Loss(keyspace, gap, outcome)
        elif gaps and self._lost and keyspace.identifier in self._creating:
            self._stalled.append(keyspace.name)

    def _may_empty(self, keyspace: Keyspace) -> bool:
        if keyspace.is_kept and not (keyspace.is_index or self._by_keyspace[keyspace.identifier]):
            return False  # Nothing is left to keep, so the supervisor removes its record.
        is_accepted = self._emptied is None or keyspace.identifier in self._emptied
        return keyspace.identifier != SYSTEM_IDENTIFIER and (keyspace.is_disposable or is_accepted)


def _of_tokens(loss: Loss) -> Loss:
    """Tell a loss of client tokens from one of the control store. Nobody waits for lost tokens."""
    if loss.keyspace.identifier != SYSTEM_IDENTIFIER or loss.range.start < TOKENS_START:
        return loss
    outcome = Outcome.EMPTIED if loss.outcome is Outcome.NO_SURVIVOR else loss.outcome
    return loss._replace(keyspace=TOKENS, outcome=outcome)


def _name_orders(keyspaces: list[Keyspace]) -> dict[Keyspace, tuple[int, int]]:
    """Order the holders of names by their tables' greatest revisions, then by their own age."""
    revisions: dict[tuple[int, str], int] = defaultdict(int)
    for each in keyspaces:
        table = each.table_identifier, each.table_name
        revisions[table] = max(revisions[table], each.revision)
    return {it: (revisions[it.table_identifier, it.table_name], it.identifier) for it in keyspaces}


def _told_apart(
    keyspace: Keyspace, order: tuple[int, int], newest: dict[str, tuple[int, int]]
) -> Keyspace:
    """Mark one as deleted if a later one has its name. A kept one is marked already."""
    owner = max(newest[keyspace.name], newest.get(keyspace.table_name, (0, 0)))
    is_replaced = order < owner and not keyspace.is_kept
    return keyspace.marked_deleted() if is_replaced else keyspace


def _step(action: Action, replica: Survivor) -> Step:
    return Step(action, replica.node_id, replica.partition_id, replica.replica_id)
