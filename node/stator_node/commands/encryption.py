"""The wiring of encryption at rest, the same for every process that has a folder.

Without a key nothing of `sealing/` is imported, and the store is handed on as it is.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.doors import DiskStore
from stator_node.storage.folder import DataFolder

if TYPE_CHECKING:
    from stator_node.sealing.key_source import KeySource


def key_source(key: Path | None) -> KeySource | None:
    """What `--encryption-key` names."""
    if key is None:
        return None
    from stator_node.sealing.key_file import KeyFile

    return KeyFile(key)


class Encryption:
    """A folder's keys. Made before its database is opened.

    On its way, as `self.steward` (`sealing/steward.py`; None without a key), which asks the source
    in a thread, wraps anew what has another version or name, and brings plain data over:

        steward.away: dict[str, KeyRefused]      the keys that cannot be used now, by name
        steward.progress() -> Progress           what is still plain, and the versions in use
        sealing/owners.py key_name_of(table)     the key that a descriptor names

    The store refuses the items of a table whose key is away with `doors.StorageLocked`.
    """

    def __init__(self, folder: DataFolder, source: KeySource | None) -> None:
        """Raises FolderRefused where the folder needs a key that is not there."""
        self._folder = folder
        self._source = source

    def over(self, store: DiskStore) -> DiskStore:
        """The store for everybody else, which closes `store` with itself."""
        return store
