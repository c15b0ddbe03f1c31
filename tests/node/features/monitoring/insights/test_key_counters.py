"""Watchers exist only where insights are on, and a round's deltas are bounded."""

from __future__ import annotations

from stator_core.features.monitoring.insights.key_counter import from_json
from stator_core.model.keys import keys
from stator_core.model.tables.table import ALL_KEYS, Insight
from stator_node.features.monitoring.insights.key_counters import DELTA_BYTES_MAX, KeyCounters
from support.monitoring.insight_tables import BY_A, MUSIC, stored

ENTRY = keys.entry_key(
    MUSIC, BY_A.index, {name: {"S": "x"} for name in ("pk", "sk", "a")} | {"b": {"N": "1"}}
)


def totals(tallies):
    told = map(from_json, tallies.drain())
    return {each.insight.identifier: each.sketch.total for each in told}


def test_only_what_has_insights_is_watched():
    counters = KeyCounters()
    watch = counters.watcher_of(MUSIC.changed(insights=(BY_A.insight,)))

    watch(None, stored("a"), True, 1, False)
    watch("by-a", ENTRY, True, 2, False)

    assert counters.watcher_of(MUSIC.changed(insights=())) is None
    assert totals(counters) == {BY_A.index.identifier: 2}
    assert counters.drain() == []


def test_another_change_of_the_table_loses_no_count():
    counters = KeyCounters()
    for table in (MUSIC, MUSIC.changed(deletion_protection=True)):
        counters.watcher_of(table)(None, stored("a"), False, 1, False)

    assert totals(counters) == {MUSIC.identifier: 2}


def test_what_does_not_fit_a_round_comes_in_the_next():
    counters, long = KeyCounters(), [stored(f"{number:2000}") for number in range(100)]
    for number in range(5):
        table = MUSIC.changed(identifier=number, insights=(Insight(number, ALL_KEYS, 0),))
        watch = counters.watcher_of(table)
        for key in long:
            watch(None, key, False, 1, False)
    fitting = -(-DELTA_BYTES_MAX // (2 * sum(map(len, long))))

    assert list(totals(counters)) == [*range(fitting)] != [*range(5)]
    assert list(totals(counters)) == [*range(fitting, 5)]
