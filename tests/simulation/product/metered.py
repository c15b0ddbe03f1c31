"""Sends a fixed sequence of requests to the simulated product, for `make bench-cost` to count.

    python -m simulation.product.metered few|many [CASE ...]

The world has no chance in it, so a change of the product changes only its own cost. Items are in
a real RocksDB. The simulated loop, network and clock are not counted, but calls of them are.

Each kind of request has a period. One run sends few requests in each, and another run many. The
reader takes the difference. Both runs have the same clock, so that leaves out what a server does
anyway, however seldom. A period lasts until the archive has written a bundle, so it has the work
that follows a write.
"""

import asyncio
import gc
import json
import random
import sys
import tempfile
from collections import Counter
from functools import partial
from pathlib import Path

import cost_meter
import pytest

from harness import workloads
from simulation.machines import streams, virtual_loop
from simulation.machines.clocks import NodeClock
from simulation.machines.streams import StreamEnd
from simulation.machines.virtual_loop import NodeLoop
from simulation.product import limits, run
from simulation.product.client import ADMINISTRATOR, connect
from simulation.product.deployment import HTTP_PORT
from simulation.product.plan import Plan
from stator_core.limits import TABLE_WRITE_UNITS_MAX
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.api.access_key_forms import AccessKey
from stator_node.engine.storage import rocks_cursor

PRODUCTION = ("encryption", "capacity")
# The storage nodes, where 1 is a single process; the features; and the kinds of requests.
CASES = {
    "bare-3": (3, (), ("get", "query", "put", "document")),
    "production-3": (3, PRODUCTION, ("get", "put", "update")),
    "indexes-3": (3, (), ("query", "index-query", "split-index-query", "indexed-put")),
    "bare-1": (1, (), ("get", "query", "put", "update")),
}
ROLES = {"gateway": "gateway", "local": "gateway", "node": "storage", "supervisor": "control"}
PARTITIONS, INDEX_PARTS = 16, 4
CLIENTS = 8  # They send together, so half of the writes share their sync with others.
WAVES = {"few": 6, "many": 30}
WAVE_SECONDS = 0.008
PERIOD_SECONDS = 6.0
SETTLE_SECONDS = 20.0  # until the nodes have measured the sizes of the new partitions
ITEMS, COLLECTIONS = 128, 8
DELAY_SECONDS = 0.0005  # of a message, and of a sync


