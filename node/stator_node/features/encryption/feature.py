"""What encryption adds to each role, once a process has opened its directory with `open`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from stator_core.services import KMS
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.records import Records
from stator_node.features.encryption import status
from stator_node.features.encryption.describing import describe_key
from stator_node.features.encryption.flags import MADE_KEY, KeySettings, keys_of
from stator_node.features.encryption.key_sources.made_keys import FirstKeys, MadeKeys
from stator_node.features.encryption.opening import Encryption, key_source, of_local
from stator_node.roles.feature import Feature
from stator_node.roles.settings import LocalSettings, ServerSettings

if TYPE_CHECKING:
    from stator_node.features.encryption.key_manager import KeyManager
    from stator_node.roles.control import ClusterData, ControlRole
    from stator_node.roles.storage import StorageRole

DESCRIBE_KEY: Final = f"{KMS}:DescribeKey"


class EncryptionAtRest(Feature):
    operations = (DESCRIBE_KEY,)

    def __init__(self) -> None:
        self.pool_facts: Callable[[], dict[str, Any]] = dict  # for the operator
        self._opened: Encryption | None = None
        self._shares_secrets = False
        self._made_key: Path | None = None  # where `stator local` makes keys, if it is to
        self.has_made_key = asyncio.Event()  # and the directory is still open without it

    def prepare(self, settings: ServerSettings) -> None:
        # Whoever overhears a table's secret can read every disk of that table, for good.
        self._shares_secrets = settings.has_private_links

    def open(self, folder: DataFolder, settings: ServerSettings) -> Encryption:
        """Open the keys of the process's directory. Raises FolderRefused, StorageFailed."""
        self._opened = Encryption(folder, key_source(keys_of(settings)))
        return self._opened

    def open_local(
        self, folder: DataFolder, settings: LocalSettings
    ) -> tuple[Encryption, LocalSettings]:
        """Open the keys for `stator local`, which makes the key files that it lacks."""
        if keys_of(settings) == KeySettings():
            self._made_key = settings.folder / MADE_KEY
        self._opened, settings = of_local(folder, settings)
        return self._opened, settings

    @property
    def _keys(self) -> KeyManager | None:
        return None if self._opened is None else self._opened.key_manager

    def node_flags(self, settings: LocalSettings) -> list[str]:
        named = asdict(keys_of(settings)).items()
        return [f"--{name.replace('_', '-')}={path}" for name, path in named if path is not None]

    def control(self, role: ControlRole) -> None:
        role.operations[DESCRIBE_KEY] = partial(describe_key, role.life)
        made = None if self._made_key is None else MadeKeys(self._made_key, role.catalog)
        if (keys := self._keys) is not None:
            self._add_table_keys(role, keys, made)
        elif made is not None:
            role.life.keys = FirstKeys(made, self.has_made_key)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        self.control(role)
        if self._keys is not None and self._shares_secrets:
            from stator_node.features.encryption.first_secrets import FirstSecrets

            data.supervisor.actions.first_secret = FirstSecrets().of

    def _add_table_keys(self, role: ControlRole, keys: KeyManager, made: MadeKeys | None) -> None:
        from stator_node.features.encryption.table_keys import AWAY, ReportedMissingKeys, TableKeys

        def nodes() -> dict[str, status.EncryptionStatus | None]:
            fresh = role.view.fresh()
            return {f"{it.pod} ({it.node_id[:8]})": status.of_node(it) for it in fresh}

        def is_whole() -> bool:
            return keys.is_whole and status.of_nodes(role.view.nodes.values()) == "ENABLED"

        def refused() -> tuple[Collection[str], Collection[str]]:
            return keys.away, keys.failing

        records = Records(role.store, AWAY, role.life.storage_failed)
        role.life.keys = table_keys = TableKeys(
            keys.source, role.catalog, records, role.clock, refused, nodes, is_whole, made
        )
        role.catalog.missing_keys = ReportedMissingKeys(keys, role.view)
        role.run(partial(table_keys.run, role.life.save))
        role.add_metrics(lambda: status.families(keys.status()))
        own = keys.status
        self.pool_facts = lambda: {"encryption": status.facts({"the supervisor": own(), **nodes()})}

    def storage(self, role: StorageRole) -> None:
        """Have replicas wait while their keys are unavailable, and have the node report that."""
        host = role.node.host
        if (keys := self._keys) is not None:
            host.keys, keys.on_changed = keys, host.keys_changed
            keys.shares_secrets = self._shares_secrets
            role.node.requests.reported[status.REPORTED] = keys.status
            role.add_metrics(lambda: status.families(keys.status()))
