"""No request is lost when fresh timings are added up between two scrapes."""

import pytest

from stator_node.engine.operations import request_counts
from stator_node.engine.operations.request_counts import RequestCounts
from stator_node.memory import ManualClock
from support.monitoring.metrics_page import MetricsPage


@pytest.mark.parametrize("fresh_max", [1, 2, 3, 100])
def test_the_totals_do_not_depend_on_how_often_they_are_added_up(monkeypatch, fresh_max):
    monkeypatch.setattr(request_counts, "FRESH_MAX", fresh_max)
    counts = RequestCounts(lambda: {"a", "b", "c"}, ManualClock())
    for seconds in (0.25, 0.5, 0.125):
        for table in "abc":
            counts.of_usual("GetItem", table).add(seconds)
            counts.of_table(table, "GetItem", "ThrottlingException", "").add(8)
            assert len(counts.usual["GetItem"]) <= fresh_max

    shown = MetricsPage(counts.families())
    assert shown.of("stator_gateway_requests_total", error="") == 9
    assert [shown.of("stator_table_requests_total", table=table) for table in "abc"] == [6] * 3
    assert [point[:4] for _, point in counts.samples()] == [(3, 875, 125, 500)] * 3
