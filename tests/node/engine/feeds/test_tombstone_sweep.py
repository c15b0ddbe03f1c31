"""Tombstones of an index go when nothing can come for them any more, and not before."""

from __future__ import annotations

from typing import Any

import pytest

from stator_core.model.feeds.index_entries import TOMBSTONE_SECONDS
from stator_node.engine.feeds.tombstone_sweep import SLICE_TOMBSTONES, sweep
from stator_node.engine.replicas.hosted_replica import HostedReplica
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.table_bodies import attributes, index

SONGS = SLICE_TOMBSTONES + 20


def of_index(cluster: SmallCluster) -> list[HostedReplica]:
    return [
        hosted
        for pod in cluster.pods
        for hosted in pod.partitions.values()
        if hosted.state is not None and hosted.state.is_of_index
    ]


def tombstones(hosted: HostedReplica) -> int:
    assert hosted.state is not None
    (bounds,) = [(s, e) for family, s, e in hosted.state.owned_ranges() if family == "indexes"]
    return len(list(hosted.commit.store.cursor("indexes", *bounds)))


@pytest.mark.long
def test_what_has_stood_long_enough_goes_from_every_replica() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(
                AttributeDefinitions=attributes(pk="S", genre="S"),
                GlobalSecondaryIndexes=[index("by-genre", "genre")],
            )
            keys: list[dict[str, Any]] = [{"pk": {"S": f"{number}"}} for number in range(SONGS)]
            for key in keys:
                item = {**key, "genre": {"S": "g"}}
                await cluster.execute("PutItem", TableName="Music", Item=item)
            for key in keys:
                await cluster.execute("DeleteItem", TableName="Music", Key=key)
            await cluster.until(
                lambda: all(tombstones(hosted) == SONGS for hosted in of_index(cluster))
            )
            (leader,) = [hosted for hosted in of_index(cluster) if hosted.may_write]
            now = cluster.clock.now()

            assert await sweep(leader, now) == 0
            assert await sweep(leader, now + TOMBSTONE_SECONDS - 60) == 0
            assert await sweep(leader, now + TOMBSTONE_SECONDS + 60) == SONGS
            await cluster.until(lambda: not any(map(tombstones, of_index(cluster))))
            (base,) = [h for h in cluster.leader().partitions.values() if not h.state.is_of_index]
            assert await sweep(base, now + 10 * TOMBSTONE_SECONDS) == 0, "it has none"

    virtual_hosts.run(run())
