"""Compares index entries with their items by digest, so that no value has to leave its node."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple

import orjson
from xxhash import xxh3_64_intdigest

from stator_core.engine.partitions.state import place_key
from stator_core.model.feeds.index_entries import IndexEntry, entries_of_item
from stator_core.model.feeds.indexes import entry_of
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import hash_of, identifier_of, local_index_of
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import Item

ABSENT: Final = 0  # the digest where nothing is stored
UNREADABLE: Final = 1  # the digest of an entry whose checksum is wrong
MISSING, GHOST, STALE = FAULTS = "Missing", "Ghost", "Stale"


class Observation(NamedTuple):
    """What was stored under a key at one moment.

    `stamp` is that of the value or of its tombstone, and 0 without either. `fault` is one of FAULTS
    once the entry has been found to differ from its item.
    """

    key: bytes
    digest: int = ABSENT
    stamp: int = 0
    fault: str = ""

    def still_holds(self, later: Observation) -> bool:
        """Return whether nothing was written in between. A swept tombstone lowers the timestamp."""
        return later.digest == self.digest and later.stamp <= self.stamp


def to_rows(observations: Iterable[Observation]) -> list[Any]:
    return [(key.hex(), digest, stamp, fault) for key, digest, stamp, fault in observations]


def from_rows(rows: Iterable[Any]) -> list[Observation]:
    return [Observation(bytes.fromhex(key), *rest) for key, *rest in rows]


def observe(key: bytes, stored: bytes) -> Observation:
    """Return the observation of a stored item or entry. Raises Damaged."""
    found = item_format.read(key, stored)
    return Observation(key, _digest_of(orjson.loads(found.payload)), found.timestamp)


def _digest_of(item: Item) -> int:
    # The names are sorted, because a write that only reorders attributes changes no entry.
    return xxh3_64_intdigest(orjson.dumps(item, option=orjson.OPT_SORT_KEYS))


def expected(
    table: Table, indexes: Iterable[Index], key: bytes, stored: bytes
) -> Iterator[Observation]:
    """Yield the entries that a stored item should have in these indexes. Raises Damaged."""
    item, of_whole = orjson.loads(item_format.payload_of(key, stored)), ABSENT
    for index in indexes:
        if (entry := entry_of(table, index, item)) is None:
            continue
        if entry is item:
            of_whole = of_whole or _digest_of(item)
            yield Observation(keys.entry_key(table, index, item), of_whole)
        else:
            yield Observation(keys.entry_key(table, index, entry), _digest_of(entry))


def fault_of(seen: Observation, wanted: Iterable[Observation]) -> str:
    """Return how an entry differs from those that its item should have, or "" if it is right."""
    digest = next((each.digest for each in wanted if each.key == seen.key), ABSENT)
    if seen.digest == digest:
        return ""
    return MISSING if seen.digest == ABSENT else GHOST if digest == ABSENT else STALE


def index_identifier(table: Table, entry_key: bytes) -> int:
    """Return the identifier of an entry's index. That of a collection's size counter is 0."""
    identifier = identifier_of(entry_key)
    return local_index_of(entry_key) if identifier == table.identifier else identifier


def item_key_of(table: Table, index: Index, entry_key: bytes) -> bytes:
    """Return the key of an entry's item. A malformed entry gets a key that no item has."""
    try:
        return keys.item_key(table, keys.stored_key_attributes(table, index, entry_key))
    except ValueError, LookupError:
        return place_key(table.identifier, hash_of(entry_key))


def corrected(
    table: Table, index: Index, entry_key: bytes, item: tuple[bytes, bytes | None], stamp: int
) -> IndexEntry:
    """Return the write that makes an entry agree with `item`, a key and its stored value."""
    key, stored = item
    for entry in entries_of_item(table, index, key, stored) if stored else ():
        if entry.key == entry_key and entry.value is not None:
            return IndexEntry(stamp, entry_key, restamped(entry_key, entry.value, stamp))
    return IndexEntry(stamp, entry_key, None)


def restamped(key: bytes, stored: bytes, stamp: int) -> bytes:
    return item_format.encode(key, *item_format.payload_and_size(key, stored), stamp)
