"""Computes how far segments reach without a gap, across any splits and merges.

Each segment says which hashes it covers for which stamps. So a restore needs no family tree of
partitions, and a missing segment is a hole that shows.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection
from typing import Final, NamedTuple

from stator_core.model.keys.key_format import HASH_SPACE

Hashes = tuple[int, int]  # [start, end)
ALL_HASHES: Final = (0, HASH_SPACE)


class Cover(NamedTuple):
    """The segment has every change to the hashes [start, end) with after < stamp <= until.

    No later change to them has a commit time up to `vouched`, the *watermark*: it lies below every
    open lock.
    """

    start: int
    end: int
    after: int
    until: int
    vouched: int = 0


class Reach(NamedTuple):
    """For all hashes, changes are there up to the stamp `until` and the commit time `vouched`."""

    until: int
    vouched: int


class Covers:
    """Joins those of one range that follow each other: they reach as far, and stay few."""

    def __init__(self) -> None:
        self.joined: list[Cover] = []
        self._last: dict[tuple[int, int], int] = {}

    def add(self, cover: Cover) -> None:
        at = self._last.get(cover[:2])
        if at is not None and (last := self.joined[at]).after <= cover.after <= last.until:
            until, watermark = max(last.until, cover.until), max(last.vouched, cover.vouched)
            self.joined[at] = last._replace(until=until, vouched=watermark)
        else:
            self._last[cover[:2]] = len(self.joined)
            self.joined.append(cover)


def has_all_hashes(covers: Collection[Cover]) -> bool:
    return bool(reach([each._replace(after=0) for each in covers], 0).until)


def reach(covers: Collection[Cover], since: int, hashes: Hashes = ALL_HASHES) -> Reach:
    """How far the covers lead on from a stamp."""
    start, end = hashes
    borders = sorted({start, end, *(at for each in covers for at in each[:2] if start < at < end)})
    until, watermark = [since] * (len(borders) - 1), [0] * (len(borders) - 1)
    for cover in sorted(covers, key=lambda each: each.after):
        last = bisect_left(borders, min(cover.end, end))
        for part in range(bisect_left(borders, cover.start), last):
            if cover.after <= until[part]:
                until[part] = max(until[part], cover.until)
                watermark[part] = max(watermark[part], cover.vouched)
    return Reach(min(until), min(watermark))
