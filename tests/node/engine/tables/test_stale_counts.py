"""A table's counts change once in each period of its own life."""

from stator_core.model.tables.description import TableStatistics
from stator_node.engine.tables.stale_counts import StaleCounts
from stator_node.memory import ManualClock
from support.table_bodies import NOW, active, create_body


def test_each_table_keeps_what_the_first_request_of_its_period_saw():
    old, clock = active(create_body()), ManualClock(NOW)
    tables = {"old": old, "young": old.changed(identifier=2, created=NOW + 5)}
    counts = StaleCounts(tables, lambda _: TableStatistics(int(clock.now() - NOW)), clock, 10)

    for second, shown in (
        (9, [0, 0]),
        (10, [10, 0]),
        (16, [10, 16]),
        (19, [10, 16]),
        (20, [20, 16]),
    ):
        clock.set_now(NOW + second)

        assert [counts.of(each).item_count for each in tables.values()] == shown
