"""Finds the times of a timeline that its timestamps cannot be trusted for.

Timestamps never go back. Once a clock has been ahead, or has been set back, writes are timestamped
just above the newest timestamp until the clock reaches it. Their timestamps keep their order, but
no longer say when they were made, so a restore to a time among them would be wrong. Such a span is
recorded, and restores to a time in it are refused. Backups and the latest state need only the
order. Timestamps from the future are recognized only while they are ahead.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from stator_core.clock import last_stamp_at, milliseconds_of, stamp_at

TOLERANCE: Final = stamp_at(1_000)  # The processes of a cluster may differ by this much.
# Time services make smaller steps than this in both directions, and those are unrelated.
SMALL_STEP: Final = stamp_at(5_000)
SMALL_STEP_UNDONE_SECONDS: Final = 300.0  # Only so soon does another step count as undoing one.


class Unsure(NamedTuple):
    """A span of time that cannot be restored, from `since` to `until`. All times are timestamps.

    `noticed` is when timestamps were first seen ahead of the clock. `since` is 0 until it is found
    from the changes before that. A span `is_open`, and has no end, until the clock has caught up.
    """

    since: int
    until: int
    noticed: int
    is_open: bool = True


Spans = tuple[Unsure, ...]


def span_around(spans: Iterable[Unsure], stamp: int) -> Unsure | None:
    return next((s for s in spans if s.since < stamp and (s.is_open or stamp < s.until)), None)


def with_future(spans: Spans, newest: int, now: int) -> Spans:
    """Return the spans, with an open one up to `newest` if that timestamp is ahead of the clock."""
    if newest <= now + TOLERANCE:
        return spans
    until = last_stamp_at(milliseconds_of(newest))
    if not any(each.is_open and each.noticed <= now + TOLERANCE for each in spans):
        spans = (*spans, Unsure(0, until, now))
    return tuple(s._replace(until=max(s.until, until)) if s.is_open else s for s in spans)


def joined(spans: Iterable[Unsure], earliest: int) -> Spans:
    """Sort the spans, merge those that overlap, and drop those that end before the window."""
    kept: list[Unsure] = []
    for span in sorted(each for each in spans if each.is_open or each.until > earliest):
        if kept and (last := kept[-1]).since and span.since <= last.until:
            until, noticed = max(last.until, span.until), min(last.noticed, span.noticed)
            kept[-1] = Unsure(last.since, until, noticed, last.is_open or span.is_open)
        else:
            kept.append(span)
    return tuple(kept)


class _Step(NamedTuple):
    before: int
    size: int
    seen_at: float = 0.0  # by the monotonic clock

    @property
    def is_small(self) -> bool:
        return abs(self.size) < SMALL_STEP

    @property
    def sure_until(self) -> int:
        """The earliest time that the clock can have shown since the step."""
        return min(self.before, self.before + self.size) - TOLERANCE

    def is_undone_by(self, later: _Step) -> bool:
        if self.is_small and later.seen_at - self.seen_at > SMALL_STEP_UNDONE_SECONDS:
            return False
        return self.size != 0 and abs(self.size + later.size) <= TOLERANCE + abs(later.size) // 10


class ClockWatch:
    """Watches one timeline's newest timestamp, and the steps of the clock."""

    def __init__(self, now: int, monotonic: float) -> None:
        self._now, self._monotonic = now, monotonic
        self._last_step = _Step(0, 0)

    def look(self, spans: Spans, newest: int, now: int, monotonic: float) -> Spans:
        expected = self._now + stamp_at(int((monotonic - self._monotonic) * 1000))
        step = _Step(self._now, now - expected, monotonic)
        self._now, self._monotonic = now, monotonic
        if abs(step.size) > TOLERANCE:
            spans = self._after_step(spans, step, max(newest, expected), now)
        return tuple(
            each._replace(until=now, is_open=False) if each.is_open and each.until < now else each
            for each in with_future(spans, newest, now)
        )

    def _after_step(self, spans: Spans, step: _Step, newest: int, now: int) -> Spans:
        """Return the spans, with the times that this step of the clock has made unsure.

        A step that undoes the last one shows that the clock was wrong between the two. A step
        forwards alone is taken as true: a machine that was paused makes one. A small step back
        misdates only the seconds that the clock shows twice, unless timestamps are further ahead.
        """
        earlier, self._last_step = self._last_step, step
        if earlier.is_undone_by(step):
            self._last_step, since = _Step(0, 0), earlier.sure_until
        elif step.size > 0:
            return spans
        elif step.is_small and newest <= now - step.size + TOLERANCE:
            since = step.sure_until
        else:
            return with_future(spans, newest, now)
        return (*spans, Unsure(since, last_stamp_at(milliseconds_of(max(newest, now))), now))


class SureUntil:
    """Finds the last timestamp that can be trusted, from the changes after a trusted timestamp.

    A change with a timestamp from the future may have been made at any time after its partition's
    last correctly timestamped change. So the result is the earliest of those last changes.
    """

    def __init__(self, sure: int, noticed: int) -> None:
        self._sure = sure
        self._noticed = noticed
        self._last_sound: dict[int, int] = {}
        self._misdated: set[int] = set()

    def note(self, partition_id: int, stamp: int) -> None:
        if stamp > self._noticed:
            self._misdated.add(partition_id)
        else:
            self._last_sound[partition_id] = max(self._last_sound.get(partition_id, 0), stamp)

    def result(self) -> int:
        lasts = (max(self._sure, self._last_sound.get(each, 0)) for each in self._misdated)
        return min(lasts, default=self._noticed)
