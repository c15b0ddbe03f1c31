"""Whatever begins to follow a table while clients write ends up with exactly the table's items.

Each story runs in one process and on three zones, in virtual time.
"""

import asyncio
import contextlib
import itertools
import random

import orjson
import pytest

from stator_core.engine.transactions import steps
from stator_core.engine.transactions.messages import Outcome
from stator_core.model.feeds import expiry
from stator_core.model.formats import change_format, item_format
from stator_core.model.formats.change_format import ChangeFlag
from stator_core.model.formats.transaction_format import ANCHOR_BYTES, Attempt
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import hash_of, identifier_of
from stator_core.model.tables.replication import Peer, Replication
from stator_core.requests.items import put_item
from stator_core.requests.transactions.actions import Action
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.operations.plain import put_body
from stator_node.engine.transactions.coordinator import AttemptRun
from support.backups.restoring import LATEST, Restoring
from support.one_node import Node, item, key, table_body
from support.small_cluster import QuietCluster
from support.table_bodies import new_index
from support.triggers.triggering import Function, MovedClock, Triggering
from support.vectors import vector, vector_index
from support.virtual_hosts import in_virtual_time

SEED = 2
FAR_FUTURE = 4_000_000_000
everywhere = pytest.mark.parametrize("zones", [1, 3])


def song(name, number):
    return item(name, n=number, genre=f"g{number // 2}", ends=FAR_FUTURE + number) | {
        "v": vector(number, 1, 0)
    }


