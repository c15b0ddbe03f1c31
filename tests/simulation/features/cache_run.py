"""One seed of the cache: two nodes of it are read while items change and everything fails.

Each write gives an item a greater version, through a cache node or past it. An item is written for
a moment and then never again, so a change that a cache has missed stays missed. No answer may be
more than two seconds behind, nor behind a write through its own node. When faults have ended, none
may be 50 ms behind, nor behind a write through the other node.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import random
from collections import Counter, defaultdict
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import orjson

from simulation import cluster_checks, cluster_run
from simulation.cluster_run import Report
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.machines.clocks import NANOSECONDS
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.promise import PromiseBroken
from simulation.transactions.bank_world import BankWorld
from simulation.workloads import SPREAD, Key, execute
from stator_core.errors import DynamoDBError
from stator_core.features.cache.leases import BEHIND_SECONDS_MAX
from stator_node.features.cache.subscribers import SLOW_SECONDS
from support.cache.caching import CacheOf

STORM_SECONDS, CALM_SECONDS = 8.0, 1.0
FRESH_SECONDS = 0.05
WRITTEN_SECONDS = 0.4  # So long one item is written.
CUTS = {"cut off": 3, "cut off from peers": 3, "deaf": 1, "partial cut": 2, "clog": 2}
COMMANDS = {"split": 4, "merge": 2, "transfer": 3, "learner": 1, "change": 1, "nothing": 8}
KEYS = [Key(f"item-{number}", "", SPREAD, f"key-{number // 2}") for number in range(24)]
NAMED = {"TableName": SPREAD.name}


class Acknowledged(NamedTuple):
    version: int
    at: int
    through: CacheOf | None


class CacheRun:
    def __init__(self, seed):
        timing = {"election_timeout": 400, "heartbeat_interval": 100, "clock_drift_max": 40}
        settings = replace(cluster_run.shape_of(seed).settings, **timing)
        shape = Shape(nodes=3 + seed % 2, gateways=2, parts=2, settings=settings)
        self.cluster = ClusterWorld(seed, shape, (SPREAD,))
        self.world, self.bank = self.cluster.world, BankWorld(self.cluster)
        self.bank.commands._borders = sorted({key.place for key in KEYS})
        self.cluster.on_gateway = self._arrive
        self.versions = itertools.count(1)
        self.sent = defaultdict(lambda: {0})  # versions by item; 0 stands for no item
        self.acknowledged = defaultdict(list)
        self.caches, self.cache_nodes, self.counts = [], [], Counter()
        self.began, self.is_calm = None, False  # the time at which the clients have begun

    def _arrive(self, gateway):
        if gateway.name == CONSOLE:
            past = partial(_past_the_cache, gateway)
            self.bank.start(CONSOLE, self._client(partial(self._write, past, None), 0.12))
            return
        chance = random.Random(self.world.random.getrandbits(64)).random
        self.caches.append(cache := CacheOf(gateway.view, gateway.router, gateway.clock, chance))
        self.cache_nodes.append(gateway.name)
        self.bank.start(gateway.name, cache.role.start())
        self.bank.start(gateway.name, self._client(partial(self._write, cache, cache), 0.25))
        for _ in range(3):
            self.bank.start(gateway.name, self._client(partial(self._read, cache), 0.03))

    async def _client(self, act, pause):
        while True:
            await asyncio.sleep(self.world.random.expovariate(1 / pause))
            if self.began is not None:
                with contextlib.suppress(DynamoDBError):
                    await act()

    def _written_now(self):
        number = int((self.world.now - self.began) / NANOSECONDS / WRITTEN_SECONDS)
        return KEYS[number % len(KEYS)]

    async def _write(self, ask, through):
        key, version = self._written_now(), next(self.versions)
        self.sent[key].add(version)
        values = {":v": {"N": str(version)}}
        newer = NAMED | {"ConditionExpression": "NOT v >= :v", "ExpressionAttributeValues": values}
        update = newer | {"Key": key.attributes, "UpdateExpression": "SET v = :v"}
        operation, body = self.world.random.choice(
            [
                ("PutItem", newer | {"Item": key.attributes | {"v": values[":v"]}}),
                ("UpdateItem", update),
                ("TransactWriteItems", {"TransactItems": [{"Update": update}]}),
            ]
        )
        await ask(operation, **body)
        self.acknowledged[key].append(Acknowledged(version, self.world.stamp(), through))

    async def _read(self, cache):
        chance = self.world.random
        key = self._written_now() if chance.random() < 0.5 else chance.choice(KEYS)
        (kind,) = chance.choices(("GetItem", "BatchGetItem", "Query", "Scan"), (8, 2, 4, 1))
        await self._judged_read(cache, kind, key)

    async def _judged_read(self, cache, kind, key):
        began, was_calm = self.world.stamp(), self.is_calm
        asked, items = await _read(cache, kind, key)
        versions = {item["sk"]["S"]: int(item["v"]["N"]) for item in items}
        for each in asked:
            self._judge(kind, each, versions.get(each.name, 0), cache, began, was_calm)
        self.counts["calm reads" if was_calm else "reads"] += 1

    def _judge(self, kind, key, version, cache, began, is_calm):
        if version not in self.sent[key]:
            raise PromiseBroken(f"{kind} gives {key.name} version {version}, which it never had")
        for write in self.acknowledged[key]:
            behind = (began - write.at) / NANOSECONDS
            is_own = write.through is cache or (is_calm and write.through is not None)
            allowed = 0 if is_own else FRESH_SECONDS if is_calm else BEHIND_SECONDS_MAX
            if write.version > version and behind > allowed:
                raise PromiseBroken(f"{kind} of {key.name} is {behind:.3f} s behind, not {allowed}")

    def storm(self):
        kinds = EVERYTHING if self.world.seed % 4 < 2 else CUTS
        peers = tuple(self.cluster.identities)
        faults = Faults(self.world, kinds, rhythm=Rhythm(0.3, 1.5), spared={CONSOLE}, peers=peers)
        self.bank.commands.begin()
        self.bank.need(self.bank._why_not_served)
        self.began = self.world.now
        self.cluster.run(0.5)
        if self.world.seed % 4 == 3:
            self._cut_off_a_cache()
        self.bank.commands.weights = COMMANDS
        faults.begin()
        self.cluster.run(STORM_SECONDS)
        faults.end()
        return faults.happened

    def _cut_off_a_cache(self):
        """Random faults seldom keep a cache away for longer than it may be behind."""
        name, cache = self.cache_nodes[0], self.caches[0]

        async def get(key):
            with contextlib.suppress(DynamoDBError):
                await self._judged_read(cache, "GetItem", key)

        def get_all():  # Side by side, because each miss waits until the cut has ended.
            for key in KEYS:
                self.bank.start(name, get(key))
            self.cluster.run(0.2)

        get_all()
        self.world.network.isolate(name)
        self.cluster.run(BEHIND_SECONDS_MAX + 1)
        get_all()
        self.world.network.heal()

    def calm(self):
        self.began = None
        self.bank.commands.begin_calm()
        self.bank.need(lambda: cluster_checks.why_not_calm(self.cluster))
        self.cluster.run(SLOW_SECONDS)
        self.began, self.is_calm = self.world.now, True
        self.cluster.run(CALM_SECONDS)


async def _past_the_cache(gateway, operation, **body):
    await execute(gateway, operation, orjson.loads(orjson.dumps(body)))


async def _read(cache, kind, key):
    """The keys that the answer speaks of, and the items of those that exist."""
    if kind == "GetItem":
        answer = await cache(kind, **NAMED, Key=key.attributes)
        return [key], list(answer.values())
    if kind == "BatchGetItem":
        asked = [key, *(each for each in KEYS[:3] if each != key)]
        wanted = {SPREAD.name: {"Keys": [each.attributes for each in asked]}}
        return asked, (await cache(kind, RequestItems=wanted))["Responses"][SPREAD.name]
    if kind == "Query":
        values = {"ExpressionAttributeValues": {":k": {"S": key.pk}}}
        page = await cache(kind, **NAMED, KeyConditionExpression="pk = :k", **values)
        return [each for each in KEYS if each.pk == key.pk], page["Items"]
    page = await cache(kind, **NAMED)
    assert "LastEvaluatedKey" not in page
    return KEYS, page["Items"]


def run(seed: int) -> Report:
    """Run one seed. Whatever it raises tells the seed."""
    one = CacheRun(seed)
    with cluster_run.ending(one.world):
        faults = one.storm()
        one.calm()
        counts = dict(one.counts) | {"writes": sum(map(len, one.acknowledged.values()))}
        for kind in ("items", "queries", "scans"):
            counts[f"hits of {kind}"] = sum(getattr(it.counters, kind).hits for it in one.caches)
        seen = one.bank.commands.done, one.cluster.observer.counts
        return Report(seed, one.world.trace_hash(), one.world.events, counts, faults, *seen)
