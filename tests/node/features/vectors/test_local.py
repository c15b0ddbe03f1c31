"""Searches of one process in virtual time, while its disk fails and its index is filled."""

from __future__ import annotations

import asyncio
import weakref
from types import SimpleNamespace

import orjson
import pytest

from stator_core.errors import InternalServerError, ValidationException
from stator_core.model.evidence.purges import purge_requested
from stator_node.engine.commit.group_commit import REOPEN_SECONDS
from stator_node.engine.storage.volume import Volume
from stator_node.features.vectors.local import LocalIndexes
from stator_node.features.vectors.searches import Searches
from support import virtual_hosts
from support.backups.archived_pool import in_virtual_time
from support.one_node import CALLER, Node
from support.table_bodies import create_body
from support.vectors import keys_of, nearest_by_hand, random_vectors, search, vector, vector_index

QUERY = [1, 0, -1, 0.5]
INDEX = vector_index(dimensions=4, distance="EUCLIDEAN")


class Things(Node):
    async def begin(self, count=30, folder=None, reserve=0, **members):
        self.vectors = {}
        await self.create(create_body(TableName="Things", **members))
        await self.write(random_vectors(count, 4, seed=1))
        ignore = lambda _: None
        role = SimpleNamespace(catalog=self.catalog, at_stop=ignore, add_metrics=ignore)
        role.run = lambda work: setattr(self, "follow_catalog", work)
        data = SimpleNamespace(commit=self.commit, folder=folder, volume=Volume(folder, reserve))
        indexes = LocalIndexes(role, data, 1 << 30)
        self._search = Searches(self.catalog.serving, indexes.find)
        return self

    async def write(self, vectors):
        for name, each in vectors.items():
            item = {"pk": {"S": name}} | ({"v": vector(*each)} if each else {})
            await self.call("PutItem", TableName="Things", Item=item)
        self.vectors = {name: it for name, it in (self.vectors | vectors).items() if it}

    async def check(self):
        answer = await self._search(search(*QUERY, top_k=100, TableName="Things"), CALLER)
        assert keys_of(orjson.loads(answer)) == nearest_by_hand(
            "EUCLIDEAN", self.vectors, QUERY, 100
        )


@in_virtual_time
async def test_searches_go_on_while_the_disk_is_full():
    node = await Things().begin(VectorIndexes=[INDEX])
    node.store.fail_with = "No space left on device"
    with pytest.raises(InternalServerError):
        await node.write({"refused": QUERY})

    await node.check()
    await asyncio.sleep(3 * REOPEN_SECONDS)
    await node.check()
    node.store.fail_with = None
    await asyncio.sleep(2 * REOPEN_SECONDS)
    await node.write({"taken": QUERY})
    await node.check()


@in_virtual_time
async def test_searches_follow_a_database_that_has_lost_writes_by_reopening():
    node = await Things(sync=False).begin(VectorIndexes=[INDEX])
    node.store.sync()
    durable = dict(node.vectors)
    await node.write(dict.fromkeys(list(durable)[:10]))
    node.store.fail_with = "No space left on device"
    with pytest.raises(InternalServerError):
        await node.write({"refused": QUERY})
    await node.check()

    node.store.fail_with, node.store.reopen, node.vectors = None, node.store.lose_power, durable
    await asyncio.sleep(2 * REOPEN_SECONDS)
    await node.check()


@in_virtual_time
async def test_no_cursor_outlives_a_turn_since_it_keeps_a_database_from_reopening():
    node = await Things().begin(300)
    cursor, alive = node.store.cursor, weakref.WeakSet()

    class Watched:
        def __init__(self, *given, **named):
            self.cursor = cursor(*given, **named)
            alive.add(self)

        def __getattr__(self, name):
            return getattr(self.cursor, name)

        def __iter__(self):
            while found := self.take(1):
                yield from found

    async def watch():
        while not alive:  # noqa: ASYNC110
            await asyncio.sleep(0)

    node.store.cursor, watching = Watched, asyncio.create_task(watch())
    await node.call("UpdateTable", TableName="Things", VectorIndexUpdates=[{"Create": INDEX}])
    await node.rest()
    await node.check()
    assert not watching.done()


@in_virtual_time
async def test_an_index_that_is_being_filled_is_not_searched_and_takes_in_what_is_written():
    node = await Things().begin(300)
    offer, filled = node.store.offer, []

    def offer_some(operations, *, sync):
        is_entry = len(operations) == 1 and node.catalog.tables["Things"].vector_indexes
        if is_entry and not sync:
            if len(filled) == 150:
                return False
            filled.append(operations)
        return offer(operations, sync=sync)

    node.store.offer = offer_some
    await node.call("UpdateTable", TableName="Things", VectorIndexUpdates=[{"Create": INDEX}])
    await asyncio.sleep(10)
    shown = (await node.call("DescribeTable", TableName="Things"))["Table"]
    (index,) = shown["VectorIndexes"]
    assert (shown["TableStatus"], index["IndexStatus"]) == ("ACTIVE", "CREATING")
    assert (index["Backfilling"], len(filled)) == (True, 150)
    with pytest.raises(ValidationException, match="Cannot search backfilling vector index: near"):
        await node.check()
    names = list(node.vectors)
    moved = dict(zip(names[1::5], random_vectors(60, 4, seed=2).values(), strict=True))
    await node.write(dict.fromkeys(names[::5]) | moved | random_vectors(20, 4, seed=3))

    node.store.offer = offer
    await node.rest()
    await node.check()


@pytest.mark.usefixtures("early_graphs")
@pytest.mark.parametrize("reserve", [0, 1 << 60])
def test_no_graph_is_saved_in_the_reserve_of_the_disk(reserve, tmp_path):
    async def story():
        node = await Things().begin(110, tmp_path, reserve, VectorIndexes=[INDEX])
        await node.check()
        await asyncio.sleep(3)
        await node.check()

    virtual_hosts.run(story())

    assert (tmp_path / "vectors").exists() == (reserve == 0)


@pytest.mark.usefixtures("early_graphs")
def test_the_graph_of_a_kept_table_stays_until_its_purge(tmp_path):
    def graphs():
        return [each for each in tmp_path.glob("vectors/**/*") if each.is_file()]

    async def story():
        node = await Things().begin(110, tmp_path, VectorIndexes=[INDEX])
        following = asyncio.create_task(node.follow_catalog())
        node.life.kept_seconds = lambda _: 60
        await node.check()
        await asyncio.sleep(3)
        await node.call("DeleteTable", TableName="Things")
        await asyncio.sleep(3)
        assert graphs()

        (kept,) = node.catalog.kept()
        node.life.purge(kept, purge_requested(kept))
        await asyncio.sleep(3)

        assert not graphs()
        following.cancel()

    virtual_hosts.run(story())
