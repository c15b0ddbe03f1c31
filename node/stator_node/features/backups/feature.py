"""What backups add to each role: storage nodes write the archive, and control runs the jobs."""

from __future__ import annotations

import tempfile
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.backups.operations import OPERATIONS
from stator_node.commands.settings import SupervisorSettings
from stator_node.doors import ItemStore
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.archive.keeper import Keeper
    from stator_node.backups.item_sinks import ItemSink
    from stator_node.backups.service import BackupService
    from stator_node.buckets.bucket import Objects
    from stator_node.operations.streams import StreamOperation
    from stator_node.roles.control import ControlRole
    from stator_node.roles.storage import StorageRole


class Backups(Feature):
    operations = OPERATIONS
    service: BackupService  # of the present control role, as is the next
    archive: Keeper | None  # None: there is no object store

    def outdated(self, store: ItemStore) -> Iterable[bytes]:
        """What was archived since the copy is searched for in the object store."""
        from stator_node.archive.record import ArchiveRecord

        record = ArchiveRecord(store)
        if record.owner:
            record.save_owner(record.owner, is_lost=True)
        return ()

    def control(self, role: ControlRole) -> None:
        from stator_node.backups import other_regions
        from stator_node.backups.service import SCRATCH, BackupService
        from stator_node.buckets.store import open_store

        settings, objects = role.settings, open_store(role.settings.store)
        archive, sink, scan = _by_data(role, objects.archive if objects else None)
        scratch = settings.folder / SCRATCH
        if isinstance(settings, SupervisorSettings) and settings.tables_by_operator:
            # A pod's volume is small, and a large restore must not fill the disk of the catalog.
            scratch = Path(tempfile.gettempdir()) / f"{SCRATCH}-{settings.cluster_id}"
        self.archive = archive if objects else None
        self.service = BackupService(
            role.store, role.catalog, role.life, sink, archive, objects, role.clock, scan, scratch
        )
        role.operations |= self.service.operations()
        role.run(archive.run)
        role.run(self.service.run)
        role.add_metrics(archive.families)
        if role.ask_region and (
            hear := self.service.join_regions(settings.region, role.ask_region)
        ):
            role.listeners[other_regions.MESSAGE] = hear

    def storage(self, role: StorageRole) -> None:
        from stator_node.storage_node import fill_requests
        from stator_node.storage_node.archive_requests import ArchiveRequests

        node = role.node
        node.items.dock(fill_requests.kinds(node.free_bytes))
        archiving = ArchiveRequests(node.host, role.archive, node.free_bytes)
        node.background.append(archiving.dock(node.items, node.requests))
        role.add_metrics(archiving.archivers.families)


def _by_data(
    role: ControlRole, archive: Objects | None
) -> tuple[Keeper, ItemSink, StreamOperation]:
    """What keeps the archive, what fills a table, and Scan, for where the items are."""
    from stator_node.archive.wiring import cluster_keeper, local_keeper
    from stator_node.backups.item_sinks import ClusterSink, LocalSink
    from stator_node.operations.items import ItemOperations
    from stator_node.roles.control import LocalData
    from stator_node.routing.router import ClusterRouter

    data, catalog, clock = role.data, role.catalog, role.clock
    if isinstance(data, LocalData):
        local = local_keeper(catalog, data.commit, data.streams, archive, clock, data.free_bytes)
        scan = ItemOperations(catalog.serving, data.replica).by_name()["Scan"]
        return local, LocalSink(data.replica, data.free_bytes), lambda body, _: scan(body)
    parts = role.store, catalog, data.view, data.supervisor.descriptions.describe, archive, clock
    remote = cluster_keeper(*parts, probes=isinstance(role.settings, SupervisorSettings))
    router = ClusterRouter(data.view, data.errands, {})
    return remote, ClusterSink(data.errands), partial(router.execute, "Scan")
