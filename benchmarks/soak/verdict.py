"""Decides whether a soak has passed: nothing has grown, and all maintenance has happened.

A machine's speed drifts, so CPU times are scaled by the client's own for the same requests.

Much is retained for a day, so a run of two real hours judges neither disk nor memory. Bundles and
claims of the archive keep to real time. Each deleted partition leaves a tombstone of about 200
bytes on its nodes for good, and a few entries in memory until a restart.
"""

from __future__ import annotations

import json
import statistics
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from stator_core.features.backups.archive.schedule import COMPACTION_SECONDS

GROWTH_MAX = 1.2
DAY_SECONDS = 86_400
CPU = "CPU: "  # begins the names of the figures that depend on the machine's speed
CLIENT = "the client's CPU time, ms"  # Its work never changes, so it shows that speed.
WARM_UP_PERIODS = 2  # Then items expire as fast as they come; sped up, so do streams' records.
COMPARED_PERIODS = 5  # at each end, because a single one depends on when RocksDB has compacted
TIMED_PERIODS_MIN = 3  # With fewer, the machine's noise would decide about a CPU time.

# The days until a figure's longest retention is full, where that is more than the warm-up.
RETENTION_DAYS = {
    # A day of recovery, yesterday's backup, and the daily base before each of them.
    **dict.fromkeys(("archive objects", "archive, MB"), 3),
    "archived pool records": 35,  # So only a soak of 37 days or more judges them.
    "control records": 2,  # Contributor Insights and deleted tables are kept for a day.
    # CloudWatch's minutes, which scrubs read too.
    **dict.fromkeys(("disk, MB", "live, MB", "disk over live bytes", "files"), 15),
    **dict.fromkeys(("memory, MB", "restart, CPU s", f"{CPU}everything, s"), 15),
}
STREAMS = 4
# How often each kind of maintenance is due in a day of the applications, at least.
MAINTENANCE_A_DAY = {
    "shard_roll": STREAMS * 6,
    "scrub": 10 * 24,  # six tables, three global indexes, and the system partition
    "archive_base": 2,
}
# The rest is for work that takes real time, during which the clock moves on.
MAINTENANCE_SHARE_MIN = 0.8


@dataclass(frozen=True, slots=True)
class Result:
    """`figures` have a value for each period. `errors` are lines of the server's log."""

    name: str
    zones: int
    period_seconds: float
    step_seconds: float
    turn_seconds: float  # between two turns of one application
    real_seconds: float
    figures: dict[str, list[float]]
    maintenance: dict[str, int]
    errors: list[str]

    @property
    def days(self) -> float:
        return len(self.figures[CLIENT]) * self.period_seconds / DAY_SECONDS


def results_in(path: Path) -> list[Result]:
    return [Result(**each) for each in json.loads(path.read_text())]


class Growth(NamedTuple):
    """A figure once its retention was full, and at the end."""

    level: float
    end: float

    @property
    def ratio(self) -> float:
        return self.end / self.level


def curves(result: Result) -> dict[str, list[float]]:
    """Return the figures, with CPU times as they would be on a machine of even speed."""
    client = result.figures[CLIENT]
    speeds = [statistics.median(client) / each for each in client]
    return {
        name: [value * speed for value, speed in zip(values, speeds, strict=True)]
        if name.startswith(CPU)
        else values
        for name, values in result.figures.items()
        if name != CLIENT
    }


def growths(result: Result) -> dict[str, Growth]:
    """Return the growth of each figure whose retention has been full for long enough."""
    found = {}
    for name, values in curves(result).items():
        filling = round(RETENTION_DAYS.get(name, 0) * DAY_SECONDS / result.period_seconds)
        full = values[max(WARM_UP_PERIODS, filling) :]
        count = min(COMPARED_PERIODS, len(full) // 2)
        if count >= (TIMED_PERIODS_MIN if "CPU" in name else 1):
            found[name] = Growth(statistics.fmean(full[:count]), statistics.fmean(full[-count:]))
    return found


def failures(result: Result) -> Iterator[str]:
    for name, growth in growths(result).items():
        if growth.ratio > GROWTH_MAX:
            yield f"{name} has grown from {growth.level:.4g} to {growth.end:.4g}"
    after_requests = {
        "metrics_minute": DAY_SECONDS / result.step_seconds,
        "feed_trim": STREAMS * DAY_SECONDS / result.turn_seconds,
        "archive_compaction": DAY_SECONDS / max(COMPACTION_SECONDS, result.turn_seconds),
    }
    for work, a_day in {**MAINTENANCE_A_DAY, **after_requests}.items():
        due, done = a_day * (result.days - 1), result.maintenance.get(work, 0)
        if done < MAINTENANCE_SHARE_MIN * due and (work != "scrub" or result.zones > 1):
            yield f"{work} was due {due:.0f} times after the first day, but happened {done} times"
    if result.errors:
        yield f"the server has logged {len(result.errors)} errors, first: {result.errors[0]}"
