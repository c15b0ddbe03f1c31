"""Encrypts the entries of a table file (`staged_files/folder_staging.py`), as `store.py` would.

A worker process does that, with the secret of one key set that its node hands it.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import dataclass, field
from operator import itemgetter
from typing import Final

from stator_core.model.keys.key_format import HASH_BYTES, PREFIX_BYTES, successor
from stator_node.engine.storage.staged_files.folder_staging import TableSeal
from stator_node.engine.storage.staged_files.staging import SealedItems
from stator_node.engine.storage.worker.range_walks import Entries
from stator_node.features.encryption.data_keys import DataKeySet
from stator_node.features.encryption.key_layout import (
    ENCRYPTED,
    FAMILY_TAGS,
    anchor_end,
    partition_key_end,
    text_key_end,
)
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import Family, ItemStore, KeyRange, StorageFailed

_KEY: Final = itemgetter(0)


@dataclass(frozen=True)
class FolderSealing:
    """Gives out the seals of a directory's key sets, as a `folder_staging.Sealing`."""

    key_sets: DataKeySets

    def seal_of(self, table_identifier: int) -> TableSeal:
        key_set = self.key_sets.make(table_identifier)
        return KeySetSeal(table_identifier, key_set.seal_name(), key_set.secret)

    def opens(self, seal: TableSeal) -> bool:
        assert isinstance(seal, KeySetSeal)
        key_set = self.key_sets.open.get(seal.number)
        return key_set is not None and key_set.secret == seal.secret


@dataclass(frozen=True)
class KeySetSeal:
    number: int
    name: str
    secret: bytes = field(repr=False)

    def sealer(self, family: Family) -> _Sealer:
        return _Sealer(self, family)

    def sealed_items(self, store: ItemStore, walked: KeyRange) -> SealedItems | None:
        """Return a range of this table's items as they are stored, or None if that is impossible.

        That takes a worker's view, which is the encrypted store itself, with this secret.
        """
        (family, start, end), table = walked, self.number.to_bytes(4, "big")
        if family != "items" or not isinstance(store, EncryptedStore):
            return None
        is_own = table <= start and end <= successor(table) + bytes(HASH_BYTES)
        opens = FolderSealing(store.key_sets).opens(self)
        return store.sealed_items(start, end) if is_own and opens else None

    def stored_range(self, family: Family, first: bytes, last: bytes) -> KeyRange:
        low, high = (key[: anchor_end(family, key) or None] for key in (first, last))
        return family, ENCRYPTED + low, successor(ENCRYPTED + high)


class _Sealer:
    """Encrypts sorted entries.

    Those of the last anchor are held back, because the stored keys of one anchor have another order
    than the plain ones.
    """

    def __init__(self, seal: KeySetSeal, family: Family) -> None:
        self._key_set = DataKeySet(seal.number, seal.secret)
        self._table = seal.number.to_bytes(4, "big")
        self._family = family
        self._waiting: Entries = []

    def add(self, entries: Entries) -> Entries:
        family = self._family
        values = self._key_set.encrypt_all(entries, FAMILY_TAGS[family])
        sealed = [*zip(self._stored_keys(entries), values, strict=True)]
        last = entries[-1][0]
        anchor = ENCRYPTED + last[: anchor_end(family, last) or None]
        if self._waiting and self._waiting[-1][0].startswith(anchor):
            self._waiting += sealed
            return []
        sealed = sorted(self._waiting + sealed, key=_KEY)
        first_waiting = bisect_left(sealed, anchor, key=_KEY)
        self._waiting = sealed[first_waiting:]
        return sealed[:first_waiting]

    def rest(self) -> Entries:
        return sorted(self._waiting, key=_KEY)

    def _stored_keys(self, entries: Entries) -> list[bytes]:
        family, token, table = self._family, self._key_set.token, self._table
        is_of_items = family == "items"
        found: list[bytes] = []
        plain, stored = ENCRYPTED, b""  # how the last collection's keys begin; no plain key does so
        for key, _ in entries:
            if key.startswith(plain):
                found.append(stored + key[len(plain) :])
            elif is_of_items and key.startswith(table) and (end := text_key_end(key)):
                # This is a faster form of the general case below, because each replica pays for
                # each item.
                plain, anchor = key[:end], key[:PREFIX_BYTES]
                stored = ENCRYPTED + anchor + token(key[PREFIX_BYTES:end], anchor)
                found.append(stored + key[end:])
            elif not (at := anchor_end(family, key)):
                found.append(ENCRYPTED + key)
            elif not (anchor := key[at - PREFIX_BYTES : at]).startswith(table):
                raise StorageFailed(f"an entry under {anchor.hex()} is of another table")
            elif end := partition_key_end(family, key, at):
                plain, stored = key[:end], ENCRYPTED + key[:at] + token(key[at:end], anchor)
                found.append(stored + key[end:])
            else:
                found.append(ENCRYPTED + key[:at] + token(key[at:], anchor))
        return found
