"""The item with the longest JSON is written, indexed, split off and copied by real processes."""

from __future__ import annotations

import contextlib
import time

import pytest

from released import story
from released.deployments import ThreeZones
from support.blackbox import Connection
from support.engine.large_items import tiny_sets
from support.table_bodies import attributes, create_body, index

KEY = {"pk": {"S": "a"}}
TABLE = {
    "AttributeDefinitions": attributes(pk="S", tone="S"),
    "GlobalSecondaryIndexes": [index("by-tone", "tone")],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
}


@pytest.mark.long
@pytest.mark.thorough
@pytest.mark.timeout(600)
def test_it_is_replaced_indexed_split_off_and_sent_to_a_new_disk(tmp_path):
    with ThreeZones(tmp_path, time.time()) as zones, contextlib.ExitStack() as stack:
        zones.start(None)
        connection = stack.enter_context(contextlib.closing(Connection(zones.server.url)))

        def call(operation, **members):
            began = time.monotonic()
            answer = connection.surely(operation, {"TableName": "Music", **members})
            print(f"{operation}: {time.monotonic() - began:.1f} s")
            assert answer.status == 200, answer.text[-300:]
            return answer.body

        call("CreateTable", **create_body(**TABLE))
        story.wait_until_done(zones.server, ["Music"])
        sets = tiny_sets(is_canonical=False)
        for tone in ("old", "new"):
            call("PutItem", Item=KEY | {"tone": {"S": tone}, "v": sets})
        tones = lambda: call("Scan", IndexName="by-tone", ProjectionExpression="tone")["Items"]
        story.wait_until(lambda: tones() == [{"tone": {"S": "new"}}], "the index")
        zones.steer(lambda: ["split Music"] * (len(zones.steering.partitions("Music")) < 2))
        zones.replace_disk("zone-1")

        found = call("GetItem", Key=KEY)["Item"]["v"]["L"]
        assert [set(it["NS"]) for it in found] == [set(it["NS"]) for it in tiny_sets()["L"]]
