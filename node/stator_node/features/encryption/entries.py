"""Encrypts and decrypts entries. `key_layout.py` has the key layout, `data_keys.py` the ciphers.

What is not as it was encrypted raises StorageDamaged, or LogDamaged in a log. What is encrypted by
a key set that is not open raises StorageLocked.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from stator_core.bounded_cache import BoundedCache
from stator_core.model.formats.log_format import LogDamaged
from stator_core.model.keys.key_format import HASH_BYTES, IDENTIFIER_BYTES, PREFIX_BYTES
from stator_node.features.encryption.data_keys import (
    FOLDER_KEY_SET,
    NONCE_AT,
    NONCE_BYTES,
    TEXT_AT,
    DataKeySet,
    key_set_of,
    token_end,
)
from stator_node.features.encryption.key_layout import (
    ENCRYPTED,
    FAMILY_TAGS,
    WITHOUT_ANCHORS,
    anchor_end,
    check_known,
    partition_key_end,
    table_in,
)
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.owners import Owners
from stator_node.interfaces import Family, Operation, StorageDamaged

Entry = tuple[bytes, bytes]
# How the keys of one item collection begin, plain and stored, and its key set.
Collection = tuple[bytes, bytes, DataKeySet]

# So many collections are cached, which takes up to 10 MB, and 8 MB for local indexes.
COLLECTIONS_MAX: Final = 16_384
INDEX_COLLECTIONS_MAX: Final = 4_096  # Up to 2 MB. A write checks, reads and stores each such key.
KEPT_KEY_BYTES_MAX: Final = 128
_INDEX_END: Final = PREFIX_BYTES + IDENTIFIER_BYTES
_big_endian: Final = int.from_bytes
_SKIP: Final = len(ENCRYPTED)
_TOKEN_AT: Final = _SKIP + PREFIX_BYTES  # in the stored key of an item


class Entries:
    def __init__(self, key_sets: DataKeySets, owners: Owners) -> None:
        self._key_sets = key_sets
        self._open = key_sets.open
        self._owners = owners
        self._of_partition = owners.of_partition
        # Of "items" and of "indexes", by anchor.
        self._collections: BoundedCache[bytes, Collection] = BoundedCache(COLLECTIONS_MAX)
        self._index_collections: BoundedCache[bytes, Collection] = BoundedCache(
            INDEX_COLLECTIONS_MAX
        )
        self._ciphers: dict[bytes, AESGCM] = {}  # by the name of their data key
        # Of "indexes": plain by stored.
        self._index_beginnings: BoundedCache[bytes, bytes] = BoundedCache(COLLECTIONS_MAX)
        key_sets.on_removal += self._collections.clear, self._ciphers.clear
        key_sets.on_removal += self._index_beginnings.clear, self._index_collections.clear

    def collection(self, family: Family, key: bytes) -> Collection | None:
        """Return the item collection of a plain key.

        The result is None if the key holds no whole partition key, or nothing of its table was
        encrypted.
        """
        if family == "items":
            known = self._collections.entries.get(key[:PREFIX_BYTES])
            if known is not None and key.startswith(known[0]):
                return known
        elif family == "indexes":
            known = self._index_collections.entries.get(key[:_INDEX_END])
            if known is not None and key.startswith(known[0]):
                return known
        at = anchor_end(family, key)
        end = at and partition_key_end(family, key, at)
        if not end or (key_set := self._key_set_at(key, at)) is None:
            return None
        found = key[:end], _with_token(key_set, key, at, end), key_set
        if family == "items" and end <= KEPT_KEY_BYTES_MAX:
            self._collections.put(key[:PREFIX_BYTES], found)
        elif family == "indexes" and end <= KEPT_KEY_BYTES_MAX:
            self._index_collections.put(key[:_INDEX_END], found)
        return found

    def stored_key(self, family: Family, key: bytes) -> bytes | None:
        """Return the stored form of a plain key, or None if its table has no key set."""
        if (collection := self.collection(family, key)) is not None:
            return collection[1] + key[len(collection[0]) :]
        at = anchor_end(family, key)
        if not at:
            if family == "transactions":
                check_known(family, key)
            return ENCRYPTED + key
        key_set = self._key_set_at(key, at)
        return None if key_set is None else _with_token(key_set, key, at, len(key))

    def sealed(self, operations: Sequence[Operation]) -> list[Operation]:
        """Return a batch in encrypted form. Raises StorageFailed if a new key set cannot be stored.

        Every replica pays for each operation, so the usual ones take few calls.
        """
        batch: list[Operation] = []
        nonces, at = self._key_sets.nonces(len(operations)), 0
        for family, key, value in operations:
            if family in ("log", "meta"):
                self._owners.note(family, key, value)
            if value is None:
                if family in WITHOUT_ANCHORS:
                    batch.append((family, ENCRYPTED + key, None))
                elif (stored := self.stored_key(family, key)) is not None:
                    batch.append((family, stored, None))
                continue
            if family in WITHOUT_ANCHORS:
                stored, number = ENCRYPTED + key, FOLDER_KEY_SET
                if family == "changes" or key[8:9] == b"E":
                    number = self._of_partition.get(_big_endian(key[:8]), FOLDER_KEY_SET)
                key_set = self._open.get(number) or self._key_sets.make(number)
            elif (collection := self.collection(family, key)) is not None:
                plain, beginning, key_set = collection
                stored = beginning + key[len(plain) :]
            else:
                owner = table_in(family, key)
                key_set = self._key_sets.make(FOLDER_KEY_SET if owner is None else owner)
                stored = self.stored_key(family, key)
                assert stored is not None
            nonce, at = nonces[at : at + NONCE_BYTES], at + NONCE_BYTES
            batch.append((family, stored, key_set.encrypt(value, FAMILY_TAGS[family] + key, nonce)))
        return batch

    def value(self, family: Family, key: bytes, encrypted: bytes) -> bytes:
        """Decrypt the value of the entry under a plain key."""
        cipher = self._ciphers.get(encrypted[:NONCE_AT]) or self._cipher(key, encrypted)
        if cipher is not None and len(encrypted) >= TEXT_AT:
            try:
                place = FAMILY_TAGS[family] + key
                return cipher.decrypt(encrypted[NONCE_AT:TEXT_AT], encrypted[TEXT_AT:], place)
            except InvalidTag:
                pass
        # The message is logged, so it leaves out the partition key.
        shown = key[: anchor_end(family, key) or None].hex()
        text = f"an entry of {family} under {shown} is not what was sealed there"
        raise LogDamaged(text) if family == "log" else StorageDamaged(text)

    def opened(self, family: Family, found: list[Entry], plain: bytes, rest_at: int) -> list[Entry]:
        """Decrypt stored entries whose plain keys are `plain` and what follows `rest_at`.

        It does the work of `value`, without a call for each entry.
        """
        ciphers, tag = self._ciphers, FAMILY_TAGS[family]
        try:
            return [
                (
                    key := plain + stored[rest_at:],
                    ciphers[it[:NONCE_AT]].decrypt(it[NONCE_AT:TEXT_AT], it[TEXT_AT:], tag + key),
                )
                for stored, it in found
            ]
        except KeyError, InvalidTag, ValueError:
            pass  # One of the data keys is new here, or an entry is damaged.
        keyed = [(plain + stored[rest_at:], encrypted) for stored, encrypted in found]
        return [(key, self.value(family, key, encrypted)) for key, encrypted in keyed]

    def _cipher(self, key: bytes, encrypted: bytes) -> AESGCM | None:
        key_set, name = self._key_sets.find(key_set_of(encrypted), key), encrypted[:NONCE_AT]
        if key_set is None:
            return None
        cipher = self._ciphers[name] = key_set.cipher(name)
        return cipher

    def beginnings(self, family: Family, stored: bytes) -> tuple[bytes, bytes] | None:
        """Return a stored key up to the end of its token, plain and stored, or None without one."""
        if family == "items":
            known = self._collections.entries.get(stored[_SKIP : _SKIP + PREFIX_BYTES])
            if known is not None and stored.startswith(known[1]):
                return known[0], known[1]
        if family in ("items", "indexes") and len(stored) > _TOKEN_AT + 1:
            # This is a faster form of the general case below, because a Scan or a snapshot pays for
            # each key.
            beginning = stored[: _TOKEN_AT + 2 + (stored[_TOKEN_AT] << 8 | stored[_TOKEN_AT + 1])]
            recent = self._index_beginnings if family == "indexes" else None
            if recent is not None and (plain := recent.entries.get(beginning)) is not None:
                return plain, beginning
            anchor = stored[_SKIP:_TOKEN_AT]
            key_set = self._open.get(int.from_bytes(anchor[:IDENTIFIER_BYTES], "big"))
            if key_set is not None:
                try:
                    plain = anchor + key_set.partition_key(beginning[_TOKEN_AT:], anchor)
                except InvalidTag, ValueError:
                    pass
                else:
                    if recent is not None and len(plain) <= KEPT_KEY_BYTES_MAX:
                        recent.put(beginning, plain)
                    return plain, beginning
        key = stored[_SKIP:]
        if not (at := anchor_end(family, key)):
            return None
        group, end = key[:at], token_end(key, at)
        if (key_set := self._key_set_at(key, at)) is not None:
            try:
                partition_key = key_set.partition_key(key[at:end], group[-PREFIX_BYTES:])
                return group + partition_key, stored[: _SKIP + end]
            except InvalidTag, ValueError:
                pass
        raise StorageDamaged(f"a key under {group.hex()} is not what was sealed there")

    def _key_set_at(self, key: bytes, at: int) -> DataKeySet | None:
        """Return the key set of the anchor that ends at `at`."""
        number = int.from_bytes(key[at - PREFIX_BYTES : at - HASH_BYTES], "big")
        return self._open.get(number) or self._key_sets.find(number, key)


def _with_token(key_set: DataKeySet, key: bytes, at: int, end: int) -> bytes:
    """Return the stored form of a key, up to the `end` of its partition key."""
    return ENCRYPTED + key[:at] + key_set.token(key[at:end], key[at - PREFIX_BYTES : at])
