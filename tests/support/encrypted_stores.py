"""In-memory fakes for an encrypted store: key files, and a source whose keys a test controls."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import random
from pathlib import Path

from stator_node.features.encryption.key_files import KeyRecord
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.key_sources.key_source import KeyUnavailable, Wrapped
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import SeekingStore
from support.blackbox import wait_for

VALUE, PARTITION_KEY, INDEX_KEY = MARKS = "Vq7xLm2KpZ9wE1c", "Pk4nRt8YcB3jD0a", "Gi5sWd1HfU6eM8z"
# Base64 has three forms of a text, by its offset.
FORMS = [
    *MARKS,
    *(base64.b64encode(it[at : at + 12].encode()).decode() for it in MARKS for at in range(3)),
]


class MemoryKeyFiles(dict[int, KeyRecord]):
    def read(self) -> dict[int, KeyRecord]:
        return dict(self)

    def put(self, number: int, key_records: KeyRecord) -> None:
        self[number] = key_records

    def remove(self, number: int) -> None:
        del self[number]


class MovedKeys:
    """Every name is a key. Each has the `versions`, the newest first, unless it is `away`."""

    def __init__(self) -> None:
        self.versions = ["1"]
        self.away: set[str] = set()

    def check(self, name: str) -> None:
        self.version(name)

    def version(self, name: str) -> str:
        if name in self.away:
            raise KeyUnavailable(f"{name!r} is disabled")
        return self.versions[0]

    def wrap(self, name: str, secret: bytes) -> Wrapped:
        version = self.version(name)
        return Wrapped(version, _masked(name, version, secret))

    def unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        self.version(name)
        if wrapped.version not in self.versions:
            raise KeyUnavailable(f"{name!r} has no version {wrapped.version}")
        return _masked(name, *wrapped)


def _masked(name: str, version: str, secret: bytes) -> bytes:
    mask = hashlib.sha256(f"{name} {version}".encode()).digest()
    return bytes(one ^ other for one, other in zip(secret, mask, strict=True))


class Encryption:
    """What outlives an encrypted store: each call opens one, as a start of its process does."""

    def __init__(self, seed: int | str = 0) -> None:
        self.key_files = MemoryKeyFiles()
        self.keys = MovedKeys()
        self._chance = random.Random(seed).randbytes

    def __call__(self, below: SeekingStore) -> EncryptedStore:
        return EncryptedStore(below, DataKeySets(self.key_files, self.keys, self._chance))


def files_showing(folder: Path, *secrets: str) -> list[str]:
    """The files under a folder in which one of the texts stands, plain or in hexadecimal."""
    forms = [each.encode() for each in secrets]
    forms += [each.hex().encode() for each in forms] + [
        each.hex().upper().encode() for each in forms
    ]
    found = []
    for path in sorted(folder.rglob("*")):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            content = path.read_bytes()
            if any(each in content for each in forms):
                found.append(str(path.relative_to(folder)))
    return found


def wait_until_encrypted(data: Path) -> None:
    """Until every data folder in or below this one says that nothing plain is left."""
    folders = [each.parent for each in (*data.glob("FORMAT"), *data.glob("**/*/FORMAT"))]
    assert folders
    for folder in folders:
        wait_for(lambda at=folder: (at / "keys/whole").exists() or None, f"{folder} encrypted", 90)
