"""The streamed table Music on a `Node` or a `SmallCluster`, its triggers, and their function."""

from __future__ import annotations

import asyncio
import inspect
import itertools
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import orjson

from stator_core.clock import stamp_at
from stator_core.features.triggers import outcomes
from stator_core.features.triggers.trigger import Settings, Target, Trigger
from stator_core.model.formats import change_format
from stator_core.model.tables.table import TableTrigger
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.features.triggers import wiring, wiring_cluster
from stator_node.features.triggers.dead_letter_operations import DeadLetterOperations
from stator_node.features.triggers.operations import TriggerOperations
from stator_node.features.triggers.resources import TriggerResources
from stator_node.roles.control import ClusterData, ControlRole, LocalData, NoStorageNodes
from support import virtual_hosts
from support.engine.scripted_links import LoopClock
from support.one_node import Node, item, table_body
from support.small_cluster import SmallCluster

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
AWAY = object()
SETTINGS = SimpleNamespace(
    caller_name="stator",
    pool_key=None,
    account="111122223333",
    region="us-east-1",
    strict=False,
    of={}.get,
)
DAY = 86_400


class Function:
    """`handler` is Lambda's, but gets only the event. It may await, and give AWAY or an Outcome.

    `events` has all that it was called with, and `taken` the records of which it has not failed.
    `instead` is a `Call` that gets the calls in its place.
    """

    def __init__(self):
        self.handler, self.events, self.taken = lambda _: None, [], []
        self.instead = None

    async def __call__(self, definition, event, confirm=None):
        if self.instead is not None:
            return await self.instead(definition, event, confirm)
        sent, is_error = orjson.loads(event.json()), None
        try:
            answer = self.handler(sent)
            answer = await answer if inspect.isawaitable(answer) else answer
        except ValueError as error:
            answer, is_error = {"errorType": "ValueError", "errorMessage": str(error)}, True
        if answer is AWAY:
            return outcomes.failed("The target cannot be reached", is_away=True)
        self.events.append(sent)
        if isinstance(answer, outcomes.Outcome):
            return answer
        answered = orjson.dumps(answer)
        outcome = outcomes.of_answer(definition.settings, event, answered, is_error=is_error)
        self.taken += sent["Records"][: outcome.done]
        return outcome

    @property
    def numbers(self):
        return [*map(number_of, self.taken)]

    @property
    def batches(self):
        return [[*map(number_of, each["Records"])] for each in self.events]


def number_of(record):
    return int(record["dynamodb"]["NewImage"]["n"]["N"])


def poisoned(*numbers):
    def handler(event):
        if set(numbers) & {*map(number_of, event["Records"])}:
            raise ValueError("poison")

    return handler


async def split(music, partition_id, at_hash, child_id):
    cluster = music.process
    leader = cluster.leader(partition_id)
    epoch = leader.partitions[partition_id].state.descriptor.range_epoch
    body = {"at_hash": f"{at_hash:017x}", "child_id": child_id, "range_epoch": epoch}
    await cluster.ask(leader.node_id, partition_id, OperationCode.SPLIT, body)
    await cluster.until(lambda: cluster.has_leader(child_id))


class MovedClock(LoopClock):
    ahead = 0.0

    def now(self):
        return super().now() + self.ahead


def trigger_on(table, uuid, now, *, start=None, groups=1, has_items=False, **settings):
    """By default it begins now."""
    start = stamp_at(int(now * 1000) + 1) if start is None else start
    feed = TableTrigger(uuid, table.latest_stream_label, start, groups, has_items)
    return Trigger(feed, table.name, table.table_id, "f", now, Settings(**settings))


def control_role(store, catalog, life, data, clock, call):
    """With only triggers, and the function `f`. It has not started."""
    if isinstance(data, LocalData):
        delivery, parts = wiring.local_delivery, (NoStorageNodes(), Leadership(store))
    else:
        delivery = wiring_cluster.cluster_delivery
        parts = data.view, data.supervisor.leadership, data.view.problems
    role = ControlRole(SETTINGS, store, catalog, life, clock, *parts)
    kept = wiring.control(
        role, partial(delivery, data), call, lambda: Target("http://kinesis", "kinesis")
    )
    kept.functions.of_flags["f"] = Target("http://f")
    for part in (TriggerOperations, DeadLetterOperations, TriggerResources):
        part(role, kept)
    return role, kept


