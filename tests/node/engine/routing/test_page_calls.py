"""Readers of a global index notice nothing of its parts: an unsplit twin gives the same pages."""

import asyncio
import itertools

import orjson
import pytest

from stator_core.model.expressions.translated import BYTES_BEFORE, END_PLACE, START_PLACE
from stator_core.model.keys.bounds import FIRST_BOUND, bound_text
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.pending import Tasks
from support.cache.caching import CachedCluster
from support.engine.split_indexes import NAME, Orders, order, query, times
from support.small_cluster import QuietCluster
from support.virtual_hosts import in_virtual_time

UNITS = {"ReturnConsumedCapacity": "INDEXES"}


async def in_four_parts(cluster, size=300, **schema):
    """OPEN has the times 0 to 59. The part from 30 to 31 is empty, and other keys lie around."""
    orders = await Orders(cluster).create(**schema)
    await orders.put(order(it, size=size) for it in range(60) if it != 30)
    await orders.put(order(100 + it, status=f"other {it % 7}") for it in range(20))
    await orders.split(order(15), order(30), order(31, at=31))
    return orders


async def pages(cluster, operation, body):
    """All pages, without the index's name."""
    found, start = [], {}
    while True:
        page = await cluster.execute(operation, **body, **start)
        found.append(orjson.loads(orjson.dumps(page).replace(b'"whole"', b'"parts"')))
        if "LastEvaluatedKey" in page:
            start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}
        else:
            return found


async def same_pages(cluster, operation, body):
    found = await pages(cluster, operation, body)
    assert found == await pages(cluster, operation, body | {"IndexName": "whole"}), body
    return found


def requests_sent(cluster, monkeypatch):
    sent, ask = [], cluster.links.ask

    def counted(node_id, partition_id, operation, *more):
        if operation is OperationCode.QUERY:
            sent.append(partition_id)
        return ask(node_id, partition_id, operation, *more)

    monkeypatch.setattr(cluster.links, "ask", counted)
    return sent


@in_virtual_time
async def test_every_query_gives_the_same_pages_and_units():
    conditions = [
        ("", ()),
        ("#at BETWEEN :0 AND :1", (10, 40)),
        ("#at < :0", (15,)),
        ("#at >= :0", (31,)),
        ("#at = :0", (30,)),
    ]
    options = [
        {},
        {"Limit": 15} | UNITS,
        {"Limit": 7, "Select": "COUNT"} | UNITS,
        {"FilterExpression": "attribute_not_exists(pk)"} | UNITS,
    ]
    async with QuietCluster() as cluster:
        await in_four_parts(cluster)
        for (condition, values), more, is_forward in itertools.product(
            conditions, options, (True, False)
        ):
            body = query(condition, values=values, ScanIndexForward=is_forward, **more)
            await same_pages(cluster, "Query", body)
        (page,) = await same_pages(cluster, "Query", query(ScanIndexForward=False))
        assert times(page) == [it for it in range(59, -1, -1) if it != 30]


@in_virtual_time
async def test_scans_with_segments_and_statements_give_the_same_pages_and_units():
    async with QuietCluster() as cluster:
        await in_four_parts(cluster)
        scan, counts = {"TableName": NAME, "IndexName": "parts"} | UNITS, []
        for more in ({}, {"Limit": 11}):
            for segment in range(3):
                body = scan | more | {"Segment": segment, "TotalSegments": 3}
                counts += [each["Count"] for each in await same_pages(cluster, "Scan", body)]
        assert sum(counts) == 2 * 79

        for where in ("", """ WHERE status = 'OPEN' ORDER BY "at" DESC"""):
            texts = [f'SELECT * FROM Orders."{name}"{where}' for name in ("parts", "whole")]
            parts, whole = [
                await cluster.execute("ExecuteStatement", Statement=it, **UNITS) for it in texts
            ]
            assert parts["Items"] == whole["Items"] and len(parts["Items"]) >= 59
            units = [each["ConsumedCapacity"]["CapacityUnits"] for each in (parts, whole)]
            assert units[0] == units[1]


@in_virtual_time
async def test_a_page_of_several_parts_ends_at_the_same_megabyte():
    async with QuietCluster() as cluster:
        await in_four_parts(cluster, size=30_000)
        for is_forward in (True, False):
            found = await same_pages(cluster, "Query", query(ScanIndexForward=is_forward, **UNITS))
            assert [each["Count"] for each in found] == [35, 24]


@in_virtual_time
async def test_keys_of_several_attributes_are_cut_too():
    async with QuietCluster() as cluster:
        orders = await in_four_parts(cluster, hashed=("status", "shop"), ordered=("at", "pk"))
        body = query(Limit=20, ScanIndexForward=False, **UNITS)
        body["KeyConditionExpression"] += " AND shop = :shop"
        body["ExpressionAttributeValues"][":shop"] = {"S": "north"}

        assert [each["Count"] for each in await same_pages(cluster, "Query", body)] == [20, 20, 19]
        assert len(orders.parts) == 4


