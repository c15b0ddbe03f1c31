"""The key files of a folder, version 1: each has a wrapped secret, as a checksummed JSON line.

    FOLDER/keys/NUMBER   version, key, key_version, and the wrapped secret in base64
    FOLDER/keys/whole    empty; it says that nothing plain is left in the folder

`key` is the name of the source's key, or null where the folder's own key set wraps the secret. They
are not in the database, which would keep old wrappings until some compaction. Golden bytes in
tests/node/sealing/test_ring.py pin the layout: DO NOT CHANGE IT, make a version 2.
"""

from __future__ import annotations

import base64
from pathlib import Path
from typing import Final, NamedTuple, Protocol

from stator_node.buckets.whole_files import write_whole
from stator_node.doors import StorageFailed
from stator_node.sealing.key_source import Wrapped
from stator_node.storage.folder import KEYS, FolderRefused, sealed, unsealed

VERSION: Final = 1


class Shelved(NamedTuple):
    key: str | None
    wrapped: Wrapped


class Shelf(Protocol):
    def read(self) -> dict[int, Shelved]:
        """By key set. Raises FolderRefused."""

    def put(self, number: int, key_record: Shelved) -> None:
        """Whole and durable, or not at all. Raises StorageFailed."""

    def remove(self, number: int) -> None:
        """A crash may undo it. Raises StorageFailed."""


class FolderShelf:
    def __init__(self, folder: Path) -> None:
        self._path = folder / KEYS

    def read(self) -> dict[int, Shelved]:
        try:
            files = self._path.iterdir() if self._path.exists() else ()
            return {int(each.name): _read(each) for each in files if each.name.isdecimal()}
        except OSError as error:
            raise FolderRefused(f"cannot read the wrapped data keys: {error}") from error

    def put(self, number: int, key_record: Shelved) -> None:
        key, (version, text) = key_record
        secret = base64.b64encode(text).decode()
        line = sealed({"version": VERSION, "key": key, "key_version": version, "secret": secret})
        self._write(str(number), line.encode())

    def remove(self, number: int) -> None:
        try:
            (self._path / str(number)).unlink(missing_ok=True)
        except OSError as error:
            raise StorageFailed(f"cannot delete a data key in {self._path}: {error}") from error

    @property
    def is_whole(self) -> bool:
        return (self._path / "whole").exists()

    def note_whole(self) -> None:
        """Raises StorageFailed."""
        self._write("whole", b"")

    def sweep(self) -> None:
        """Delete the wrappings that a crash has left unfinished. Raises OSError."""
        for each in self._path.glob("unfinished*"):
            each.unlink()

    def _write(self, name: str, content: bytes) -> None:
        try:
            write_whole(self._path / name, content, replace=True, mode=0o600)
        except OSError as error:
            raise StorageFailed(f"cannot store a data key in {self._path}: {error}") from error


def _read(path: Path) -> Shelved:
    content = unsealed(path)
    if content.get("version") != VERSION:
        raise FolderRefused(f"{path} was written by a newer version of Stator")
    secret = base64.b64decode(content["secret"])
    return Shelved(content["key"], Wrapped(content["key_version"], secret))
