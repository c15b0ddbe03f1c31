"""What a recovery reads of a node's replicas. Nothing here writes."""

from __future__ import annotations

from collections.abc import Collection, Sequence, Set
from contextlib import suppress
from weakref import WeakKeyDictionary

from stator_core.clock import stamp_at
from stator_core.engine.ingestion import item_batches
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.scheduling import WorkClass
from stator_core.engine.system_partition import records
from stator_core.features.quorum_recovery.pages import Page
from stator_core.features.quorum_recovery.sources import Source
from stator_core.features.quorum_recovery.survey import Condition, Survivor
from stator_core.features.quorum_recovery.transactions import Horizon, Traces, touched_by
from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import (
    DECISION,
    LOCK,
    Effect,
    Lock,
    read_decision,
    read_lock,
)
from stator_core.model.tables.table import Table
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.tables.catalog import (
    DELETED_PREFIX,
    IDENTIFIERS_KEY,
    TABLE_PREFIX,
    descriptor_in,
)
from stator_node.engine.tables.range_count import SHORT_SAMPLE_ENTRIES, CountedRange
from stator_node.features.quorum_recovery.source import logs, pages
from stator_node.features.quorum_recovery.source.logs import Overlay
from stator_node.interfaces import StorageDamaged, StorageFailed, StorageLocked
from stator_node.scheduler import running_scheduler


