"""Writes through a cache of two nodes: what is kept, and what a client reads next at either."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.errors import (
    ConditionalCheckFailedException,
    InternalServerError,
    ValidationException,
)
from stator_core.features.cache.contents import Contents
from stator_core.features.cache.rules import CacheRules
from stator_node.features.cache.writes import Writes
from stator_node.pending import Pending, begun, failed
from support.cache.caching import CALLER, CachedCluster, song
from support.engine.scripted_links import music
from support.virtual_hosts import in_virtual_time

OLD, NEW = song(title="old"), song(title="new")
KEYED = {"TableName": "Music", "Key": song()}
SET = KEYED | {
    "UpdateExpression": "SET title = :t",
    "ExpressionAttributeValues": {":t": {"S": "new"}},
}
UPDATE = {"Statement": "UPDATE Music SET title = 'new' WHERE pk = 'a' AND sk = '1'"}
BATCH = {"RequestItems": {"Music": [{"PutRequest": {"Item": NEW}}]}}
# The request, its answer, the item afterwards, and whether that is kept.
WRITES = {
    "put": ("PutItem", {"TableName": "Music", "Item": NEW}, {}, NEW, True),
    "delete": ("DeleteItem", KEYED, {}, None, True),
    "update": ("UpdateItem", SET, {}, NEW, True),
    "new": ("UpdateItem", SET | {"ReturnValues": "ALL_NEW"}, {"Attributes": NEW}, NEW, True),
    "old": ("UpdateItem", SET | {"ReturnValues": "ALL_OLD"}, {"Attributes": OLD}, NEW, False),
    "batch": ("BatchWriteItem", BATCH, {"UnprocessedItems": {}}, NEW, True),
    "transaction": ("TransactWriteItems", {"TransactItems": [{"Update": SET}]}, {}, NEW, False),
    "statement": ("ExecuteStatement", UPDATE, {"Items": []}, NEW, True),
    "statements": ("ExecuteTransaction", {"TransactStatements": [UPDATE]}, None, NEW, False),
}


@pytest.mark.parametrize("is_fresh", [True, False])
@in_virtual_time
async def test_a_client_reads_its_write_at_once_at_either_node(is_fresh):
    async with CachedCluster(2, is_fresh=is_fresh) as cluster:
        own, other = cluster.caches
        for name, (operation, body, answer, item, is_kept) in WRITES.items():
            await own("PutItem", TableName="Music", Item=OLD)
            await asyncio.sleep(0.05)
            for _ in range(2):
                found = [await own.get(), await other.get()]
            assert found == [(OLD, True)] * 2, name

            answered = await own(operation, **body)

            assert [await own.get(), await other.get()] == [(item, is_kept), (item, False)], name
            assert answer in (None, answered), name


@in_virtual_time
async def test_a_kept_write_is_the_item_as_the_table_has_it():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cache.get()
        written = {"n": {"N": "1.50e1"}, "set": {"NS": ["02", "1"]}, "b": {"B": "YQ=="}} | song()

        await cache("PutItem", TableName="Music", Item=written)
        await asyncio.sleep(0.1)

        stored = await cluster.execute("GetItem", **KEYED, ConsistentRead=True)
        assert await cache.get() == (stored["Item"], True)
        assert stored["Item"]["n"] == {"N": "15"}


@in_virtual_time
async def test_a_refused_write_changes_nothing_and_one_that_may_be_a_repeat_is_not_kept():
    async with CachedCluster() as cluster:
        (cache,) = cluster.caches
        await cache.get()
        put = {"TableName": "Music", "Item": NEW}

        with pytest.raises(ConditionalCheckFailedException):
            await cache("PutItem", **put, ConditionExpression="attribute_exists(pk)")
        assert await cache.get() == (None, True)
        await cache("PutItem", replace(CALLER, invocation="call"), **put)
        assert await cache.get() == (NEW, False)


class Alone:
    """Writes to a table with the key `pk`, whose answers the test gives. All leases run."""

    def __init__(self):
        self.contents, self.acquired, self.telling = Contents(CacheRules()), [], None
        self.answer, self.held, table = b"{}", (), music()
        parts = lambda _: table, lambda *_: self.answer, SimpleNamespace(monotonic=float)
        self._operations = Writes(self.contents, self, *parts).by_name()

    def leases(self, _hashes):
        return self.held

    def acquire(self, hashes):
        self.acquired.append(hashes)

    def tell(self, _keys):
        return self.telling

    def ask(self, operation, body):
        return begun(lambda: self._operations[operation](body, CALLER))

    def put(self, item=None):
        return self.ask("PutItem", {"TableName": "Music", "Item": item or {"pk": {"S": "a"}}})


def test_a_write_with_an_unknown_outcome_drops_its_item_and_a_refused_one_leaves_nothing():
    cache = Alone()
    cache.put()
    assert len(cache.contents.entries) == 1

    for error in (InternalServerError("unknown"), ConditionalCheckFailedException("false")):
        cache.answer = failed(error)
        assert cache.put().error is error
        assert cache.contents.is_empty


def test_a_write_is_answered_only_after_the_other_nodes_have_dropped_its_item():
    cache = Alone()
    cache.telling = Pending()

    answer = cache.put()
    assert not answer.done
    cache.telling.resolve(None)

    assert answer.result() == b"{}"


def test_no_item_of_a_batch_is_kept_if_some_are_unprocessed():
    cache, items = Alone(), {"Music": [{"PutRequest": {"Item": {"pk": {"S": "a"}}}}]}
    cache.answer = b'{"UnprocessedItems":{"Music":[]}}'

    cache.ask("BatchWriteItem", {"RequestItems": items})

    assert cache.contents.is_empty


def test_a_write_without_a_lease_is_not_kept_and_asks_for_one():
    cache = Alone()
    cache.put()
    assert cache.acquired == []

    cache.held = None
    cache.put()

    assert cache.contents.is_empty and len(cache.acquired) == 1


def test_an_item_without_its_key_is_left_to_the_table_to_refuse():
    cache = Alone()
    cache.answer = failed(error := ValidationException("no key"))

    assert cache.put({"other": {"S": "a"}}).error is error


def test_no_other_node_is_told_of_a_batch_that_cannot_be_read():
    cache = Alone()
    cache.answer, cache.telling = failed(error := ValidationException("empty")), Pending()

    assert cache.ask("BatchWriteItem", {"RequestItems": {}}).error is error


def test_a_batch_that_is_refused_may_have_written_some_so_its_items_are_dropped():
    it, body = Alone(), {"RequestItems": {"Music": [{"PutRequest": {"Item": {"pk": {"S": "a"}}}}]}}
    it.answer = b'{"UnprocessedItems":{}}'
    it.ask("BatchWriteItem", body)
    assert not it.contents.is_empty
    it.answer = Pending()
    it.ask("BatchWriteItem", body)
    it.answer.fail(ValidationException("one is too large"))
    assert it.contents.is_empty


@pytest.mark.parametrize(
    "members, answer",
    [
        ({"ReturnValues": "ALL_OLD"}, b'{"Attributes":{}}'),
        ({}, b"{}"),
        ({"Key": song()}, b'{"Attributes":{}}'),
    ],
)
def test_an_update_keeps_nothing_unless_its_answer_shows_the_new_item_of_a_valid_key(
    members, answer
):
    it = Alone()
    it.answer = answer
    assert it.ask("UpdateItem", SET | {"Key": {"pk": {"S": "a"}}} | members).result() == answer
    assert it.contents.is_empty
