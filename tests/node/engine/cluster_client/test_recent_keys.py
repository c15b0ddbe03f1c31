"""A gateway's eventual reads show its own writes, and never go back, while all is well."""

import asyncio
import contextlib
import itertools
from types import SimpleNamespace

import pytest

from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.hedges import LEADER_HEDGE_SECONDS
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.recent_keys import (
    BEHIND_SECONDS,
    PARTITIONS_MIN,
    RECENT_SECONDS,
    RecentKeys,
    Route,
)
from stator_node.engine.routing.router import ClusterRouter
from stator_node.processes.gateway import cluster_router
from support.small_cluster import CALLER, QUIET, QuietCluster
from support.table_bodies import index
from support.virtual_hosts import in_virtual_time

KEY = {"pk": {"S": "a"}}
BY_KEY = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": KEY["pk"]}}


def test_only_written_keys_and_scans_of_their_partition_go_to_the_leader_and_not_for_long():
    recent = RecentKeys()
    recent.note_written(1, [7], 10)
    assert recent.route(1, [8, 7], 10.1) is recent.route(1, None, 10.1) is Route.LEADER
    assert recent.route(1, [8], 10.1) is recent.route(2, None, 10.1) is None
    assert recent.route(1, [7], 10 + RECENT_SECONDS) is None


def test_what_a_leader_has_shown_returns_to_the_nearest_replica_once_that_has_caught_up():
    recent = RecentKeys()
    recent.note_seen(1, [7], 10)
    assert recent.route(1, [7], 10) is recent.route(1, None, 10) is Route.NEAREST_IF_CAUGHT_UP
    assert recent.route(1, [8], 10) is recent.route(1, [7], 10.1 + RECENT_SECONDS) is None
    recent.note_seen(1, None, 10)
    recent.note_behind(1, 10)
    assert recent.route(1, [8], 10) is Route.LEADER
    recent.note_caught_up(1, asked_at=9.99)
    assert recent.route(1, [8], 10.01 + BEHIND_SECONDS) is Route.NEAREST_IF_CAUGHT_UP
    recent.note_caught_up(1, asked_at=10.1)
    assert recent.route(1, [7], 10.1) is None


def test_idle_partitions_are_forgotten():
    recent = RecentKeys()
    for second in range(1, 3 * PARTITIONS_MIN):
        recent.note_written(second, [7], second / 10)
        assert second == 1 or recent.route(second - 1, [7], second / 10) is Route.LEADER
    assert len(recent._partitions) <= PARTITIONS_MIN


@contextlib.asynccontextmanager
async def led_from_other_zones(*names, settings=QUIET, **members):
    async with QuietCluster(settings=settings) as cluster:
        for name in ("Music", *names):
            await cluster.create_table(name, **members)
        cluster.supervising.cancel()  # It would spread the leaders again.
        for hosted in cluster.pods[0].partitions.values():
            hosted.hand_over(lambda _: True)
        await asyncio.sleep(2)
        await cluster.view.poll()
        cluster.partition_calls.recent = RecentKeys()
        yield cluster


def put(number, name="Music"):
    return {"TableName": name, "Item": KEY | {"n": {"N": str(number)}}}


async def read(cluster, operation="GetItem", name="Music", **members):
    """Return the number in the table's only item, or -1."""
    asked = {
        "GetItem": {"TableName": name, "Key": KEY},
        "BatchGetItem": {"RequestItems": {name: {"Keys": [{"pk": {"S": it}} for it in "bac"]}}},
        "Query": {"TableName": name, **BY_KEY},
        "Scan": {"TableName": name},
        "ExecuteStatement": {"Statement": f"SELECT * FROM {name} WHERE pk = 'a'"},
    }
    found = await cluster.execute(operation, **asked[operation], **members)
    (item,) = found.get("Items") or found.get("Responses", {}).get(name) or [found.get("Item")]
    return int(item["n"]["N"]) if item else -1


def write(cluster, operation, number):
    batch = {"Other": [{"PutRequest": {"Item": put(number)["Item"]}}]}
    both = [{"Put": put(number, name)} for name in ("Music", "Other")]
    asked = {
        "PutItem": put(number, "Other"),
        "BatchWriteItem": {"RequestItems": batch},
        "TransactWriteItems": {"TransactItems": both},
    }
    return cluster.execute(operation, **asked[operation])


