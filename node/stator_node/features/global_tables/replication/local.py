"""Global tables in one process, where each table is one partition. Its feed has the cursors."""

from __future__ import annotations

import sys
from collections.abc import Callable

import orjson

from stator_core.engine.scheduling import Clients
from stator_core.errors import ServiceUnavailable
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.batches import Head, Write
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.disk_reads import background
from stator_node.engine.ingestion.file_maker import FileMaker
from stator_node.engine.ingestion.file_sinks import LocalFileSink
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.global_tables.replication.applying import reads_of
from stator_node.features.global_tables.replication.copy_receiving import RunReceiver
from stator_node.features.global_tables.replication.copy_sending import CopyMeans
from stator_node.features.global_tables.replication.progress import Carrier, Conflict, Progress
from stator_node.features.global_tables.replication.receiver import BatchReceiver
from stator_node.features.global_tables.replication.region_log_client import RegionLogClient
from stator_node.features.global_tables.replication.replicator import Replicator
from stator_node.features.global_tables.strong.hosted_members import holds_nothing
from stator_node.features.global_tables.strong.items import StrongItems
from stator_node.interfaces import Clock


class LocalReplication:
    """The `progress.ReplicationInterface` of one process."""

    def __init__(
        self,
        catalog: Catalog,
        executor: ItemExecutor,
        streams: LocalStreams,
        carrier: Carrier,
        clock: Clock,
        walker: Walker | None = None,
        room_bytes: Callable[[], int] = lambda: sys.maxsize,
    ) -> None:
        walker, consumed = walker or Walker(executor.store), executor.meters.consumed
        files = walker.staging, FileMaker(walker, Clients(consumed))
        runs = RunReceiver(
            LocalFileSink(executor, *files, room_bytes, catalog.tables.get), consumed
        )
        self.region_logs = RegionLogClient(self._send)
        self.arrivals = BatchReceiver(
            lambda: catalog.tables, self._deliver, self.region_logs.receive, runs
        )
        self._catalog = catalog
        self._executor = executor
        self._streams = streams
        self._replicator = Replicator(
            carrier, self._deliver, CopyMeans(walker, Clients(consumed)), clock
        )
        self.confirmed_at = self._replicator.confirmed_at
        self.samples = self._replicator.samples
        self.families = self._replicator.families
        executor.strong_items = StrongItems(
            executor,
            lambda table: self._streams.source(table.identifier),
            self.region_logs,
            self._replicator.members.tasks,
            clock,
        )

    async def run(self) -> None:
        """Replicate until cancelled."""
        try:
            await self._replicator.run(self._streams)
        finally:
            self.arrivals.runs.stop()

    def check_able(self) -> None:
        """Do nothing, because there is no other process that could be unable."""

    def node_count(self) -> int:
        return 1

    async def is_empty(self, table: Table) -> bool:
        return holds_nothing(self._executor.store, table.identifier, 0, HASH_SPACE)

    async def progress(self) -> list[Progress]:
        return self._replicator.progress()

    async def conflicts(self, table: Table) -> list[Conflict]:
        return self._replicator.applier.conflicts(table.identifier)

    async def _send(self, table: Table, place: int, body: bytes, once: bool) -> bytes:
        try:
            return await self._replicator.members.answer(
                self._streams.source(table.identifier), body
            )
        except NotLeading:
            raise ServiceUnavailable("The table's journal does not run here now.") from None

    async def _deliver(self, table: Table, head: Head, writes: list[Write]) -> list[int]:
        if await background.load(self._executor.store, reads_of(table, writes)):
            present = self._catalog.tables.get(table.name)
            is_same = present is not None and present.identifier == table.identifier
            table, _ = batches.admitted(present if is_same else None, head)
        taken = self._replicator.applier.take(self._executor, table, head, writes)
        return list(orjson.loads(await taken))
