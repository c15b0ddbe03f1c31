"""Decides when to delete a leftover: a replica that its group removed, or that was merged away.

Its *successors* are the newer partitions with leaders that hold all its keys now. Two conditions
decide, for each successor:

- **Who needs it.** Its own group may need its vote, and a replica on its node may need its data
  for a merge. It is also a spare copy for a successor that has too few good ones.
- **Whom it blocks.** Its node refuses snapshots of keys that it still owns. So it is no spare copy
  for a successor that votes on that node: that voter becomes a good copy only after it has gone.

Invariant: a leftover never waits for something that it blocks.

One that missed a split covers several partitions. While one of them needs it or has no leader, the
others cannot use that node.
"""

from __future__ import annotations

from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.types import AddLearner, NodeState, ReplicaReport
from stator_core.engine.placement.view import ClusterView, Partition, majority


def why_keep(leftover: ReplicaReport, view: ClusterView, ledger: Ledger) -> str:
    """Return why a leftover must stay, or "" if it may be deleted."""
    old = leftover.descriptor
    if view.state_of(leftover.node_id) is NodeState.SUSPECT:
        return "its node is silent"
    known = view.map_of(old.table_identifier)
    if any(gap.overlaps(old.range) for gap in known.gaps()):
        return "nobody leads some of its hashes"
    for descriptor in known.partitions_between(old.range.low, old.range.high):
        successor = view.led.get(descriptor.partition_id)
        # They are equal if it was the leader, and has applied its own removal.
        if successor is None or old.is_newer_than(descriptor):
            return "nothing newer holds all of its hashes"
        if need := _need_of(successor, leftover, view):
            return need
    arriving = any(
        isinstance(action, AddLearner)
        and action.table_identifier == old.table_identifier
        and action.node_id == leftover.node_id
        for action in (*(flight.action for flight in view.in_flight), *ledger.actions)
    )
    return "its node is about to get a replica of its table" if arriving else ""


def _need_of(successor: Partition, leftover: ReplicaReport, view: ClusterView) -> str:
    """Return why this successor still needs the leftover's data or vote, or "" if it does not."""
    is_own_group = successor.partition_id == leftover.descriptor.partition_id
    if leftover.node_id in successor.descriptor.node_ids:
        if is_own_group or _awaits_merge(leftover, view):
            return "its node is a member of what holds its hashes now"
    if not view.has_good_majority(successor) and not _blocks(leftover, successor):
        return "too few good copies of its hashes"
    if is_own_group and not _are_members_known(successor, view):
        return "too few voters have applied its removal"
    return ""


def _blocks(leftover: ReplicaReport, successor: Partition) -> bool:
    """Return whether a voter of the successor can get its keys only after the leftover has gone."""
    return any(voter.node_id == leftover.node_id for voter in successor.descriptor.voters)


def _awaits_merge(leftover: ReplicaReport, view: ClusterView) -> bool:
    """Return whether its group is gone, and a replica on its node reaches up to its first key.

    That replica takes the data over when it comes to the merge in its log.
    """
    old = leftover.descriptor
    return old.partition_id not in view.led and any(
        each.descriptor.range.low < old.range.low <= each.descriptor.range.high
        for each in view.reports
        if each.node_id == leftover.node_id
        and each.descriptor.table_identifier == old.table_identifier
    )


def _are_members_known(partition: Partition, view: ClusterView) -> bool:
    """Return whether a majority of good voters has applied the latest change of members.

    A voter that has not may need the vote of a removed replica to replace the leader.
    """
    descriptor = partition.descriptor
    reports = [partition.members[each.replica_id] for each in view.good_voters(partition)]
    knowing = sum(each.descriptor.members_epoch == descriptor.members_epoch for each in reports)
    return knowing >= majority(len(descriptor.voters))
