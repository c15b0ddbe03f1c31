"""What backups add to each role: storage nodes write the archive and work for control's jobs."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING

from stator_node.engine.object_store.keyring import make_keys
from stator_node.features.backups.jobs.operations import OPERATIONS
from stator_node.roles.feature import Feature
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings

if TYPE_CHECKING:
    from stator_core.model.tables.table import Table
    from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
    from stator_node.features.backups.jobs.service import BackupService
    from stator_node.features.backups.jobs.tasks import TaskRunner
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.storage import StorageRole


class Backups(Feature):
    operations = OPERATIONS
    service: BackupService  # This and the archive belong to the present control role.
    archive: ArchiveManager | None  # None: there is no object store
    tasks: TaskRunner  # of the storage role

    def node_flags(self, settings: LocalSettings) -> list[str]:
        if (store := settings.store) is None:
            return []
        try:
            # The storage processes are given the key's file, and do not make it.
            if store.makes_keys:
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
        return is_named or any(it.archive_timeline or it.recovery_days or it.fill for it in tables)

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        def attach() -> None:
            from stator_node.features.backups.wiring import control, local

            make = partial(local.archive_and_service, role, data)
            self.archive, self.service = control.attach(role, make)

        role.deferred.add(attach, OPERATIONS)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        from stator_node.features.backups.wiring import cluster, control

        make = partial(cluster.archive_and_service, role, data)
        self.archive, self.service = control.attach(role, make)

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.backups.wiring import storage

        self.tasks = storage.attach(role)
