"""A gateway shows a change of a stream as under way exactly while a partition lacks it."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.engine.placement.tables import even_ranges
from stator_core.requests.tables import create_table
from stator_node.engine.routing.streams import ClusterStreams, _as_fed
from support import virtual_hosts
from support.engine.lost_leaders import lose_leader
from support.one_node import table_body
from support.small_cluster import QuietCluster

(WHOLE,), (LEFT, RIGHT) = even_ranges(1), even_ranges(2)


@virtual_hosts.in_virtual_time
async def test_a_stream_is_not_shown_as_enabled_while_a_partition_lacks_it():
    def statuses():
        (stream,) = ClusterStreams(cluster.view, None, cluster.view).streams(0)
        return cluster.catalog.tables["Music"].status, stream.status

    async with QuietCluster() as cluster:
        await cluster.create_table()
        await cluster.split_in_two()
        heal = await lose_leader(cluster, 2)
        wanted = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        await cluster.execute("UpdateTable", TableName="Music", StreamSpecification=wanted)
        await asyncio.sleep(2)
        assert statuses() == ("UPDATING", "ENABLING")

        heal()
        await cluster.active()

        assert statuses() == ("ACTIVE", "ENABLED")


@pytest.mark.parametrize(
    "labels, change",
    [
        ({LEFT: "new", RIGHT: "old"}, "STREAM"),
        ({WHOLE: "new", RIGHT: "old"}, None),
        ({LEFT: "new"}, None),
    ],
    ids=["half done", "left over from a merge", "not heard"],
)
def test_a_change_is_under_way_only_while_some_hashes_have_another_setting(labels, change):
    table = create_table.parse(table_body("Music")).table(iter([1]), "id", 0.0, "region", "1")
    feeds = [
        SimpleNamespace(
            table=table.changed(latest_stream_label=name), descriptor=SimpleNamespace(range=held)
        )
        for held, name in labels.items()
    ]

    assert _as_fed(table.changed(latest_stream_label="new"), feeds).change_under_way == change
