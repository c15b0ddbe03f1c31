"""A Query of a global index shows what its gateway has just written, and waits 200 ms at most."""

import asyncio
import contextlib
import itertools
from dataclasses import replace

import orjson
import pytest

from stator_core.errors import InternalServerError
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.recent_index_keys import KEPT_SECONDS
from stator_node.engine.cluster_client.recent_keys import RecentKeys
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.transactions import coordinator
from stator_node.engine.transport.frame_format import Status
from stator_node.pending import as_pending
from support.cache.caching import CALLER as OF_CACHE
from support.cache.caching import CacheOf
from support.small_cluster import CALLER, QuietCluster
from support.table_bodies import attributes, index
from support.virtual_hosts import in_virtual_time

BY_GENRE = {
    "AttributeDefinitions": attributes(pk="S", genre="S", year="S"),
    "GlobalSecondaryIndexes": [index("by-genre", "genre"), index("by-year", "year")],
}
LAG_SECONDS = 0.05
QUERY, AWAIT_INDEX = OperationCode.QUERY, OperationCode.AWAIT_INDEX


class Lagging(QuietCluster):
    """Its indexes get their entries late. `asked` has the operations that a gateway has sent."""

    async def __aenter__(self):
        await super().__aenter__()
        await self.create_table("Music", **BY_GENRE)
        await self.create_table("Other", **BY_GENRE)
        self.supervising.cancel()  # It would spread the leaders again.
        for hosted in self.pods[0].partitions.values():  # The gateway's zone has only followers.
            hosted.hand_over(lambda _: True)
        await asyncio.sleep(2)
        await self.view.poll()
        self.partition_calls.recent = RecentKeys()
        self.lags, self.asked = {}, []
        for pod in self.pods:
            pod.node.feeder.deliver = self._late(pod.node.feeder.deliver)
        ask = self.links.ask

        def noted(node_id, partition_id, operation, *more):
            if partition_id and operation != OperationCode.REPORT:
                self.asked.append(operation)
            ask(node_id, partition_id, operation, *more)

        self.links.ask = noted
        return self

    def _late(self, deliver):
        async def late(identifier, *more):
            await asyncio.sleep(self.lags.get(identifier, LAG_SECONDS))
            return await deliver(identifier, *more)

        return late

    def identifier(self, index_name, name="Music"):
        return self.view.tables[name].index(index_name).identifier

    async def call(self, operation, body, caller=CALLER, router=None):
        answer = (router or self.router).execute(operation, body, caller)
        return orjson.loads(bytes(await as_pending(answer)))

    async def songs(self, genre, name="Music", **through):
        found = await self.call("Query", query(genre, name), **through)
        return sorted(item["pk"]["S"] for item in found["Items"])

    async def warm_up(self):
        """A leader's first delivery fails, and makes it look for the index."""
        for half in (0, 1):
            await self.put(song_in(self, half), "folk")
        await asyncio.sleep(KEPT_SECONDS)

    async def split(self):
        split = {"at_hash": f"{HASH_SPACE // 2:017x}", "child_id": 90}
        await self.ask(self.leader().node_id, 1, OperationCode.SPLIT, split)
        await self.view.poll()

    async def put(self, pk, genre, **through):
        await self.call("PutItem", {"TableName": "Music", "Item": song(pk, genre)}, **through)


def song(pk, genre):
    return {"pk": {"S": pk}, "genre": {"S": genre}, "year": {"S": "1969"}}


def query(genre, name="Music"):
    asked = {"TableName": name, "IndexName": "by-genre", "KeyConditionExpression": "genre = :g"}
    return asked | {"ExpressionAttributeValues": {":g": {"S": genre}}}


def writes(pk, genre):
    """Each way to give a song of Other this genre, or with None to delete it."""
    key = {"TableName": "Other", "Key": {"pk": {"S": pk}}}
    if genre is None:
        single, action = [("DeleteItem", key)], {"Delete": key}
        batched = {"DeleteRequest": {"Key": key["Key"]}}
        statement = {"Statement": "DELETE FROM Other WHERE pk = ?", "Parameters": [{"S": pk}]}
    else:
        put = {"TableName": "Other", "Item": song(pk, genre)}
        update = key | {"UpdateExpression": "SET genre = :g"}
        update |= {"ExpressionAttributeValues": {":g": {"S": genre}}}
        single, action = [("PutItem", put), ("UpdateItem", update)], {"Update": update}
        batched = {"PutRequest": {"Item": put["Item"]}}
        statement = {"Statement": "UPDATE Other SET genre = ? WHERE pk = ?"}
        statement["Parameters"] = [{"S": genre}, {"S": pk}]
    beside = {"PutRequest": {"Item": {"pk": {"S": "without a genre"}}}}
    primary = {"Put": {"TableName": "Music", "Item": {"pk": {"S": pk}}}}
    return [
        *single,
        ("BatchWriteItem", {"RequestItems": {"Other": [beside, batched]}}),
        ("TransactWriteItems", {"TransactItems": [action]}),
        ("TransactWriteItems", {"TransactItems": [primary, action]}),  # That locks the song.
        ("ExecuteStatement", statement),
        ("BatchExecuteStatement", {"Statements": [statement]}),
        ("ExecuteTransaction", {"TransactStatements": [statement]}),
    ]


