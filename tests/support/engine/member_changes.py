"""Changes a descriptor's members without Raft. In a node, `changes.configured` follows Raft."""

from __future__ import annotations

from dataclasses import replace

from stator_core.engine.partitions.descriptor import ChangeRefused, Joint, PartitionDescriptor, Role


def entering_joint(
    partition: PartitionDescriptor, promoted: int, removed: int | None
) -> PartitionDescriptor:
    """Enter the joint configuration in which `promoted` gains a vote and `removed` loses it."""
    if partition.joint is not None:
        raise ChangeRefused(f"partition {partition.partition_id} is changing its members")
    learner = partition.replica(promoted)
    if learner is None or learner.role is not Role.LEARNER:
        raise ChangeRefused(f"replica {promoted} is no learner")
    outgoing = frozenset(replica.replica_id for replica in partition.voters)
    if removed is not None and removed not in outgoing:
        raise ChangeRefused(f"replica {removed} is no voter")
    replicas = tuple(
        replace(replica, role=Role.VOTER) if replica.replica_id == promoted else replica
        for replica in partition.replicas
    )
    return replace(
        partition,
        replicas=replicas,
        joint=Joint((outgoing | {promoted}) - {removed}, outgoing),
        members_epoch=partition.members_epoch + 1,
    )


def leaving_joint(partition: PartitionDescriptor) -> PartitionDescriptor:
    """Leave the joint configuration, and drop the voters that were only in the outgoing set."""
    if partition.joint is None:
        raise ChangeRefused(f"partition {partition.partition_id} is in no joint configuration")
    incoming = partition.joint.incoming
    return replace(
        partition,
        replicas=tuple(
            r for r in partition.replicas if r.role is Role.LEARNER or r.replica_id in incoming
        ),
        joint=None,
        members_epoch=partition.members_epoch + 1,
    )


def without_replica(partition: PartitionDescriptor, replica_id: int) -> PartitionDescriptor:
    """Remove a member, unless it is the last voter."""
    if partition.joint is not None:
        raise ChangeRefused(f"partition {partition.partition_id} is changing its members")
    if partition.replica(replica_id) is None:
        raise ChangeRefused(f"partition {partition.partition_id} has no replica {replica_id}")
    rest = tuple(replica for replica in partition.replicas if replica.replica_id != replica_id)
    if all(replica.role is Role.LEARNER for replica in rest):
        raise ChangeRefused("the last voter stays")
    return replace(partition, replicas=rest, members_epoch=partition.members_epoch + 1)
