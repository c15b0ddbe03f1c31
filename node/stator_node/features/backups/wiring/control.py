"""What backups add to a control role, in one process and in a cluster alike."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from stator_core.features.access.authorization.required import ARCHIVED_TABLE
from stator_node.engine.object_store.bucket import Store
from stator_node.engine.object_store.settings import StoreSettings, place_of
from stator_node.engine.object_store.store import open_store
from stator_node.engine.system_partition.confirmed_objects import ConfirmedStore
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.record import Home
from stator_node.features.backups.archive.problems import WatchedStore
from stator_node.features.backups.archive.writing.pool_records import ControlRecords, RecordArchiver
from stator_node.features.backups.jobs.restore import other_regions
from stator_node.features.backups.jobs.service import BackupService
from stator_node.roles.control import ControlRole


def attach(
    role: ControlRole,
    make: Callable[[Store | None], tuple[ArchiveManager, BackupService]],
) -> tuple[ArchiveManager | None, BackupService]:
    """Return the archive, which is None without an object store, and the service."""
    settings, objects = role.settings, open_store(role.settings.store)
    objects = objects and ConfirmedStore(WatchedStore(objects, role.problems), role.leadership)
    archive, service = make(objects)
    if settings.store is not None:
        region, label = settings.regions.own if settings.regions else None, settings.label
        records = ControlRecords(role.archived, role.pool_key, settings.account, label, region)
        role.check_operation = service.restore_pools(records).check_operation
        role.with_recovery = archive.with_recovery
        is_named = not settings.store.makes_keys
        role.run(RecordArchiver(archive, records, is_asked_for=is_named).run)
    role.operations |= service.operations()
    role.before_purge.append(service.check_purge)
    role.finders[ARCHIVED_TABLE] = service.archived_tables
    role.run(archive.run)
    role.run(service.run)
    role.add_metrics(archive.families)
    if role.ask_region and (receive := service.join_regions(settings.region, role.ask_region)):
        role.listeners[other_regions.MESSAGE] = receive
    return archive if objects else None, service


def home_of(folder: Path, store: StoreSettings) -> Home:
    """Describe a directory with all of the data, and its archive, whichever links lead to them."""
    folder, place, has_archive = folder.resolve(), place_of(store.archive), False
    if place.scheme == "file":
        archive = Path(place.bucket).resolve()
        store = replace(store, archive=archive.as_uri())
        has_archive = archive.is_relative_to(folder)  # Then so has any copy, even at this path.
    directory = str(folder) if has_archive else f"{folder.stat().st_ino}:{folder}"
    return Home(directory, store.fingerprint.partition("-")[0], has_archive)
