"""A cache node without ports, as `stator gateway` puts it together, before any view and router."""

from __future__ import annotations

import asyncio
import random

import orjson

from stator_core.features.cache.rules import CacheRules
from stator_node.cli.commands import parse
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address, Links
from stator_node.engine.usage.deltas import Sources
from stator_node.features.cache.flags import CacheSettings
from stator_node.features.cache.node import GatewayCache
from stator_node.interfaces import Caller, Origin
from stator_node.pending import as_pending
from stator_node.roles.gateway import ControlLink, GatewayRole
from support.small_cluster import CLUSTER, SmallCluster
from support.table_bodies import attributes, index, keys

CALLER = Caller("key", "111122223333", "us-east-1", origin=Origin(cache="http"))
SETTINGS = parse(["gateway", "--cluster-id=a", "--zone=z", "--seeds=a:1"])
MUSIC = {
    "KeySchema": keys("pk", "sk"),
    "AttributeDefinitions": attributes(pk="S", sk="S", genre="S", title="S"),
    "GlobalSecondaryIndexes": [index("by-genre", "genre")],
    "LocalSecondaryIndexes": [index("by-title", "pk", "title")],
}


class CacheOf:
    """`await role.start()` subscribes it."""

    def __init__(self, view, router, clock, chance, calls=None, **rules):
        self.view = view
        self.node = GatewayCache(CacheSettings(CacheRules(**rules), None, 0), "", is_tls=False)
        calls, link = calls or PartitionCalls(view, clock, chance), ControlLink(lambda _: None)
        self.role = GatewayRole(SETTINGS, view, link, {}, Sources(), clock)
        self.node.attach_to_cluster(self.role, None, calls)
        self.role.assemble(router)
        self.counters, self.entries = self.node.counters, self.node.contents.entries

    async def get(self, pk="a", sk="1"):
        """The item of Music, or None, and whether it was a hit."""
        asked = {"Key": song(pk, sk), "ReturnConsumedCapacity": "TOTAL"}
        answer = await self("GetItem", TableName="Music", **asked)
        return answer.get("Item"), answer["ConsumedCapacity"]["CapacityUnits"] == 0

    async def __call__(self, operation, caller=CALLER, **body):
        """An operation's answer, decoded."""
        answer = self.role.front.execute(operation, orjson.loads(orjson.dumps(body)), caller)
        return orjson.loads(bytes(await as_pending(answer)))


class CachedCluster(SmallCluster):
    """With the table Music, and nodes of a cache that have their own links to the pods."""

    def __init__(self, nodes=1, **rules):
        super().__init__()
        self._nodes, self._rules = nodes, rules
        self.caches, self._polls = [], []

    async def __aenter__(self):
        await super().__aenter__()
        await self.create_table(**MUSIC)
        for _ in range(self._nodes):
            await self.add_cache(**self._rules)
        return self

    async def add_cache(self, **rules):
        chance = random.Random(len(self.caches)).random
        hello = Hello(CLUSTER, f"cache-{len(self.caches)}", "gateway", "z1")
        view = ClusterView(Links(hello, self.clock, chance), self.clock, "z1")
        for pod in self.pods:
            view.join(pod.node_id, pod.zone, Address("127.0.0.1", pod.port))
        view.catalog = self.catalog
        router = ClusterRouter(view, PartitionCalls(view, self.clock, chance), {})
        self.caches.append(cache := CacheOf(view, router, self.clock, chance, **rules))
        self._polls.append(asyncio.create_task(view.run()))
        await cache.role.start()
        await asyncio.sleep(0.6)
        return cache

    async def __aexit__(self, *_):
        for cache, poll in zip(self.caches, self._polls, strict=True):
            poll.cancel()
            await cache.role.stop()
            cache.view.links.close()
        await super().__aexit__()

    async def put(self, pk="a", sk="1", **strings):
        """Past the cache; it has 50 ms to hear of it."""
        await self.execute("PutItem", TableName="Music", Item=song(pk, sk, **strings))
        await asyncio.sleep(0.05)


def song(pk="a", sk="1", **strings):
    return {name: {"S": value} for name, value in {"pk": pk, "sk": sk, **strings}.items()}
