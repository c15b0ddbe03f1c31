"""Two processes whose descriptors name each other, and nobody who steers: items flow by that."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.errors import ServiceUnavailable, ValidationException
from stator_core.features.global_tables import batches
from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import TOMBSTONE, bounds
from stator_core.model.keys import keys
from stator_core.model.samples import series
from stator_core.model.tables.replication import Peer, Replication
from stator_core.sdk_metrics import page
from stator_node.features.global_tables.replication import tombstone_sweep
from stator_node.features.global_tables.replication.local import LocalReplication
from stator_node.features.global_tables.replication.progress import link_state
from stator_node.features.global_tables.replication.receiver import UNPACKED_BYTES_MAX, packed
from support.one_node import Node, item, key, table_body
from support.scripted_links import LoopClock
from support.table_bodies import attributes, index
from support.vectors import vector_index
from support.virtual_time import run

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


class Side(LoopClock):
    """`fault` is raised or answered in place of the other side."""

    def __init__(self, name):
        self.name, self.skew, self.fault, self.sent = name, 0, None, 0
        self.start(None)

    def now(self):
        return super().now() + self.skew

    def start(self, store):
        node = self.node = Node(store, clock=self)
        parts = node.catalog, node.executor, node.streams
        self.plane = LocalReplication(*parts, self._carry, self)
        self.running = asyncio.create_task(self.plane.run())

    async def crash(self):
        self.running.cancel()
        await asyncio.wait([self.running])
        self.start(await self.node.crash())

    async def _carry(self, _, body):
        if isinstance(self.fault, Exception):
            raise self.fault
        self.sent += 1
        return self.fault or await self.other.plane.arrivals.take(self.name, body)

    @property
    def table(self):
        return self.node.catalog.tables["Music"]

    def link(self, forgets_before=0, **members):
        self.peer = replace(Peer(self.other.name, "", self.other.table.table_id), **members)
        replication = Replication(self.name, (self.peer,), forgets_before)
        self.node.catalog.save(self.table.changed(replication=replication))

    async def write(self, name, value):
        if value is None:
            await self.node.call("DeleteItem", TableName="Music", Key=key(name))
        else:
            await self.node.call("PutItem", TableName="Music", Item=item(name, v=value))
        await asyncio.sleep(0.002)

    def held(self):
        found = self.node.store.cursor("items", b"", b"\xff")
        return {stored[4:]: item_format.read(stored, value) for stored, value in found}

    def tombstones(self):
        return len(list(self.node.store.cursor("transactions", *bounds(TOMBSTONE))))

    async def state(self):
        return link_state(await self.plane.progress(), self.table, self.peer)

    async def records(self):
        call = self.node.call
        arn = (await call("ListStreams"))["Streams"][0]["StreamArn"]
        (shard,) = (await call("DescribeStream", StreamArn=arn))["StreamDescription"]["Shards"]
        asked = {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        start = await call("GetShardIterator", StreamArn=arn, **asked)
        return (await call("GetRecords", **start))["Records"]


def between_two(story):
    async def main():
        west, east = Side("west"), Side("east")
        west.other, east.other = east, west
        await east.node.create(table_body("Other"))  # So that the identifiers differ.
        for side in (west, east):
            await side.node.create(table_body() | STREAM)
        for side in (west, east):
            side.link()
        await asyncio.sleep(0.1)
        await story(west, east)

    def test():
        run(main())

    return test


def cut(*sides):
    for side in sides:
        side.fault = ServiceUnavailable("it is away")


async def settled(west, east):
    west.fault = east.fault = None
    await asyncio.sleep(3)
    assert west.held() == east.held()
    assert await west.state() == await east.state() == (True, True, 0, 0, None)
    items = (await east.node.call("Scan", TableName="Music"))["Items"]
    return {each["pk"]["S"]: each["v"]["S"] for each in items}


@between_two
async def test_each_change_is_in_both_streams_once_and_is_not_sent_back(west, east):
    for value in ("one", "one", "two", None, None, "three"):
        await west.write("a", value)

    assert await settled(west, east) == {"a": "three"}
    for side in (west, east):
        records = await side.records()
        assert [each["eventName"] for each in records] == ["INSERT", "MODIFY", "REMOVE", "INSERT"]
        assert not any("NewImage" in each["dynamodb"] for each in records)
        assert (side.tombstones(), await side.plane.conflicts(side.table)) == (0, [])
    assert east.sent == 0


@between_two
async def test_an_item_that_an_index_here_leaves_out_arrives_and_holds_up_nothing(west, east):
    """It may be older than the index, or the other Region may not have the index yet."""
    for update in (
        {"VectorIndexUpdates": [{"Create": vector_index()}]},
        {"GlobalSecondaryIndexUpdates": [{"Create": index("by-b", "b")}]},
    ):
        definitions = attributes(b="N")
        await east.node.call(
            "UpdateTable", TableName="Music", AttributeDefinitions=definitions, **update
        )
        await east.node.rest()
    for each in (item("1", v="no vector"), item("2", b="no number"), item("3")):
        await west.node.call("PutItem", TableName="Music", Item=each)
    await asyncio.sleep(5)

    assert len(west.held()) == 3
    assert east.held() == west.held()


@between_two
async def test_the_last_writer_wins_even_if_it_changed_nothing_at_home(west, east):
    await west.write("same", "old")
    await settled(west, east)
    cut(west, east)
    for name, value in {"same": "old", "absent": None, "other": "won"}.items():
        await east.write(name, "lost")
        await west.write(name, value)

    assert await settled(west, east) == {"same": "old", "other": "won"}
    lost = await east.plane.conflicts(east.table)
    assert [each.key for each in lost] == [key("other"), key("absent"), key("same")]
    assert 'winning_region="west"} 3' in page([east.plane._replicator.applier.family()])
    east.skew = 3_601
    assert await east.plane.conflicts(east.table) == await west.plane.conflicts(west.table) == []


@between_two
async def test_a_clock_far_ahead_neither_freezes_an_item_nor_moves_the_other_clock(west, east):
    west.skew = 10**8
    await west.write("a", "from the future")
    await settled(west, east)
    await east.write("a", "later")

    assert await settled(west, east) == {"a": "later"}
    assert (await east.records())[-1]["dynamodb"]["ApproximateCreationDateTime"] <= east.now()


@between_two
async def test_a_backlog_is_reported_and_outlives_a_crash_and_the_streams_day(west, east):
    cut(west)
    for number in range(600):
        await west.write(str(number), "v")
    await west.crash()
    west.skew = 2 * 86_400
    west.node.streams.keep()
    await asyncio.sleep(4)

    state = await west.state()
    assert (state.pending, state.trouble) == (600, "it is away") and state.lag_seconds > west.skew
    figure = 'stator_replication_pending{receiving_region="east",table="Music"} 600'
    assert figure in page(west.plane._replicator.senders.families())
    assert len(await settled(west, east)) == 600


@between_two
async def test_how_long_a_change_took_is_reported_once(west, east):
    await settled(west, east)
    cut(west)
    await west.write("a", "v")
    await asyncio.sleep(3)
    assert list(west.plane.samples()) == []

    await settled(west, east)

    [(named, point)] = west.plane.samples()
    assert named == series("ReplicationLatency", TableName="Music", ReceivingRegion="east")
    assert (point.number, 3_000 <= point.total < 10_000) == (1, True)
    assert list(west.plane.samples()) == []


@between_two
async def test_a_round_makes_good_a_dropped_backlog_with_its_deletions(west, east):
    await west.write("gone", "v")
    await settled(west, east)
    cut(west)
    await west.write("gone", None)
    for number in range(600):
        await west.write(str(number), "v")
    west.link(since=1)
    east.link(round=1)
    await asyncio.sleep(2)
    assert (await west.state())[1:4] == (False, 0, 0)

    assert (await settled(west, east)).keys() == set(map(str, range(600)))


@between_two
async def test_nothing_is_sent_before_its_sync(west, east):
    west.node.store.hold()
    for name in "ab":
        west.node.send("PutItem", {"TableName": "Music", "Item": item(name, v="v")})
    await asyncio.sleep(1)
    assert (len(west.held()), east.held()) == (2, {})
    west.node.store.release()
    assert len(await settled(west, east)) == 2


@between_two
async def test_a_pause_on_one_side_holds_both_ways(west, east):
    west.link(is_paused=True)
    await west.write("a", "v")
    await east.write("b", "v")
    await asyncio.sleep(2)
    assert len(west.held()) == len(east.held()) == (await west.state()).pending == 1
    west.link()
    assert len(await settled(west, east)) == 2


@between_two
async def test_a_forgotten_tombstone_does_not_come_back(west, east):
    await west.write("old", None)
    link = west.node.commit.stamps.last + 1
    await west.write("new", None)
    await settled(west, east)
    west.link(forgets_before=link)
    await tombstone_sweep.sweep(west.node.streams.source(west.table.identifier))
    east.link(round=1)
    await settled(west, east)
    assert (west.tombstones(), east.tombstones()) == (1, 2)


@between_two
async def test_rubbish_for_an_answer_confirms_nothing(west, east):
    west.fault = b"{}"
    await west.write("a", "v")
    await asyncio.sleep(1)
    assert (await west.state()).trouble == "Its answer cannot be read"
    assert await settled(west, east) == {"a": "v"}


@between_two
async def test_rubbish_for_a_batch_stores_nothing(west, east):
    head = batches.Head("Music", "west", west.table.table_id, east.table.table_id)
    stored = keys.item_key(west.table, key())
    items = b"[", b"[]", b"7", b'{"pk":{"S":"a"}}', b'{"pk":{"S":"b"},"sk":{"S":"1"}}'
    writes = [batches.write_of(stored, (1, 1), each) for each in items]
    writes.append(batches.write_of(stored[:13], (1, 1), b""))
    bodies = [packed(batches.encode(head, [each])) for each in writes]
    for body in (b"plain", packed(bytes(UNPACKED_BYTES_MAX + 1)), *bodies):
        with pytest.raises(ValidationException):
            await east.plane.arrivals.take("west", body)
    with pytest.raises(ValidationException, match="another Region"):
        await east.plane.arrivals.take("north", packed(batches.encode(head, [])))
    assert (east.held(), east.tombstones()) == ({}, 0)