class Music(Triggering):
    """The table, and a look into the store of its leader."""

    @property
    def leader(self):
        return self.process if isinstance(self.process, Node) else self.process.leader()

    @property
    def feed(self):
        if isinstance(self.process, Node):
            return self.process.streams.feeds[self.table.identifier]
        return self.leader.partitions[1].state

    def stored(self, family):
        return list(self.leader.store.cursor(family, b"", b"\xff"))

    def numbers(self, holder=None):
        """The keys and the attribute `n` of the items of a table, or of an index's entries."""
        identifier = (holder or self.table).identifier
        own = (each for each in self.stored("items") if identifier_of(each[0]) == identifier)
        items = (orjson.loads(item_format.payload_of(*each)) for each in own)
        return sorted((each["pk"]["S"], int(each["n"]["N"])) for each in items)

    def records_since(self, stamp):
        found = [it for it in self.stored("changes") if change_format.stamp_of(it[0]) > stamp]
        assert found
        return found

    async def amid_writes(self, change):
        """Await `change` while writers insert, update and delete. Return the first new state."""
        chance, numbers, before = random.Random(SEED), itertools.count(), self.feed.table
        writes = []

        async def write(name):
            songs = [song(name, next(numbers)) for _ in range(chance.randint(2, 3))]
            await asyncio.gather(
                *(self.call("PutItem", TableName="Music", Item=it) for it in songs)
            )
            if chance.random() < 0.2:
                await self.call("DeleteItem", TableName="Music", Key=key(name))

        async def begin_writes(count):
            for _ in range(count):  # Each has its own item, so no later write hides a mistake.
                writes.append(asyncio.create_task(write(f"song-{len(writes)}")))
                await asyncio.sleep(0.0001)

        await begin_writes(10)
        changing = asyncio.ensure_future(change)
        while self.feed.table == before:
            assert len(writes) < 1000
            if self.table != before and not isinstance(self.process, Node):
                self.process.supervisor.descriptions.round()  # Fewer writes until then.
            await begin_writes(1)
        first = self.feed
        await begin_writes(10)
        await asyncio.gather(*writes, changing)
        return first

    async def add_index(self, **members):
        await self.call("UpdateTable", TableName="Music", **members or new_index("new", "genre"))
        await self.until(lambda: self.table.global_indexes[0].status == "ACTIVE")

    async def expire(self):
        wanted = {"Enabled": True, "AttributeName": "ends"}
        await self.call("UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=wanted)

    async def check_index(self):
        await asyncio.sleep(0.3)
        assert self.numbers(self.table.global_indexes[0]) == self.numbers() != []

    def check_expiries(self):
        due = [expiry.read_key(each).second - FAR_FUTURE for each, _ in self.stored("expiries")]
        assert due == sorted(number for _, number in self.numbers())


@contextlib.asynccontextmanager
async def streamed(zones, view="OLD_IMAGE"):
    music = Music(Node(clock=MovedClock()) if zones == 1 else QuietCluster(), Function())
    for pod in getattr(music.process, "pods", ()):
        pod.call = music.function
    async with contextlib.nullcontext() if zones == 1 else music.process:
        await music.start()
        await music.make_music(StreamSpecification={"StreamEnabled": True, "StreamViewType": view})
        if zones == 3:
            await music.process.active()
        try:
            yield music
        finally:
            await music.role.stop()


@everywhere
@pytest.mark.parametrize("view", ["OLD_IMAGE", "NEW_IMAGE"])
@in_virtual_time
async def test_a_first_global_index_has_every_item_and_no_other(zones, view):
    async with streamed(zones, view) as music:
        await music.amid_writes(music.add_index())
        await music.check_index()


@pytest.mark.long
@everywhere
@in_virtual_time
async def test_a_first_vector_index_has_every_item_and_no_other(zones):
    async with streamed(zones) as music:
        await music.amid_writes(music.add_index(VectorIndexUpdates=[{"Create": vector_index()}]))
        await music.check_index()


@pytest.mark.long
@everywhere
@in_virtual_time
async def test_recovery_archives_both_images_and_restores_the_table(zones):
    async with streamed(zones) as music:
        backups = Restoring(music.process)
        first = await music.amid_writes(backups.set_recovery(True))
        for each in music.records_since(first.archived):
            change = change_format.decode(*each)
            assert bool(change.after) == (ChangeFlag.EXISTS in change.flags)
        await asyncio.sleep(5)
        await backups.restore(**LATEST)
        await backups.ended()
        assert music.numbers(backups.tables["Copy"]) == music.numbers()


@everywhere
@in_virtual_time
async def test_every_write_behind_a_new_replicas_cursor_can_be_sent_to_it(zones):
    async def add_replica():
        replication = Replication("west", (Peer("east", "", "its-table-id"),), 0)
        music.process.catalog.save(music.table.changed(replication=replication))

    async with streamed(zones) as music:
        (cursor,) = (await music.amid_writes(add_replica())).cursors
        assert all(change_format.own_write(*it) for it in music.records_since(cursor.delivered))


@pytest.mark.long
@everywhere
@in_virtual_time
async def test_time_to_live_knows_when_each_item_expires(zones):
    async with streamed(zones) as music:
        await music.amid_writes(music.expire())
        if zones == 1:
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(music.process.expiries.run(), 1)
        await asyncio.sleep(1)
        music.check_expiries()


@pytest.mark.long
@everywhere
@in_virtual_time
async def test_a_trigger_that_begins_with_the_existing_items_gets_the_whole_table(zones):
    async with streamed(zones, "NEW_IMAGE") as music:
        await music.amid_writes(music.add(has_items=True))
        await asyncio.sleep(2)
        changes = (each["dynamodb"] for each in music.function.taken)
        last = {each["Keys"]["pk"]["S"]: each.get("NewImage") for each in changes}
        copy = sorted((name, int(new["n"]["N"])) for name, new in last.items() if new)
        assert copy == music.numbers()


def put_action(table, new):
    body = {"TableName": table.name, "Item": new}
    return Action(
        table, keys.item_key(table, new), put_item.parse(body), ["Put", body, "NONE", "NONE"]
    )


@pytest.mark.parametrize("is_amid", [True, False])
@in_virtual_time
async def test_a_transaction_that_was_prepared_before_an_index_is_committed_into_it(is_amid):
    async with streamed(3) as music:
        cluster = music.process
        await cluster.create_table("Other", **table_body("Other"))
        await music.call("PutItem", TableName="Other", Item=song("a", 3))
        primary, other = music.table, cluster.catalog.tables["Other"]
        stream = {"StreamEnabled": True, "StreamViewType": "OLD_IMAGE"}
        await music.call("UpdateTable", TableName="Other", StreamSpecification=stream)
        await cluster.active("Other")
        actions = [put_action(table, song("a", 2)) for table in (primary, other)]
        stamp = music.leader.node.host.stamps.next(int(cluster.clock.now() * 1000))
        attempt = Attempt(steps.attempt_id(stamp, 1), actions[0].key[:ANCHOR_BYTES])
        run = AttemptRun(cluster.partition_calls, attempt, actions, cluster.clock.monotonic() + 5)
        assert await run._prepare([1])
        verdict = await run._decide([0]) if is_amid else None

        await music.call("UpdateTable", TableName="Other", **new_index("new", "genre"))
        hosted, changed = cluster.leader(2).partitions[2], cluster.catalog.tables["Other"]
        state = hosted.state
        await cluster.supervisor.actions.describe(state.descriptor, changed)
        await asyncio.sleep(0 if is_amid else 0.004)
        assert hosted.commit.open.locks and (hosted.state is state) == is_amid
        verdict = verdict or await run._decide([0])
        assert verdict.outcome is Outcome.DONE
        await run.finish(verdict.stamp)

        await cluster.active("Other")
        assert music.numbers(changed.global_indexes[0]) == [("a", 2)]


@in_virtual_time
async def test_plain_puts_of_a_gateway_with_the_old_description_follow_the_new_one():
    async with streamed(3) as music:
        cluster, old = music.process, music.table
        await music.expire()
        await music.add_index()
        put = put_action(old, song("a", 1))
        body, code = put_body(put.key, put.request), OperationCode.PLAIN_PUT
        await cluster.partition_calls.send(old.identifier, [hash_of(put.key)], code, body)
        cluster.view.tables["Music"] = old
        puts = [{"PutRequest": {"Item": song(name, n)}} for n, name in enumerate("bc", 2)]
        await music.call("BatchWriteItem", RequestItems={"Music": puts})

        await music.check_index()
        music.check_expiries()
