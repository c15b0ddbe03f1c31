"""Timelines, moments in them, and retained points. All times are stamps of `clock.py`.

A timeline is named `OWNER/NAME`. The owner is drawn by the cluster that writes it, so two clusters
in one bucket never write, or remove, each other's objects.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from stator_core.features.backups.archive.unsure_times import Spans
from stator_core.model.tables.table import Table


class Moment(NamedTuple):
    """A table with all changes up to and including this stamp."""

    line: str
    stamp: int


class Window(NamedTuple):
    """The first and the last stamp that can be restored.

    `present` is the clock's stamp if `latest` is ahead of it, and else 0.
    """

    line: str
    earliest: int
    latest: int
    days: int
    unsure: Spans = ()
    present: int = 0


@dataclass(frozen=True, slots=True)
class Timeline:
    """`table` as it was last. The window begins at `earliest`. `days` 0: retained points only."""

    name: str
    table: Table
    earliest: int
    days: int
    unsure: Spans = ()

    def window_until(self, latest: int) -> Window:
        return Window(self.name, self.earliest, latest, self.days, self.unsure)


@dataclass(frozen=True, slots=True)
class RetainedPoint:
    """Keeps a moment, and all back to `since`. `note` is its maker's JSON.

    `whole_at`: the store has all that it needs, which ends at this stamp. 0: not yet.
    """

    name: str
    moment: Moment
    since: int
    table: Table
    note: dict[str, Any] = field(default_factory=dict)
    whole_at: int = 0
