"""The evidence on which a partition's replicas are destroyed: the supervisor's, then a node's.

The planner's `DeleteStray` is such evidence too.
"""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass

from stator_core.evidence import Evidence
from stator_core.model.tables.table import Table


@dataclass(frozen=True, slots=True)
class DeletionRecorded(Evidence):
    identifier: int

    @property
    def reason(self) -> str:
        return "its table is collected, or the deletion of its index is on record"


def deletion_recorded(
    identifier: int, table: Table | None, gone: Container[int]
) -> DeletionRecorded | None:
    """Return the evidence if a record says that the partitions of a table or index are to go.

    `table` is the catalog's table that has this identifier, or an index with it. `gone` are the
    identifiers that the supervisor has recorded as gone for good.
    """
    if table is None:
        return DeletionRecorded(identifier) if identifier in gone else None
    dropped = (each.identifier for each in table.global_indexes if each.status == "DELETING")
    return DeletionRecorded(identifier) if identifier in dropped else None


@dataclass(frozen=True, slots=True)
class DestroyEvidence(Evidence):
    """Holds for the replicas of one partition up to this id, and not for a later one."""

    partition_id: int
    replica_id: int


@dataclass(frozen=True, slots=True)
class ReplicaEmpty(DestroyEvidence):
    @property
    def reason(self) -> str:
        return "it has never held anything, and its group does not count on it"


def replica_empty(
    partition_id: int, replica_id: int, *, was_removed: bool, is_range_held: bool
) -> ReplicaEmpty | None:
    """Return the evidence if an empty replica was removed, or others hold all its keys."""
    return ReplicaEmpty(partition_id, replica_id) if was_removed or is_range_held else None


@dataclass(frozen=True, slots=True)
class SupervisorOrdered(DestroyEvidence):
    @property
    def reason(self) -> str:
        return "the leading supervisor has evidence for it"


def supervisor_ordered(
    partition_id: int, replica_id: int, *, only_if_empty: bool, is_empty: bool
) -> SupervisorOrdered | None:
    """Return the evidence for a supervisor's order, unless the replica must be empty and is not.

    The supervisor's reports lag, so a replica that it took for empty may hold items by now.
    """
    return SupervisorOrdered(partition_id, replica_id) if is_empty or not only_if_empty else None


@dataclass(frozen=True, slots=True)
class ReplicaReplaced(DestroyEvidence):
    @property
    def reason(self) -> str:
        return "its leader has removed it, and gives this node a later replica"


def replica_replaced(partition_id: int, replica_id: int, addressed: int) -> ReplicaReplaced | None:
    """Return the evidence if a leader has `addressed` a newer replica on this node.

    A node holds only one replica of each partition.
    """
    return ReplicaReplaced(partition_id, replica_id) if replica_id < addressed else None


@dataclass(frozen=True, slots=True)
class CopyAccepted(DestroyEvidence):
    @property
    def reason(self) -> str:
        return "it was the source of a restore, and a person has accepted the copy"


def copy_accepted(partition_id: int, replica_id: int) -> CopyAccepted:
    return CopyAccepted(partition_id, replica_id)
