"""The entities of one kind, by name: a mapping that never changes, and is cheap to derive from.

Names are spread over a fixed number of dicts. A changed mapping copies only the dicts that differ,
so a change costs about the same whatever the size. Names are unique in any case.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final
from zlib import crc32

from stator_core.features.access.accounts.entities import Entity

_SHARDS: Final = 256  # A kind has 10,000 entities at most.


class ByName[E: Entity](Mapping[str, E]):
    """An immutable mapping of entities by name. It starts empty, and `changed` derives others."""

    __slots__ = ("_count", "_shards")

    def __init__(self) -> None:
        self._shards: list[dict[str, E]] = [{}] * _SHARDS
        self._count = 0

    def __getitem__(self, name: str) -> E:
        if name not in self:
            raise KeyError(name)
        return self._shards[_shard_of(name.lower())][name.lower()]

    def __contains__(self, name: object) -> bool:
        found = self.in_any_case(name) if self._count and isinstance(name, str) else None
        return found is not None and found.name == name

    def __iter__(self) -> Iterator[str]:
        return (each.name for each in self.every())

    def __len__(self) -> int:
        return self._count

    def every(self) -> Iterator[E]:
        return (each for shard in self._shards for each in shard.values())

    def in_any_case(self, name: str) -> E | None:
        folded = name.lower()
        return self._shards[_shard_of(folded)].get(folded)

    def changed(self, changes: Iterable[tuple[str, E | None]]) -> ByName[E]:
        """Return a copy with each named entity replaced, in order. None removes the entity."""
        after: ByName[E] = ByName()
        after._shards, after._count = self._shards.copy(), self._count
        for name, entity in changes:
            at = _shard_of(folded := name.lower())
            if after._shards[at] is self._shards[at]:
                after._shards[at] = self._shards[at].copy()
            after._count -= after._shards[at].pop(folded, None) is not None
            if entity is not None:
                after._shards[at][folded] = entity
                after._count += 1
        return after


def _shard_of(folded: str) -> int:
    return crc32(folded.encode(errors="replace")) % _SHARDS
