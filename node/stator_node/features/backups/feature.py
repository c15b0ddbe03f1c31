"""What backups add to each role: storage nodes write the archive and work for control's jobs."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.features.backups.jobs.operations import OPERATIONS
from stator_node.roles.feature import Feature
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings, SupervisorSettings

if TYPE_CHECKING:
    from stator_core.model.tables.table import Table
    from stator_core.problems import PartProblem
    from stator_node.engine.ingestion.file_sinks import FileSink
    from stator_node.engine.object_store.bucket import Objects
    from stator_node.engine.operations.streams import StreamOperation
    from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
    from stator_node.features.backups.jobs.item_sinks import ItemSink
    from stator_node.features.backups.jobs.service import BackupService
    from stator_node.roles.control import ControlRole
    from stator_node.roles.storage import StorageRole


class Backups(Feature):
    operations = OPERATIONS
    service: BackupService  # of the present control role, as is the next
    archive: ArchiveManager | None  # None: there is no object store

    def node_flags(self, settings: LocalSettings) -> list[str]:
        from stator_node.engine.object_store.keyring import make_keys

        if (store := settings.store) is None:
            return []
        try:
            if store.makes_keys:  # They are told of a file, and make none.
                make_keys(store.keys)
        except OSError as error:
            raise CannotStart(f"the archive's key cannot be made: {error}") from error
        flags = {
            "archive": store.archive,
            "archive-keys": store.keys,
            "store-endpoint": store.endpoint,
            "store-region": store.region,
            "store-credentials": store.credentials,
            "store-buckets": store.buckets,
        }
        return [f"--{flag}={value}" for flag, value in flags.items() if value is not None]

    def must_preload(self, settings: LocalSettings, tables: Iterable[Table]) -> bool:
        is_named = settings.store is not None and not settings.store.makes_keys
        return is_named or any(it.archive_line or it.recovery_days or it.fill for it in tables)

    def control(self, role: ControlRole) -> None:
        role.deferred.add(partial(self._add_service, role), OPERATIONS)

    def _add_service(self, role: ControlRole) -> None:
        import tempfile

        from stator_node.engine.object_store.store import open_store
        from stator_node.engine.system_partition.confirmed_objects import ConfirmedStore
        from stator_node.features.backups.archive.problems import WatchedStore
        from stator_node.features.backups.jobs.service import BackupService
        from stator_node.features.backups.jobs.task_requests import SCRATCH
        from stator_node.roles.control import LocalData

        settings, objects = role.settings, open_store(role.settings.store)
        objects = objects and ConfirmedStore(WatchedStore(objects, role.problems), role.leadership)
        archive, sink, scan = _by_data(role, objects.archive if objects else None)
        archive.pool_problems = partial(_pool_problems, role)
        scratch = settings.folder / SCRATCH
        if isinstance(settings, SupervisorSettings) and settings.tables_by_operator:
            # A pod's volume is small, and a large restore must not fill the disk of the catalog.
            scratch = Path(tempfile.gettempdir()) / f"{SCRATCH}-{settings.cluster_id}"
        self.archive = archive if objects else None
        parts = role.store, role.catalog, role.life, sink, archive, objects, role.clock, scan
        if isinstance(role.data, LocalData):
            consumed, walker = role.data.meters.consumed, role.data.walker
            self.service = BackupService(
                *parts, scratch, consumed=consumed, walker=walker, file_sink=_file_sink(role)
            )
        else:
            view = role.data.view
            self.service = BackupService(*parts, scratch, view=view, file_sink=_file_sink(role))
        if settings.store is not None:
            self._add_pool_records(role, archive, is_named=not settings.store.makes_keys)
        role.operations |= self.service.operations()
        role.run(archive.run)
        role.run(self.service.run)
        role.add_metrics(archive.families)
        if role.ask_region and (
            receive := self.service.join_regions(settings.region, role.ask_region)
        ):
            from stator_node.features.backups.jobs.restore import other_regions

            role.listeners[other_regions.MESSAGE] = receive

    def _add_pool_records(
        self, role: ControlRole, archive: ArchiveManager, *, is_named: bool
    ) -> None:
        from stator_node.features.backups.archive.writing.pool_records import (
            ControlRecords,
            RecordArchiver,
        )

        settings, label = role.settings, "stator local"
        if isinstance(settings, SupervisorSettings):
            label = f"cluster {settings.cluster_id}"
        region = settings.regions.own if settings.regions else None
        records = ControlRecords(role.archived, role.pool_key, settings.account, label, region)
        self.service.restore_pools(records)
        role.run(RecordArchiver(archive, records, is_asked_for=is_named).run)

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.backups.archive.node_requests import ArchiveRequests
        from stator_node.features.backups.archive.problems import WatchedStore
        from stator_node.features.backups.jobs import fill_requests, task_requests
        from stator_node.features.backups.jobs.transfer import bulk_requests

        node = role.node
        node.items.register(fill_requests.kinds(node.room_bytes))
        bulk_requests.register(node)
        objects = role.objects and WatchedStore(role.objects, role.problems)
        if objects is not None:
            task_requests.register(node, objects, role.folder)
        archive = objects.archive if objects else None
        archiving = ArchiveRequests(node.host, archive, node.free_bytes, node.walker)
        node.background.append(archiving.register(node.items, node.requests))
        role.add_metrics(archiving.archivers.families)


def _pool_problems(role: ControlRole) -> list[PartProblem]:
    from stator_node.engine.cluster_client.problem_notes import of_process
    from stator_node.engine.supervisor.pool_problems import pool_problems

    return pool_problems(role.view) if role.view else of_process("local", "", role.problems)


def _file_sink(role: ControlRole) -> FileSink | None:
    from stator_core.engine.scheduling import Clients
    from stator_node.engine.ingestion.file_maker import FileMaker
    from stator_node.engine.ingestion.file_sinks import ClusterFileSink, LocalFileSink
    from stator_node.roles.control import LocalData

    if not isinstance(data := role.data, LocalData):
        return ClusterFileSink(data.partition_calls)
    if (walker := data.walker) is None:
        return None
    files = FileMaker(walker, Clients(data.meters.consumed))
    return LocalFileSink(
        data.executor, walker.staging, files, data.room_bytes, role.catalog.tables.get
    )


def _by_data(
    role: ControlRole, archive: Objects | None
) -> tuple[ArchiveManager, ItemSink, StreamOperation]:
    """What keeps the archive, what fills a table, and Scan, for where the items are."""
    from stator_node.engine.operations.items import ItemOperations
    from stator_node.features.backups.archive.wiring import (
        cluster_archive_manager,
        local_archive_manager,
    )
    from stator_node.features.backups.jobs.item_sinks import ClusterSink, LocalSink
    from stator_node.roles.control import LocalData

    data, catalog, clock = role.data, role.catalog, role.clock
    if isinstance(data, LocalData):
        local = local_archive_manager(
            catalog, data.commit, data.streams, archive, clock, data.free_bytes, data.walker
        )
        scan = ItemOperations(catalog.serving, data.executor).by_name()["Scan"]
        sink = LocalSink(data.executor, data.room_bytes, catalog.serving)
        return local, sink, lambda body, _: scan(body)
    from stator_node.engine.routing.router import ClusterRouter

    parts = role.store, catalog, data.view, data.supervisor.descriptions.describe, archive, clock
    remote = cluster_archive_manager(*parts, probes=isinstance(role.settings, SupervisorSettings))
    router = ClusterRouter(data.view, data.partition_calls, {})
    return remote, ClusterSink(data.partition_calls), partial(router.execute, "Scan")
