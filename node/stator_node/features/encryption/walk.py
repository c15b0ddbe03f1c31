"""Iterates over encrypted entries in the order of their plaintext keys.

The keys of one anchor are a *group*. Groups lie in order, and so do the keys of one token, but the
tokens of a group do not. A group has several where local indexes are, or partition keys have one
hash. A small group is sorted in memory. Of a large one the tokens are found by seeking, and walked
one after the other. Invariant: a walk reads from one cursor, so it shows one moment.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain
from typing import Final

from stator_core.model.keys.key_format import successor
from stator_node.engine.commit.sliced_walk import one_by_one
from stator_node.features.encryption.data_keys import token_end
from stator_node.features.encryption.entries import Entries, Entry
from stator_node.features.encryption.key_layout import (
    ENCRYPTED,
    WITHOUT_ANCHORS,
    anchor_end,
    partition_key_end,
)
from stator_node.interfaces import (
    TAKE_BYTES,
    Cursor,
    Family,
    SeekingCursor,
    SeekingStore,
    StorageDamaged,
    StorageFailed,
    StorageLocked,
)
from stator_node.memory import WalkCursor

FIRST_ENTRIES: Final = 8  # many walks want only one
ENTRIES_MAX: Final = 128
_SKIP: Final = len(ENCRYPTED)


def walk(
    store: SeekingStore, entries: Entries, family: Family, start: bytes, end: bytes, reverse: bool
) -> Cursor:
    """Return a cursor over the plain entries of [start, end), as of this call."""
    low, high, beginnings = stored_range(entries, family, start, end)
    cursor = store.cursor(family, low, high, reverse=reverse)
    if beginnings is not None:
        return _InOrder(cursor, entries, family, beginnings[0], len(beginnings[1]))
    groups = _Groups(cursor, entries, family, (start, end), reverse)
    return WalkCursor(chain.from_iterable(groups.walk()))


def stored_range(
    entries: Entries, family: Family, start: bytes, end: bytes
) -> tuple[bytes, bytes, tuple[bytes, bytes] | None]:
    """Return the bounds of the stored keys among which those of [start, end) are.

    The third result is set if those keys lie in their plain order. It is what they all begin with,
    plain and stored.
    """
    if family in WITHOUT_ANCHORS:
        return ENCRYPTED + start, ENCRYPTED + end, (b"", ENCRYPTED)
    at = anchor_end(family, start)
    collection = entries.collection(family, start) if start[:at] == end[:at] else None
    if collection is not None and end <= successor(collection[0]):
        # One item collection, as every Query asks for.
        plain, stored, _ = collection
        return stored + start[len(plain) :], _bound(end, plain, stored), (plain, stored)
    low, high = start[: at or None], end
    if 0 < (at := anchor_end(family, end)) < len(end):
        high = successor(end[:at])
    return ENCRYPTED + low, ENCRYPTED + high, None


def stored_ranges_of_hash(
    store: SeekingStore, entries: Entries, family: Family, start: bytes, end: bytes
) -> list[tuple[bytes, bytes]]:
    """Return the stored ranges that hold exactly the plain keys [start, end) of one anchor.

    No token can be read while its table's key is unavailable. The only token of a hash is then
    taken for that of the bound, which it is unless two partition keys collide. Of several, none is
    known.
    """
    at, plains = anchor_end(family, start), dict[bytes, bytes]()
    tokens = _tokens(store, family, ENCRYPTED + start[:at])
    try:
        for bound in (start, end):  # These need no read, which a damaged block would fail.
            if (collection := entries.collection(family, bound)) is not None:
                plains[collection[1]] = collection[0]
        for token in tokens:
            if token not in plains and (beginnings := entries.beginnings(family, token)):
                plains[token] = beginnings[0]
    except StorageLocked:
        cut = start if len(start) > at else end
        if len(tokens) == 1 and (key_end := partition_key_end(family, cut, at)):
            plains[tokens[0]] = cut[:key_end]
    found = [(_bound(start, it, token), _bound(end, it, token)) for token, it in plains.items()]
    return [(low, high) for low, high in found if low < high]


def _tokens(store: SeekingStore, family: Family, group: bytes) -> list[bytes]:
    """Return how the stored keys of a group's collections begin, up to a damaged block."""
    tokens: list[bytes] = []
    start, end = group, successor(group)
    with suppress(StorageDamaged):
        while start < end and (found := store.cursor(family, start, end).take(1)):
            tokens.append(found[0][0][: token_end(found[0][0], len(group))])
            start = successor(tokens[-1])
    return tokens


def _bound(bound: bytes, plain: bytes, stored: bytes) -> bytes:
    """Convert a plain bound for the keys that begin with `plain`, and are stored with `stored`."""
    if bound.startswith(plain):
        return stored + bound[len(plain) :]
    return stored if bound < plain else successor(stored)


