"""So many tables have totals of their own, and the rest share theirs."""

from __future__ import annotations

from stator_core.features.monitoring.usage.by_table import IDLE_SECONDS, OTHER, TABLES_MAX, ByTable


def full():
    totals = ByTable(list)
    for number in range(TABLES_MAX):
        totals.of(f"t{number}", 0).append(1)
    return totals


def test_a_table_without_a_place_counts_with_the_others():
    totals = full()

    totals.of("late", IDLE_SECONDS - 1).append(2)
    totals.of("t0", IDLE_SECONDS - 1).append(3)

    shown = dict(totals.items())
    assert (len(shown), shown[OTHER], shown["t0"]) == (TABLES_MAX + 1, [2], [1, 3])


def test_the_table_that_was_idle_longest_gives_its_place():
    totals = full()
    totals.of("t0", 1)

    totals.of("late", IDLE_SECONDS).append(2)

    shown = dict(totals.items())
    assert (shown["late"], shown["t0"], shown.get("t1")) == ([2], [1], None)


def test_a_deleted_table_frees_its_place():
    totals = full()

    totals.keep({"t7"})
    totals.of("late", 0).append(2)

    assert dict(totals.items()) == {"late": [2], "t7": [1], OTHER: []}
