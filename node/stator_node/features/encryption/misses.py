"""Asks the store below an encrypted one whether it has in memory what is stored for plain keys."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable

from stator_node.engine.disk_reads.misses import Miss, Misses, PointRead, Walk
from stator_node.features.encryption.store import EncryptedStore
from stator_node.features.encryption.walk import stored_range
from stator_node.interfaces import StorageFailed


class EncryptedMisses:
    """The `Misses` of an encrypted store. Where a table's key is away, the read itself says so."""

    def __init__(self, store: EncryptedStore, below: Misses) -> None:
        self._store = store
        self._below = below

    def of_keys(self, reads: Iterable[PointRead]) -> list[Miss]:
        stored: list[PointRead] = []
        for family, key in reads:
            if family in self._store.plain:
                stored.append((family, key))
            try:
                encrypted = self._store.entries.stored_key(family, key)
            except StorageFailed:
                continue
            if encrypted is not None:
                stored.append((family, encrypted))
        return self._below.of_keys(stored)

    def of_walk(self, walk: Walk) -> list[Miss]:
        misses = self._below.of_walk(walk) if walk.family in self._store.plain else []
        with contextlib.suppress(StorageFailed):
            start, end, _ = stored_range(self._store.entries, walk.family, walk.start, walk.end)
            misses += self._below.of_walk(walk._replace(start=start, end=end))
        return misses
