"""Decides which base and segments a moment needs, and so which objects may be deleted.

Restores and removal both ask here, with the numbers in the objects' names. Invariant: removing any
part of what is unneeded changes no restore that a retained point or the window allows.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from typing import Final

Base = tuple[int, int]  # began, ended
Segment = tuple[int, int]  # partition, after
Stretch = tuple[int, int]  # its first timestamp and its last
FOREVER: Final = 2**64
LAST_STAMP: Final = FOREVER - 1


def base_for(bases: Iterable[Base], stamp: int) -> Base | None:
    """Return the base from which a timestamp is restored: the newest that had ended by then.

    If none had ended, return the first that had begun. The reader undoes its later changes.
    """
    begun = [each for each in bases if each[0] <= stamp]
    return max((each for each in begun if each[1] <= stamp), default=min(begun, default=None))


def stretches(bases: Sequence[Base], kept: Iterable[Stretch]) -> list[Stretch]:
    """Return the ranges of timestamps that restores need, sorted and without overlap.

    `kept` has, for the window and each retained point, its first moment and the last timestamp that
    it needs. Each range is extended back to the beginning of its base. A base is needed if it began
    within a range.
    """
    found: list[Stretch] = []
    # A moment without a base keeps everything from timestamp 0, because its base is still being
    # taken.
    for began, last in sorted(((base_for(bases, at) or (0, 0))[0], last) for at, last in kept):
        if found and began <= found[-1][1]:
            found[-1] = found[-1][0], max(found[-1][1], last)
        else:
            found.append((began, last))
    return found


def touched(needed: Sequence[Stretch], first: int, last: int) -> Stretch | None:
    """Return the earliest of the stretches that overlaps [first, last], if any does."""
    at = bisect_left(needed, first, key=lambda each: each[1])
    return needed[at] if at < len(needed) and needed[at][0] <= last else None


def unneeded(segments: Sequence[Segment], needed: Sequence[Stretch]) -> list[Segment]:
    """Return those of the sorted segments that overlap no needed stretch.

    A name says only where a segment begins. So each is taken to reach to the next one of its
    partition, and the last one to have no end.
    """
    old = []
    for number, (partition, begins) in enumerate(segments, 1):
        is_last = number == len(segments) or segments[number][0] != partition
        if not touched(needed, begins, FOREVER if is_last else segments[number][1]):
            old.append((partition, begins))
    return old
