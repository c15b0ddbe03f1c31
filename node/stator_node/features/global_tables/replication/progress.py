"""The interfaces of replication: to the network, and to `membership/` for its progress."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from typing import Any, NamedTuple, Protocol

from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.replication import Peer
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.links.protocol import with_checksum
from stator_node.features.global_tables.replication.receiver import BatchReceiver
from stator_node.features.global_tables.replication.region_log_client import RegionLogClient

# Brings a body to a peer's `BatchReceiver.take`, and its answer back. Raises DynamoDBError within
# seconds, with a message for people.
Carrier = Callable[[Peer, bytes], Awaitable[bytes]]


def as_sent(table: Table, body: bytes) -> bytes:
    """Return the body for a `Carrier`, which compresses none that has a checksum of its own."""
    return with_checksum(body) if table.is_guarded else body


EXPIRY_WAITS = "Time to live waits until that Region confirms the setting, or is given up"


class Progress(NamedTuple):
    """One partition's link to one peer. It holds the hashes from `first` to `last`."""

    identifier: int
    consumer_name: str
    first: int
    last: int
    is_filled: bool
    lag_seconds: float
    pending: int
    trouble: str | None


class LinkState(NamedTuple):
    """A table's link to one peer. `is_heard`: every partition has reported on the present round.

    `is_filled`: the peer has all that was here when that round began, or something newer.
    `lag_seconds` is the age of the oldest of the `pending` changes.
    """

    is_heard: bool
    is_filled: bool
    lag_seconds: float
    pending: int
    trouble: str | None


class Conflict(NamedTuple):
    """A write of this Region was replaced by a concurrent one. Times are epoch seconds."""

    time: float
    key: dict[str, Any]
    lost_time: float
    winner_time: float
    winner_region: str


class ReplicationInterface(Protocol):
    """The partitions of one process or of a cluster, as the catalog's process reaches them."""

    @property
    def arrivals(self) -> BatchReceiver: ...

    @property
    def region_logs(self) -> RegionLogClient: ...

    def check_able(self) -> None:
        """Raise ServiceUnavailable while a storage node has no Region."""

    def node_count(self) -> int:
        """Return the number of storage nodes, or 1 in one process."""

    async def is_empty(self, table: Table) -> bool:
        """Read whether a plain table is empty. Raises DynamoDBError, StorageFailed."""

    async def progress(self) -> list[Progress]:
        """Return the progress of all leaders that answer within a second."""

    async def conflicts(self, table: Table) -> list[Conflict]:
        """Return the last hour's conflicts, newest first. A process forgets them when it ends."""


def link_state(reports: Iterable[Progress], table: Table, peer: Peer) -> LinkState:
    own = [each for each in reports if each[:2] == (table.identifier, peer.consumer_name)]
    own.sort(key=lambda each: each.first)  # A deposed leader may report on the same hashes.
    reached = 0
    for each in own:
        if each.first <= reached:
            reached = max(reached, each.last + 1)
    return LinkState(
        reached == HASH_SPACE,
        reached == HASH_SPACE and all(each.is_filled for each in own),
        max((each.lag_seconds for each in own), default=0.0),
        sum(each.pending for each in own),
        next((each.trouble for each in own if each.trouble), None),
    )
