"""Timelines, moments in them, and retained points. All times are timestamps of `clock.py`.

A timeline is named `OWNER/NAME`. Each cluster picks its owner at random, so two clusters in one
bucket never write or remove each other's objects.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from stator_core.clock import milliseconds_of, stamp_at
from stator_core.features.backups.archive.unsure_times import Spans
from stator_core.model.tables.table import Table
from stator_core.records import Record

# In the note of a retained point whose copy in the store is missing, or lacks its owner.
OUTDATED_COPY: Final = "outdated_copy"


class Moment(NamedTuple):
    """A table with all changes up to and including this timestamp."""

    timeline: str
    stamp: int


class Window(NamedTuple):
    """The first and the last timestamp that can be restored.

    `present` is the clock's timestamp if `latest` is ahead of it, and else 0.
    """

    timeline: str
    earliest: int
    latest: int
    days: int
    unsure: Spans = ()
    present: int = 0


def owner_of(timeline: str) -> str:
    return timeline.partition("/")[0]


def beside(window: Window, present: Window | None) -> Window | None:
    """Return the part of a window that is its table's history, beside the timeline that it feeds.

    Another copy of the data may go on writing to a timeline that this one has given up. So where
    two overlap, the other one ends before the present one begins.
    """
    if present is None or window.timeline == present.timeline:
        return window
    if window.latest < present.earliest or present.latest < window.earliest:
        return window
    if (latest := present.earliest - 1) < window.earliest:
        return None
    return window._replace(latest=latest, present=window.present if window.present < latest else 0)


def horizon_of(now: int, days: int) -> int:
    """Return the oldest timestamp that a window of so many days keeps.

    It begins a second. Clients are shown it without a fraction, and may ask for any time from then
    on, so the window must have all of that second.
    """
    return stamp_at((milliseconds_of(now) // 1000 - days * 86_400) * 1000)


@dataclass(frozen=True, slots=True)
class Timeline:
    """A timeline as the store describes it. `table` is the table's latest descriptor.

    The window begins at `earliest`. If `days` is 0 there is no window, only retained points.
    It ends at `left`, unless that is 0. Only earlier releases set it, where nodes that they had
    shut out might go on writing.
    """

    name: str
    table: Table
    earliest: int
    days: int
    unsure: Spans = ()
    left: int = 0

    def window_until(self, latest: int) -> Window:
        if self.left:
            latest = min(latest, max(self.earliest, self.left))
        return Window(self.name, self.earliest, latest, self.days, self.unsure)


@dataclass(frozen=True, slots=True)
class RetainedPoint(Record):
    """Keeps every moment from `since` to `moment` restorable. `note` is JSON for its creator.

    `whole_at` is 0 until the store has all that the point needs, and then the last timestamp
    needed.
    """

    name: str
    moment: Moment
    since: int
    table: Table
    note: dict[str, Any] = field(default_factory=dict)
    whole_at: int = 0
