"""Deltas of several processes become one answer, and metrics that show no key."""

from __future__ import annotations

from types import SimpleNamespace

import orjson

from stator_node.features.monitoring.insights.hot_keys import HotKeys
from stator_node.features.monitoring.insights.key_counters import KeyCounters
from stator_node.memory import ManualClock
from support import virtual_time
from support.monitoring.insight_tables import MUSIC, stored
from support.one_node import CALLER


def test_the_deltas_of_two_nodes_are_added_up_and_their_metrics_end_with_the_traffic():
    nodes, clock = [KeyCounters(), KeyCounters()], ManualClock()
    for counters, others in zip(nodes, "bc", strict=True):
        for key in ("a", "a", "a", others):
            counters.watcher_of(MUSIC)(None, stored(key), False, 1, False)

    async def gather():
        for counters in nodes:
            hot.take(orjson.loads(orjson.dumps(counters.drain())))

    async def shares():
        await hot.figure()
        (family,) = hot.families()
        return list(family.samples)

    async def main():
        listed = orjson.loads(await hot.operations()["StatorListHotKeys"]({}, CALLER))
        table, index = listed["Insights"]

        assert table["Rankings"][0]["Keys"][0] == {"Key": {"pk": {"S": "a"}}, "Count": 6}
        assert (index["IndexName"], index["Rankings"], listed["LeftOut"]) == ("by-a", [], 0)
        assert await shares() == [({"table": "Music", "index": "", "kind": "accessed"}, 0.75)]
        clock.advance(361)
        assert await shares() == []

    catalog = SimpleNamespace(selected=lambda _: [MUSIC], lacks_key=lambda _: False)
    hot = HotKeys(catalog, clock, gather)
    virtual_time.run(main())
