"""An index's one key is split where that helps. What cannot be split becomes a problem."""

import asyncio
import random
from dataclasses import replace

import pytest

from stator_core.engine.placement.types import Unsplittable
from stator_core.problems import Cause
from stator_node.engine.supervisor.status import partitions_of
from stator_node.engine.supervisor.unsplittable_keys import (
    BEGIN_SECONDS,
    END_SECONDS,
    UnsplittableKeys,
)
from stator_node.features.monitoring.insights.unsplittable import listed
from stator_node.memory import ManualClock
from stator_node.problems import Problems
from support import small_cluster
from support.engine.partition_states import MUSIC
from support.engine.split_indexes import NAME, Orders, order, query, times
from support.small_cluster import QuietCluster
from support.virtual_hosts import in_virtual_time

HOT = Unsplittable(MUSIC.descriptor, 5, 1, 1.5)


@pytest.fixture
def configure(monkeypatch):
    def configure(**limits):
        limits = {"split_rest_seconds": 1.0, "merge_rest_seconds": 3.0} | limits
        changed = replace(small_cluster.CONFIGURATION, **limits)
        monkeypatch.setattr(small_cluster, "CONFIGURATION", changed)

    return configure


def problems(cluster):
    return {each.cause: each.detail for each in cluster.view.problems}


async def write_for(orders, seconds, time_at):
    """About ten writes a second."""
    for first in range(0, 10 * seconds, 5):
        await orders.put(order(it, at=time_at(it), size=1) for it in range(first, first + 5))


def test_a_key_is_a_problem_only_if_it_lasts_and_then_does_not_flap():
    found, clock = Problems(), ManualClock()
    keys = UnsplittableKeys(found, clock)

    def after(seconds, *findings):
        clock.advance(seconds)
        keys.note(findings)
        return Cause.KEY_TOO_HOT in found

    assert not (after(0, HOT) or after(BEGIN_SECONDS - 1) or after(1, HOT))
    assert after(BEGIN_SECONDS, HOT) and after(END_SECONDS - 1) and after(0.5, HOT)
    assert not after(END_SECONDS)
    assert not after(0, HOT) and after(BEGIN_SECONDS, HOT)
    keys.clear()
    assert not list(found)


@pytest.mark.long
@in_virtual_time
async def test_one_key_is_split_by_size_and_merged_again_when_it_is_emptied(configure):
    configure(split_bytes=20_000, merges=True)
    async with QuietCluster() as cluster:
        orders = await Orders(cluster).create(["parts"])
        await orders.put(map(order, range(120)))
        await asyncio.sleep(20)

        lines = [it for it in partitions_of(cluster.view, 0) if it["table"] == "Orders/parts"]
        assert [each["cuts"] for each in lines] == [[0, 1], [1, 2], [2, 3], [3, 4], [4, 0]]
        assert all(8_000 < each["size_bytes"] < 20_000 for each in lines)
        assert "4f50454e" not in str(lines), "the status shows no key"
        assert times(await cluster.execute("Query", **query())) == list(range(120))

        for number in range(115):
            await cluster.execute("DeleteItem", TableName=NAME, Key={"pk": order(number)["pk"]})
        await asyncio.sleep(40)
        assert len(orders.parts) == 1
        assert times(await cluster.execute("Query", **query())) == list(range(115, 120))


@in_virtual_time
async def test_one_key_that_is_written_all_over_is_split_by_heat(configure):
    configure(split_write_units=7.0, partitions_for_units_per_node_max=0)
    chance = random.Random(1)
    async with QuietCluster() as cluster:
        orders = await Orders(cluster).create(["parts"])
        await write_for(orders, 45, lambda _: chance.randrange(1_000))

        assert len(orders.parts) == 2 and orders.parts[0].range.is_cut_at_keys
        assert not problems(cluster)


@pytest.mark.long
@in_virtual_time
async def test_a_sort_key_that_only_rises_is_not_split_by_heat_but_named(configure):
    configure(split_write_units=7.0, partitions_for_units_per_node_max=0)
    async with QuietCluster() as cluster:
        orders = await Orders(cluster).create(["parts"])
        await write_for(orders, 65, lambda number: number)

        assert len(orders.parts) == 1
        (detail,) = problems(cluster).values()
        assert "one partition key of Orders/parts takes 1" in detail and "OPEN" not in detail
        keys = cluster.supervisor.unsplittable_keys
        assert await listed(keys, cluster.partition_calls, [orders.table]) == [
            {
                "TableName": NAME,
                "IndexName": "parts",
                "PartitionId": orders.parts[0].partition_id,
                "Cause": "KeyTooHot",
                "Key": {"status": {"S": "OPEN"}},
            }
        ]
        assert await listed(keys, cluster.partition_calls, []) == []
