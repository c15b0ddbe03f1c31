"""Which base and segments a moment needs, and so which of a line nobody needs any more.

Restores and removal both ask here, with the numbers in the objects' names. Invariant: removing any
part of what is `unneeded` changes no restore that a pin or the window allows.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

Base = tuple[int, int]  # began, ended
Segment = tuple[int, int]  # partition, after
FOREVER: Final = 2**64


def base_for(bases: Iterable[Base], stamp: int) -> Base | None:
    """The newest that had ended by then; else the first, whose later changes are taken back."""
    begun = [each for each in bases if each[0] <= stamp]
    return max((each for each in begun if each[1] <= stamp), default=min(begun, default=None))


def segments_between(segments: Sequence[Segment], after: int, until: int) -> Iterator[Segment]:
    """Of sorted segments, those that may cover a stamp in [after, until]."""
    for number, (partition, begins) in enumerate(segments, 1):
        is_last = number == len(segments) or segments[number][0] != partition
        if begins <= until and (is_last or segments[number][1] >= after):
            yield partition, begins


def unneeded(
    bases: Sequence[Base], segments: Sequence[Segment], kept: Iterable[tuple[int, int]]
) -> tuple[list[Base], list[Segment]]:
    """`kept`: of each pin and the window, its first moment and the last stamp that it needs."""
    old_bases, old_segments = set(bases), set(segments)
    for first, last in kept:
        base = base_for(bases, first)
        began = 0 if base is None else base[0]  # Its base is still being taken.
        old_bases -= {each for each in bases if began <= each[0] <= last}
        old_segments.difference_update(segments_between(segments, began, last))
    return sorted(old_bases), sorted(old_segments)
