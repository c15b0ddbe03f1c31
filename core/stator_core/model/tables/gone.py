"""The record of the tables and indexes that are gone for good.

It is never shortened, because a node may bring a replica back after any time. Identifiers are given
in order, so ranges of them take room only for each gap, such as a table that lives.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class GoneIdentifiers:
    ranges: tuple[tuple[int, int], ...] = ()  # each [start, end); in order, and apart

    def __contains__(self, identifier: object) -> bool:
        assert isinstance(identifier, int)
        after = bisect_right(self.ranges, (identifier + 1, 0))
        return after > 0 and identifier < self.ranges[after - 1][1]

    def including(self, identifiers: Iterable[int]) -> GoneIdentifiers:
        joined: list[tuple[int, int]] = []
        for start, end in sorted([*self.ranges, *((each, each + 1) for each in identifiers)]):
            if joined and start <= joined[-1][1]:
                joined[-1] = joined[-1][0], max(end, joined[-1][1])
            else:
                joined.append((start, end))
        return GoneIdentifiers(tuple(joined))
