"""The archive and the jobs of a cluster's supervisor."""

from __future__ import annotations

import tempfile
from functools import partial
from pathlib import Path

from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.ingestion.file_sinks import ClusterFileSink
from stator_node.engine.object_store.bucket import Store
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.storage.records import Records
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.features.backups.archive.cluster import ClusterPartitions
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.interval import KIND, Interval
from stator_node.features.backups.archive.management.store_changes import UNNAMED
from stator_node.features.backups.archive.probes import NodeProbes
from stator_node.features.backups.archive.problems import NoArchive
from stator_node.features.backups.jobs.item_sinks import ClusterSink
from stator_node.features.backups.jobs.service import BackupService
from stator_node.features.backups.jobs.task_requests import SCRATCH
from stator_node.features.backups.jobs.workers import NodeWorkers
from stator_node.features.backups.wiring.control import home_of
from stator_node.roles.control import ClusterData, ControlRole


def archive_and_service(
    role: ControlRole, data: ClusterData, objects: Store | None
) -> tuple[ArchiveManager, BackupService]:

    catalog, clock, view, calls = role.catalog, role.clock, data.view, data.partition_calls
    archive = objects.archive if objects else NoArchive()
    partitions = ClusterPartitions(view, clock)
    probes = objects is not None and data.probes_store
    manager = ArchiveManager(role.store, catalog, partitions, archive, clock, probes=probes)
    manager.health.pool_problems = partial(pool_problems, view)
    manager.shared.interval = _interval(role)
    manager.shared.is_provisional = lambda: view.links.hello.incarnation.is_provisional
    if role.settings.store is not None:
        manager.store_changes.in_use = partial(_stores, role.settings.store.fingerprint, view)
        if not data.probes_store:  # Only a supervisor apart from the nodes' directories probes.
            manager.shared.claims.home = home_of(role.settings.folder, role.settings.store)
    if objects is not None:
        tell = data.supervisor.membership.note_peers_with_store
        role.run(NodeProbes(view, catalog, archive, tell).run)
    scan = partial(ClusterRouter(view, calls, {}).execute, "Scan")
    parts = role.store, catalog, role.life, ClusterSink(calls), manager, objects, clock, scan
    scratch = role.settings.folder / SCRATCH
    if data.has_small_volume:  # A large restore must not fill the disk of the catalog.
        scratch = Path(tempfile.gettempdir()) / f"{SCRATCH}-{data.cluster_id}"
    workers, file_sink = partial(NodeWorkers, view), ClusterFileSink(calls)
    return manager, BackupService(*parts, scratch, make_workers=workers, file_sink=file_sink)


def _stores(own: str, view: ClusterView) -> set[str]:
    """Return the fingerprints of the stores in use."""
    return {own, *(each.report.object_store or UNNAMED for each in view.fresh())}


def _interval(role: ControlRole) -> Interval:
    chosen = role.settings.store.interval_seconds if role.settings.store else None
    return Interval(chosen, Records(role.store, KIND, role.life.storage_failed))