def _put(number, chance):
    payload = {"S": chance.randbytes(workloads.PAYLOAD_BYTES // 2).hex()}
    return "PutItem", {"TableName": "items", "Item": workloads.item(number) | {"payload": payload}}


def _index_query(table, number, _):
    """The first or the last ten entries of the only partition key. One part has them all."""
    return workloads.query_orders(table, number % 2 * (ITEMS - 10))


def _put_order(number, chance):
    return "PutItem", {
        "TableName": "orders",
        "Item": workloads.order(number, chance.randrange(ITEMS)),
    }


REQUESTS = {
    "put": _put,
    "update": lambda number, _: workloads.update_of_item(number),
    "get": lambda number, _: workloads.strong_read(number),
    "query": lambda number, _: workloads.query(number % COLLECTIONS),
    "document": workloads.put_document,
    "index-query": partial(_index_query, "orders"),
    "split-index-query": partial(_index_query, "split-orders"),
    "indexed-put": _put_order,
}


class MeteredRun(run.Run):
    def __init__(self, case, waves, directory, calls):
        nodes, features, self._kinds = CASES[case]
        plan = Plan(1, (nodes,), ("metered", *features))
        super().__init__(plan, directory, is_verbose=False)
        self._case, self._calls, self._chance = case, calls, random.Random(1)
        self._key, self._wave_count = ADMINISTRATOR, waves
        links = self.world.network.settings
        links.delay_seconds_min = links.delay_seconds_mean = DELAY_SECONDS

    async def _main(self):
        (self._region,) = self.regions
        for each in self._region.processes():
            each.node.role = ROLES[each.command]
            disk = each.node.disk.settings
            disk.sync_seconds_min = disk.sync_seconds_mean = DELAY_SECONDS
        await self._prepare()
        gateway = self._region.gateways[0].name
        self._connections = [await connect(gateway, HTTP_PORT) for _ in range(CLIENTS)]
        for kind in self._kinds:
            await self._send(self._waves(kind, WAVES["few"]))
        await asyncio.sleep(SETTLE_SECONDS)
        periods = [(kind, self._waves(kind, WAVES["many"])) for kind in self._kinds]
        cost_meter.start()
        for kind, waves in periods:
            await self._measure(kind, waves[: self._wave_count])
        cost_meter.stop()

    async def _call(self, operation, **body):
        self.allow_time()
        return await self.client.call(self._region, operation, **body)

    async def _prepare(self):
        await self._create("items", None, map(workloads.item, range(ITEMS)))
        if "query" in self._kinds:
            events = workloads.events(COLLECTIONS)
            await self._create("events", "at", events)
        if "index-query" in self._kinds:
            await self._create_orders()
        elif self._region.size > 1:
            await self._divide()
        if "capacity" in self.plan.features:
            on = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
            await self._call("UpdateContinuousBackups", TableName="items", **on)
            self._key = await self._user()
            await asyncio.sleep(PERIOD_SECONDS)

    async def _create_orders(self):
        for name in ("orders", "split-orders"):
            orders = (workloads.order(number, number) for number in range(ITEMS))
            await self._create(name, None, orders, is_indexed=True)
        for _ in range(INDEX_PARTS - 1):
            await asyncio.sleep(PERIOD_SECONDS)
            await self.client.command(self._region, "split", subject="split-orders/by-status")

    async def _create(self, name, range_key, items, is_indexed=False):
        definition = workloads.definition(name, range_key, TABLE_WRITE_UNITS_MAX // 50)
        definition = workloads.with_index_by_status(definition) if is_indexed else definition
        await self._call("CreateTable", **definition)
        describe = partial(self._call, "DescribeTable", TableName=name)
        while (await describe())["Table"]["TableStatus"] != "ACTIVE":
            await self.client.wait(f"{name} is not ACTIVE")
        for operation, body in workloads.batches(name, items):
            assert not (await self._call(operation, **body))["UnprocessedItems"]

    async def _divide(self):
        """Halve the partitions of `items` until there are enough, and spread their leaders."""
        command = partial(self.client.command, self._region)
        while True:
            await asyncio.sleep(1.5)
            found = [it for it in (await command("status"))["partitions"] if it["table"] == "items"]
            if len(found) == PARTITIONS:
                break
            for each in found:
                start, end = (int(it, 16) for it in each["range"])
                if end - start > HASH_SPACE // PARTITIONS:
                    at = f"{(start + end) // 2:x}"
                    await command("split", subject=str(each["partition_id"]), at=at)
        nodes = sorted(each["node_id"] for each in found[0]["replicas"])
        for number, each in enumerate(sorted(found, key=lambda it: int(it["range"][0], 16))):
            if each["leader"] != (node := nodes[number % len(nodes)]):
                await command("transfer", subject=str(each["partition_id"]), node=node)
        await asyncio.sleep(1.5)

    async def _user(self):
        user, tag = {"UserName": "keys"}, {"Key": "tenant", "Value": "customer"}
        tags = {f"Tags.member.1.{name}": value for name, value in tag.items()}
        policy = {"PolicyName": "own", "PolicyDocument": workloads.policy(workloads.OWN_KEYS)}
        await self._call("iam:CreateUser", **user, **tags)
        await self._call("iam:PutUserPolicy", **user, **policy)
        made = await self._call("iam:CreateAccessKey", **user)
        return AccessKey(made["AccessKeyId"], made["SecretAccessKey"])

    def _waves(self, kind, count):
        def request():
            operation, body = REQUESTS[kind](self._chance.randrange(ITEMS), self._chance)
            return self.client.encoded(self._region, operation, body, self._key)

        return [[request() for _ in range(CLIENTS)] for _ in range(count)]

    async def _send(self, waves):
        self.allow_time()
        began = self.now
        for number, wave in enumerate(waves, 1):
            pairs = zip(self._connections, wave, strict=True)
            for answer in [connection.ask(request) for connection, request in pairs]:
                status, body = await answer
                assert status == 200, body
            await asyncio.sleep(began + number * WAVE_SECONDS - self.now)

    async def _measure(self, kind, waves):
        self._calls.clear()
        await self._send(waves)
        await asyncio.sleep(PERIOD_SECONDS - len(waves) * WAVE_SECONDS)
        label = {"case": self._case, "kind": kind, "requests": sum(map(len, waves))}
        cost_meter.dump(json.dumps(label | self._calls))


def _attach_meter(patch, calls):
    """Count the servers' callbacks and threads, without the simulated machine that they call."""

    def replace(kind, name, function):
        patch.setattr(kind, name, cost_meter.method(partial(cost_meter.uncounted, function)))

    def in_role(name, place, counted_as):
        honest = getattr(NodeLoop, name)

        def schedule(loop, *arguments, **named):
            if role := getattr(loop.node, "role", None):
                calls[counted_as] += 1
                arguments = *arguments[:place], getattr(cost_meter, role), *arguments[place:]
            return honest(loop, *arguments, **named)

        replace(NodeLoop, name, schedule)

    def write(stream, data, honest=StreamEnd.write):
        calls["writes"] += hasattr(stream.loop.node, "role")
        honest(stream, data)

    in_role("call_soon", 0, "callbacks")
    in_role("call_later", 1, "timers")
    in_role("run_in_executor", 1, "threads")
    replace(StreamEnd, "write", write)
    for kind, name in ((NodeLoop, "time"), (NodeClock, "now"), (NodeClock, "monotonic")):
        replace(kind, name, getattr(kind, name))
    patch.setattr(virtual_loop, "TURN_BITS", 0)
    patch.setattr(rocks_cursor, "perf_counter", float)  # Under Valgrind every read would be slow.
    patch.setattr(streams, "SPLIT_CHANCE", 0)


def main(size, *cases):
    calls = Counter()
    gc.freeze()
    for case in cases or CASES:
        with (
            tempfile.TemporaryDirectory(prefix="stator-", dir=run.IN_MEMORY) as directory,
            limits.in_force({}),
            pytest.MonkeyPatch.context() as patch,
            run.undisturbed(),
        ):
            _attach_meter(patch, calls)
            outcome = run.outcome_of(MeteredRun(case, WAVES[size], Path(directory), calls))
        if outcome.failure:
            sys.exit("\n".join([*outcome.journal[-20:], f"{case}: {outcome.failure}"]))


if __name__ == "__main__":
    main(*sys.argv[1:])
