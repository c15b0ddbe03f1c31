"""The key files of a directory, version 1: each has a wrapped secret, as a checksummed JSON line.

    FOLDER/keys/NUMBER   version, key, key_version, and the wrapped secret in base64
    FOLDER/keys/whole    empty; it says that nothing plain is left in the directory

`key` is the name of the source's key, or null where the directory's own key set wraps the secret.
They are not in the database, which would keep old wrappings until some compaction. Golden bytes in
tests/node/features/encryption/test_key_files.py pin the layout: DO NOT CHANGE IT, make a version 2.
"""

from __future__ import annotations

import base64
from pathlib import Path
from typing import Final, NamedTuple

from stator_node.engine.object_store.atomic_files import write_atomically
from stator_node.engine.storage.folder import KEYS, FolderRefused, with_checksum, without_checksum
from stator_node.features.encryption.key_sources.key_source import Wrapped
from stator_node.interfaces import StorageFailed

VERSION: Final = 1


class KeyRecord(NamedTuple):
    key: str | None
    wrapped: Wrapped


class FolderKeyFiles:
    def __init__(self, folder: Path) -> None:
        self._path = folder / KEYS

    def read(self) -> dict[int, KeyRecord]:
        """Return the stored records by the number of their key set. Raises FolderRefused."""
        try:
            files = self._path.iterdir() if self._path.exists() else ()
            return {int(each.name): _read(each) for each in files if each.name.isdecimal()}
        except OSError as error:
            raise FolderRefused(f"cannot read the wrapped data keys: {error}") from error

    def put(self, number: int, key_record: KeyRecord) -> None:
        """Store a key set's record, atomically and durably. Raises StorageFailed."""
        key, (version, text) = key_record
        secret = base64.b64encode(text).decode()
        line = with_checksum(
            {"version": VERSION, "key": key, "key_version": version, "secret": secret}
        )
        self._write(str(number), line.encode())

    def remove(self, number: int) -> None:
        """Delete a key set's file. A crash may undo that. Raises StorageFailed."""
        try:
            (self._path / str(number)).unlink(missing_ok=True)
        except OSError as error:
            raise StorageFailed(f"cannot delete a data key in {self._path}: {error}") from error

    @property
    def is_whole(self) -> bool:
        return (self._path / "whole").exists()

    def note_whole(self) -> None:
        """Record that nothing plain is left in the directory. Raises StorageFailed."""
        self._write("whole", b"")

    def sweep(self) -> None:
        """Delete the wrappings that a crash has left unfinished. Raises OSError."""
        for each in self._path.glob("unfinished*"):
            each.unlink()

    def _write(self, name: str, content: bytes) -> None:
        try:
            write_atomically(self._path / name, content, replace=True, mode=0o600)
        except OSError as error:
            raise StorageFailed(f"cannot store a data key in {self._path}: {error}") from error


def _read(path: Path) -> KeyRecord:
    content = without_checksum(path)
    if content.get("version") != VERSION:
        raise FolderRefused(f"{path} was written by a newer version of Stator")
    secret = base64.b64decode(content["secret"])
    return KeyRecord(content["key"], Wrapped(content["key_version"], secret))
