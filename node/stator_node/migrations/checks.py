"""Finds whatever would refuse a directory's migration, or its opening afterwards.

Invariant: nothing here writes to the directory or takes its lock.
"""

from __future__ import annotations

import contextlib
import os
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.records import SYSTEM_PARTITION, Section
from stator_core.model.formats import item_format
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.log_format import LogDamaged
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.local.streams import read_feeds
from stator_node.engine.storage import log_files, log_holes, node_identity
from stator_node.engine.storage.folder import (
    DATABASE,
    Folder,
    FolderRefused,
    read_format,
    without_checksum,
)
from stator_node.engine.storage.linked_database import WRITTEN_AT_OPENING, readable
from stator_node.engine.storage.log_store import read_replica, stored_partitions
from stator_node.engine.storage.losses import lost_writes
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.storage.rocksdb import REOPEN_BYTES_FREE_MIN, RocksItemStore
from stator_node.engine.tables.catalog import FIRST_IDENTIFIER, Catalog
from stator_node.features.encryption.encrypted_folder import open_key_sets
from stator_node.features.encryption.flags import KeySettings
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.opening import key_source
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import ItemStore, StorageDamaged, StorageFailed
from stator_node.migrations import formats, unfinished_recoveries


def check_cluster(paths: Sequence[Path], cluster_id: str | None) -> None:
    """Refuse the volume of another cluster, which may still need it. Raises FolderRefused."""
    for path in paths:
        if (file := path / node_identity.FILE_NAME).exists():
            try:
                found = without_checksum(file)["cluster_id"]
            except OSError as error:
                raise FolderRefused(f"cannot use {file}: {error}") from error
            cluster_id = cluster_id or found
            if found != cluster_id:
                raise FolderRefused(
                    f"{path} is of cluster {found}, and this is cluster {cluster_id}: it is not "
                    "migrated; give the process another directory, or this one its own cluster"
                )


def check(path: Path, keys: KeySettings) -> None:
    """Raise FolderRefused with the reason and the step that ends it."""
    folder = formats.unlocked(path)
    with _refusing(path):
        _check_room(folder)
        _check_database(folder, _key_sets(folder, keys))


def check_control_store(control: Path, nodes: Sequence[Path], keys: KeySettings) -> None:
    """Refuse the nodes of 0.1 unless `control` has their tables. Raises FolderRefused.

    Only 0.2.0 to 0.5.0 rebuild a catalog from the nodes, and those open no migrated directory.
    """
    newest = 0
    for path in filter(_has_database, nodes):
        if read_format(path)["format"] not in formats.VERSIONS_OF_0_1:
            return
        with _reading(path, keys) as store:
            for partition_id in stored_partitions(store):
                if partition_id == SYSTEM_PARTITION:
                    return
                if (replica := read_replica(store, partition_id)) and replica.state:
                    newest = max(newest, *identifiers_of(replica.state.table))
    next_identifier = FIRST_IDENTIFIER
    if newest and _has_database(control):
        with _reading(control, keys) as store:
            next_identifier = Catalog(store).next_identifier
    if newest >= next_identifier:
        raise FolderRefused(
            f"{control} is missing or an old copy: it lacks tables that the nodes hold, and nothing"
            " is migrated. Put the newest back, or run 0.5.0 once without it, which rebuilds it"
        )


def check_pool_key(file: Path | None, nodes: Sequence[Path], keys: KeySettings) -> None:
    """Refuse a file that is not understood, or opens no node's account. Raises FolderRefused."""
    try:
        pool_key = PoolKey(file)
    except PoolKeyRefused as error:
        raise FolderRefused(str(error)) from None
    refusal = None
    for path in filter(_has_database, nodes):
        with _reading(path, keys) as store:
            account = list(store.cursor("items", *records.bounds(Section.ACCOUNT)))
            try:
                for key, stored in account:
                    pool_key.open(records.name_of(key), item_format.payload_of(key, stored))
            except PoolKeyRefused as error:
                refusal = str(error)  # This node may only have missed a change of the key.
                continue
        if account:
            return
    if refusal is not None:
        raise FolderRefused(refusal)


def check_writable(path: Path) -> None:
    """Raises FolderRefused."""
    for each in (path, path / DATABASE):
        if each.exists() and not os.access(each, os.W_OK):
            raise FolderRefused(
                f"{each} is read-only, so it cannot be migrated: let this user write to it"
            )


@contextlib.contextmanager
def _refusing(path: Path) -> Iterator[None]:
    """Turn a failure to read a directory into FolderRefused."""
    try:
        yield
    except (StorageFailed, Damaged, LogDamaged, ValueError) as error:
        raise FolderRefused(
            f"{path} cannot be migrated, and is unchanged: {error}. Run `stator verify {path}` to "
            "see what is damaged. Move the directory of a cluster's node away, and it is rebuilt"
        ) from error
    except OSError as error:
        raise FolderRefused(f"{path} cannot be migrated, and is unchanged: {error}") from error


def _has_database(path: Path) -> bool:
    """It has none if its first start ended before it had made one."""
    return (path / "FORMAT").exists() and (path / DATABASE / "CURRENT").exists()


def _check_room(folder: Folder) -> None:
    # Opening the database writes what its logs hold into table files.
    logs = folder.database_path.glob("*.log")
    needed = REOPEN_BYTES_FREE_MIN + sum(log.stat().st_size for log in logs)
    if (free := shutil.disk_usage(folder.path).free) < needed:
        raise FolderRefused(
            f"{folder.path} needs {needed >> 20} MiB of room to be migrated, and has {free >> 20}: "
            "make room on its volume, or enlarge that"
        )


def _key_sets(folder: Folder, keys: KeySettings) -> DataKeySets | None:
    if not folder.is_encrypted:
        return None
    if (source := key_source(keys)) is None:
        raise FolderRefused(f"{folder.path} is encrypted: name its key with --encryption-key")
    return open_key_sets(folder, source)


def _check_database(folder: Folder, key_sets: DataKeySets | None) -> None:
    if damages := log_files.damages(folder.database_path):
        raise StorageDamaged("; ".join(damages))
    behind_hole = log_holes.behind_hole(folder.database_path)
    lost_writes.check(folder.database_path, behind_hole)
    if not _has_database(folder.path):
        return
    with _read_only(folder.database_path, behind_hole, key_sets) as store:
        Catalog(store)
        list(read_feeds(store))
        if obstacle := unfinished_recoveries.obstacle(store):
            raise FolderRefused(f"{folder.path} cannot be migrated yet: {obstacle}")


@contextlib.contextmanager
def _reading(path: Path, keys: KeySettings) -> Iterator[ItemStore]:
    folder = formats.unlocked(path)
    with _refusing(path):
        behind_hole = log_holes.behind_hole(folder.database_path)
        with _read_only(folder.database_path, behind_hole, _key_sets(folder, keys)) as store:
            yield store


@contextlib.contextmanager
def _read_only(
    database: Path, behind_hole: Sequence[Path], key_sets: DataKeySets | None
) -> Iterator[ItemStore]:
    with (
        readable(database, without=[*behind_hole, database / WRITTEN_AT_OPENING]) as links,
        contextlib.closing(RocksItemStore(links, create=False, read_only=True)) as store,
    ):
        yield store if key_sets is None else EncryptedStore(store, key_sets)
