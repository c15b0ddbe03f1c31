"""Tracks which hashes a partition's next segments must cover after a split or merge.

The changes from before a split stay in the parent's feed, so the parent covers the child's hashes
up to the split. A merge ends a partition whose changes are all archived, so the one that takes it
over covers its hashes from its cursor on. The partition's state keeps these spans until its cursor
has passed them. Invariant: the covers of all partitions tile hashes and timestamps, wherever
segments end.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from stator_core.engine.partitions.archive_coverage import Cover

STILL_HELD: Final = 2**64


class Span(NamedTuple):
    """The hashes [start, end), which a partition must cover up to the timestamp `until`.

    If a merge brought them, `since` is its timestamp, and they are owed from the timestamp `after`
    on.
    """

    start: int
    end: int
    until: int = STILL_HELD
    since: int = 0
    after: int = 0


Spans = tuple[Span, ...]


def split(spans: Spans, at_hash: int, stamp: int) -> Spans:
    """Return the parent's spans after a split: it owes the child's hashes only up to `stamp`."""
    left = [each._replace(end=min(each.end, at_hash)) for each in spans]
    right = [
        each._replace(start=max(each.start, at_hash), until=min(each.until, stamp))
        for each in spans
    ]
    return tuple(each for each in left + right if each.start < each.end)


def inherited(spans: Spans, cursor: int, stamp: int) -> Spans:
    """Return the spans that a partition with this cursor leaves to a merge at `stamp`."""
    return tuple(each._replace(since=stamp) for each in _owed(spans, cursor))


def remaining(spans: Spans, cursor: int) -> Spans:
    """Return the spans still owed after `cursor`, or none if they only repeat the current range."""
    owed = _owed(spans, cursor)
    return owed if any(each.since > cursor or each.until != STILL_HELD for each in owed) else ()


def covers(spans: Spans, after: int, until: int, watermark: int) -> list[Cover]:
    """Return the covers of a segment with the timestamps (after, until].

    Hashes that were split off before `until` get no watermark, because their locks left with them.
    """
    return [
        Cover(start, end, begins, min(ends, until), watermark if until <= ends else 0)
        for start, end, ends, since, begins in _owed(spans, after)
        if since <= until
    ]


def _owed(spans: Spans, cursor: int) -> Spans:
    return tuple(
        each if each.since > cursor else each._replace(after=cursor)
        for each in spans
        if max(each.since, each.until) > cursor
    )
