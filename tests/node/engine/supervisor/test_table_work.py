"""Tables of a cluster change while they serve: descriptions, new indexes, indexes that go."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from stator_core.errors import ResourceNotFoundException
from stator_node.engine.cluster_client.view import POLL_SECONDS, ClusterView
from stator_node.engine.transport.links import Address
from support import virtual_hosts
from support.encryption.any_keys import AnyKeys
from support.one_node import item, table_body
from support.small_cluster import SmallCluster
from support.table_bodies import index

INDEX = {
    "IndexName": "by-genre",
    "KeySchema": [{"AttributeName": "genre", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
DEFINITIONS = [
    {"AttributeName": "pk", "AttributeType": "S"},
    {"AttributeName": "genre", "AttributeType": "S"},
]


def song(number: int) -> dict[str, Any]:
    return {"pk": {"S": f"song-{number}"}, "genre": {"S": f"genre-{number % 3}"}}


async def songs_of(cluster: SmallCluster, genre: int) -> set[str]:
    found = await cluster.execute(
        "Query",
        TableName="Music",
        IndexName="by-genre",
        KeyConditionExpression="genre = :g",
        ExpressionAttributeValues={":g": {"S": f"genre-{genre}"}},
    )
    return {item["pk"]["S"] for item in found["Items"]}


@pytest.mark.long
def test_an_index_made_later_is_filled_while_writes_go_on_and_can_be_taken_away() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(300):
                await cluster.execute("PutItem", TableName="Music", Item=song(number))
            await cluster.execute(
                "UpdateTable",
                TableName="Music",
                AttributeDefinitions=DEFINITIONS,
                GlobalSecondaryIndexUpdates=[{"Create": INDEX}],
            )
            for number in range(300, 330):
                await cluster.execute("PutItem", TableName="Music", Item=song(number))
            for number in range(0, 30, 3):
                await cluster.execute(
                    "DeleteItem", TableName="Music", Key={"pk": {"S": f"song-{number}"}}
                )
            await cluster.active()
            alive = set(range(30)) - set(range(0, 30, 3)) | set(range(30, 330))
            leader = cluster.leader()
            for pod in cluster.pods:
                hosted = pod.partitions[1]
                await cluster.until(
                    lambda hosted=hosted: hosted.log.applied == leader.partitions[1].log.applied
                )
            for genre in range(3):
                wanted = {f"song-{number}" for number in alive if number % 3 == genre}
                assert await songs_of(cluster, genre) == wanted
            await cluster.execute(
                "UpdateTable",
                TableName="Music",
                GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-genre"}}],
            )
            await cluster.until(lambda: not cluster.catalog.tables["Music"].global_indexes)
            for pod in cluster.pods:
                entries = pod.store.cursor("items", b"\0\0\0\2", b"\xff")
                await cluster.until(lambda entries=entries: not list(entries))

    virtual_hosts.run(run())


def test_settings_and_tags_reach_every_partition() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.execute(
                "UpdateTimeToLive",
                TableName="Music",
                TimeToLiveSpecification={"AttributeName": "ttl", "Enabled": True},
            )

            def is_known_everywhere() -> bool:
                return all(
                    pod.partitions[1].state is not None
                    and pod.partitions[1].state.table.time_to_live is not None
                    for pod in cluster.pods
                )

            await cluster.until(is_known_everywhere)
            described = await cluster.execute("DescribeTable", TableName="Music")
            assert described["Table"]["TableStatus"] == "ACTIVE"

    virtual_hosts.run(run())


def test_work_that_has_begun_gives_way_to_a_deletion() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:

            async def update(**members: Any) -> None:
                await cluster.execute("UpdateTable", TableName="Music", **members)
                await asyncio.sleep(0.001)  # The work begins.

            await cluster.create_table()
            create, delete = {"Create": INDEX}, {"Delete": {"IndexName": "by-genre"}}
            await update(AttributeDefinitions=DEFINITIONS, GlobalSecondaryIndexUpdates=[create])
            await update(GlobalSecondaryIndexUpdates=[delete])
            await cluster.active()
            assert cluster.catalog.tables["Music"].global_indexes == ()
            cluster.tables.keys = AnyKeys()
            await update(SSESpecification={"Enabled": True})
            await cluster.execute("DeleteTable", TableName="Music")
            await cluster.until(lambda: not cluster.catalog.tables)

    virtual_hosts.run(run())


def test_a_waiter_needs_one_look_and_a_local_index_is_counted() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:

            async def described() -> Any:
                return (await cluster.execute("DescribeTable", TableName="Music"))["Table"]

            local = [index("by-a", "pk", "a")]
            await cluster.execute("CreateTable", **table_body(LocalSecondaryIndexes=local))
            assert (await described())["TableStatus"] == "ACTIVE"
            for each in (item(sk="1"), item(sk="2", a="x")):
                await cluster.execute("PutItem", TableName="Music", Item=each)
            await asyncio.sleep(2)
            shown = await described()
            assert (shown["ItemCount"], shown["TableSizeBytes"]) == (2, 14)
            assert shown["LocalSecondaryIndexes"][0]["ItemCount"] == 1
            await cluster.execute("DeleteTable", TableName="Music")
            with pytest.raises(ResourceNotFoundException):
                await described()

    virtual_hosts.run(run())


@pytest.mark.parametrize("is_remembered", [True, False])
def test_a_change_is_carried_out_though_the_leader_has_just_died(is_remembered: bool) -> None:
    """The dead one's last report says that it leads; without that report, nobody says so."""

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            dead = cluster.leader()
            await dead.kill()
            if not is_remembered:
                cluster.view.leave(dead.node_id)
            stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
            await cluster.execute("UpdateTable", TableName="Music", StreamSpecification=stream)
            await cluster.active()
            assert cluster.leader().partitions[1].state.table.stream_view == "NEW_IMAGE"

    virtual_hosts.run(run())


def test_a_table_that_is_active_is_known_to_a_busier_gateway_too() -> None:
    async def run() -> None:
        async with SmallCluster(other_gateways=True) as cluster:
            other = ClusterView(cluster.links, cluster.clock, "z1")
            for pod in cluster.pods:
                other.join(pod.node_id, pod.zone, Address("127.0.0.1", pod.port))

            async def poll_slowly() -> None:
                while True:
                    await other.poll()
                    await asyncio.sleep(1.7 * POLL_SECONDS)

            polling = asyncio.create_task(poll_slowly())
            for number in range(5):
                await cluster.create_table(f"Table{number}")
                assert other.serving(f"Table{number}").status == "ACTIVE"
            polling.cancel()

    virtual_hosts.run(run())
