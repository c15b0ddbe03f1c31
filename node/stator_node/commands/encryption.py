"""The wiring of encryption at rest, the same for every process that has a folder.

Without a key nothing of `sealing/` is imported, and the store is handed on as it is.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.doors import DiskStore
from stator_node.storage.folder import DataFolder, FolderRefused

if TYPE_CHECKING:
    from stator_node.partitions.host import PartitionHost
    from stator_node.sealing.folder import SealedFolder
    from stator_node.sealing.key_source import KeySource
    from stator_node.sealing.steward import Steward
    from stator_node.storage.queued_store import QueuedStore
    from stator_node.storage.rocksdb import RocksItemStore


def key_source(key: Path | None) -> KeySource | None:
    """What `--encryption-key` names."""
    if key is None:
        return None
    from stator_node.sealing.key_file import KeyFile

    return KeyFile(key)


class Encryption:
    """A folder's keys. Made before its database is opened, which is `forgetful` if this is."""

    def __init__(self, folder: DataFolder, source: KeySource | None) -> None:
        """Raises FolderRefused, and then has touched nothing; and StorageFailed."""
        self._sealing: SealedFolder | None = None
        self.steward: Steward | None = None  # once there is a store, and if there is a key
        if source is not None:
            from stator_node.sealing.folder import SealedFolder

            self._sealing = SealedFolder(folder, source)
        elif folder.is_encrypted:
            raise FolderRefused(f"{folder.path} is encrypted: name its key with --encryption-key")
        self.forgetful = self._sealing is not None and not self._sealing.is_whole

    def over(self, store: RocksItemStore | QueuedStore) -> DiskStore:
        """The store for everybody else, which closes `store` with itself. Raises StorageFailed."""
        if self._sealing is None:
            return store
        sealed, self.steward = self._sealing.serve(store)
        return sealed

    def mind(self, host: PartitionHost) -> None:
        """Have the replicas of a node wait while their keys are away; before they start."""
        if self.steward is not None:
            host.keys, self.steward.on_changed = self.steward, host.keys_changed
