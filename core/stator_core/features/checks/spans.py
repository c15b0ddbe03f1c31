"""Divides a check into spans of stored keys, and shortens them as the check proceeds."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Literal, NamedTuple

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats.entry_format import StoredFamily
from stator_core.model.keys.key_format import (
    HASH_SPACE,
    IDENTIFIER_BYTES,
    PREFIX_BYTES,
    prefix_number,
    segment_bounds,
    successor,
)
from stator_core.model.tables.table import Index, Table

# A span holds items whose entries are looked up, entries of the local indexes or of one global
# index whose items are looked up, or items that are compared with another Region's.
Kind = Literal["items", "local", "global", "region"]


class Reached(NamedTuple):
    """A step has read a span up to the key `following`.

    If all that it read was of one item collection, `tail` lies just above that collection's last
    key. Otherwise it is empty.
    """

    following: bytes
    tail: bytes = b""

    def shared_with(self, other: Reached) -> Reached:
        """Combine the steps that two Regions have taken from the same key."""
        is_shared = self.tail[:PREFIX_BYTES] == other.tail[:PREFIX_BYTES]
        tail = max(self.tail, other.tail) if is_shared else b""
        return Reached(min(self.following, other.following), tail)


class Span(NamedTuple):
    """The stored keys [start, end), which may lie in any number of partitions."""

    kind: Kind
    start: bytes
    end: bytes
    region: str = ""

    @property
    def family(self) -> StoredFamily:
        return "indexes" if self.kind == "local" else "items"

    def collection_end(self, key: bytes) -> bytes:
        """Return the least key above the item collection of `key`."""
        return successor(key[: PREFIX_BYTES + IDENTIFIER_BYTES * (self.kind == "local")])

    def after(self, reached: Reached) -> list[Span]:
        """Return what is left after a step.

        Keys beyond a collection's tail are left out. They are newer than the check, which would
        never end if clients appended to the collection faster than it reads.
        """
        parts = [(reached.following, self.end)]
        if reached.tail:
            beyond = self.collection_end(reached.tail), self.end
            parts = [(reached.following, min(reached.tail, self.end)), beyond]
        return [self._replace(start=start, end=end) for start, end in parts if start < end]

    def to_row(self) -> list[str]:
        return [self.kind, self.start.hex(), self.end.hex(), self.region]

    @classmethod
    def from_row(cls, row: Sequence[Any]) -> Span:
        return cls(row[0], bytes.fromhex(row[1]), bytes.fromhex(row[2]), row[3])


def spans_of(
    table: Table, indexes: Sequence[Index], regions: Iterable[str], lanes: int
) -> tuple[Span, ...]:
    """Return all spans of a check, those of Regions last. Each pass has `lanes` of them."""
    passes: list[tuple[Kind, int, str]] = [("items", table.identifier, "")] if indexes else []
    if not all(each.is_global for each in indexes):
        passes.append(("local", table.identifier, ""))
    passes += [("global", each.identifier, "") for each in indexes if each.is_global]
    passes += [("region", table.identifier, each) for each in regions]
    return tuple(
        Span(kind, place_key(identifier, start), place_key(identifier, end), region)
        for kind, identifier, region in passes
        for start, end in (segment_bounds(lane, lanes) for lane in range(lanes))
    )


def passes_in(spans: Iterable[Span]) -> float:
    """Return how many whole passes the spans amount to, by their hashes."""
    return sum(prefix_number(each.end) - prefix_number(each.start) for each in spans) / HASH_SPACE
