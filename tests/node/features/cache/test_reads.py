"""Reads through a cache of a small cluster: what is a hit, and what a change outdates."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import orjson
import pytest

from stator_core.errors import (
    ProvisionedThroughputExceededException,
    ResourceNotFoundException,
    ServiceUnavailable,
    ThrottlingException,
    ValidationException,
)
from stator_core.features.cache import leases
from stator_core.features.cache.contents import Contents
from stator_core.features.cache.rules import CacheRules
from stator_core.model.expressions.translated import Translated
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.features.cache.counters import Counters
from stator_node.features.cache.reads import Reads
from stator_node.interfaces import Origin
from stator_node.pending import Pending, begun, failed
from support.cache.caching import CALLER, MUSIC, CachedCluster, song
from support.engine.scripted_links import music
from support.virtual_hosts import in_virtual_time

OF_A = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}}
OF_JAZZ = {
    "KeyConditionExpression": "genre = :g",
    "ExpressionAttributeValues": {":g": {"S": "jazz"}},
}
PAGES = {
    "table": ("Query", OF_A),
    "local index": ("Query", OF_A | {"IndexName": "by-title"}),
    "global index": ("Query", OF_JAZZ | {"IndexName": "by-genre"}),
    "scan": ("Scan", {}),
    "scan of an index": ("Scan", {"IndexName": "by-genre"}),
}


async def page(cache, name, **more):
    """Its count, and whether it was a hit."""
    operation, asked = PAGES[name]
    answer = await cache(
        operation, TableName="Music", ReturnConsumedCapacity="TOTAL", **asked, **more
    )
    return answer["Count"], answer["ConsumedCapacity"]["CapacityUnits"] == 0


@in_virtual_time
async def test_items_and_their_absence_are_kept_until_they_change(monkeypatch):
    monkeypatch.setattr(leases, "USED_SECONDS", 0.2)
    async with CachedCluster(item_ttl_seconds=3) as cluster:
        (cache,) = cluster.caches
        assert [await cache.get() for _ in range(2)] == [(None, False), (None, True)]

        await cluster.put(title="So What")
        item = song(title="So What")
        assert [await cache.get() for _ in range(2)] == [(item, False), (item, True)]

        await cluster.put(sk="2")
        await asyncio.sleep(2.5)
        assert await cache.get() == (item, True), "a lapsed lease is renewed, and nothing is read"
        await asyncio.sleep(0.5)
        assert await cache.get() == (item, False), "its time to live is over"


@in_virtual_time
async def test_pages_are_kept_until_a_change_concerns_them():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        pages = lambda: asyncio.gather(*(page(cache, name) for name in PAGES))
        assert await pages() == [(0, False)] * 5
        assert await pages() == [(0, True)] * 5

        await cluster.put(title="So What", genre="jazz")
        assert await pages() == [(1, False)] * 5
        await cluster.put("b", title="Help", genre="pop")
        assert await pages() == [(1, True)] * 3 + [(2, False)] * 2


@in_virtual_time
async def test_strong_reads_transactions_and_other_ports_pass_the_cache():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        asked = {"TableName": "Music", "Key": song()}

        await cache("GetItem", **asked, ConsistentRead=True)
        await cache("TransactGetItems", TransactItems=[{"Get": asked}])
        await cache(
            "BatchGetItem", RequestItems={"Music": {"Keys": [song()], "ConsistentRead": True}}
        )
        await page(cache, "table", ConsistentRead=True)
        await cache("GetItem", replace(CALLER, origin=Origin()), **asked)

        assert len(cache.entries) == 0


@in_virtual_time
async def test_a_batch_and_statements_share_the_items_of_get_item():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cluster.put()
        await cache.get()

        wanted = {"Music": {"Keys": [song(), song("b")], "ProjectionExpression": "sk"}}
        batch = await cache("BatchGetItem", RequestItems=wanted, ReturnConsumedCapacity="TOTAL")
        select = "SELECT * FROM Music WHERE pk = 'a'"
        selected = [await cache("ExecuteStatement", Statement=select) for _ in range(2)]
        one = {"Statement": f"{select} AND sk = '1'"}
        batched = await cache("BatchExecuteStatement", Statements=[one])

        assert batch["Responses"] == {"Music": [{"sk": {"S": "1"}}]}
        assert batch["ConsumedCapacity"] == [{"TableName": "Music", "CapacityUnits": 0.5}]
        assert selected == [{"Items": [song()]}] * 2 and batched["Responses"][0]["Item"] == song()
        assert (cache.counters.items.hits, cache.counters.queries.hits) == (2, 1)


@pytest.mark.parametrize("name", ["item", "table"])
@in_virtual_time
async def test_a_thousand_misses_of_one_key_cause_one_read(name):
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cluster.put()

        read = cache.get if name == "item" else lambda: page(cache, name)
        answers = await asyncio.gather(*(read() for _ in range(1_000)))

        assert {str(found) for found, _ in answers} == {str(song() if name == "item" else 1)}
        assert [is_free for _, is_free in answers].count(False) == 1


@in_virtual_time
async def test_a_scan_of_a_table_that_is_larger_than_the_cache_stays_within_its_bound():
    async with CachedCluster(bytes_max=100_000) as cluster:
        (cache,) = cluster.caches
        for number in range(50):
            item = song(str(number), text="x" * 10_000)
            await cluster.execute("PutItem", TableName="Music", Item=item)

        found, start = 0, {}
        while start is not None:
            answer = await cache("Scan", TableName="Music", Limit=2, **start)
            found, last = found + answer["Count"], answer.get("LastEvaluatedKey")
            start = last and {"ExclusiveStartKey": last}
            assert 0 < cache.entries.bytes <= 100_000

        assert found == 50 and cache.entries.evicted_bytes > 400_000


@in_virtual_time
async def test_a_table_that_is_made_again_has_nothing_of_the_one_before():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cluster.put()
        await cache.get(), await page(cache, "scan")

        await cluster.execute("DeleteTable", TableName="Music")
        await asyncio.sleep(2)
        for read in (cache.get(), page(cache, "scan")):
            with pytest.raises(ResourceNotFoundException):
                await read
        await cluster.create_table(**MUSIC)
        await asyncio.sleep(1)

        assert (await cache.get(), await page(cache, "scan")) == ((None, False), (0, False))


@in_virtual_time
async def test_an_expired_item_leaves_the_cache_when_it_leaves_the_table():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        setting = {"Enabled": True, "AttributeName": "ends"}
        await cluster.execute(
            "UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=setting
        )
        await asyncio.sleep(2)
        item = song() | {"ends": {"N": str(int(cluster.clock.now()) + 3)}}
        await cluster.execute("PutItem", TableName="Music", Item=item)
        assert [await cache.get() for _ in range(2)] == [(item, False), (item, True)]

        asked = {"TableName": "Music", "Key": song(), "ConsistentRead": True}
        while await cluster.execute("GetItem", **asked):
            await cache.get()
            await asyncio.sleep(0.02)
        await asyncio.sleep(0.05)

        assert await cache.get() == (None, False)


@in_virtual_time
async def test_with_daxs_staleness_only_writes_through_the_cache_change_its_items():
    async with CachedCluster(is_fresh=False, query_ttl_seconds=3) as cluster:
        (cache,) = cluster.caches
        await cache.get(), await page(cache, "table")

        await cluster.put()
        await cache("PutItem", TableName="Music", Item=song(sk="2"))
        await asyncio.sleep(2.5)
        assert await cache.get() == (None, True)
        assert await cache.get(sk="2") == (song(sk="2"), True)
        assert await page(cache, "table") == (0, True)
        await asyncio.sleep(0.5)
        assert await page(cache, "table") == (2, False)


@in_virtual_time
async def test_no_page_is_kept_without_a_time_to_live_and_no_error_ever():
    async with CachedCluster(query_ttl_seconds=0) as cluster:
        (cache,) = cluster.caches

        assert [await page(cache, "scan") for _ in range(2)] == [(0, False)] * 2
        with pytest.raises(ValidationException, match="does not match the schema"):
            await cache("GetItem", TableName="Music", Key={"pk": {"S": "a"}})
        assert (len(cache.entries), cache.counters.errors) == (0, 1)


def test_a_read_that_fails_fails_all_who_share_it_and_keeps_nothing():
    contents, read, table = Contents(CacheRules()), Pending(), music()
    parts = SimpleNamespace(leases=lambda _: ()), lambda _: table, lambda *_: read, Counters()
    get_item = Reads(contents, *parts, SimpleNamespace(monotonic=float)).by_name()["GetItem"]
    answers = [get_item({"TableName": "Music", "Key": {"pk": {"S": "a"}}}, None) for _ in range(2)]

    read.fail(error := ServiceUnavailable("no leader"))

    assert [each.error for each in answers] == [error] * 2 and contents.is_empty


def test_a_throttled_key_of_a_batch_is_handed_back():
    keys, table = [{"pk": {"S": name}} for name in "ab"], music()
    paid = b'{"ConsumedCapacity":{"TableName":"Music","CapacityUnits":0.5}}'
    answers = [failed(ProvisionedThroughputExceededException("too many")), paid]
    parts = SimpleNamespace(leases=lambda _: ()), lambda _: table, lambda *_: answers.pop()
    reads = Reads(Contents(CacheRules()), *parts, Counters(), SimpleNamespace(monotonic=float))

    answer = reads.by_name()["BatchGetItem"]({"RequestItems": {"Music": {"Keys": keys}}}, None)

    assert orjson.loads(answer)["UnprocessedKeys"]["Music"]["Keys"] == keys[1:]


GET = {"TableName": "Music", "Key": {"pk": {"S": "a"}}, "ReturnConsumedCapacity": "TOTAL"}
SCAN = {"TableName": "Music", "ReturnConsumedCapacity": "TOTAL"}
PAID = b'{"ConsumedCapacity":{"TableName":"Music","CapacityUnits":0.5}}'


class Leaders:
    """The leaders of a table with the key `pk`. `asked` has the reads that have reached them."""

    def __init__(self, **rules):
        self.table, self.answer, self.asked, self.hashes = music(), PAID, [], []
        self.lease, self.counters = SimpleNamespace(until=1), Counters()
        self.acquiring = Pending()
        clock = SimpleNamespace(monotonic=float)
        self._reads = Reads(
            Contents(CacheRules(**rules)),
            self,
            lambda _: self.table,
            self._read,
            self.counters,
            clock,
        )

    def leases(self, hashes):
        self.hashes.append(hashes)
        return (self.lease,) if self.lease.until else None

    def acquire(self, _hashes):
        return self.acquiring

    def _read(self, _operation, body, _caller):
        self.asked.append(body)
        return self.answer

    def ask(self, operation, body):
        return begun(lambda: self._reads.by_name()[operation](body, CALLER))


def units_of(answer):
    return orjson.loads(bytes(answer.result()))["ConsumedCapacity"]["CapacityUnits"]


@pytest.mark.parametrize(
    "operation, body, kind", [("GetItem", GET, "items"), ("Scan", SCAN, "scans")]
)
def test_reads_share_one_that_only_the_first_pays_and_a_new_table_shares_nothing(
    operation, body, kind
):
    it = Leaders()
    it.answer, lookups = Pending(), getattr(it.counters, kind)
    answers = [it.ask(operation, body) for _ in range(2)]
    it.answer.resolve(PAID)
    answers += [it.ask(operation, body) for _ in range(2)]
    assert (list(map(units_of, answers)), lookups.misses, lookups.hits) == ([0.5, 0, 0, 0], 2, 2)

    it.table, it.answer = music(), PAID
    assert units_of(it.ask(operation, body)) == 0.5


@pytest.mark.parametrize(
    "is_renewed, is_same_table, hits", [(True, True, 2), (True, False, 1), (False, True, 1)]
)
def test_an_entry_comes_back_with_its_lease_and_without_one_the_leader_is_read(
    is_renewed, is_same_table, hits
):
    it = Leaders()
    for _ in range(2):
        it.ask("GetItem", GET)
    it.lease.until, it.table = 0, it.table if is_same_table else music()
    answer = it.ask("GetItem", GET)
    it.lease.until = is_renewed
    it.acquiring.resolve(None)
    assert (it.counters.items.hits, units_of(answer)) == (hits, 0 if hits == 2 else 0.5)


def test_a_page_needs_every_lease_and_a_time_to_live_and_a_translated_body_is_another():
    it, never = Leaders(), Leaders(query_ttl_seconds=0)
    for body in (SCAN, SCAN, Translated(SCAN)):
        it.ask("Scan", body)
        never.ask("Scan", body)
    assert (it.hashes, len(never.asked)) == ([(1, 0, HASH_SPACE)] * 2, 3)


def test_a_strong_batch_is_read_strongly_and_fails_if_every_key_is_throttled():
    it = Leaders()
    it.answer = Pending()
    answer = it.ask(
        "BatchGetItem", {"RequestItems": {"Music": {"Keys": [GET["Key"]], "ConsistentRead": True}}}
    )
    it.answer.fail(error := ThrottlingException("too fast"))
    assert it.asked[0]["ConsistentRead"] and answer.error is error


def test_a_key_that_does_not_fit_the_table_is_refused():
    for operation, body in (
        ("GetItem", GET | {"Key": song()}),
        ("BatchGetItem", {"RequestItems": {"Music": {"Keys": [song()]}}}),
    ):
        assert isinstance(Leaders().ask(operation, body).error, ValidationException)


def test_a_page_without_units_is_answered_with_its_entry_from_the_first_read_on():
    it = Leaders()
    first, hit = (it.ask("Scan", {"TableName": "Music"}).result() for _ in range(2))
    assert first is hit
