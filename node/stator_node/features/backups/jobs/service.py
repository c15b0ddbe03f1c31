"""The backup operations by name, and their background work.

Runs where the catalog is: gateways send these operations to the supervisor.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import orjson

from stator_core.engine.scheduling import Clients
from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS
from stator_core.json_types import Members
from stator_core.model.tables.table import Table
from stator_node.engine.commit.storage_errors import for_client
from stator_node.engine.ingestion.file_sinks import FileSink
from stator_node.engine.object_store.bucket import Store, StoreFailed
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.backups.archive.writing.pool_records import ControlRecords
from stator_node.features.backups.jobs import no_archive
from stator_node.features.backups.jobs.billed_amounts import billed_amounts
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.item_sinks import ItemSink
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.backups.jobs.last_backups import LastBackups
from stator_node.features.backups.jobs.operations import OPERATIONS
from stator_node.features.backups.jobs.restore.archived_access import ArchivedAccess
from stator_node.features.backups.jobs.restore.other_regions import RemoteSources, SharedArchive
from stator_node.features.backups.jobs.restore.pool_restores import PoolRestores
from stator_node.features.backups.jobs.restore.pool_sources import PoolSources
from stator_node.features.backups.jobs.restore.rehearsals import Rehearsals
from stator_node.features.backups.jobs.restore.restore_gate import RestoreGate
from stator_node.features.backups.jobs.restore.restores import Restores
from stator_node.features.backups.jobs.stator_operations import StatorOperations
from stator_node.features.backups.jobs.table_backups import TableBackups
from stator_node.features.backups.jobs.table_loader import TableLoader
from stator_node.features.backups.jobs.task_requests import WORKS, NoStore, reader_of
from stator_node.features.backups.jobs.tasks import TaskContext, TaskRunner
from stator_node.features.backups.jobs.transfer.bulk_puts import BulkPuts
from stator_node.features.backups.jobs.transfer.exports import Exports
from stator_node.features.backups.jobs.transfer.imports import Imports
from stator_node.features.backups.jobs.workers import Workers
from stator_node.interfaces import (
    ApiOperation,
    AskRegion,
    Caller,
    Clock,
    ItemStore,
    RegionListener,
    StorageFailed,
)
from stator_node.pending import Pending, Tasks

if TYPE_CHECKING:
    from stator_node.features.backups.archive.management.archive_manager import ArchiveManager

logger = logging.getLogger(__name__)

FIND_LAST_BACKUPS = "ListBackups", "StatorListArchive", "StatorRestore"
ROUND_SECONDS = 10.0


class BackupService:
    def __init__(
        self,
        records: ItemStore,
        catalog: Catalog,
        lifecycle: TableLifecycle,
        sink: ItemSink,
        archive_manager: ArchiveManager | None,
        store: Store | None,
        clock: Clock,
        scan: ApiOperation,
        scratch: Path | None = None,
        reserve_bytes: Callable[[], int] = int,
        *,
        make_workers: Callable[[TaskRunner], Workers] = Workers,
        consumed: Callable[[], float] = float,
        walker: Walker | None = None,
        file_sink: FileSink | None = None,
    ) -> None:
        """Set up the operations. Call this before `TableLifecycle.resume`.

        Without `store` there is no archive. `records` holds the catalog. Tasks that run here give
        way to the clients whose units `consumed` counts.
        """
        self._lifecycle = lifecycle
        self._scan = scan
        self._requests = Tasks()
        self.jobs = Jobs(records, clock, lifecycle.storage_failed)
        self._context: BackupContext | None = None
        self._chores: list[Callable[[], Awaitable[None]]] = []
        self._operations: dict[str, Operation] = {
            name: partial(no_archive.answer, catalog, name) for name in OPERATIONS
        }
        cache = archive_manager.shared.retained_points.segment_cache if archive_manager else None
        objects = store or NoStore()
        reader = reader_of(objects, scratch, records, reserve_bytes, cache)
        clients, walker = Clients(consumed), walker or Walker(records)
        context = TaskContext(objects, reader, sink, walker, clients, clients, file_sink)
        self.tasks = TaskRunner(context, WORKS)
        workers = make_workers(self.tasks)
        self.loader = TableLoader(catalog, lifecycle, sink, workers, self.jobs)
        if archive_manager is not None and store is not None:
            working = self.jobs, self.loader, workers
            parts = catalog, lifecycle, archive_manager, store, reader, *working, clock
            self._context = BackupContext(*parts)
            self._add_jobs(self._context, sink)

    def _add_jobs(self, context: BackupContext, sink: ItemSink) -> None:
        """Add the operations and the periodic cleanups that need an archive."""
        self._backups = backups = TableBackups(context)
        self._last_backups = LastBackups(context, backups)
        self._lifecycle.before_deletion.append(self._last_backups.before_deletion)
        self._restores = restores = Restores(context, backups)
        self._access = ArchivedAccess(context)
        exports, bulk_puts = Exports(context), BulkPuts(context, sink)
        rehearsals = Rehearsals(context, restores, self._scan)
        own = StatorOperations(context, backups, restores)
        for each in (backups, restores, own, exports, Imports(context), bulk_puts, rehearsals):
            self._operations |= each.operations()
        self._chores += (self.jobs.end_overdue, backups.end_overdue, backups.expire)
        self._chores.append(self._last_backups.round)
        self._chores += (restores.release_ended, exports.release_orphans, rehearsals.clear_away)
        self._chores += (context.loader.clear_orphans, bulk_puts.release_ended)

    def restore_pools(self, records: ControlRecords) -> RestoreGate:
        """Answer StatorRestoreAll. It needs an archive. Call it before `run`."""
        assert self._context is not None
        restores = PoolRestores(self._context, self._restores, records)
        self._operations |= restores.operations()
        return restores.gate

    def archived_pools(self) -> PoolSources | None:
        """Return what reads other pools' records, if there is an archive."""
        return PoolSources(self._context) if self._context else None

    def join_regions(self, region: str, ask: AskRegion) -> RegionListener | None:
        """Restore from other Regions. Returns what answers theirs, if there is an archive."""
        if (context := self._context) is None:
            return None
        self._restores.remote, shared = RemoteSources(region, ask), SharedArchive(context)
        self._chores.append(shared.release_unused)

        async def receive(sender: str, asked: Members) -> Members:
            try:
                return await shared.receive(sender, asked)
            except StoreFailed as error:
                raise ServiceUnavailable(f"The archive cannot be read: {error}") from None

        return receive

    def operations(self) -> dict[str, ApiOperation]:
        return {name: partial(self._start, name) for name in self._operations}

    async def archived_tables(self, source: str) -> list[Resource]:
        """Answer the lookup `ARCHIVED_TABLE`. Raises DynamoDBError."""
        return await self._access.resources(source) if self._context else []

    async def check_purge(self, deleted: Table) -> None:
        """See `LastBackups.check_purge`."""
        if self._context is not None:
            await self._last_backups.check_purge(deleted)

    def interval_seconds(self) -> float:
        context = self._context
        return context.archive_manager.shared.interval.seconds if context else INTERVAL_SECONDS

    def billed_amounts(self, since: float) -> Mapping[str, Mapping[str, int]]:
        return billed_amounts(self._backups.all() if self._context else (), self.jobs, since)

    async def run(self) -> None:
        """Take up the jobs that were interrupted. Cancelling this ends all work."""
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
            if self._context is not None:
                self._last_backups.stop()
            self._requests.cancel()

    def _start(self, name: str, body: Members, caller: Caller) -> Pending[bytes]:
        return self._requests.start(self._answer(name, body, caller))

    async def _answer(self, name: str, body: Members, caller: Caller) -> bytes:
        if self._context is not None and name in FIND_LAST_BACKUPS:
            await self._last_backups.settle()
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
