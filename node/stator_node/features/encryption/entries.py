"""Encrypts and decrypts one entry. `key_layout.py` has the key layout, `data_keys.py` the ciphers.

What is not as it was encrypted raises StorageDamaged, or LogDamaged in a log. What is encrypted by
a key set that is not open raises StorageLocked.
"""

from __future__ import annotations

from cryptography.exceptions import InvalidTag

from stator_core.model.formats.log_format import LogDamaged
from stator_core.model.keys.key_format import HASH_BYTES, PREFIX_BYTES
from stator_node.features.encryption.data_keys import (
    FOLDER_KEY_SET,
    TEXT_AT,
    DataKeySet,
    key_set_of,
)
from stator_node.features.encryption.key_layout import (
    ENCRYPTED,
    FAMILY_TAGS,
    anchor_end,
    partition_key_end,
    table_in,
)
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.owners import Owners
from stator_node.interfaces import Family, StorageDamaged

Entry = tuple[bytes, bytes]


class Entries:
    def __init__(self, key_sets: DataKeySets, owners: Owners) -> None:
        self._key_sets = key_sets
        self._open = key_sets.open
        self._of_partition = owners.of_partition

    def stored_key(self, family: Family, key: bytes) -> bytes | None:
        """None: nothing of that table was ever encrypted."""
        at = anchor_end(family, key)
        if not at:
            return ENCRYPTED + key
        key_set = self.key_set_at(key, at)
        return None if key_set is None else _with_token(key_set, family, key, at)

    def sealed(self, family: Family, key: bytes, value: bytes) -> Entry:
        """Raises StorageFailed where a new key set cannot be stored."""
        at = anchor_end(family, key)
        if at:
            number: int | None = int.from_bytes(key[at - PREFIX_BYTES : at - HASH_BYTES], "big")
        elif family == "changes" or (family == "log" and key[8:9] == b"E"):
            number = self._of_partition.get(int.from_bytes(key[:8], "big"))
        else:
            number = table_in(family, key)
        number = FOLDER_KEY_SET if number is None else number
        key_set = self._open.get(number) or self._key_sets.make(number)
        stored = _with_token(key_set, family, key, at) if at else ENCRYPTED + key
        return stored, key_set.encrypt(value, FAMILY_TAGS[family] + key)

    def value(self, family: Family, key: bytes, encrypted: bytes) -> bytes:
        """Of the entry under a plain key."""
        number = key_set_of(encrypted)
        key_set = self._open.get(number) or self._key_sets.find(number, key)
        if key_set is not None and len(encrypted) >= TEXT_AT:
            try:
                return key_set.decrypt(encrypted, FAMILY_TAGS[family] + key)
            except InvalidTag:
                pass
        # Without the partition key: this is logged.
        place = key[: anchor_end(family, key) or None].hex()
        text = f"an entry of {family} under {place} is not what was sealed there"
        raise LogDamaged(text) if family == "log" else StorageDamaged(text)

    def partition_key(self, group: bytes, token: bytes) -> bytes:
        """`group` is a plain key up to the end of its anchor."""
        key_set = self.key_set_at(group, len(group))
        if key_set is not None:
            try:
                return key_set.partition_key(token, group[-PREFIX_BYTES:])
            except (InvalidTag, ValueError):
                pass
        raise StorageDamaged(f"a key under {group.hex()} is not what was sealed there")

    def key_set_at(self, key: bytes, at: int) -> DataKeySet | None:
        """That of the anchor which ends at `at`."""
        number = int.from_bytes(key[at - PREFIX_BYTES : at - HASH_BYTES], "big")
        return self._open.get(number) or self._key_sets.find(number, key)


def _with_token(key_set: DataKeySet, family: Family, key: bytes, at: int) -> bytes:
    end = partition_key_end(family, key, at) or len(key)
    return (
        ENCRYPTED + key[:at] + key_set.token(key[at:end], key[at - PREFIX_BYTES : at]) + key[end:]
    )
