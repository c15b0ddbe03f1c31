"""Encrypts the entries of a table file (`storage/folder_staging.py`), as `store.py` would.

A worker process does that, with the secret of one key set that its node hands it.
"""

from __future__ import annotations

import os
from dataclasses import dataclass, field

from stator_core.model.keys.key_format import PREFIX_BYTES, successor
from stator_node.engine.storage.folder_staging import TableSeal
from stator_node.engine.storage.range_walks import Entries
from stator_node.features.encryption.data_keys import NONCE_BYTES, DataKeySet
from stator_node.features.encryption.key_layout import (
    ENCRYPTED,
    FAMILY_TAGS,
    anchor_end,
    partition_key_end,
)
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.interfaces import Family, KeyRange, StorageFailed


@dataclass(frozen=True)
class FolderSealing:
    """A `folder_staging.Sealing`."""

    key_sets: DataKeySets

    def seal_of(self, table_identifier: int) -> TableSeal:
        return KeySetSeal(table_identifier, self.key_sets.make(table_identifier).secret)

    def opens(self, seal: TableSeal) -> bool:
        assert isinstance(seal, KeySetSeal)
        key_set = self.key_sets.open.get(seal.number)
        return key_set is not None and key_set.secret == seal.secret


@dataclass(frozen=True)
class KeySetSeal:
    number: int
    secret: bytes = field(repr=False)

    def sealer(self, family: Family) -> _Sealer:
        return _Sealer(self, family)

    def stored_range(self, family: Family, first: bytes, last: bytes) -> KeyRange:
        low, high = (key[: anchor_end(family, key) or None] for key in (first, last))
        return family, ENCRYPTED + low, successor(ENCRYPTED + high)


class _Sealer:
    """Stored keys of one anchor have another order than plain ones, so the last anchor's wait."""

    def __init__(self, seal: KeySetSeal, family: Family) -> None:
        self._key_set = DataKeySet(seal.number, seal.secret)
        self._table = seal.number.to_bytes(4, "big")
        self._family = family
        self._waiting: Entries = []
        self._collection: tuple[bytes, bytes] | None = None  # how its keys begin, plain and stored

    def add(self, entries: Entries) -> Entries:
        family, encrypt = self._family, self._key_set.encrypt
        tag, nonces = FAMILY_TAGS[family], os.urandom(len(entries) * NONCE_BYTES)
        sealed = [
            (self._stored_key(key), encrypt(value, tag + key, nonces[at : at + NONCE_BYTES]))
            for at, (key, value) in zip(range(0, len(nonces), NONCE_BYTES), entries, strict=True)
        ]
        last = entries[-1][0]
        anchor = ENCRYPTED + last[: anchor_end(family, last) or None]
        if self._waiting and self._waiting[-1][0].startswith(anchor):
            self._waiting += sealed
            return []
        sealed += self._waiting
        self._waiting = [each for each in sealed if each[0] >= anchor]
        return sorted([each for each in sealed if each[0] < anchor])

    def rest(self) -> Entries:
        return sorted(self._waiting)

    def _stored_key(self, key: bytes) -> bytes:
        if (known := self._collection) is not None and key.startswith(known[0]):
            return known[1] + key[len(known[0]) :]
        if not (at := anchor_end(self._family, key)):
            return ENCRYPTED + key
        anchor = key[at - PREFIX_BYTES : at]
        if not anchor.startswith(self._table):
            raise StorageFailed(f"an entry under {anchor.hex()} is of another table than its file")
        end = partition_key_end(self._family, key, at)
        stored = ENCRYPTED + key[:at] + self._key_set.token(key[at : end or None], anchor)
        if not end:
            return stored
        self._collection = key[:end], stored
        return stored + key[end:]
