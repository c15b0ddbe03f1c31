"""When the children of a shard are asked for by name, and when all shards are listed."""

from concurrent.futures import Future
from types import SimpleNamespace

import pytest

from stator_core.features.migration.failure import NeedsDecision
from stator_node.features.migration import listing
from stator_node.features.migration.endpoint import Refused

PARENT, CHILD = {"ShardId": "parent"}, {"ShardId": "child", "ParentShardId": "parent"}
WHOLE = "whole", [PARENT, CHILD]


class Source:
    """Its stream has two pages. It answers a filter with `filtered`, or raises that."""

    now = float

    def __init__(self, filtered):
        self._filtered = filtered

    def table(self, _name):
        return {"StreamSpecification": {"StreamEnabled": True}, "LatestStreamArn": "stream"}

    def call(self, _operation, body):
        page = {"Shards": [PARENT], "LastEvaluatedShardId": "parent"}
        if "ExclusiveStartShardId" in body:
            page = {"Shards": [CHILD], "CreationRequestDateTime": 0}
        elif "ShardFilter" in body:
            if isinstance(self._filtered, Refused):
                raise self._filtered
            page = {"Shards": self._filtered}
        return {"StreamDescription": page}


def at_once(work, *arguments):
    future = Future()
    future.set_result(work(*arguments))
    return future


@pytest.mark.parametrize(
    "awaited, filtered, expected",
    [
        ([], [], []),
        (["parent"], [CHILD], [("children", [CHILD])] * 2),
        (["parent", "one for each page"], [CHILD], [WHOLE] * 2),
        (["parent"], Refused("trimmed", "ResourceNotFoundException"), [("children", [])] * 2),
        (["parent"], Refused("no filters", "ValidationException"), [("children", []), WHOLE]),
        (["parent"], [PARENT, CHILD], [("children", []), WHOLE]),  # The filter is ignored.
    ],
)
def test_the_filter_is_used_while_it_works_and_saves_requests(awaited, filtered, expected):
    taken = []
    lineage = SimpleNamespace(
        without_children=lambda: awaited,
        take_listing=lambda shards, _: taken.append(("whole", shards)),
        take_children=lambda shards: taken.append(("children", shards)),
    )
    pool = SimpleNamespace(submit=at_once)
    lister = listing.Lister(Source(filtered), "Orders", "stream", lineage, pool)
    lister.list_all()

    for _ in range(2):
        lister.ask(is_urgent=False)
        lister.take_answers()

    assert taken == expected


def test_a_stream_that_has_a_successor_is_not_listed():
    with pytest.raises(NeedsDecision, match="switched off"):
        listing.Lister(Source([]), "Orders", "earlier stream", None, None).list_all()
