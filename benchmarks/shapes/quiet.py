"""Servers with little to do. Those that are compared run at the same time."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence

from shapes.client import STREAM, item, table
from shapes.figures import Figure
from shapes.quiet_day import DAY_MINUTES, STEP_SECONDS
from shapes.subjects import Run, Subject

QUIET_TABLES = [f"Quiet{number}" for number in range(16)]
MEASURED_MINUTES = 16  # as many trims of these tables as lie between two flushes
TRIM_CHECK_SECONDS = 1.0  # A server looks for feeds to trim this often, in real time.
RESTING_TABLES = [f"Resting{number}" for number in range(40)]
WRITES_A_MINUTE = 80
RESTING_MINUTES = 2  # In this time every index saves its cursor once, and every feed is trimmed.


def cpu_at_pace(
    subjects: Sequence[Subject], step: Callable[[Subject, int], None], steps: int, interval: float
) -> list[float]:
    """Take a step on every server once in each interval, and return each server's CPU time."""
    before = [subject.cpu_seconds() for subject in subjects]
    for number in range(steps):
        for subject in subjects:
            due = time.monotonic() + interval / len(subjects)
            step(subject, number)
            time.sleep(max(0, due - time.monotonic()))
    return [each.cpu_seconds() - began for each, began in zip(subjects, before, strict=True)]


def quiet_tables(run: Run) -> Iterator[Figure]:
    """Each table has a stream and gets a write in each minute of the test clock."""
    minutes = run.scaled(120)
    recorded = minutes + 2 * MEASURED_MINUTES

    def minute(subject: Subject, _: int) -> None:
        put = [{"PutRequest": {"Item": item("only", written=str(time.time()))}}]
        subject.client.write_batch(dict.fromkeys(QUIET_TABLES, put))
        subject.client.advance_clock(STEP_SECONDS)

    def server_after(trims: int) -> Subject:
        subject = run.start("--test-clock")
        subject.client.create(*(table(name) | STREAM for name in QUIET_TABLES))
        cpu_at_pace([subject], minute, recorded, 0)
        subject.client.advance_clock(max(0, DAY_MINUTES * 60 - recorded * STEP_SECONDS))
        cpu_at_pace([subject], minute, trims, TRIM_CHECK_SECONDS)
        if subject.upgrade():  # A restart resets the test clock.
            subject.client.advance_clock(DAY_MINUTES * 60 + trims * STEP_SECONDS)
        return subject

    both = server_after(minutes), server_after(0)
    cpu_at_pace(both, minute, 5, TRIM_CHECK_SECONDS)
    aged, young = cpu_at_pace(both, minute, MEASURED_MINUTES, TRIM_CHECK_SECONDS)
    after = f"after {minutes} trims of each of {len(QUIET_TABLES)} streams"
    yield Figure(f"CPU time of a minute {after}, over a new server's", aged / young, 1.1)
    peaks = [max(each.counters("status", "VmHWM").values()) for each in both]
    yield Figure("peak memory of a process, over the new server's", peaks[0] / peaks[1], 1.2)


def at_rest(run: Run) -> Iterator[Figure]:
    if run.zones == 1:
        return
    subject = run.start()

    def write(subject: Subject, number: int) -> None:
        name = RESTING_TABLES[number % len(RESTING_TABLES)]
        subject.client.call("PutItem", TableName=name, Item=item("only", g0=str(time.time())))

    subject.client.create(*(table(name, 1) for name in RESTING_TABLES))
    cpu_at_pace([subject], write, len(RESTING_TABLES), 0)
    subject.upgrade()
    interval, writes = 60 / WRITES_A_MINUTE, run.scaled(RESTING_MINUTES * WRITES_A_MINUTE, 20)
    cpu_at_pace([subject], write, len(RESTING_TABLES), interval)  # New partitions settle meanwhile.
    began = time.monotonic()
    (used,) = cpu_at_pace([subject], write, writes, interval)
    what = "share of a core for 40 indexed tables and 80 writes a minute"
    yield Figure(what, 100 * used / (time.monotonic() - began), None, "%")
