"""Builds an archive manager. Raises ValueError or Damaged if its record cannot be trusted."""

from __future__ import annotations

from stator_node.engine.object_store.bucket import Objects
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.removal import Claims
from stator_node.features.backups.archive.management.retained_points import RetainedPoints
from stator_node.features.backups.archive.management.timeline_maintenance import TimelineContext
from stator_node.features.backups.archive.partitions import Partitions
from stator_node.interfaces import Clock, ItemStore


def make_archive_manager(
    store: ItemStore,
    catalog: Catalog,
    partitions: Partitions,
    archive: Objects,
    clock: Clock,
    *,
    probes: bool = False,
) -> ArchiveManager:
    record = ArchiveRecord(store)
    claims = Claims(record, archive, clock)
    points = RetainedPoints(record, archive, claims)
    shared = TimelineContext(record, catalog, partitions, archive, points, claims, clock)
    return ArchiveManager(shared, probes=probes)
