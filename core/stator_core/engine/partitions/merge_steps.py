"""Decides the next step of each merge under way from what nodes report.

In: the reports of all replicas, and which partitions have been frozen for too long. Out: steps to
ask of leaders. The supervisor calls this in every round, so it need not remember that a merge is
under way. A late or repeated step does nothing, because its entry names the generation that it was
meant for (`merge.py`).

Invariant: a partition is thawed only on evidence that it was not taken over and never will be.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass

from stator_core.engine.partitions.descriptor import Generation, PartitionDescriptor
from stator_core.model.tables.table import Table


@dataclass(frozen=True, slots=True)
class ReplicaSeen:
    """One replica's report. It may be old, but was true of a prefix of its partition's log.

    `is_ready`: the freeze is durable on its node. For a leader, also that its feed consumers have
    all its changes.
    """

    node_id: str
    descriptor: PartitionDescriptor
    leads: bool
    frozen_for: Generation | None = None
    is_ready: bool = False
    absorbed: frozenset[int] = frozenset()
    table: Table | None = None


@dataclass(frozen=True, slots=True)
class TakeOver:
    """Asks the leader of `left` to take over its right neighbour, which is frozen for it."""

    left: Generation
    right_id: int


@dataclass(frozen=True, slots=True)
class Refuse:
    """Asks the leader of `left` to end this epoch of its range, which rules the merge out."""

    left: Generation


@dataclass(frozen=True, slots=True)
class Thaw:
    """Asks the leader of the frozen partition to let it serve again."""

    right_id: int
    left: Generation


Step = TakeOver | Refuse | Thaw


def frozen_partitions(seen: Iterable[ReplicaSeen]) -> frozenset[int]:
    """Return the ids of partitions that some replica reports as frozen, and none as absorbed."""
    known = tuple(seen)
    frozen = {each.descriptor.partition_id for each in known if each.frozen_for is not None}
    return frozenset(frozen - {absorbed for each in known for absorbed in each.absorbed})


def next_steps(seen: Iterable[ReplicaSeen], too_long: Collection[int]) -> list[Step]:
    """Return the steps to ask for now. Merges of the partitions in `too_long` are given up."""
    known = tuple(seen)
    steps: list[Step] = []
    for right_id in sorted(frozen_partitions(known)):
        replicas = [each for each in known if each.descriptor.partition_id == right_id]
        # A replica that is behind may still report an earlier freeze, for another generation.
        for left in sorted({each.frozen_for for each in replicas if each.frozen_for is not None}):
            if any(_rules_out(each, left) for each in known):
                steps.append(Thaw(right_id, left))
            elif right_id in too_long or _are_described_differently(known, right_id, left):
                steps.append(Refuse(left))
            elif _is_ready(replicas, left):
                steps.append(TakeOver(left, right_id))
    return steps


def _rules_out(seen: ReplicaSeen, left: Generation) -> bool:
    """Return whether this report proves that the generation `left` is over.

    The caller has checked that no report has the frozen partition in `absorbed`. If `left` had
    taken it over before it ended, this very report would.
    """
    descriptor = seen.descriptor
    is_later = descriptor.partition_id == left.partition_id and (
        descriptor.range_epoch > left.range_epoch
    )
    return is_later or left.partition_id in seen.absorbed


def _are_described_differently(seen: Iterable[ReplicaSeen], right: int, left: Generation) -> bool:
    """Such neighbours do not merge, and a frozen partition takes no new description."""
    pair = right, left.partition_id
    tables = [each.table for each in seen if each.leads and each.descriptor.partition_id in pair]
    return any(each != tables[0] for each in tables)


def _is_ready(replicas: list[ReplicaSeen], left: Generation) -> bool:
    """Return whether every member is durably frozen, so that each node has the right's writes."""
    leader = next((each for each in replicas if each.leads), None)
    if leader is None:
        return False
    ready = {each.node_id for each in replicas if each.frozen_for == left and each.is_ready}
    return leader.descriptor.node_ids <= ready
