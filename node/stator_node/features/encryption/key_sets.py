"""A directory's key sets: made or adopted before a table's first write, unwrapped at startup.

The source wraps the directory's key set, and those of tables that name a key. The directory's
wraps all others, and a new one until `key_manager.py` has asked the source: a write never waits for
a KMS. Invariants: a secret is in its key file before anything is encrypted with it; it is never
replaced; a key set that is open stays so while anything is encrypted with it, since replicas must
go on applying logs.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress

from cryptography.exceptions import InvalidTag

from stator_core.model.evidence.keys import KeyUnused
from stator_node.engine.storage.folder import FolderRefused
from stator_node.features.encryption.data_keys import (
    FOLDER_KEY_SET,
    NONCE_BYTES,
    SECRET_BYTES,
    Chance,
    DataKeySet,
)
from stator_node.features.encryption.key_files import FolderKeyFiles, KeyRecord
from stator_node.features.encryption.key_sources.key_source import (
    DEFAULT_KEY,
    KeyFailing,
    KeyRefused,
    KeySource,
    KeyUnavailable,
    Wrapped,
)
from stator_node.interfaces import StorageLocked


class DataKeySets:
    def __init__(
        self, key_files: FolderKeyFiles, source: KeySource, chance: Chance = os.urandom
    ) -> None:
        """Open what can be opened, or create a new directory's key set. Waits for the source.

        Raises KeyRefused for the default key, FolderRefused and StorageFailed.
        """
        self._key_files = key_files
        self._chance = chance
        self.key_records = key_files.read()
        self.open: dict[int, DataKeySet] = {}
        self.refused: dict[int, KeyRefused] = {}  # why a key set is not open
        self.on_removal: list[Callable[[], None]] = []  # They forget what they kept of key sets.
        if not self.key_records:
            secret = chance(SECRET_BYTES)
            self.save_key(
                FOLDER_KEY_SET, KeyRecord(DEFAULT_KEY, wrap_and_verify(source, DEFAULT_KEY, secret))
            )
        self.take(
            FOLDER_KEY_SET, source.unwrap(DEFAULT_KEY, self.key_records[FOLDER_KEY_SET].wrapped)
        )
        self.own = self.open[FOLDER_KEY_SET]
        refusals: dict[tuple[str, str], KeyRefused] = {}  # A KMS that is away is waited for once.
        for number, (key, wrapped) in self.key_records.items():
            if key is None:
                self.take(number, self._unwrapped(number, wrapped))
            elif (key, wrapped.version) in refusals:
                self.refused[number] = refusals[key, wrapped.version]
            elif number != FOLDER_KEY_SET:
                try:
                    self.take(number, source.unwrap(key, wrapped))
                except KeyRefused as error:
                    self.refused[number] = refusals[key, wrapped.version] = error

    def find(self, number: int, key: bytes = b"") -> DataKeySet | None:
        """Return a key set, or None if nothing was ever encrypted for this number.

        Raises StorageLocked, which names the stored `key`.
        """
        key_set = self.open.get(number)
        if key_set is None and number in self.key_records:
            raise locked(self.refused[number], key)
        return key_set

    def make(self, number: int) -> DataKeySet:
        """Return a key set, making one if there is none. Raises StorageLocked, StorageFailed."""
        if self.find(number) is None:
            self.adopt(number, self._chance(SECRET_BYTES))
        return self.open[number]

    def adopt(self, number: int, secret: bytes) -> None:
        """Make the key set of this secret, unless there is one already. Raises StorageFailed."""
        if number not in self.key_records:
            self.save_key(number, self.under_own(number, secret))
            self.take(number, secret)

    def take(self, number: int, secret: bytes) -> None:
        self.open[number] = DataKeySet(number, secret, self._chance)
        self.refused.pop(number, None)

    def save_key(self, number: int, key_record: KeyRecord) -> None:
        """Store a key set's wrapped secret. Raises StorageFailed."""
        self._key_files.put(number, key_record)
        self.key_records[number] = key_record

    def remove(self, evidence: KeyUnused) -> None:
        """Delete a key set that encrypts nothing any more. Raises StorageFailed."""
        number = evidence.number
        self._key_files.remove(number)
        for each in (self.key_records, self.open, self.refused):
            each.pop(number, None)
        for forget in self.on_removal:
            forget()

    def nonces(self, count: int) -> bytes:
        """Draw the nonces for one batch by one system call.

        None are kept for later, because a cloned machine would repeat them.
        """
        return self._chance(count * NONCE_BYTES)

    def under_own(self, number: int, secret: bytes) -> KeyRecord:
        return KeyRecord(None, Wrapped("", self.own.encrypt(secret, b"r%d" % number)))

    def _unwrapped(self, number: int, wrapped: Wrapped) -> bytes:
        with suppress(InvalidTag, ValueError):
            return self.own.decrypt(wrapped.text, b"r%d" % number)
        raise FolderRefused(f"the file keys/{number} is of another directory")


def locked(why: KeyRefused, key: bytes = b"") -> StorageLocked:
    return StorageLocked(str(why), key, briefly=isinstance(why, KeyFailing))


def wrap_and_verify(source: KeySource, name: str, secret: bytes) -> Wrapped:
    """Wrap a secret, and check that the source can unwrap it again. Raises KeyRefused."""
    wrapped = source.wrap(name, secret)
    if source.unwrap(name, wrapped) != secret:
        raise KeyUnavailable(f"the key {wrapped.version} does not give back what it has wrapped")
    return wrapped
