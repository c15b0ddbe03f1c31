"""Sorted runs: many items for a table that is being filled, version 1.

A *run* holds what one table file is made of. It is a sequence of *pieces* with ascending ranges of
keys. A piece has a slice of the archive as it was read, and batches (`item_batches.py`) that
override it. So a run is assembled without parsing the slice's items. Only a worker parses them.

    version u8 | for each piece:  head length u32 | head, JSON | slice | batches
    head       start and end in hexadecimal, the slice's name, the lengths of slice and batches

Integers are big-endian. Golden bytes in tests/core/engine/ingestion/test_sorted_runs.py pin the
layout: DO NOT CHANGE IT, make a version 2.
Invariant: a run and a timestamp give the same entries on every node.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final, NamedTuple

import orjson

from stator_core.engine.ingestion import copied_items, item_batches
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.partitions.state import place_key
from stator_core.model.formats import item_format, object_format
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE, IDENTIFIER_BYTES, identifier_of

VERSION: Final = b"\x01"
_LENGTH_BYTES: Final = 4

# Consecutive chunks of bytes. They are megabytes, so they are joined as late as possible.
Segments = Sequence[bytes]


class Piece(NamedTuple):
    """The items with the stored keys [start, end) of a table.

    The slice, which may be of another table, has items in order. The items of `batches` come in any
    order, and replace earlier ones with their key. One without JSON deletes the item.
    """

    start: bytes
    end: bytes
    batches: tuple[bytes, ...] = ()
    slice_name: str = ""
    slice: bytes = b""

    @property
    def size(self) -> int:
        return len(self.slice) + sum(map(len, self.batches))

    def for_table(self, identifier: int) -> Piece:
        """Return the same piece under the keys of another table."""
        prefix = identifier.to_bytes(IDENTIFIER_BYTES, "big")
        is_last = identifier_of(self.end) != identifier_of(self.start)
        end = place_key(identifier, HASH_SPACE) if is_last else prefix + self.end[IDENTIFIER_BYTES:]
        return self._replace(start=prefix + self.start[IDENTIFIER_BYTES:], end=end)


Run = Sequence[Piece]


def within(run: Run, start: bytes, end: bytes) -> list[Piece]:
    """Return the part of a run that has the keys [start, end)."""
    bounded = (each._replace(start=max(start, each.start), end=min(end, each.end)) for each in run)
    return [each for each in bounded if each.start < each.end]


def encode(run: Run) -> list[bytes]:
    segments = [VERSION]
    for piece in run:
        parts = piece.slice, *piece.batches
        head = orjson.dumps(
            [piece.start.hex(), piece.end.hex(), piece.slice_name, *map(len, parts)]
        )
        segments += (len(head).to_bytes(_LENGTH_BYTES, "big") + head, *filter(None, parts))
    return segments


def decode(segments: Segments) -> Iterator[Piece]:
    """Yield a run's pieces, however its bytes were cut into segments. Raises ValueError."""
    rest = _Rest(segments)
    if (version := rest.take(len(VERSION))) != VERSION:
        raise ValueError(f"a run has version {version.hex()}, this code reads {VERSION.hex()}")
    while rest:
        head = rest.take(int.from_bytes(rest.take(_LENGTH_BYTES), "big"))
        start, end, name, *lengths = orjson.loads(head)
        stored, *batches = map(rest.take, lengths)
        yield Piece(bytes.fromhex(start), bytes.fromhex(end), tuple(batches), name, stored)


class _Rest:
    """The bytes that have not been taken yet."""

    def __init__(self, segments: Segments) -> None:
        self._segments = [each for each in reversed(segments) if each]

    def __bool__(self) -> bool:
        return bool(self._segments)

    def take(self, count: int) -> bytes:
        parts = []
        while count:
            if not self._segments:
                raise ValueError("a run ends within a piece")
            part = self._segments.pop()
            if len(part) > count:
                self._segments.append(part[count:])
                part = part[:count]
            parts.append(part)
            count -= len(part)
        return b"".join(parts)


def items_of(piece: Piece) -> Iterator[SizedItem]:
    """Return a piece's items in key order, each once. Raises NotRestorable, ValueError."""
    identifier, start, end = identifier_of(piece.start), piece.start, piece.end
    newer = {
        item[0]: item
        for batch in piece.batches
        for item in item_batches.decode(identifier, batch)
        if start <= item[0] < end
    }
    older = _of_slice(piece) if piece.slice else iter(())
    return overlaid(map(newer.__getitem__, sorted(newer)), older)


def entries_of(piece: Piece, stamp: int, count: int) -> Iterator[list[object_format.Entry]]:
    """Yield a piece's stored keys and values for a plain table, at most `count` at a time."""
    if piece.slice_name == copied_items.NAME:
        with _as_not_restorable(piece):
            yield from copied_items.entries_of(piece.slice, piece.start, piece.end, count)
        return
    if piece.batches or not piece.slice:
        items = items_of(piece)
        while some := list(itertools.islice(items, count)):
            yield item_batches.entries_of(some, stamp)
        return
    start, end, prefix = piece.start, piece.end, piece.start[:IDENTIFIER_BYTES]
    stored = object_format.read(piece.slice_name, piece.slice)[1]
    with _as_not_restorable(piece):
        while entries := item_format.moved(itertools.islice(stored, count), prefix, stamp):
            if start <= entries[0][0] and entries[-1][0] < end:
                yield entries
            else:
                yield [each for each in entries if start <= each[0] < end]


def overlaid(newer: Iterator[SizedItem], older: Iterator[SizedItem]) -> Iterator[SizedItem]:
    """Merge two sorted iterators. A newer item replaces an older, or deletes it if without JSON."""
    first = next(newer, None)
    return older if first is None else _overlaid(first, newer, older)


def _overlaid(
    first: SizedItem, newer: Iterator[SizedItem], older: Iterator[SizedItem]
) -> Iterator[SizedItem]:
    old = next(older, None)
    for new in itertools.chain((first,), newer):
        while old is not None and old[0] <= new[0]:
            if old[0] < new[0]:
                yield old
            old = next(older, None)
        if new[1]:
            yield new
    if old is not None:
        yield old
        yield from older


def _of_slice(piece: Piece) -> Iterator[SizedItem]:
    start, end, prefix = piece.start, piece.end, piece.start[:IDENTIFIER_BYTES]
    opened = item_format.payload_and_size
    with _as_not_restorable(piece):
        for key, stored in object_format.read(piece.slice_name, piece.slice)[1]:
            if start <= (own := prefix + key[IDENTIFIER_BYTES:]) < end:
                payload, size = opened(key, stored)
                yield own, payload, size


@contextmanager
def _as_not_restorable(piece: Piece) -> Iterator[None]:
    try:
        yield
    except item_format.Damaged as error:
        raise NotRestorable(f"{piece.slice_name} is damaged: {error}") from None
