"""Regions of one process each, with their controllers, in virtual time. Calls are direct."""

import asyncio
import copy
import functools
import inspect

import orjson
import pytest

from stator_core.errors import DynamoDBError
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.links.protocol import without_checksum
from stator_node.features.global_tables.membership.context import RegionsContext
from stator_node.features.global_tables.membership.service import GlobalTables
from stator_node.features.global_tables.replication.local import LocalReplication
from stator_node.interfaces import Caller
from stator_node.pending import as_pending
from support.encryption.any_keys import AnyKeys
from support.engine.scripted_links import LoopClock
from support.one_node import ACCOUNT, Node, item, key, table_body
from support.virtual_hosts import run

NAMES = ("west", "east", "south")
DAY = 86_400


class Region(LoopClock):
    """`cut`: the Regions that it has no link with. `answers` stands in for its controller."""

    def __init__(self, name, world):
        self.name, self.world, self.skew, self.cut = name, world, 0, set()
        self.takes_items, self.answers = True, None
        self.endpoints = {each: f"{each}:1" for each in NAMES}
        world[name] = self

    def now(self):
        return super().now() + self.skew

    def start(self, store=None):
        node = self.node = Node(store, clock=self)
        node.life.keys = AnyKeys()
        node.life._delay_seconds = 0.05
        parts = node.catalog, node.executor, node.streams
        self.control(node.life, LocalReplication(*parts, self.carry, self))
        node.expiries.confirmed_at = self.plane.confirmed_at
        self.running.append(asyncio.create_task(self.plane.run()))
        return self

    def control(self, life, plane):
        parts, self.plane = (self.node.catalog, life, plane, self._ask, self), plane
        context = RegionsContext(self.name, self.endpoints, *parts)
        self.tables = GlobalTables(context)
        self.running = [asyncio.create_task(self.tables.run())]

    async def crash(self, put_back=None):
        """`put_back`: it starts on what `copy` gave."""
        self.world[self.name] = None
        for task in self.running:
            task.cancel()
        await asyncio.wait(self.running)
        store = await self.node.crash()
        self.world[self.name] = self.start(put_back or store)

    def copy(self):
        store = type(self.node.store)()
        for family in ("items", "changes", "transactions", "meta"):
            found = self.node.store.cursor(family, b"", b"\xff")
            store.write([(family, *each) for each in found], sync=True)
        return store

    async def _reach(self, name):
        await asyncio.sleep(0.01)
        other = self.world[name]
        if other is None or name in self.cut or self.name in other.cut:
            raise RegionUnreachable(f"{name} is away")
        return other

    async def carry(self, peer, body):
        other, body = await self._reach(peer.region), without_checksum(body)
        if not other.takes_items:
            raise RegionUnreachable("its partitions are away")
        try:
            return await asyncio.wait_for(other.plane.arrivals.take(self.name, body), 5)
        except TimeoutError:
            raise RegionUnreachable("it has crashed") from None

    async def _ask(self, region, _, members):
        sent, other = orjson.dumps(members), await self._reach(region)
        receive = other.answers or other.tables.receive
        try:
            answer = orjson.dumps(await receive(self.name, orjson.loads(sent)))
        except DynamoDBError:
            await self._reach(region)
            raise
        await self._reach(region)
        return orjson.loads(answer)

    async def call(self, operation, **body):
        usual = functools.partial(self.node.router.execute, operation)
        execute = self.tables.operations().get(operation, usual)
        body = {"TableName": "Music", "GlobalTableName": "Music"} | copy.deepcopy(body)
        answer = await as_pending(execute(body, Caller("key", ACCOUNT, self.name)))
        return orjson.loads(answer or b"{}")

    async def create(self, **members):
        await self.call("CreateTable", **table_body() | members)
        await until(lambda: self.table.status == "ACTIVE")

    @property
    def table(self):
        return self.node.catalog.tables.get("Music")

    async def shown(self):
        return (await self.call("DescribeTable"))["Table"]

    async def change(self, kind, region, **members):
        updates = [{kind: {"RegionName": region, **members}}]
        return (await self.call("UpdateTable", ReplicaUpdates=updates))["TableDescription"]

    async def steer(self, action, region=None):
        return await self.call("StatorUpdateReplication", Action=action, RegionName=region)

    async def put(self, name, **more):
        await self.call("PutItem", Item=item(name, **more))

    async def delete(self, name):
        await self.call("DeleteItem", Key=key(name))

    async def held(self):
        found = await self.call("Scan", ConsistentRead=True)
        return "".join(sorted(each["pk"]["S"] for each in found["Items"]))

    async def problems(self):
        (table,) = (await self.call("StatorDescribeReplication"))["Tables"]
        troubled = (each for each in (table, *table["Regions"]) if "Trouble" in each)
        return {each.get("Name", self.name): each["Trouble"]["Reason"] for each in troubled}


