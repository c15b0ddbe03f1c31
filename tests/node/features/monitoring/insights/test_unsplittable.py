"""A table's collection that outgrows its partition is named, and its key can be looked up."""

import asyncio
from dataclasses import replace

import pytest

from stator_node.cli.usage.listing import hot_listing
from stator_node.features.monitoring.insights.unsplittable import listed
from support import small_cluster
from support.cache.caching import MUSIC, song
from support.virtual_hosts import in_virtual_time


@pytest.mark.long
@in_virtual_time
async def test_the_problem_has_the_remedy_and_only_the_listing_has_the_key(monkeypatch):
    limits = replace(small_cluster.CONFIGURATION, split_bytes=10_000, split_rest_seconds=1.0)
    monkeypatch.setattr(small_cluster, "CONFIGURATION", limits)
    async with small_cluster.QuietCluster() as cluster:
        await cluster.create_table(**MUSIC)
        for pk, count in (("Nina", 20), ("Joni", 1), ("Ella", 1), ("Etta", 1)):
            for number in range(count):
                item = song(pk, str(number), text="x" * 1_000)
                await cluster.execute("PutItem", TableName="Music", Item=item)
        await asyncio.sleep(70)

        (problem,) = cluster.view.problems
        assert problem.cause.value == "CollectionTooLarge" and "Nina" not in problem.detail
        assert "Spread its items" in problem.detail and "`stator hot Music`" in problem.detail
        asked = cluster.supervisor.unsplittable_keys, cluster.partition_calls
        found = await listed(*asked, [cluster.catalog.tables["Music"]])
        answer = {"Minutes": 5, "Insights": [], "LeftOut": 0, "Unsplittable": found}
        assert hot_listing(answer).splitlines()[2].split()[2:] == [
            "CollectionTooLarge",
            'pk="Nina"',
        ]

        for pod in cluster.pods:
            await pod.kill()
        (entry,) = await listed(*asked, [cluster.catalog.tables["Music"]])
        assert "Key" not in entry