class Triggering:
    def __init__(self, process, function):
        self.process, self.function = process, function
        self._uuids = (f"uuid-{each}" for each in itertools.count(1))

    async def start(self):
        it = self.process
        if isinstance(it, Node):
            life, parts = it.life, (it.commit, it.executor, it.streams, it.expiries)
            data = LocalData(*parts, None, None, None)
        else:
            life, data = it.tables, ClusterData(it.view, it.partition_calls, it.supervisor, set)
        parts = it.store, it.catalog, life, data, it.clock, self.function
        self.role, self.kept = control_role(*parts)
        self.service = self.kept.service
        if isinstance(it, Node):
            self.role.run(it.streams.run)
        await self.role.start()

    async def restart(self, *, is_clean=False):
        """One process, or a cluster's supervisor."""
        old = self.process
        if not isinstance(old, Node):
            await self.role.stop()
            await old.begin_supervisor_anew()
        else:
            if not is_clean:
                old.streams.save_cursor = lambda *_: None
            await self.role.stop()
            if is_clean:
                old.store.sync()
            self.process = Node(await old.crash(), clock=old.clock)
        await self.start()

    async def call(self, operation, **body):
        call = getattr(self.process, "call", None) or self.process.execute
        return await call(operation, **body)

    async def make_music(self, **members):
        await self.call("CreateTable", **table_body() | {"StreamSpecification": STREAM} | members)
        await self.until(lambda: self.table.status == "ACTIVE")

    @property
    def table(self):
        return self.process.catalog.tables["Music"]

    async def put(self, *numbers, pk="a"):
        for number in numbers:
            await self.call("PutItem", TableName="Music", Item=item(pk, n=number))

    async def add(self, **how):
        await asyncio.sleep(0.002)
        self.trigger = trigger_on(self.table, next(self._uuids), self.process.clock.now(), **how)
        await self.service.save(self.trigger)
        return self.trigger

    async def ask(self, operation, **body):
        """One of the control role's."""
        return orjson.loads(await self.role.operations[operation](body, self.role.caller))

    async def map(self, **members):
        """CreateEventSourceMapping, by default to `f` from now on."""
        stream = f"{self.table.arn}/stream/{self.table.latest_stream_label}"
        usual = {"EventSourceArn": stream, "FunctionName": "f", "StartingPosition": "LATEST"}
        made = await self.ask("lambda:CreateEventSourceMapping", **usual | members)
        self.trigger = self.service.triggers[made["UUID"]]
        return made

    async def change(self, **changes):
        self.trigger = replace(self.service.triggers[self.trigger.uuid], **changes)
        await self.service.save(self.trigger)

    @property
    def status(self):
        return self.service.statuses[self.trigger.uuid]

    async def letters(self, limit=100, after=""):
        names = self.service.dead_letter_tables(self.trigger)
        return await self.kept.dead_letters.read(names, self.trigger.uuid, after, limit)

    async def until(self, is_so, seconds=30):
        async with asyncio.timeout(seconds):
            while not is_so():  # noqa: ASYNC110
                await asyncio.sleep(0.01)

    async def has_taken(self, *numbers):
        await self.until(lambda: len(self.function.taken) >= len(numbers))
        await asyncio.sleep(0.3)
        assert self.function.numbers == [*numbers], self.function.numbers


def in_one_process(story):
    """A test of `story(music)` in virtual time."""

    async def main():
        music = Triggering(Node(clock=MovedClock()), Function())
        await music.start()
        await music.make_music()
        await story(music)
        await music.role.stop()

    def test():
        virtual_hosts.run(main())

    return test


def in_a_cluster(story):
    """The same on three nodes."""

    async def main():
        music = Triggering(SmallCluster(), Function())
        for pod in music.process.pods:
            pod.call = music.function
        async with music.process:
            await music.start()
            await music.make_music()
            await story(music)
            await music.role.stop()

    def test():
        virtual_hosts.run(main())

    return test


def feed_of(music):
    bounds = change_format.feed_bounds(music.table.identifier)
    return [*music.process.store.cursor("changes", *bounds)]


async def backlog(music, *numbers, **how):
    await music.put(*numbers)
    await music.add(start=0, **how)