class Replicas:
    """Methods raise StorageFailed, and ValueError for a replica that is no source."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._host = node.host
        self._overlays: WeakKeyDictionary[HostedReplica, Overlay] = WeakKeyDictionary()

    async def survivors(self) -> tuple[list[Survivor], list[Table]]:
        """Describe the replicas, and return their descriptions of tables too.

        The ranges are of one moment, so that a split leaves no gap.
        """
        held = [(hosted, hosted.state) for hosted in self._host.partitions.values()]
        survivors, tables = [], {}
        for hosted, state in held:
            if state is not None:
                await running_scheduler().give_way(WorkClass.REPAIR)
                overlay = await self._overlay(hosted)
                state = overlay.state if hosted.stopped else state
                survivors.append(self._survivor(hosted, overlay, state.descriptor))
                tables[state.table.identifier, state.table.revision] = state.table
        return survivors, list(tables.values())

    def _survivor(
        self, hosted: HostedReplica, overlay: Overlay, descriptor: PartitionDescriptor
    ) -> Survivor:
        stamps = hosted.log.newest_timestamp, overlay.logged_until
        # Entries from after a volume's return must not hide that earlier ones are missing.
        if (copied_at := self._node.rewound_to()) is not None:
            stamps = min(stamps[0], last := stamp_at(int(copied_at * 1000))), min(stamps[1], last)
        if hosted.state is not None and hosted.state.table.is_being_filled:
            stamps = 0, stamps[1]  # The items that it has yet to get are of any age.
        return Survivor(
            self._host.node_id,
            hosted.replica_id,
            descriptor,
            self._condition(hosted),
            overlay.log_end,
            *stamps,
            self._size_of(hosted),
            copied_at is not None,
        )

    def _size_of(self, hosted: HostedReplica) -> int:
        """Estimate its bytes. A node's own figure lags, and it never measures a stopped replica."""
        resources = self._host.snapshot_resources
        size = resources.size_of(hosted) + resources.growth_of(hosted)
        if hosted.state is not None:
            items = CountedRange(*hosted.state.owned_ranges()[0])
            with suppress(StorageFailed):
                size = max(size, items.sample(self._host.store, SHORT_SAMPLE_ENTRIES).stored_bytes)
        return size

    def _condition(self, hosted: HostedReplica) -> Condition:
        if hosted.rebuilding:
            return Condition.PARTIAL
        return Condition.KEYLESS if self._host.is_locked(hosted.state) else Condition.WHOLE

    async def _overlay(self, hosted: HostedReplica) -> Overlay:
        if not self._is_readable_source(hosted):
            return logs.as_applied(hosted)
        if hosted not in self._overlays:
            self._overlays[hosted] = await logs.overlay_of(self._host.store, hosted)
        return self._overlays[hosted]

    def _is_readable_source(self, hosted: HostedReplica) -> bool:
        is_sealed = hosted.stopped and self._host.is_source(hosted.state)
        return is_sealed and self._condition(hosted) is Condition.WHOLE

    async def catalog(self) -> tuple[list[Table], int]:
        """Return the tables in this node's system replica, and its next identifier."""
        system = self._host.partitions.get(records.SYSTEM_PARTITION)
        tables, next_identifier = list[Table](), 0
        if system is None or system.state is None or self._condition(system) is not Condition.WHOLE:
            return tables, next_identifier
        start, end = records.bounds(records.Section.RECORDS)
        newer = (await self._overlay(system)).between("items", start, end)
        while start < end:
            page = await pages.read(self._host.store, start, end, newer)
            start = page.end
            for batch in page.batches:
                for key, record, _ in item_batches.decode(records.SYSTEM_IDENTIFIER, batch):
                    if (name := records.name_of(key)).startswith((TABLE_PREFIX, DELETED_PREFIX)):
                        tables.append(descriptor_in(name, record))
                    elif name == IDENTIFIERS_KEY:
                        next_identifier = int.from_bytes(record, "big")
            if page.unread:  # A table that it seems to lack may only be unreadable.
                return tables, 0
        return tables, next_identifier

    async def page(
        self, partition_id: int, start: bytes, end: bytes, committed: Collection[bytes]
    ) -> Page:
        """Read a source. The locks of the `committed` attempts count as their items."""
        hosted = self._source(partition_id)
        newer = (await self._overlay(hosted)).between("items", start, end)
        for lock in await self._locks(hosted, start, end) if committed else ():
            if lock.attempt.id in committed and lock.effect is Effect.DELETE:
                newer[lock.item_key] = None
            elif lock.attempt.id in committed and lock.effect is Effect.PUT:
                newer[lock.item_key] = item_format.encode(lock.item_key, lock.image, lock.size, 0)
        return await pages.read(self._host.store, start, end, newer)

    def _source(self, partition_id: int) -> HostedReplica:
        hosted = self._host.partitions.get(partition_id)
        if hosted is None or not self._is_readable_source(hosted):
            raise ValueError(f"partition {partition_id} is not sealed there, or lacks its key")
        return hosted

    async def traces(self, sources: Sequence[Source], sought: Set[bytes]) -> Traces:
        """Return the traces in the sources that are read here, and in the partitions led here."""
        horizon, traces, read = Horizon(sources), Traces(), set[int]()
        for source in sources:
            if source.newest and (first := source.newest[0]).node_id == self._host.node_id:
                hosted = self._source(first.partition_id)
                traces.locks += map(touched_by, await self._locks(hosted, *source.keys))
                read.add(first.partition_id)
        for hosted in tuple(self._host.partitions.values()):
            if hosted.partition_id in read:
                await self._add_decided(traces, hosted, horizon, sought)
            elif _leads_items(hosted):
                assert hosted.state is not None
                with suppress(StorageLocked):
                    locks = await self._locks(hosted, *hosted.state.item_bounds())
                    waiting = (lock for lock in locks if horizon.source_of(lock.attempt.primary))
                    traces.locks += map(touched_by, waiting)
                    await self._add_decided(traces, hosted, horizon, sought)
        return traces

    async def _add_decided(
        self, traces: Traces, hosted: HostedReplica, horizon: Horizon, sought: Set[bytes]
    ) -> None:
        overlay, taken = await self._overlay(hosted), dict[bytes, Lock]()
        if hosted.stopped:
            for key, stored in await self._records(hosted, DECISION, *overlay.state.item_bounds()):
                with suppress(item_format.Damaged):
                    traces.decisions.append(read_decision(key, stored))
        last_index = overlay.log_end[1] if hosted.stopped else hosted.log.applied
        async for stamp, writes in logs.writes_in(self._host.store, hosted, last_index):
            traces.add_entry(stamp, writes, taken, horizon, sought)

    async def _locks(self, hosted: HostedReplica, start: bytes, end: bytes) -> list[Lock]:
        """A lock that cannot be read is left out, so its transaction shows as lacking it."""
        locks = []
        for key, stored in await self._records(hosted, LOCK, start, end):
            with suppress(item_format.Damaged):
                locks.append(read_lock(key, stored))
        return locks

    async def _records(
        self, hosted: HostedReplica, kind: bytes, start: bytes, end: bytes
    ) -> list[tuple[bytes, bytes]]:
        found: dict[bytes, bytes | None] = {}
        with suppress(StorageDamaged):
            stored = logs.stored_entries(self._host.store, "transactions", kind + start, kind + end)
            async for key, value in stored:
                found[key] = value  # noqa: PERF403  # What comes before damage must stay.
        found |= (await self._overlay(hosted)).between("transactions", kind + start, kind + end)
        return [(key, value) for key, value in found.items() if value is not None]


def _leads_items(hosted: HostedReplica) -> bool:
    state = hosted.state
    if state is None or state.is_of_index or not hosted.may_propose:
        return False
    return state.table.identifier != records.SYSTEM_IDENTIFIER
