"""What a storage node holds and whom it reaches, as it tells whoever plans a recovery."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from stator_core import records
from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.features.quorum_recovery.recovery import Recovery
from stator_core.json_types import Json
from stator_core.model.tables import table as table_descriptor
from stator_core.model.tables.table import Table


class Condition(StrEnum):
    WHOLE = "whole"
    PARTIAL = "partial"  # A snapshot was replacing its items.
    KEYLESS = "keyless"  # It is whole, but its table's key is missing.


@dataclass(frozen=True, slots=True)
class Survivor:
    """A replica on a node that answers.

    `log_end` is the term and index of its last entry. It has every write that was acknowledged
    before the timestamp `applied_until`, and none after `logged_until`.
    """

    node_id: str
    replica_id: int
    descriptor: PartitionDescriptor
    condition: Condition = Condition.WHOLE
    log_end: tuple[int, int] = (0, 0)
    applied_until: int = 0
    logged_until: int = 0
    size: int = 0  # of its items, in bytes
    is_rewound: bool = False  # Its volume was put back from a copy, and may have gone on since.

    @property
    def partition_id(self) -> int:
        return self.descriptor.partition_id


@dataclass(frozen=True, slots=True)
class Survey:
    """The answer of one node.

    - `described`: the tables as its replicas describe them. `catalog`: as its system replica does.
    - `next_identifier`: that of its catalog, which has seen the end of any lower one that it lacks.
    - `tombstones`: by partition, the id of the last replica that it has destroyed.
    - `members`: its list of the pool's nodes. `running`: those that it, or a gateway, reaches.
    - `statuses`: what a supervisor has last told it of recoveries, with the age in seconds.
    - `wishes`: what a command has just asked of each recovery, for the supervisor.
    """

    node_id: str
    zone: str = ""
    incarnation: str = ""
    is_provisional: bool = False
    is_rewound: bool = False
    survivors: tuple[Survivor, ...] = ()
    described: tuple[Table, ...] = ()
    catalog: tuple[Table, ...] = ()
    next_identifier: int = 0
    tombstones: Mapping[int, int] = field(default_factory=dict)
    members: Mapping[str, Json] = field(default_factory=dict)
    running: tuple[str, ...] = ()
    excluded: tuple[str, ...] = ()
    room_bytes: int = 0
    folder_bytes: int = 0
    recoveries: tuple[Recovery, ...] = ()
    statuses: tuple[tuple[Json, float], ...] = ()
    wishes: Mapping[str, str] = field(default_factory=dict)


def to_json(survey: Survey) -> Json:
    members = {name: getattr(survey, name) for name in Survey.__slots__}
    return members | {
        "survivors": [_survivor_to_json(survivor) for survivor in survey.survivors],
        "described": [table_descriptor.to_json(table) for table in survey.described],
        "catalog": [table_descriptor.to_json(table) for table in survey.catalog],
        "tombstones": list(survey.tombstones.items()),
        "recoveries": [records.to_json(recovery) for recovery in survey.recoveries],
    }


def from_json(members: Json) -> Survey:
    decoded: Json = {
        "survivors": tuple(map(_survivor_of, members["survivors"])),
        "described": tuple(map(table_descriptor.from_json, members["described"])),
        "catalog": tuple(map(table_descriptor.from_json, members["catalog"])),
        "tombstones": dict(members["tombstones"]),
        "recoveries": recoveries_of(members["recoveries"]),
    }
    return Survey(**members | decoded)


def recoveries_of(stored: Iterable[Json]) -> tuple[Recovery, ...]:
    return tuple(records.from_json(Recovery, members) for members in stored)


def _survivor_to_json(survivor: Survivor) -> Json:
    members = {name: getattr(survivor, name) for name in Survivor.__slots__}
    return members | {"descriptor": partition_descriptor.to_json(survivor.descriptor)}


def _survivor_of(members: Json) -> Survivor:
    decoded: Json = {
        "descriptor": partition_descriptor.from_json(members["descriptor"]),
        "condition": Condition(members["condition"]),
        "log_end": tuple(members["log_end"]),
    }
    return Survivor(**members | decoded)
