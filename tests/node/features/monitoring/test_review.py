"""The review of StatorDescribePool reads the last hour from the minutes of usage."""

from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import orjson
import pytest

from stator_core.features.monitoring.last_hour import SERVED, SHED, incident_sample
from stator_core.model.samples import events, series, to_json
from stator_node.features.monitoring.review import Review
from stator_node.features.monitoring.usage.history import History
from stator_node.memory import ManualClock, MemoryItemStore
from support.blackbox import Connection
from support.virtual_hosts import in_virtual_time


@pytest.mark.long
def test_the_default_archive_counts_as_none_because_it_is_lost_with_the_data(start_stator):
    with closing(Connection(start_stator().url)) as connection:
        assert connection.call("StatorDescribeArchive", {}).body["Configured"]

        pool = connection.call("StatorDescribePool", {"Review": True}).body

        assert "Archive" in pool["Review"]["Lacks"]
        assert "Review" not in connection.call("StatorDescribePool", {}).body


@in_virtual_time
async def test_failures_and_incidents_are_judged_by_table_and_kept_for_an_hour():
    clock, store = ManualClock(), MemoryItemStore()
    history, shop = History(store, clock, print), {"TableName": "Shop", "Operation": "GetItem"}
    counted = [
        (series("ThrottledRequests", **shop), events(86)),
        (series(SERVED, **shop), events(14)),
        (series(SERVED, TableName="Busy", Operation="GetItem"), events(9_986)),
        (series("SystemErrors", TableName="Busy", Operation="GetItem"), events(20)),
        (series(SHED), events(1_000)),
        incident_sample("NodeSilent", "node a", 7, clock.now()),
    ]
    history.take([to_json(sample) for sample in counted])
    role = SimpleNamespace(
        clock=clock,
        settings=SimpleNamespace(folder=Path(), store=None),
        view=SimpleNamespace(nodes={}),
        life=SimpleNamespace(keys=SimpleNamespace(encrypts=True)),
    )

    async def told():
        review = Review(role, lambda *_: b"{}", history, list)
        found = orjson.loads(await review.describe_pool({"Review": True}, None))["Review"]
        rows = found["Failures"] + found["Incidents"]
        return {row["Name"]: row.get("IsProblem", False) for row in rows}

    names = "TableThrottled", "GatewaysOverloaded", "TableRequestsFail", "NodeSilent"
    assert await told() == dict(zip(names, (True, True, False, False), strict=True))
    clock.advance(3_500)
    await history.settle()
    history = History(store, clock, print)  # as another supervisor's
    assert await told() == dict.fromkeys(names, False)
    clock.advance(200)
    assert await told() == {}
