"""The types with which a store reports which reads would wait for its disk."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import NamedTuple, Protocol

from stator_node.interfaces import Family

PointRead = tuple[Family, bytes]
# Yields the keys that a request reads after its scans, in rounds. It may read what is loaded.
Further = Iterator[Iterable[PointRead]]


class Miss(NamedTuple):
    """`load(*arguments)` brings something into memory. It may block, and may raise anything."""

    load: Callable[..., object]
    arguments: tuple[Hashable, ...]


class Walk(NamedTuple):
    """A read of about `size` bytes of [start, end), from its start or, in reverse, from its end."""

    family: Family
    start: bytes
    end: bytes
    reverse: bool
    size: int
    ahead: int = 0  # If those bytes are not in memory, this many more are loaded with them.


class Misses(Protocol):
    """Finds the misses of a read. Both methods answer from memory, and raise nothing."""

    def of_keys(self, reads: Iterable[PointRead]) -> list[Miss]: ...

    def of_walk(self, walk: Walk) -> list[Miss]: ...


def misses_of(misses: Misses, reads: Iterable[PointRead], walks: Iterable[Walk]) -> list[Miss]:
    found = misses.of_keys(reads)
    for walk in walks:
        found += misses.of_walk(walk)
    return found


class NotInMemory(Exception):
    """A request would wait for the disk. Nothing was begun."""

    def __init__(self, misses: list[Miss], further: Further | None = None) -> None:
        super().__init__()
        self.misses = misses
        self.further = further
