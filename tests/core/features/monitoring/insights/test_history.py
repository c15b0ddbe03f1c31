"""Sketches by minute: what a span has, and what is forgotten."""

from __future__ import annotations

import tracemalloc
from dataclasses import replace

from stator_core.features.monitoring.insights.history import KEPT_SECONDS, History
from stator_core.features.monitoring.insights.key_counter import ACCESSED
from support.monitoring.insight_tables import MINUTE, SONGS, count, stored

A = stored("a")


def total(history, start=0, end=2 * MINUTE, insight=SONGS.insight):
    return history.over(insight, ACCESSED, "item", start, end).total


def test_a_span_has_the_minutes_that_it_touches_and_a_write_weighs_three_reads():
    history = History()
    for second, what in ((0, "read"), (59, "read"), (60, "write"), (120, "throttled")):
        count(history, MINUTE + second, (A, what, 1))

    assert total(history) == 5
    assert total(history, MINUTE + 59, MINUTE + 60) == 2
    assert total(history, MINUTE + 60, MINUTE + 61) == 3
    assert total(history, insight=replace(SONGS.insight, since=2_000)) == 0


def test_a_day_is_kept_also_where_the_clock_was_set_back():
    history = History()
    for at in (MINUTE + 60, MINUTE, MINUTE + 60):
        count(history, at, (A, "read", 1))

    history.forget(MINUTE + KEPT_SECONDS)
    assert total(history) == 3
    history.forget(MINUTE + 61 + KEPT_SECONDS)
    assert (total(history), history.bytes) == (0, 0)


def test_the_oldest_minutes_go_when_memory_is_used_up():
    history = History(bytes_max=200_000)
    tracemalloc.start()
    for minute in range(20):
        seen = ((stored(f"{minute} {number}"), "read", 1) for number in range(100))
        count(history, MINUTE + 60 * minute, *seen)
    taken = tracemalloc.get_traced_memory()[0]
    tracemalloc.stop()

    assert 100_000 < taken < 220_000
    assert total(history, MINUTE + 60 * 19) == 100
    assert total(history, MINUTE, MINUTE + 60 * 10) == 0
