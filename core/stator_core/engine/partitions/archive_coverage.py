"""Computes how far the archive's segments reach without a gap, across any splits and merges.

The promise: if `reach` returns a timestamp, the archive has every change up to it, for every hash
asked about. So a restore to that moment lacks no write. It holds because:

- Each segment states its `Cover`s: the hashes and timestamps of which it has all changes. The
  archiver's cursor passes only what segments have (`writing/archiver.py`).
- After a split or merge, covers follow the feed that has the changes, not the current range
  (`archive_spans.py`). So a reader needs no family tree of partitions.
- `reach` follows each part of the hashes only through covers that join up, and returns the least
  result. A missing segment is a hole at which it stops.

What would break it: taking the greatest `until` of all segments. While one partition's segment is
late or lost, a restore would silently lack its writes. See docs/backups/design.md.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection
from typing import Final, NamedTuple

from stator_core.model.keys.key_format import HASH_SPACE

Hashes = tuple[int, int]  # [start, end)
ALL_HASHES: Final = (0, HASH_SPACE)


class Cover(NamedTuple):
    """States that a segment has every change to hashes [start, end) with after < `stamp` <= until.

    `watermark` promises that no later change to these hashes has a commit time up to it. It
    stays below every open lock, whose transaction may have committed without having written its
    item yet.
    """

    start: int
    end: int
    after: int
    until: int
    watermark: int = 0


class Reach(NamedTuple):
    """All hashes are covered up to the timestamp `until` and the commit time `watermark`."""

    until: int
    watermark: int


class Covers:
    """Collects covers, and joins consecutive ones of the same range so that they stay few."""

    def __init__(self) -> None:
        self.joined: list[Cover] = []
        self._last: dict[tuple[int, int], int] = {}

    def add(self, cover: Cover) -> None:
        at = self._last.get(cover[:2])
        if at is not None and (last := self.joined[at]).after <= cover.after <= last.until:
            until, watermark = max(last.until, cover.until), max(last.watermark, cover.watermark)
            self.joined[at] = last._replace(until=until, watermark=watermark)
        else:
            self._last[cover[:2]] = len(self.joined)
            self.joined.append(cover)


def has_all_hashes(covers: Collection[Cover]) -> bool:
    """Return whether the covers together include every hash, whatever their timestamps."""
    return bool(reach([each._replace(after=0) for each in covers], 0).until)


def reach(covers: Collection[Cover], since: int, hashes: Hashes = ALL_HASHES) -> Reach:
    """Return how far the covers continue from the timestamp `since` without a gap in `hashes`."""
    start, end = hashes
    borders = sorted({start, end, *(at for each in covers for at in each[:2] if start < at < end)})
    until, watermark = [since] * (len(borders) - 1), [0] * (len(borders) - 1)
    for cover in sorted(covers, key=lambda each: each.after):
        last = bisect_left(borders, min(cover.end, end))
        for part in range(bisect_left(borders, cover.start), last):
            # A cover that begins later lies beyond a hole, and does not count.
            if cover.after <= until[part]:
                until[part] = max(until[part], cover.until)
                watermark[part] = max(watermark[part], cover.watermark)
    return Reach(min(until), min(watermark))