async def until(is_so):
    for _ in range(600):
        if is_so():
            return
        await asyncio.sleep(0.05)
    raise AssertionError("it does not happen")


async def together(*regions):
    """Wait until just these are one table, ACTIVE everywhere. One alone has a plain table."""

    def rests(region):
        if region.table is None or region.table.shown_status != "ACTIVE":
            return False
        replicas = region.table.replication.shown["Replicas"] if region.table.replication else ()
        states = {each["RegionName"]: each["ReplicaStatus"] for each in replicas}
        return states == {each.name: "ACTIVE" for each in regions if each is not region}

    await until(lambda: all(map(rests, regions)))


async def linked(first, *others, **members):
    """A global table with the item `a`."""
    await first.create(**members)
    await first.put("a")
    for count, other in enumerate(others, 1):
        await first.change("Create", other.name)
        await together(first, *others[:count])


def with_table_id(region, name):
    """A Region with the TableId that this one's status shows for it, if it shows any."""
    table = region.tables.want({"TableName": "Music", "DryRun": True})
    shown = {each.get("Name", region.name): each for each in (table, *table["Regions"])}
    table_id = shown.get(name, {}).get("TableId")
    return {"Name": name} | ({"TableId": table_id} if table_id else {})


def want(region, *wanted, paused=None, given_up=(), accepted=(), kept=None, **members):
    """`given_up`, `accepted` and `kept` are Regions, and stand for their present members."""
    regions = [{"Name": it.name, "Endpoint": "e:1", "Paused": it is paused} for it in wanted]
    losses = [with_table_id(region, it.name) | {"AcceptLoss": it in accepted} for it in given_up]
    spec = {"TableName": "Music", "Regions": regions, "GivenUp": losses}
    if kept:
        spec["KeepOnly"] = with_table_id(region, kept.name)
    return region.tables.want(spec | members)


async def wanting(*regions, **members):
    for each in regions:
        if each.table is None:
            await each.create()
    for each in regions:
        want(each, *regions, **members)
    await asyncio.sleep(3)


def merge(asked, other):
    members = {"Action": "MERGE", "RegionName": other.name, "AcceptLoss": True}
    return asked.call("StatorUpdateReplication", **members)


async def make_strong(first, *others, witness=None):
    """UpdateTable's answer. `witness` is one of the others."""
    return await change_strong("Create", first, others, witness, MultiRegionConsistency="STRONG")


async def change_strong(kind, first, others, witness=None, **members):
    updates = [{kind: {"RegionName": each.name}} for each in others if each is not witness]
    if witness:
        members["GlobalTableWitnessUpdates"] = [{kind: {"RegionName": witness.name}}]
    return await first.call("UpdateTable", ReplicaUpdates=updates, **members)


async def strongly_linked(first, *others, witness=None, **members):
    """A strong table with the item `a`."""
    await first.create(**members)
    await make_strong(first, *others, witness=witness)
    await together(first, *(each for each in others if each is not witness))
    await asyncio.sleep(5)
    await first.put("a")


async def refusal(call):
    with pytest.raises(DynamoDBError) as refused:
        await call
    return f"{refused.value.name()}: {refused.value.message}"


def in_regions(story):
    """Makes a test, whose parameters with the names of Regions are those."""
    named = inspect.signature(story).parameters

    async def main(given):
        world = dict.fromkeys(NAMES)
        await story(**{it: Region(it, world).start() for it in NAMES if it in named}, **given)

    def test(**given):
        run(main(given))

    test.__signature__ = inspect.Signature([named[it] for it in named if it not in NAMES])
    return test
