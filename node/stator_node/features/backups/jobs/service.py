"""The backup operations by name, and their background work.

Runs where the catalog is: gateways send these operations to the supervisor.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path

import orjson

from stator_core.engine.scheduling import Clients
from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_node.engine.cluster.view import ClusterView
from stator_node.engine.commit.storage_errors import for_client
from stator_node.engine.ingestion.file_sinks import FileSink
from stator_node.engine.object_store.bucket import Store, StoreFailed
from stator_node.engine.operations.streams import StreamOperation
from stator_node.engine.storage.range_walks import Walker
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.backups.archive.interface import ArchiveInterface
from stator_node.features.backups.archive.pool_records import ControlRecords
from stator_node.features.backups.jobs import no_archive
from stator_node.features.backups.jobs.bulk_puts import BulkPuts
from stator_node.features.backups.jobs.context import BackupContext, Members, Operation
from stator_node.features.backups.jobs.exports import Exports
from stator_node.features.backups.jobs.imports import Imports
from stator_node.features.backups.jobs.item_sinks import ItemSink
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.backups.jobs.operations import OPERATIONS
from stator_node.features.backups.jobs.other_regions import RemoteSources, SharedArchive
from stator_node.features.backups.jobs.pool_restores import PoolRestores
from stator_node.features.backups.jobs.rehearsals import Rehearsals
from stator_node.features.backups.jobs.restores import Restores
from stator_node.features.backups.jobs.stator_operations import StatorOperations
from stator_node.features.backups.jobs.table_backups import TableBackups
from stator_node.features.backups.jobs.table_loader import TableLoader
from stator_node.features.backups.jobs.task_requests import WORKS, reader_of
from stator_node.features.backups.jobs.tasks import TaskContext, TaskRunner
from stator_node.features.backups.jobs.workers import Workers
from stator_node.interfaces import (
    AskRegion,
    Caller,
    Clock,
    ItemStore,
    RegionListener,
    StorageFailed,
)
from stator_node.pending import Pending, Tasks

logger = logging.getLogger(__name__)

ROUND_SECONDS = 10.0


class BackupService:
    def __init__(
        self,
        records: ItemStore,
        catalog: Catalog,
        lifecycle: TableLifecycle,
        sink: ItemSink,
        archive_manager: ArchiveInterface | None,
        store: Store | None,
        clock: Clock,
        scan: StreamOperation,
        scratch: Path | None = None,
        *,
        view: ClusterView | None = None,
        consumed: Callable[[], float] = float,
        walker: Walker | None = None,
        file_sink: FileSink | None = None,
    ) -> None:
        """Before `TableLifecycle.resume`. `records` holds the catalog. `store` None: no archive.

        `view` has the storage nodes that take tasks. Tasks that run here give way to the clients
        whose units `consumed` counts.
        """
        self._lifecycle = lifecycle
        self._scan = scan
        self._requests = Tasks()
        self.jobs = Jobs(records, clock, lifecycle.storage_failed)
        self._restoring: tuple[BackupContext, Restores] | None = None
        self._chores: list[Callable[[], Awaitable[None]]] = []
        self._operations: dict[str, Operation] = {
            name: partial(no_archive.answer, catalog, name) for name in OPERATIONS
        }
        if archive_manager is not None and store is not None:
            reader = reader_of(store, scratch, records)
            clients, walker = Clients(consumed), walker or Walker(records)
            context = TaskContext(store, reader, sink, walker, clients, clients, file_sink)
            own = TaskRunner(context, WORKS)
            workers = Workers(own, view)
            working = self.jobs, TableLoader(catalog, lifecycle, sink, workers), workers
            parts = catalog, lifecycle, archive_manager, store, reader, *working, clock
            self._register(BackupContext(*parts), sink)

    def _register(self, context: BackupContext, sink: ItemSink) -> None:
        backups = TableBackups(context)
        restores = Restores(context, backups)
        self._restoring = context, restores
        context.life.before_deletion = backups.before_deletion
        self._operations |= backups.operations() | restores.operations()
        self._operations |= StatorOperations(context, backups, restores).operations()
        exports = Exports(context)
        self._operations |= exports.operations() | Imports(context).operations()
        bulk_puts = BulkPuts(context, sink)
        self._operations |= bulk_puts.operations()
        self._chores += (context.jobs.end_overdue, backups.end_overdue)
        self._chores += (backups.expire, restores.release_ended, exports.release_orphans)
        rehearsals = Rehearsals(context, restores, self._scan)
        self._operations |= rehearsals.operations()
        self._chores.append(rehearsals.clear_away)
        self._chores.append(partial(context.filling.clear_orphans, context.jobs))
        self._chores.append(bulk_puts.release_ended)

    def restore_pools(self, records: ControlRecords) -> None:
        """Answer StatorRestoreAll, if there is an archive. Call it before `run`."""
        if self._restoring is not None:
            self._operations |= PoolRestores(*self._restoring, records).operations()

    def join_regions(self, region: str, ask: AskRegion) -> RegionListener | None:
        """Restore from other Regions. Returns what answers theirs, if there is an archive."""
        if self._restoring is None:
            return None
        context, restores = self._restoring
        restores.remote, shared = RemoteSources(region, ask), SharedArchive(context)
        self._chores.append(shared.release_unused)

        async def receive(sender: str, asked: Members) -> Members:
            try:
                return await shared.receive(sender, asked)
            except StoreFailed as error:
                raise ServiceUnavailable(f"The archive cannot be read: {error}") from None

        return receive

    def operations(self) -> dict[str, StreamOperation]:
        return {name: partial(self._start, name) for name in self._operations}

    async def run(self) -> None:
        """Take up the jobs that were interrupted. Cancelling this ends all work."""
        if not self._chores:
            return
        self.jobs.resume()
        try:
            while True:
                try:
                    self.jobs.forget_old()
                    for chore in self._chores:
                        await chore()
                except StorageFailed as error:
                    self._lifecycle.storage_failed(error)
                except Exception:
                    logger.exception("clearing up after jobs has met a bug")
                await asyncio.sleep(ROUND_SECONDS)
        finally:
            self.jobs.stop()
            self._requests.cancel()

    def _start(self, name: str, body: Members, caller: Caller) -> Pending[bytes]:
        return self._requests.start(self._answer(name, body, caller))

    async def _answer(self, name: str, body: Members, caller: Caller) -> bytes:
        try:
            return orjson.dumps(await self._operations[name](body, caller))
        except DynamoDBError:
            raise
        except StorageFailed as error:
            self._lifecycle.storage_failed(error)
            raise for_client(error, ()) from None
        except StoreFailed as error:
            raise ServiceUnavailable(f"The archive cannot be read: {error}") from None
        except Exception:
            logger.exception("%s has met a bug", name)
            raise InternalServerError("Internal server error") from None
