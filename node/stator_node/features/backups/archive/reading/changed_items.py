"""Reduces many changes to each item's first and last image, sorted by key, on disk if large.

Changes come in any order, and may come twice. Kept in a scratch database of SQLite's, which nothing
needs after a crash. Every method raises OSError where its disk refuses.
"""

from __future__ import annotations

import shutil
import sqlite3
import weakref
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from stator_core.engine.full_disk import SPARED_MEBIBYTES
from stator_core.model.formats.change_format import Change
from stator_core.model.keys.key_format import PREFIX_BYTES
from stator_node.interfaces import ScratchCipher

LOOK_BYTES = 16 << 20  # of changes between two checks of the disk's free space

_BEGIN = """
PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -16000;
CREATE TABLE changed (key BLOB PRIMARY KEY, first INT, old BLOB, last INT, new BLOB);
"""
_NOTE = """
INSERT INTO changed VALUES (?, ?, ?, ?, ?) ON CONFLICT (key) DO UPDATE SET
    old = CASE WHEN excluded.first < first THEN excluded.old ELSE old END,
    new = CASE WHEN excluded.last > last THEN excluded.new ELSE new END,
    first = min(first, excluded.first), last = max(last, excluded.last)
"""
_BETWEEN = "SELECT key, old, new, last FROM changed WHERE key >= ? AND key < ? ORDER BY key"


# With a cipher, a key is stored as its table and hash (`anchor`) and its encrypted form in
# hexadecimal. The collation decrypts that only to compare keys with the same hash.
_BEGIN_ENCRYPTED = """
PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -16000;
CREATE TABLE changed (
    anchor BLOB, key TEXT COLLATE opened, first INT, old BLOB, last INT, new BLOB,
    PRIMARY KEY (anchor, key)
);
"""
_NOTE_ENCRYPTED = _NOTE.replace("(?,", "(?, ?,").replace("(key)", "(anchor, key)")
_BETWEEN_ENCRYPTED = """
SELECT key, old, new, last FROM changed WHERE (anchor, key) >= (?, ?) AND (anchor, key) < (?, ?)
ORDER BY anchor, key
"""


class Changed(NamedTuple):
    """An item's JSON before its first change and after its last, or b"" where it did not exist.

    `stamp` is that of the last change.
    """

    key: bytes
    old: bytes
    new: bytes
    stamp: int


class ChangedItems:
    def __init__(self, file: Path | None, reserve_bytes: Callable[[], int] = int) -> None:
        """Keep the changes in `file`, or in memory if that is None."""
        self._file, self._unchecked = file, 0
        self._reserve_bytes = reserve_bytes
        with _as_os_error():
            # The garbage collector may close it, in any thread.
            self._database = sqlite3.connect(file or ":memory:", check_same_thread=False)
            weakref.finalize(self, self._database.close)
            self._database.executescript(_BEGIN)

    def note(self, changes: Iterable[Change], *, only_old: bool = False) -> None:
        """Note these changes.

        With `only_old`, a change may be an item's first, but counts with timestamp 0 as its last.
        """
        rows = (
            (c.item_key, c.stamp, c.before, 0 if only_old else c.stamp, c.after)
            for c in self._fit(changes)
        )
        with _as_os_error():
            self._database.executemany(_NOTE, rows)

    def between(self, start: bytes, end: bytes) -> Iterator[Changed]:
        with _as_os_error():
            yield from map(Changed._make, self._database.execute(_BETWEEN, (start, end)))

    def close(self) -> None:
        self._database.close()

    def _fit(self, changes: Iterable[Change]) -> Iterator[Change]:
        """Pass the changes on, but raise OSError before the disk fills: tables may share it."""
        for change in changes:
            self._unchecked += len(change.item_key) + len(change.before) + len(change.after)
            if self._file is not None and self._unchecked > LOOK_BYTES:
                self._unchecked, folder = 0, self._file.parent
                if shutil.disk_usage(folder).free - self._reserve_bytes() < SPARED_MEBIBYTES << 20:
                    raise OSError(f"{folder.parent} has too little room to sort the changes")
            yield change


class EncryptedChangedItems(ChangedItems):
    """`ChangedItems` in an encrypted file, which shows only hashes and timestamps."""

    def __init__(
        self, file: Path, scratch_cipher: ScratchCipher, reserve_bytes: Callable[[], int] = int
    ) -> None:
        self._cipher = scratch_cipher
        self._file, self._unchecked = file, 0
        self._reserve_bytes = reserve_bytes
        with _as_os_error():
            self._database = sqlite3.connect(file, check_same_thread=False)
            self._database.create_collation("opened", self._compare)
            self._database.executescript(_BEGIN_ENCRYPTED)

    def note(self, changes: Iterable[Change], *, only_old: bool = False) -> None:
        encrypt = self._cipher.encrypt
        rows = (
            (
                *self._encrypted(c.item_key),
                c.stamp,
                encrypt(c.before),
                0 if only_old else c.stamp,
                encrypt(c.after),
            )
            for c in self._fit(changes)
        )
        with _as_os_error():
            self._database.executemany(_NOTE_ENCRYPTED, rows)

    def between(self, start: bytes, end: bytes) -> Iterator[Changed]:
        bounds, opened = (*self._encrypted(start), *self._encrypted(end)), self._cipher.decrypt
        with _as_os_error():
            for key, old, new, stamp in self._database.execute(_BETWEEN_ENCRYPTED, bounds):
                yield Changed(opened(bytes.fromhex(key)), opened(old), opened(new), stamp)

    def _encrypted(self, key: bytes) -> tuple[bytes, str]:
        return key[:PREFIX_BYTES], self._cipher.encrypt(key).hex()

    def _compare(self, one: str, other: str) -> int:
        left, right = (
            self._cipher.decrypt(bytes.fromhex(one)),
            self._cipher.decrypt(bytes.fromhex(other)),
        )
        return (left > right) - (left < right)


@contextmanager
def _as_os_error() -> Iterator[None]:
    try:
        yield
    except sqlite3.OperationalError as error:
        raise OSError(f"the changes cannot be sorted in the scratch directory: {error}") from None
