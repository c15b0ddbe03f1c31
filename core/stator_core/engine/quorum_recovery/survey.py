"""What a storage node holds and whom it reaches, as it reports to the coordinator of a recovery."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.quorum_recovery.record import OF_DELETED, Recovery
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table


@dataclass(frozen=True)
class Keyspace:
    """A table or a global index: what a set of partitions must cover without a gap.

    - `may_have_gaps`: its partitions are being created or destroyed.
    - `is_disposable`: an empty partition in a gap loses no item that a client could read.
    - `strong_group` names the log that a strong table shares with other Regions.
    - `is_kept`: its table is deleted and kept.
    - `table_identifier`, `revision` and `undeletions` are those of its table's description.
    - `is_stream`: its table is deleted and not kept, so only its streams can be read.
    """

    identifier: int
    name: str
    table_name: str
    may_have_gaps: bool = False
    is_disposable: bool = False
    is_archived: bool = False
    strong_group: str = ""
    is_kept: bool = False
    is_stream: bool = False
    table_identifier: int = 0
    revision: int = 0
    undeletions: int = 0

    @property
    def is_index(self) -> bool:
        return self.name != self.table_name

    def marked_deleted(self) -> Keyspace:
        """Rename it, so that its loss does not count for the next of its name."""
        return replace(self, name=self.name + OF_DELETED, table_name=self.table_name + OF_DELETED)

    def to_json(self) -> dict[str, Any]:
        return dict(vars(self))


def deletion_needs_partitions(table: Table) -> bool:
    """Return whether they must still close a stream for its readers, or give a last backup."""
    return table.latest_stream_label is not None or table.archive_timeline is not None


def is_being_created(table: Table, identifier: int) -> bool:
    """Return whether the supervisor creates the partitions that this table or index lacks."""
    if table.status == "CREATING" and not table.undeletions:
        return table.partitions_on_creation > 0
    return any(it.identifier == identifier and it.status == "CREATING" for it in table.indexes)


def keyspace_of(table: Table, identifier: int) -> Keyspace:
    """Describe the table itself, or its global index with this identifier."""
    is_whole = table.is_kept or (table.status == "CREATING" and table.undeletions)
    found = _keyspace_of(table.changed(status="ACTIVE") if is_whole else table, identifier)
    if table.is_kept:
        found = replace(found, is_disposable=True)
    found = replace(
        found,
        table_identifier=table.identifier,
        revision=table.revision,
        undeletions=table.undeletions,
    )
    return replace(found.marked_deleted(), is_kept=True) if stage_of(table) is Stage.KEPT else found


def partition_name(table: Table, identifier: int) -> str:
    """Return the name in its partitions' descriptors, which does not show a deletion."""
    return _keyspace_of(table, identifier).name


def streams_of(deleted: Table) -> Keyspace:
    """Describe what is left of a table that is not kept."""
    return Keyspace(deleted.identifier, deleted.name, deleted.name, is_stream=True).marked_deleted()


def _keyspace_of(table: Table, identifier: int) -> Keyspace:
    if identifier == table.identifier:
        is_destroyed = table.status == "DELETING" and not deletion_needs_partitions(table)
        return Keyspace(
            identifier,
            table.name,
            table.name,
            may_have_gaps=table.status == "CREATING" or is_destroyed,
            is_disposable=table.status in ("DELETING", DELETED),
            is_archived=table.recovery_days > 0,
            strong_group=table.strong.group if table.strong else "",
        )
    index = next((each for each in table.global_indexes if each.identifier == identifier), None)
    is_in_use = index is not None and index.status != "DELETING" and index.backfilling is not False
    return Keyspace(
        identifier,
        f"{table.name}/{identifier if index is None else index.name}",
        table.name,
        may_have_gaps=not is_in_use or table.status not in ("ACTIVE", "UPDATING"),
        is_disposable=True,
    )


