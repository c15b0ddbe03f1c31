"""Opens an encrypted data directory: its data keys, its store, and the key manager's tasks.

A directory becomes one in this order, and may stop anywhere: its own key set is stored, FORMAT says
so, entries are encrypted, the plain ones are purged, and `keys/whole` is written.
"""

from __future__ import annotations

import asyncio
import logging
import time

from stator_node import periodic
from stator_node.engine.storage.control_store import ControlStore
from stator_node.engine.storage.folder import DataFolder, Folder, FolderRefused
from stator_node.engine.storage.queued_store import QueuedStore
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption.data_keys import FOLDER_KEY_SET
from stator_node.features.encryption.handed_keys import HandedKeys
from stator_node.features.encryption.key_files import FolderKeyFiles
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.features.encryption.key_manager import KeyManager
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.key_sources.key_source import KeyFailing, KeyRefused, KeySource
from stator_node.features.encryption.purge import purge
from stator_node.features.encryption.store import EncryptedStore

logger = logging.getLogger(__name__)

START_SECONDS = 15.0  # A start waits this long for a KMS that fails.
RETRY_SECONDS = 0.25


def checked_key_files(folder: Folder) -> FolderKeyFiles:
    """Raises FolderRefused if a key file is damaged, or the directory's own is gone."""
    key_files = FolderKeyFiles(folder.path)
    if folder.is_encrypted and FOLDER_KEY_SET not in key_files.read():
        raise FolderRefused(
            f"{folder.path} is encrypted, but keys/{FOLDER_KEY_SET} is gone; restore it from a copy"
        )
    return key_files


def open_key_sets(folder: Folder, source: KeySource) -> DataKeySets:
    """Open a directory's key sets, waiting a while for a KMS that fails.

    It writes only to a directory that is not encrypted yet. Raises FolderRefused, StorageFailed.
    """
    key_files = checked_key_files(folder)
    deadline, said = time.monotonic() + START_SECONDS, ""
    while True:
        try:
            return DataKeySets(key_files, source)
        except KeyRefused as error:
            if not isinstance(error, KeyFailing) or time.monotonic() >= deadline:
                text = f"{folder.path} cannot be opened with this key: {error}"
                raise FolderRefused(text) from None
            if str(error) != said:
                said = str(error)
                logger.warning("the start waits for the default key: %s", error)
            time.sleep(RETRY_SECONDS)


class EncryptedFolder:
    def __init__(self, folder: DataFolder, source: KeySource) -> None:
        """Open the keys, and mark the directory as encrypted.

        Raises FolderRefused, StorageFailed.
        """
        self._source = source
        self._key_files = FolderKeyFiles(folder.path)
        self._key_sets = open_key_sets(folder, source)
        try:
            folder.mark_encrypted()
            self._key_files.sweep()
        except OSError as error:
            raise FolderRefused(f"cannot use {folder.path}: {error}") from error
        if not folder.database_path.exists():
            self._key_files.note_whole()
        self.is_whole = self._key_files.is_whole

    def for_worker(self) -> HandedKeys:
        key_sets = self._key_sets
        secrets = {number: each.secret for number, each in key_sets.open.items()}
        return HandedKeys(secrets, dict(key_sets.key_records), dict(key_sets.refused))

    def serve(self, below: RocksItemStore | QueuedStore) -> tuple[EncryptedStore, KeyManager]:
        """Return the encrypting store, and a key manager that works until the store is closed.

        Raises StorageFailed.
        """
        try:
            store = EncryptedStore(
                below, self._key_sets, syncs_moves=isinstance(below, ControlStore)
            )
        except BaseException:
            below.close()
            raise
        key_manager = KeyManager(store, self._source, is_whole=self.is_whole and not store.plain)

        def is_behind() -> bool:
            return isinstance(below, QueuedStore) and below.is_queueing

        async def sync() -> bool:
            if not isinstance(below, QueuedStore):
                below.write([("meta", ENCRYPTED, None)], sync=True)
            elif is_behind():
                return False
            else:
                await asyncio.to_thread(below.sync_written)
            return not is_behind()

        async def finish() -> None:
            await purge(below.database if isinstance(below, QueuedStore) else below, below, store)
            await asyncio.to_thread(self._key_files.note_whole)

        tasks = [
            periodic.start(key_manager.maintain_keys, sync),
            periodic.start(key_manager.encrypt_existing, finish, is_behind),
        ]

        def stop() -> None:
            for task in tasks:
                task.cancel()

        store.on_close = stop
        return store, key_manager
