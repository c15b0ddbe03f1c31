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
Stretch = tuple[int, int]  # its first stamp and its last
FOREVER: Final = 2**64
LAST_STAMP: Final = FOREVER - 1


def base_for(bases: Iterable[Base], stamp: int) -> Base | None:
    """The newest that had ended by then; else the first, whose later changes are taken back."""
    begun = [each for each in bases if each[0] <= stamp]
    return max((each for each in begun if each[1] <= stamp), default=min(begun, default=None))


def stretches(bases: Sequence[Base], kept: Iterable[Stretch]) -> list[Stretch]:
    """The stamps that are needed, in order and apart. A base is needed if it began at one.

    `kept`: of each retained point and the window, its first moment and the last stamp that it
    needs.
    """
    found: list[Stretch] = []
    # Where there is no base, it is still being taken.
    for began, last in sorted(((base_for(bases, at) or (0, 0))[0], last) for at, last in kept):
        if found and began <= found[-1][1]:
            found[-1] = found[-1][0], max(found[-1][1], last)
        else:
            found.append((began, last))
    return found


def touched(needed: Sequence[Stretch], first: int, last: int) -> Stretch | None:
    """The earliest of the stretches that has a stamp in [first, last]."""
    at = bisect_left(needed, first, key=lambda each: each[1])
    return needed[at] if at < len(needed) and needed[at][0] <= last else None


def unneeded(segments: Sequence[Segment], needed: Sequence[Stretch]) -> list[Segment]:
    """Of sorted segments. Each may reach to the next one of its partition, and the last forever."""
    old = []
    for number, (partition, begins) in enumerate(segments, 1):
        is_last = number == len(segments) or segments[number][0] != partition
        if not touched(needed, begins, FOREVER if is_last else segments[number][1]):
            old.append((partition, begins))
    return old