@pytest.mark.long
@pytest.mark.parametrize(
    "remembers, is_deduplicated", [(True, False), (True, True), (False, False)]
)
@in_virtual_time
async def test_a_query_shows_what_any_kind_of_write_has_added_and_removed(
    remembers, is_deduplicated, monkeypatch
):
    monkeypatch.setattr(coordinator, "PIGGYBACK_SECONDS_MIN", 0.3)  # Locks outlast the wait.
    async with Lagging() as cluster:
        cluster.partition_calls.recent = RecentKeys() if remembers else None
        for number, (genre, way) in enumerate(itertools.product(["new", None], range(8))):
            pk, old = f"song-{number}", f"old-{number}"
            new = genre and f"{genre}-{number}"
            operation, body = writes(pk, new)[way - 1]
            await cluster.execute("PutItem", TableName="Other", Item=song(pk, old))
            await asyncio.sleep(KEPT_SECONDS)
            caller = replace(CALLER, invocation=pk) if is_deduplicated else CALLER

            await cluster.call(operation, body, caller)

            select = f"SELECT * FROM Other.\"by-genre\" WHERE genre = '{old}'"
            left, added = await asyncio.gather(
                cluster.execute("ExecuteStatement", Statement=select),
                cluster.songs(new or old, "Other"),
            )
            assert (left["Items"] == []) == remembers, (operation, new)
            assert (added == ([pk] if new else [])) == remembers, (operation, new)


@pytest.mark.long
@pytest.mark.parametrize("operation", ["PutItem", "TransactWriteItems"])
@in_virtual_time
async def test_a_retry_that_is_answered_from_its_memo_counts_at_another_gateway(operation):
    async with Lagging() as cluster:
        first = ClusterRouter(cluster.view, PartitionCalls(cluster.view, cluster.clock, float), {})
        body = {"TableName": "Music", "Item": song("a", "jazz")}
        if operation == "TransactWriteItems":
            body = {"TransactItems": [{"Put": body}], "ClientRequestToken": "once"}
        caller = replace(CALLER, invocation="once")
        await cluster.call(operation, body, caller, first)

        await cluster.call(operation, body, replace(caller, is_resent=True))

        assert await cluster.songs("jazz") == ["a"]


@pytest.mark.long
@in_virtual_time
async def test_a_put_that_is_repeated_after_an_unknown_outcome_is_found():
    async with Lagging() as cluster:
        ask = cluster.links.ask

        def losing(*asked):
            *sent, answered, history = asked
            cluster.links.ask = ask
            ask(*sent, lambda *_: answered(Status.UNKNOWN, b""), history)

        cluster.links.ask = losing
        with pytest.raises(InternalServerError):
            await cluster.put("a", "jazz")
        await cluster.put("a", "jazz")

        assert await cluster.songs("jazz") == ["a"]


@in_virtual_time
async def test_writes_and_other_queries_wait_for_nothing_and_queries_share_one_wait():
    async with Lagging() as cluster:
        cluster.lags[cluster.identifier("by-year")] = 5
        async with asyncio.timeout(LAG_SECONDS / 2):
            await cluster.put("a", "jazz")
            assert await cluster.songs("folk") == await cluster.songs("jazz", "Other") == []
        assert cluster.asked == [OperationCode.PUT_ITEM, QUERY, QUERY]
        cluster.asked.clear()

        async with asyncio.timeout(3 * LAG_SECONDS):  # The other index holds nothing up.
            waiting = asyncio.gather(*(cluster.songs("jazz") for _ in range(9)))
            await asyncio.sleep(0)
            assert cluster.partition_calls.recent.index_keys.waiting_queries == 9
            assert await waiting == [["a"]] * 9
        assert cluster.partition_calls.recent.index_keys.waiting_queries == 0
        assert await cluster.songs("jazz") == ["a"]

        assert cluster.asked == [AWAIT_INDEX, *[QUERY] * 10]


