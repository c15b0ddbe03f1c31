"""The file beside a database that says how far its writes were synced. Version 1.

    FOLDER/rocksdb.synced   version u8 | sequence number u64 | database id, 36 bytes | CRC-32 u32

A log that was cut short looks like one that ends there, so the proof must lie elsewhere. The mark
is overwritten after each sync, and is not synced itself: it survives the end of a process, and a
power cut leaves an older one. Invariant: it never names a write that is not durable.
It is empty until the database has been made.
"""

from __future__ import annotations

import os
import weakref
import zlib
from pathlib import Path
from struct import Struct
from typing import Final, NamedTuple

from stator_node.engine.object_store.atomic_files import flush_drive
from stator_node.interfaces import StorageDamaged, StorageFailed

VERSION: Final = 1
SUFFIX: Final = ".synced"
_BODY: Final = Struct("<BQ36s")


class Synced(NamedTuple):
    sequence: int
    database_id: bytes


def path_of(database: Path) -> Path:
    return database.with_name(database.name + SUFFIX)


def read(database: Path) -> Synced | None:
    """Return the database's mark, or None if it has none yet. Raises StorageDamaged, OSError."""
    path = path_of(database)
    content = path.read_bytes() if path.exists() else b""
    if not any(content):  # A power cut may leave zeros of the first mark.
        return None
    if content != _with_checksum(content[: _BODY.size]) or content[0] != VERSION:
        raise StorageDamaged(f"file {path.name}: it is damaged. It holds no data, so delete it")
    _, sequence, database_id = _BODY.unpack_from(content)
    return Synced(sequence, database_id.rstrip(b"\0"))


class SyncMark:
    """Ends the syncs of one opening of a database. Any thread may use it."""

    def __init__(self, database: Path, database_id: bytes) -> None:
        """Raises OSError."""
        self._database_id = database_id
        self._descriptor = os.open(path_of(database), os.O_WRONLY | os.O_CREAT, 0o600)
        weakref.finalize(self, os.close, self._descriptor)  # not while a thread may still write

    def note(self, sequence: int) -> None:
        """Call this when RocksDB has synced the writes up to that number. Raises StorageFailed."""
        self.flush_drive()
        body = _BODY.pack(VERSION, sequence, self._database_id)
        try:  # noqa: SIM105  # Each sync comes here.
            os.pwrite(self._descriptor, _with_checksum(body), 0)
        except OSError:
            pass  # The writes are durable all the same, and the older mark stays true.

    def flush_drive(self) -> None:
        """Make what RocksDB has synced survive a power cut on macOS. Raises StorageFailed."""
        try:
            flush_drive(self._descriptor)
        except OSError as error:
            raise StorageFailed(f"the drive does not flush its cache: {error}") from error


def _with_checksum(body: bytes) -> bytes:
    return body + zlib.crc32(body).to_bytes(4, "little")
