"""Builds an archive manager. Raises ValueError or Damaged if its record cannot be trusted."""

from __future__ import annotations

import sys
from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING

from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.object_store.bucket import Objects
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive.local import LocalPartitions, save
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.removal import Claims
from stator_node.features.backups.archive.management.retained_points import RetainedPoints
from stator_node.features.backups.archive.management.timeline_maintenance import TimelineContext
from stator_node.features.backups.archive.problems import NoArchive
from stator_node.features.backups.archive.writing.archivers import Archivers
from stator_node.features.backups.archive.writing.slices import Slices
from stator_node.interfaces import Clock, ItemStore

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView


def local_archive_manager(
    catalog: Catalog,
    commit: GroupCommit,
    streams: LocalStreams,
    archive: Objects | None,
    clock: Clock,
    free_bytes: Callable[[], int] = lambda: sys.maxsize,
    walker: Walker | None = None,
) -> ArchiveManager:
    archive = archive or NoArchive()
    record = ArchiveRecord(commit.store)
    archivers = Archivers(archive, commit.store, partial(save, commit), clock, free_bytes)
    slices = Slices(walker or Walker(commit.store))
    partitions = LocalPartitions(catalog, commit, streams, archivers, clock, slices)
    claims = Claims(record, archive, clock)
    points = RetainedPoints(record, archive, claims)
    shared = TimelineContext(record, catalog, partitions, archive, points, claims, clock)
    return ArchiveManager(shared, probes=False)


def cluster_archive_manager(
    store: ItemStore,
    catalog: Catalog,
    view: ClusterView,
    describe: Callable[[Table], Awaitable[bool]],
    archive: Objects | None,
    clock: Clock,
    *,
    probes: bool = True,
) -> ArchiveManager:
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.features.backups.archive.remote import RemotePartitions

    record, objects = ArchiveRecord(store), archive or NoArchive()
    partitions = RemotePartitions(PartitionCalls(view, clock, lambda: 0.5), describe)
    claims = Claims(record, objects, clock)
    points = RetainedPoints(record, objects, claims)
    shared = TimelineContext(record, catalog, partitions, objects, points, claims, clock)
    return ArchiveManager(shared, probes=probes and archive is not None)
