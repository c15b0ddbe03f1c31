"""What the descriptor of a global table says about its other Regions.

Written where the catalog is. Partitions replicate by it alone, so they go on without a supervisor.
"""

from __future__ import annotations

import zlib
from dataclasses import dataclass, field
from typing import Any, Literal

from stator_core.records import Record

STRONG_TABLES = "global tables with MultiRegionConsistency set to STRONG"  # in refusals
NO_MORE = "Cannot add replicas to a global table with strong MultiRegionConsistency"
NO_TIME_TO_LIVE = f"Time To Live is not supported for {STRONG_TABLES}."
PARTED_ALONE = "Alone"  # one of `Table.parted`: it has, or has outlived, other replicas
PARTED_BY_LEAVING = "Left"  # one of `Table.parted`: the other replicas have gone on without it

# `replicas/marks.py` says what each means.
MarkKind = Literal[
    "Incomplete",
    "OnlyFullCopy",
    "LostCopy",
    "NotDeleted",
    "Separated",
    "Forgotten",
    "Parted",
    "Returned",
    "Restored",
]


@dataclass(frozen=True, slots=True)
class Mark(Record):
    """One mark on a table. `regions` names the other side, for people to read."""

    regions: str
    since: float


LackKind = Literal["Filling", "Behind", "Incomplete"]


@dataclass(frozen=True, slots=True)
class Lack(Record):
    """A period in which a table lacks items of these `regions`: see `replicas/lacking.py`."""

    kind: LackKind
    regions: str
    since: float
    passes: bool  # The items arrive without a person's help.
    until: float | None = None


@dataclass(frozen=True, slots=True)
class Peer(Record):
    """A replica that this one sends to and takes from. `endpoint` is HOST:PORT.

    With each new `round`, all items and tombstones are offered to it again. A new `since` does that
    too, and drops the changes that wait for it. While it `is_paused`, nothing passes either way.
    """

    region: str
    endpoint: str
    table_id: str
    since: int = 0
    round: int = 0
    is_paused: bool = False

    @property
    def feed_name(self) -> str:
        return f"region {self.region} {self.table_id} {self.since} "

    @property
    def consumer_name(self) -> str:
        return f"{self.feed_name}{self.round}"


@dataclass(frozen=True, slots=True)
class Strong(Record):
    """The Raft group of a strong table: the same in its three `regions`, and never changed.

    `group` is 16 hexadecimal digits that no other has. A `witness` keeps the log and no items.
    """

    group: str
    regions: tuple[str, ...]
    witness: str | None = None


@dataclass(frozen=True, slots=True)
class Replication(Record):
    """A replica's view of its global table.

    `region` is this replica's own. Tombstones with timestamps below `forgets_before` may go.

    `agreed` is JSON: what the Regions send each other about members and settings. The rest follows
    from it: DescribeTable shows `status` in place of the table's own, and the members of `shown`.
    A replica `is_closed` to clients while it is filled, and while it is drained for its deletion.
    """

    region: str
    peers: tuple[Peer, ...] = ()
    forgets_before: int = 0
    agreed: dict[str, Any] = field(default_factory=dict, hash=False)
    status: str | None = None
    is_closed: bool = False
    shown: dict[str, Any] = field(default_factory=dict, hash=False)
    strong: Strong | None = None

    def peer(self, region: str) -> Peer | None:
        return next((each for each in self.peers if each.region == region), None)


def region_number(name: str) -> int:
    """Return how items name a Region: 1 to 65535. DO NOT CHANGE IT, it is stored."""
    return zlib.crc32(name.encode()) % 0xFFFF + 1