def with_plain_keys(entries: Entries, family: Family, found: list[Entry]) -> list[Entry]:
    """Decrypt the keys of stored entries, and leave their values encrypted."""
    keyed: list[Entry] = []
    plain, known = b"", b"\0"  # the last key up to its rest, plain and stored
    for stored, encrypted in found:
        if stored.startswith(known):
            key = plain + stored[len(known) :]
        elif (beginnings := entries.beginnings(family, stored)) is not None:
            plain, known = beginnings
            key = plain + stored[len(known) :]
        else:
            key = stored[_SKIP:]
        keyed.append((key, encrypted))
    return keyed


def _opened(
    entries: Entries, family: Family, found: Iterable[Entry], plain: bytes, rest_at: int
) -> Iterator[Entry]:
    for stored, encrypted in found:
        key = plain + stored[rest_at:]
        yield key, entries.value(family, key, encrypted)


class _InOrder:
    """An `interfaces.Cursor` over stored keys that begin alike, and so lie as the plain ones do."""

    __slots__ = ("_cursor", "_entries", "_family", "_plain", "_rest_at", "is_exhausted")

    def __init__(
        self, cursor: SeekingCursor, entries: Entries, family: Family, plain: bytes, rest_at: int
    ) -> None:
        self._cursor = cursor
        self._entries = entries
        self._family = family
        self._plain = plain
        self._rest_at = rest_at
        self.is_exhausted = False

    def take(self, count: int, bytes_max: int = TAKE_BYTES) -> list[Entry]:
        found = self._cursor.take(count, bytes_max)
        self.is_exhausted = self._cursor.is_exhausted
        return self._entries.opened(self._family, found, self._plain, self._rest_at)

    def __iter__(self) -> Iterator[Entry]:
        found = one_by_one(self._cursor, FIRST_ENTRIES, ENTRIES_MAX)
        return _opened(self._entries, self._family, found, self._plain, self._rest_at)


class _Groups:
    def __init__(
        self,
        cursor: SeekingCursor,
        entries: Entries,
        family: Family,
        bounds: tuple[bytes, bytes],
        reverse: bool,
    ) -> None:
        self._cursor = cursor
        self._entries = entries
        self._family = family
        self._start, self._end = bounds
        self._reverse = reverse

    def walk(self) -> Iterator[Iterable[Entry]]:
        count = FIRST_ENTRIES
        held: list[Entry] = []  # the beginning of a group
        while True:
            more = self._cursor.take(count)
            found, held = held + more, []
            if self._cursor.is_exhausted:
                yield self._sorted(found)
                return
            last = found[-1][0]
            group = last[: _SKIP + anchor_end(self._family, last[_SKIP:])]
            if group != ENCRYPTED:
                first = len(found) - 1
                while first and found[first - 1][0].startswith(group):
                    first -= 1
                found, held = found[:first], found[first:]
            yield self._sorted(found)
            if len(held) > 1 and not found:
                held = []
                yield self._large(group)
            count = min(2 * count, ENTRIES_MAX)

    def _sorted(self, found: list[Entry]) -> Iterable[Entry]:
        """Decrypt the entries of whole groups, and return those in the range in their order."""
        entries, family, start, end = self._entries, self._family, self._start, self._end
        keyed = [it for it in with_plain_keys(entries, family, found) if start <= it[0] < end]
        keyed.sort(reverse=self._reverse)
        try:
            return entries.opened(family, keyed, b"", 0)
        except StorageFailed:  # What comes before that entry is still shown.
            return _opened(entries, family, keyed, b"", 0)

    def _large(self, group: bytes) -> Iterator[Entry]:
        """Yield all entries of a large group, and leave the cursor behind it."""
        cursor, reverse = self._cursor, self._reverse
        collections: list[tuple[bytes, bytes]] = []  # plain and stored beginnings
        cursor.seek(successor(group) if reverse else group)
        while (found := cursor.take(1)) and found[0][0].startswith(group):
            beginnings = self._entries.beginnings(self._family, found[0][0])
            assert beginnings is not None
            collections.append(beginnings)
            cursor.seek(beginnings[1] if reverse else successor(beginnings[1]))
        for plain, stored in sorted(collections, reverse=reverse):
            low, high = _bound(self._start, plain, stored), _bound(self._end, plain, stored)
            if low < high:
                within = self._within(low, high)
                yield from _opened(self._entries, self._family, within, plain, len(stored))
        cursor.seek(group if reverse else successor(group))

    def _within(self, low: bytes, high: bytes) -> Iterator[Entry]:
        self._cursor.seek(high if self._reverse else low)
        for entry in one_by_one(self._cursor, FIRST_ENTRIES, ENTRIES_MAX):
            if not low <= entry[0] < high:
                return
            yield entry