class Condition(Enum):
    WHOLE = "whole"
    PARTIAL = "partial"  # A snapshot was replacing its items.
    STOPPED = "stopped"  # It is whole, but lacks its table's key, disk space or a newer version.


@dataclass(frozen=True)
class Survivor:
    """A replica on a node that answers.

    `log_end` is the term and index of its last entry, and `has_tail` says that it has not applied
    that. It has every write that was acknowledged before `complete_until`, in epoch seconds.
    """

    node_id: str
    replica_id: int
    descriptor: PartitionDescriptor
    keyspace: Keyspace
    condition: Condition = Condition.WHOLE
    log_end: tuple[int, int] = (0, 0)
    has_tail: bool = False
    complete_until: float = 0.0
    absorbed: tuple[int, ...] = ()

    @property
    def partition_id(self) -> int:
        return self.descriptor.partition_id

    def to_json(self) -> dict[str, Any]:
        return vars(self) | {
            "descriptor": partition_descriptor.to_json(self.descriptor),
            "keyspace": self.keyspace.to_json(),
        }

    @classmethod
    def from_json(cls, members: Mapping[str, Any]) -> Survivor:
        return cls(
            members["node_id"],
            members["replica_id"],
            partition_descriptor.from_json(members["descriptor"]),
            Keyspace(**members["keyspace"]),
            Condition(members["condition"]),
            tuple(members["log_end"]),
            members["has_tail"],
            members["complete_until"],
            tuple(members["absorbed"]),
        )


@dataclass(frozen=True)
class Survey:
    """The answer of one node.

    - `blanks` and `tombstones`: by partition, the ids of replicas without a state, and destroyed.
    - `catalog`: the tables and indexes in its replica of the system partition.
    - `creating`: the identifiers of those among them that are being created.
    - `members`: its list of the cluster's nodes. `running`: those that it, or a gateway, reaches.
    - `rewound_to`: the time of the copy from which its volume was put back, if it was.
    - `streams`: the deleted tables in its catalog of which only streams are left.
    - `indexed`: the tables of its replicas of indexes, as those describe them.
    - `next_identifier`: that of its catalog, which has seen the end of any lower one that it lacks.
    """

    node_id: str
    survivors: tuple[Survivor, ...] = ()
    blanks: Mapping[int, int] = field(default_factory=dict)
    tombstones: Mapping[int, int] = field(default_factory=dict)
    catalog: tuple[Keyspace, ...] = ()
    members: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    running: tuple[str, ...] = ()
    epoch: int = 0
    recoveries: tuple[Recovery, ...] = ()
    creating: tuple[int, ...] = ()
    zone: str = ""
    rewound_to: float | None = None
    streams: tuple[Keyspace, ...] = ()
    indexed: tuple[Keyspace, ...] = ()
    next_identifier: int = 0

    def to_json(self) -> dict[str, Any]:
        return vars(self) | {
            "survivors": [each.to_json() for each in self.survivors],
            "catalog": [each.to_json() for each in self.catalog],
            "streams": [each.to_json() for each in self.streams],
            "indexed": [each.to_json() for each in self.indexed],
            "blanks": list(self.blanks.items()),
            "tombstones": list(self.tombstones.items()),
            "recoveries": [each.to_json() for each in self.recoveries],
        }

    @classmethod
    def from_json(cls, members: Mapping[str, Any]) -> Survey:
        return cls(
            members["node_id"],
            tuple(map(Survivor.from_json, members["survivors"])),
            dict(members["blanks"]),
            dict(members["tombstones"]),
            tuple(Keyspace(**each) for each in members["catalog"]),
            members["members"],
            tuple(members["running"]),
            members["epoch"],
            tuple(map(Recovery.from_json, members["recoveries"])),
            tuple(members["creating"]),
            members["zone"],
            members["rewound_to"],
            tuple(Keyspace(**each) for each in members["streams"]),
            tuple(Keyspace(**each) for each in members["indexed"]),
            members["next_identifier"],
        )
