"""The answers that a cache keeps, within a bound in bytes. The one unused longest goes first.

An item is kept under its stored key. A page of a Query belongs to the *group* of its partition
key, and a page of a Scan to that of its table or index: both are beginnings of stored keys, so a
changed key names all that it outdates. Invariant: `bytes` never exceeds `bytes_max`.
"""

from __future__ import annotations

from collections import OrderedDict
from typing import Final

from stator_core.features.cache.leases import Lease
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, PREFIX_BYTES
from stator_core.model.tables.table import Table

# What Python needs for an entry beside its key and its answer, and for a group beside its members.
ENTRY_BYTES: Final = 640
GROUP_BYTES: Final = 360
LEASE_BYTES: Final = 8


class Entry(bytes):
    """An answer in DynamoDB's JSON, which passes a gateway's stages like any other.

    It may be served while its leases run and `table` is its table's description.
    `orjson.loads` takes it only as a `memoryview`.
    """

    key: bytes
    group: bytes  # empty for an item, and where changes are to leave it alone
    table: Table
    leases: tuple[Lease, ...]
    expires: float
    encoded: bytes | None = None  # the same in DAX's protocol; see `Entries.keep_encoded`

    @property
    def size(self) -> int:
        beside = len(self.key) + len(self.encoded or b"") + LEASE_BYTES * len(self.leases)
        return len(self) + beside + ENTRY_BYTES + (GROUP_BYTES if self.group else 0)


def groups_of(key: bytes) -> tuple[bytes, bytes]:
    """Return the groups of entries that a change of this stored key outdates."""
    return key[:PREFIX_BYTES], key[:IDENTIFIER_BYTES]


class Entries:
    def __init__(self, bytes_max: int) -> None:
        self.bytes_max = bytes_max
        self.bytes = 0
        self.evicted_bytes = 0
        self._by_key: OrderedDict[bytes, Entry] = OrderedDict()
        self._groups: dict[bytes, set[bytes]] = {}
        self.get = self._by_key.get
        self.touch = self._by_key.move_to_end  # of a key that is there: it was used now

    def __len__(self) -> int:
        return len(self._by_key)

    def put(self, entry: Entry) -> None:
        """Store an entry, replacing that of its key. One too large for the cache is not kept."""
        self.drop(entry.key)
        if entry.size > self.bytes_max:
            return
        self._by_key[entry.key] = entry
        if entry.group:
            self._groups.setdefault(entry.group, set()).add(entry.key)
        self._grow(entry.size)

    def keep_encoded(self, entry: Entry, encoded: bytes) -> None:
        """Keep an entry's form in DAX's protocol, so that the next hit need not encode it again."""
        if entry.encoded is None and self._by_key.get(entry.key) is entry:
            entry.encoded = encoded
            self._grow(len(encoded))

    def drop(self, key: bytes) -> None:
        if (entry := self._by_key.pop(key, None)) is None:
            return
        self.bytes -= entry.size
        if entry.group and (members := self._groups.get(entry.group)) is not None:
            members.remove(key)
            if not members:
                del self._groups[entry.group]

    def drop_group(self, group: bytes) -> None:
        for key in self._groups.pop(group, ()):
            self.drop(key)

    def clear(self) -> None:
        self._by_key.clear()
        self._groups.clear()
        self.bytes = 0

    def _grow(self, size: int) -> None:
        self.bytes += size
        while self.bytes > self.bytes_max:
            key, oldest = next(iter(self._by_key.items()))
            self.evicted_bytes += oldest.size
            self.drop(key)