@in_virtual_time
async def test_a_query_asks_only_the_parts_that_it_needs(monkeypatch):
    async with QuietCluster() as cluster:
        ids = [each.partition_id for each in (await in_four_parts(cluster)).parts]
        sent = requests_sent(cluster, monkeypatch)
        for body, needed in (
            (query(Limit=10), ids[:1]),
            (query(Limit=10, ScanIndexForward=False), ids[3:]),
            (query("#at BETWEEN :0 AND :1", values=(16, 20)), ids[1:2]),
            (query("#at > :0", values=(20,), Limit=10), ids[1:]),
        ):
            sent.clear()
            await cluster.execute("Query", **body)
            assert sent == needed


@in_virtual_time
async def test_a_last_evaluated_key_outlives_splits_and_merges():
    async with QuietCluster() as cluster:
        orders = await in_four_parts(cluster)
        changes = orders.merge(0), orders.split(order(25)), orders.merge(2), orders.merge(1)
        seen, start = [], {}
        for change in changes:
            page = await cluster.execute("Query", **query(Limit=12, **start))
            seen, start = seen + times(page), {"ExclusiveStartKey": page["LastEvaluatedKey"]}
            await change

        seen += times(await cluster.execute("Query", **query(**start)))
        assert seen == [it for it in range(60) if it != 30]


@in_virtual_time
async def test_a_gateway_that_has_not_heard_of_the_first_cut_reads_all_parts():
    async with QuietCluster() as cluster:
        orders = await Orders(cluster).create()
        await orders.put(map(order, range(20)))
        await orders.ask_for_split(order(10))
        await asyncio.sleep(0.01)
        assert len(orders.parts) == 1

        assert (await cluster.execute("Query", **query(ScanIndexForward=False)))["Count"] == 20
        assert len(orders.parts) == 2


async def lose_leader(orders):
    await orders.cluster.leader(orders.parts[1].partition_id).kill()


@pytest.mark.parametrize("is_forward", [True, False])
@pytest.mark.parametrize(
    "fault",
    [
        lambda orders: orders.split(order(20), order(30, at=30.5)),
        lambda orders: orders.merge(0),
        lambda orders: orders.merge(2),
        lose_leader,
    ],
)
@in_virtual_time
async def test_nothing_is_lost_or_repeated_by_what_happens_amid_a_page(
    monkeypatch, fault, is_forward
):
    async with QuietCluster() as cluster:
        orders, calls, tasks = await in_four_parts(cluster), cluster.partition_calls, Tasks()
        body = query(ScanIndexForward=is_forward, **UNITS)
        (expected,), send, asked = await pages(cluster, "Query", body), calls.send, []

        async def late(*given, **more):
            await fault(orders)
            return await send(*given, **more)

        def second_is_late(*given, **more):
            asked.append(given)
            return tasks.start(late(*given, **more)) if len(asked) == 2 else send(*given, **more)

        monkeypatch.setattr(calls, "send", second_is_late)
        assert await cluster.execute("Query", **body) == expected


@in_virtual_time
async def test_entries_move_between_parts_amid_a_split_and_a_lost_leader():
    async with QuietCluster() as cluster:
        orders = await in_four_parts(cluster)
        await cluster.leader(orders.parts[1].partition_id).kill()
        await asyncio.sleep(0.05)
        moving = orders.put(order(it, at=59 - it) for it in range(60))
        await asyncio.gather(moving, orders.split(order(45)))
        await asyncio.sleep(5)

        (page,) = await same_pages(cluster, "Query", query())
        assert [each["pk"] for each in page["Items"]] == [order(59 - it)["pk"] for it in range(60)]


@in_virtual_time
async def test_a_client_cannot_pass_for_a_gateway_to_read_for_nothing():
    async with QuietCluster() as cluster:
        await in_four_parts(cluster)
        bound = bound_text(FIRST_BOUND)
        forged = {START_PLACE: bound, END_PLACE: bound, BYTES_BEFORE: 1}
        for index in ("parts", "whole"):
            body = query(index=index, **UNITS)
            honest = await cluster.execute("Query", **body)
            assert await cluster.execute("Query", **body, **forged) == honest


@pytest.mark.long
@in_virtual_time
async def test_the_cache_hears_of_a_write_to_any_part():
    async with CachedCluster() as cluster:
        orders, (cache,) = await in_four_parts(cluster), cluster.caches
        await asyncio.sleep(1)
        for at in (3, 20, 30, 50):
            await cache("Query", **query())
            hits = cache.counters.queries.hits
            await asyncio.sleep(3)  # Every part's lease must be renewed.
            await cache("Query", **query())
            assert cache.counters.queries.hits == hits + 1

            await orders.put([order(1_000 + at, at=at)])
            assert await cache("Query", **query()) == await cluster.execute("Query", **query())
