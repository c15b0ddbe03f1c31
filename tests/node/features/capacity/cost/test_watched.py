"""Which seconds count as watched."""

from types import SimpleNamespace

from stator_core.model import samples
from stator_node.features.capacity.cost.watched import WATCHED, WatchedSeconds
from stator_node.memory import ManualClock


def test_seconds_without_any_table_are_not_stored_nor_added_to_later_ones():
    catalog, clock = SimpleNamespace(tables={}), ManualClock()
    watched = WatchedSeconds(catalog, clock)
    clock.advance(3_600)
    assert watched.take() == []

    catalog.tables["Music"] = object()
    for seconds in (5, 2):
        clock.advance(seconds)
        assert [*map(samples.from_json, watched.take())] == [(WATCHED, samples.value(seconds))]