@in_virtual_time
async def test_every_kind_of_read_shows_every_kind_of_write_unless_stale_reads_are_wanted():
    writes = "PutItem", "BatchWriteItem", "TransactWriteItems"
    reads = "GetItem", "BatchGetItem", "Query", "Scan", "ExecuteStatement"
    async with led_from_other_zones("Other") as cluster:
        for number, case in enumerate(itertools.product(writes, reads, [True, False])):
            written_by, read_by, remembers = case
            cluster.partition_calls.recent = RecentKeys() if remembers else None
            await write(cluster, written_by, number)
            assert (await read(cluster, read_by, "Other") == number) == remembers, case
            await asyncio.sleep(0.03)


@in_virtual_time
async def test_no_older_item_follows_a_newer_one_that_another_gateway_wrote():
    async with led_from_other_zones() as cluster:
        other = ClusterRouter(cluster.view, PartitionCalls(cluster.view, cluster.clock, float), {})
        await cluster.execute("PutItem", **put(0))
        ends_at = cluster.clock.monotonic() + RECENT_SECONDS
        await asyncio.sleep(RECENT_SECONDS - 0.003)
        await other.execute("PutItem", put(1), CALLER)
        assert cluster.clock.monotonic() < ends_at
        while cluster.clock.monotonic() < ends_at + 0.01:
            assert await read(cluster) == 1

        await asyncio.sleep(2 * BEHIND_SECONDS)
        assert await read(cluster) == 1
        await other.execute("PutItem", put(2), CALLER)
        assert await read(cluster) == 1, "reads are back at the nearest replica"
        assert await read(cluster, ConsistentRead=True) == await read(cluster, "Scan") == 2


@in_virtual_time
async def test_a_recent_key_is_read_though_its_leader_hangs_or_is_lost():
    async with led_from_other_zones() as cluster:
        await cluster.execute("PutItem", **put(1))
        cluster.leader().node.items.handle = lambda _: None
        async with asyncio.timeout(LEADER_HEDGE_SECONDS + 0.05):
            assert await asyncio.gather(*(read(cluster) for _ in range(50))) == [1] * 50
        await cluster.leader().kill()
        async with asyncio.timeout(0.05):
            assert await read(cluster) == 1


@in_virtual_time
async def test_an_idle_index_follows_within_the_time_of_two_writes():
    async with led_from_other_zones(GlobalSecondaryIndexes=[index("by-pk", "pk")]) as cluster:
        await cluster.execute("PutItem", **put(0))
        for number, pause in enumerate((1, 0.02, 0.02), 1):
            await asyncio.sleep(pause)
            began = cluster.clock.monotonic()
            await cluster.execute("PutItem", **put(number))
            await asyncio.sleep(2 * (cluster.clock.monotonic() - began))
            assert await read(cluster, "Query", IndexName="by-pk") == number


@pytest.mark.parametrize("is_strict", [False, True])
@in_virtual_time
async def test_a_gateway_reads_its_own_write_unless_it_is_strict(is_strict):
    async with led_from_other_zones() as cluster:
        settings, features = SimpleNamespace(strict=is_strict), SimpleNamespace(all=())
        role = SimpleNamespace(settings=settings, operations={}, add_metrics=lambda _: None)
        role.read_catalog = None
        calls = PartitionCalls(cluster.view, cluster.clock, float)
        cluster.router = cluster_router(features, calls, cluster.view, cluster.clock, role)
        await cluster.execute("PutItem", **put(1))
        assert await read(cluster) == (-1 if is_strict else 1)


@in_virtual_time
async def test_reads_return_to_the_nearest_replica_while_other_keys_are_written_steadily():
    async def keep_writing():
        for _ in range(50):
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "other"}})
            await asyncio.sleep(0.03)

    async with led_from_other_zones(settings=Settings(quiesce_after=100)) as cluster:
        writer = asyncio.create_task(keep_writing())
        await asyncio.sleep(1)
        await read(cluster, ConsistentRead=True)
        while not writer.done():
            await read(cluster)
            await asyncio.sleep(0.013)

        cluster.leader().node.items.handle = lambda _: None
        async with asyncio.timeout(0.01):
            await read(cluster)