@pytest.mark.long
@in_virtual_time
async def test_a_query_also_waits_for_the_writes_that_an_earlier_query_waits_for():
    async with Lagging() as cluster:
        await cluster.split()
        await asyncio.sleep(0.5)
        await cluster.view.poll()
        left, right = (song_in(cluster, half) for half in (0, 1))
        await cluster.warm_up()
        cluster.lags[cluster.identifier("by-genre")] = 0.15
        await cluster.put(left, "jazz")
        earlier = asyncio.create_task(cluster.songs("jazz"))
        await asyncio.sleep(0.02)
        cluster.lags[cluster.identifier("by-genre")] = 0
        await cluster.put(right, "jazz")

        assert await cluster.songs("jazz") == sorted([left, right])
        assert left in await earlier


@in_virtual_time
async def test_the_first_write_of_a_table_is_found_in_each_of_its_indexes():
    async with Lagging() as cluster:
        cluster.lags[cluster.identifier("by-year")] = 0
        await cluster.put("a", "jazz")

        assert await cluster.songs("jazz") == ["a"]


def song_in(cluster, half):
    table = cluster.view.tables["Music"]
    places = {pk: keys.hash_place(table, {"pk": {"S": pk}}) for pk in "abcdefghij"}
    return next(pk for pk, place in places.items() if place // (HASH_SPACE // 2) == half)


@in_virtual_time
async def test_a_write_is_found_though_the_nearest_replica_of_the_index_hears_nothing():
    async with Lagging() as cluster:
        cluster.pods[0].node.host.raft_received = lambda *_: None
        await cluster.put("a", "jazz")

        assert [await cluster.songs("jazz") for _ in range(2)] == [["a"]] * 2


@pytest.mark.long
@in_virtual_time
async def test_a_write_is_found_though_its_item_is_split_off_from_its_change():
    async with Lagging() as cluster:
        await cluster.warm_up()
        cluster.lags[cluster.identifier("by-genre")] = 0.15
        await cluster.put(pk := song_in(cluster, 1), "jazz")
        await cluster.split()

        assert await cluster.songs("jazz") == [pk]


@pytest.mark.long
@in_virtual_time
async def test_a_write_is_found_though_its_partition_gets_another_leader_during_the_wait():
    async with Lagging() as cluster:
        await cluster.put("a", "jazz")
        found = asyncio.create_task(cluster.songs("jazz"))
        await asyncio.sleep(0.01)
        cluster.leader().partitions[1].hand_over(lambda _: True)

        assert await found == ["a"]


@pytest.mark.long
@pytest.mark.parametrize("fault", ["slow index", "hung index", "hung table", "lost table"])
@in_virtual_time
async def test_a_query_is_answered_once_and_within_200_ms_whatever_is_behind(fault):
    async with Lagging() as cluster:
        await cluster.put("a", "jazz")
        assert await cluster.songs("jazz") == ["a"]
        cluster.lags[cluster.identifier("by-genre")] = 5
        await cluster.put("b", "jazz")
        (of_index,) = cluster.view.partitions_of(cluster.identifier("by-genre"), 0, HASH_SPACE)
        if fault == "hung index":
            cluster.leader(of_index.partition_id).node.items.handle = lambda *_: None
        elif fault == "hung table":
            cluster.leader().node.items.handle = lambda *_: None
        elif fault == "lost table":
            await cluster.leader().kill()
        cluster.asked.clear()

        async with asyncio.timeout(0.2):
            assert await cluster.songs("jazz") == ["a"]
        assert cluster.asked.count(QUERY) == 1
        async with asyncio.timeout(0.01):
            assert await cluster.songs("jazz") == ["a"]
        await asyncio.sleep(0.5)
        feeders = [pod.node.feeder for pod in cluster.pods if pod.node]
        assert not any(consumer._awaited for feeder in feeders for consumer in feeder._global)


@contextlib.asynccontextmanager
async def cache_of(cluster, **rules):
    parts = cluster.view, cluster.router, cluster.clock, float, cluster.partition_calls
    cache = CacheOf(*parts, **rules)
    await cache.role.start()
    await asyncio.sleep(0.6)
    yield cache, {"router": cache.role.front, "caller": OF_CACHE}
    await cache.role.stop()


@pytest.mark.long
@pytest.mark.parametrize("rules", [{}, {"query_ttl_seconds": 0}])
@in_virtual_time
async def test_the_cache_shows_its_gateways_writes_and_then_keeps_the_page_again(rules):
    async with Lagging() as cluster, cache_of(cluster, **rules) as (cache, cached):
        for pk, port in ("a", cached), ("b", {}):
            before = [await cluster.songs("jazz", **cached) for _ in range(2)][-1]
            await cluster.put(pk, "jazz", **port)
            assert await cluster.songs("jazz", **cached) == [*before, pk]
            await asyncio.sleep(KEPT_SECONDS)
        assert cache.counters.queries.hits == (0 if rules else 2)
