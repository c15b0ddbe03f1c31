"""Ends a migration to encryption: purges the deleted plaintext entries from RocksDB's files.

They are in its write-ahead logs and table files, and keys are quoted by MANIFEST and the info log.
The database is opened with `forgetful`. Safe to do again. Raises StorageFailed and OSError.
"""

from __future__ import annotations

import asyncio
import os

from stator_node.engine.storage import log_holes
from stator_node.engine.storage.housekeeping import steps
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import ItemStore, StorageFailed

PAUSE_SECONDS = 0.05


async def purge(database: RocksItemStore, store: ItemStore, encrypted: EncryptedStore) -> None:
    """Rewrite or delete the files with plaintext.

    `store` is what writes to the database, below the store that encrypts.
    """
    path = database.path
    logs = {each.name for each in path.glob("*.log")}
    await _flush(database, store)
    while plain := [each for each in database.key_ranges().values() if each[0] < ENCRYPTED]:
        if encrypted.plain:
            raise StorageFailed("the database was reopened, and has plain entries again")
        for start, end in plain:
            # A file at a time, so that a process that is told to stop need not wait for all.
            if (start, end) in database.key_ranges().values():
                await steps.rewrite(database, start, min(end, ENCRYPTED))
        await _flush(database, store)
        await asyncio.sleep(PAUSE_SECONDS)
    # A replaced file stays while a cursor reads it. The present MANIFEST lists the last one.
    old = {each.name for each in (*path.glob("*.sst"), *path.glob("MANIFEST-*"))} | logs
    while old := {each for each in old - database.key_ranges().keys() if (path / each).exists()}:
        await _flush(database, store)
        await asyncio.sleep(PAUSE_SECONDS if len(old) == 1 else 10 * PAUSE_SECONDS)
    for each in (*path.glob("LOG.old.*"), *path.glob(f"*{log_holes.SET_ASIDE}")):
        each.unlink()
    os.truncate(path / "LOG", 0)


async def _flush(database: RocksItemStore, store: ItemStore) -> None:
    """Write something and flush it, so that a new log and a new MANIFEST begin."""
    store.offer([("meta", ENCRYPTED, None)], sync=False)
    await steps.flush(database)
