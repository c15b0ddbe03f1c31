"""The rings of one folder: made when a table is first written, and opened at the start.

The source wraps the folder's ring, and those of tables that name a key. The folder's ring wraps all
others, and a new one until `steward.py` has asked the source: a write never waits for a KMS.
Invariants: a secret is on the shelf before anything is sealed with it; it is never replaced; a ring
that is open stays so while anything is sealed with it, since replicas must go on applying logs.
"""

from __future__ import annotations

import os
from contextlib import suppress

from cryptography.exceptions import InvalidTag

from stator_node.doors import StorageLocked
from stator_node.sealing.key_source import (
    DEFAULT_KEY,
    KeyAway,
    KeyFailing,
    KeyRefused,
    KeySource,
    Wrapped,
)
from stator_node.sealing.ring import FOLDER_RING, SECRET_BYTES, Chance, Ring
from stator_node.sealing.shelf import Shelf, Shelved
from stator_node.storage.folder import FolderRefused


class Rings:
    def __init__(self, shelf: Shelf, source: KeySource, chance: Chance = os.urandom) -> None:
        """Open what can be opened; an empty shelf gets the folder's ring. It waits for the source.

        Raises KeyRefused for the default key, FolderRefused and StorageFailed.
        """
        self._shelf = shelf
        self._chance = chance
        self.shelved = shelf.read()
        self.open: dict[int, Ring] = {}
        self.refused: dict[int, KeyRefused] = {}  # why a ring is not open
        if not self.shelved:
            secret = chance(SECRET_BYTES)
            self.shelve(
                FOLDER_RING, Shelved(DEFAULT_KEY, wrapped_surely(source, DEFAULT_KEY, secret))
            )
        self.take(FOLDER_RING, source.unwrap(DEFAULT_KEY, self.shelved[FOLDER_RING].wrapped))
        self.own = self.open[FOLDER_RING]
        refusals: dict[tuple[str, str], KeyRefused] = {}  # A KMS that is away is waited for once.
        for number, (key, wrapped) in self.shelved.items():
            if key is None:
                self.take(number, self._unwrapped(number, wrapped))
            elif (key, wrapped.version) in refusals:
                self.refused[number] = refusals[key, wrapped.version]
            elif number != FOLDER_RING:
                try:
                    self.take(number, source.unwrap(key, wrapped))
                except KeyRefused as error:
                    self.refused[number] = refusals[key, wrapped.version] = error

    def find(self, number: int, key: bytes = b"") -> Ring | None:
        """None: nothing was ever sealed for it. Raises StorageLocked, for the stored `key`."""
        ring = self.open.get(number)
        if ring is None and number in self.shelved:
            raise locked(self.refused[number], key)
        return ring

    def make(self, number: int) -> Ring:
        """The ring, a new one if there is none. Raises StorageLocked, StorageFailed."""
        if self.find(number) is None:
            secret = self._chance(SECRET_BYTES)
            self.shelve(number, self.under_own(number, secret))
            self.take(number, secret)
        return self.open[number]

    def take(self, number: int, secret: bytes) -> None:
        self.open[number] = Ring(number, secret, self._chance)
        self.refused.pop(number, None)

    def shelve(self, number: int, shelved: Shelved) -> None:
        """Raises StorageFailed."""
        self._shelf.put(number, shelved)
        self.shelved[number] = shelved

    def remove(self, number: int) -> None:
        """One that seals nothing any more. Raises StorageFailed."""
        self._shelf.remove(number)
        for each in (self.shelved, self.open, self.refused):
            each.pop(number, None)

    def under_own(self, number: int, secret: bytes) -> Shelved:
        return Shelved(None, Wrapped("", self.own.seal(secret, b"r%d" % number)))

    def _unwrapped(self, number: int, wrapped: Wrapped) -> bytes:
        with suppress(InvalidTag, ValueError):
            return self.own.open(wrapped.text, b"r%d" % number)
        raise FolderRefused(f"the file keys/{number} is of another folder")


def locked(why: KeyRefused, key: bytes = b"") -> StorageLocked:
    return StorageLocked(str(why), key, briefly=isinstance(why, KeyFailing))


def wrapped_surely(source: KeySource, name: str, secret: bytes) -> Wrapped:
    """A wrapping that the source has shown to undo. Raises KeyRefused."""
    wrapped = source.wrap(name, secret)
    if source.unwrap(name, wrapped) != secret:
        raise KeyAway(f"the key {wrapped.version} does not give back what it has wrapped")
    return wrapped
