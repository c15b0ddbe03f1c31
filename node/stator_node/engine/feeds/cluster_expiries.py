"""Time to live in a cluster: the leader of each partition fills its index by expiry and sweeps it.

While the partition's EXPIRIES cursor has a key in `filled`, the index is backfilled from there.
FOLLOW entries move that key, so a new leader resumes the fill. The sweep (`expiry_sweep.py`) also
writes through the log; followers only apply. The entry of an item that a split has moved away is
removed when it comes due. Invariants: only a leader that may write deletes; nothing is swept while
a global index is so far behind that clients are throttled.

Unlike clients' writes, the sweep goes on while the time is doubted. A doubted time is the earlier
of two (`agreed_time.py`), so it can only delay a deletion.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from typing import Any

from stator_core.engine.partitions.changes import follow_body
from stator_core.engine.partitions.state import EXPIRIES, FeedCursor, place_key
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys.key_format import hash_of, identifier_of
from stator_core.model.replicas.time_to_live import may_expire
from stator_core.model.tables.table import Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.expiry_filling import fill_slice
from stator_node.engine.feeds.expiry_sweep import Expiries, Pass
from stator_node.engine.feeds.index_feeder import IndexFeeder
from stator_node.engine.feeds.sources import settle
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.tables.catalog import SERVING
from stator_node.interfaces import Clock, StorageDamaged

FOLLOW_SLICES = 10  # between two FOLLOW entries; a new leader may repeat that many


class ClusterExpiries(Expiries):
    """The indexes by expiry of all partitions that this pod leads, and their sweep."""

    def __init__(
        self,
        host: ReplicaHost,
        feeder: IndexFeeder,
        writes: dict[int, int],
        clock: Clock,
        round_seconds: float,
    ) -> None:
        """`writes` counts writes by table identifier, as for `ItemExecutor`."""
        super().__init__(writes, clock, round_seconds)
        self._host = host
        self._feeder = feeder

    def report(self, hosted: HostedReplica) -> dict[str, Any] | None:
        """Return the sweep's figures for a replica's report, or None if it is not swept here."""
        counts = self.counts.get(hosted.partition_id)
        state = hosted.state
        cursor = None if state is None else state.cursor(EXPIRIES)
        if counts is None or cursor is None:
            return None
        return {**asdict(counts), "filled": cursor.filled is None}

    def _partitions(self) -> Iterator[ClusterSweptPartition]:
        for hosted in tuple(self._host.partitions.values()):
            if hosted.state is None or hosted.state.table.time_to_live is None:
                continue
            partition = ClusterSweptPartition(hosted, self._host, self._feeder, self._writes)
            if partition.cursor() is not None:
                yield partition

    def _fills(self) -> Sequence[Pass]:
        return [
            FillPass(partition)
            for partition in self._partitions()
            if (cursor := partition.cursor()) is not None and cursor.filled is not None
        ]


class ClusterSweptPartition:
    """A led partition, as an `expiry_sweep.SweptPartition`."""

    def __init__(
        self,
        hosted: HostedReplica,
        host: ReplicaHost,
        feeder: IndexFeeder,
        writes: dict[int, int],
    ) -> None:
        self.hosted = hosted
        self.partition_id = hosted.partition_id
        self.executor = ItemExecutor(
            hosted.commit,
            host.loop,
            host.clock,
            host.stamps,
            writes,
            hosted.partition_id,
            host.meters,
        )
        self._host = host
        self._feeder = feeder

    def cursor(self) -> FeedCursor | None:
        """Return the EXPIRIES cursor, or None unless the table expires and is written here."""
        hosted, state = self.hosted, self.hosted.state
        is_here = self._host.partitions.get(self.partition_id) is hosted
        if state is None or not is_here or not hosted.may_write or state.is_of_index:
            return None
        return None if state.table.expires_by is None else state.cursor(EXPIRIES)

    def table(self) -> Table | None:
        """Return the table, or None unless it is served, expires and takes writes here."""
        if self.cursor() is None or self.hosted.awaits_description:
            return None
        assert self.hosted.state is not None
        if self._host.seals.holds(self.hosted.state):
            return None
        table = self.hosted.state.table
        late = self._feeder.late(self.partition_id, table)
        return table if table.status in SERVING and late is None and may_expire(table) else None

    def holds(self, item_key: bytes) -> bool:
        assert self.hosted.state is not None
        descriptor = self.hosted.state.descriptor
        held = descriptor.range
        is_of_table = identifier_of(item_key) == descriptor.table_identifier
        return is_of_table and held.start <= hash_of(item_key) < held.end

    def damaged(self, error: Damaged | StorageDamaged) -> None:
        """Rebuild this replica from its peers. Raises NotLeading, since that ends its lead."""
        self._host.repair(self.hosted, error)
        raise NotLeading


class FillPass(Pass):
    """Backfills one partition's index by expiry, from the key in its cursor."""

    _partition: ClusterSweptPartition

    def __init__(self, partition: ClusterSweptPartition) -> None:
        assert partition.hosted.state is not None
        self._partition = partition
        self._setting = partition.hosted.state.table.time_to_live
        self._range_epoch = partition.hosted.state.descriptor.range_epoch
        self._position: bytes | None = None
        self._slices = 0

    async def _advance(self) -> bool:
        partition, hosted = self._partition, self._partition.hosted
        if self._position is None:
            if partition.cursor() is None:
                return True
            await settle(hosted.commit)
        cursor, state = partition.cursor(), hosted.state
        if cursor is None or cursor.filled is None or state is None:
            return True
        if state.table.time_to_live != self._setting:
            return True  # It may have been off meanwhile, so the next round starts again.
        descriptor = state.descriptor
        position = self._position or bytes.fromhex(cursor.filled)
        end = place_key(descriptor.table_identifier, descriptor.range.end)
        self._position = await fill_slice(
            hosted.commit,
            state.table,
            partition.partition_id,
            position,
            end,
            partition.damaged,
            lambda: partition.cursor() is not None and hosted.state is state,
        )
        if hosted.state is None or hosted.state.table.time_to_live != self._setting:
            return True
        has_other_range = hosted.state.descriptor.range_epoch != self._range_epoch
        if has_other_range or hosted.is_closed or hosted.has_proposed_merge:
            # A merge leaves its items to the unfinished fill, so that must neither end at the old
            # border nor skip what a split had taken away. The next round begins at the cursor.
            return True
        self._slices += 1
        if self._position is None or self._slices % FOLLOW_SLICES == 0:
            filled = None if self._position is None else self._position.hex()
            reached = FeedCursor(EXPIRIES, cursor.delivered, filled)
            hosted.propose_change(EntryKind.FOLLOW, follow_body(reached))
        return self._position is None
