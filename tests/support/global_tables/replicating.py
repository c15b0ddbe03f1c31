"""Two processes whose descriptors name each other, and nobody who steers them."""

import asyncio
from dataclasses import replace

from stator_core.errors import ServiceUnavailable
from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import TOMBSTONE, bounds
from stator_core.model.tables.replication import Peer, Replication
from stator_node.features.global_tables.replication.local import LocalReplication
from stator_node.features.global_tables.replication.progress import link_state
from support.engine.scripted_links import LoopClock
from support.one_node import Node, item, key, table_body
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
        node.expiries.confirmed_at = self.plane.confirmed_at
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
