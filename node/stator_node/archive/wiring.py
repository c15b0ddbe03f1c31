"""Builds an archive manager. Raises ValueError or Damaged if its record cannot be trusted."""

from __future__ import annotations

import sys
from collections.abc import Awaitable, Callable

from stator_core.tables.table import Table
from stator_node.archive.archivers import Archivers
from stator_node.archive.keeper import Keeper
from stator_node.archive.line_work import Shared
from stator_node.archive.local import Cursors, LocalPartitions
from stator_node.archive.pins import Pins
from stator_node.archive.record import ArchiveRecord
from stator_node.archive.remote import RemotePartitions
from stator_node.archive.removal import Claims
from stator_node.archive.troubles import NoArchive
from stator_node.buckets.bucket import Objects
from stator_node.cluster.errand import Errands
from stator_node.cluster.view import ClusterView
from stator_node.commit.group_commit import GroupCommit
from stator_node.doors import Clock, ItemStore
from stator_node.tables.catalog import Catalog


def local_keeper(
    catalog: Catalog,
    commit: GroupCommit,
    cursors: Cursors,
    archive: Objects | None,
    clock: Clock,
    free_bytes: Callable[[], int] = lambda: sys.maxsize,
) -> Keeper:
    archive = archive or NoArchive()
    record, archivers = ArchiveRecord(commit.store), Archivers(archive, clock, free_bytes)
    partitions = LocalPartitions(catalog, commit, cursors, archivers, clock)
    claims = Claims(record, archive, clock)
    points = Pins(record, archive, claims)
    shared = Shared(record, catalog, partitions, archive, points, claims, clock)
    return Keeper(shared, probes=False)


def cluster_keeper(
    store: ItemStore,
    catalog: Catalog,
    view: ClusterView,
    describe: Callable[[Table], Awaitable[bool]],
    archive: Objects | None,
    clock: Clock,
    *,
    probes: bool = True,
) -> Keeper:
    record, objects = ArchiveRecord(store), archive or NoArchive()
    partitions = RemotePartitions(Errands(view, clock, lambda: 0.5), describe)
    claims = Claims(record, objects, clock)
    points = Pins(record, objects, claims)
    shared = Shared(record, catalog, partitions, objects, points, claims, clock)
    return Keeper(shared, probes=probes and archive is not None)
