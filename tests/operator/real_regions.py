"""Regions in several clusters, each with a real supervisor and real storage pods behind."""

import asyncio
import contextlib
from functools import partial

import orjson

from fake_api import FakeApi
from real_supervisor import NAMESPACE, POOL, Kept
from resource_changes import an_object
from samples.sample_regions import EU, REGION, US, global_table_spec
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.membership.context import RegionsContext
from stator_node.features.global_tables.membership.service import GlobalTables
from stator_node.features.global_tables.node_requests import ReplicationRequests
from stator_node.features.global_tables.replication.cluster import ClusterReplication
from stator_node.features.operator_api.requests import retract_replicas
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.work_queue import Key
from support import virtual_hosts
from support.small_cluster import SmallCluster

KIND = "GlobalTable"


class Regions:
    def __init__(self):
        self.is_cut = False
        self.carries_items = True
        self.kept = []
        self.operations = {}
        self._endpoints = {}

    async def add(self, name, stack, has_table):
        cluster = await stack.enter_async_context(SmallCluster())
        server = await stack.enter_async_context(FakeApi())
        for pod in cluster.pods:
            ReplicationRequests(pod.node, partial(self._carry, name))
        data, ask = ClusterReplication(cluster.partition_calls), partial(self._ask, name)
        parts = cluster.catalog, cluster.tables, data, ask, cluster.clock
        tables = GlobalTables(RegionsContext(name, {}, *parts))
        self._endpoints[name] = tables.receive, data.arrivals.take
        self.operations[name] = tables.operations()
        kept = Kept(server, cluster, want_replicas=tables.want)
        handlers = kept.supervisor._requests._handlers
        handlers["DELETE", "replicas", 2] = partial(retract_replicas, tables.retract)
        kept.supervisor.wanted.regions = tables
        tables.change_by(kept.supervisor.asks.operations())
        stack.push_async_callback(kept.close)
        for run in (tables.run, kept.supervisor.wanted.run):
            stack.callback(asyncio.create_task(run()).cancel)
        kept.put_pool()
        make_region(kept, name)
        if has_table:
            kept.put_table(deletionPolicy="Delete")
            await kept.until_rest()
        self.kept.append(kept)

    def _reach(self, region):
        if self.is_cut:
            raise RegionUnreachable(f"{region} does not answer")
        return self._endpoints[region]

    async def _ask(self, own, region, _endpoint, members):
        answer = await self._reach(region)[0](own, orjson.loads(orjson.dumps(members)))
        return orjson.loads(orjson.dumps(answer))

    async def _carry(self, own, peer, body):
        if not self.carries_items:
            raise RegionUnreachable(f"{peer.region} takes no items")
        return await self._reach(peer.region)[1](own, body)

    async def apply(self, *reasons, **spec):
        for kept in self.kept:
            put(kept, **spec)
        await self.until(*reasons)

    async def until(self, *reasons):
        """What each Region says; None where it has no object."""
        for _ in range(40):
            found = [condition_of(await kept.look(KIND) or {}, "Replicating") for kept in self.kept]
            if tuple(each.get("reason") for each in found) == reasons:
                return
            await asyncio.sleep(0.3)
        raise AssertionError(found)

    async def until_gone(self, *objects):
        """Reconcile the GlobalTables and Tables, until these clusters have none of these kinds."""
        for _ in range(100):
            for kept in self.kept:
                await kept.look(KIND)
                await kept.reconcile(Key("Table", NAMESPACE, "music"))
            left = [found for kept, kind in objects for found in kept.server.of(kind)]
            if not left:
                return
            await asyncio.sleep(0.5)
        raise AssertionError([found["status"]["conditions"] for found in left])


def play_regions(scene, *more, witness=None):
    async def played():
        regions = Regions()
        async with contextlib.AsyncExitStack() as stack:
            for name in (EU, US, *more):
                await regions.add(name, stack, name != witness)
            await scene(regions, *regions.kept)

    virtual_hosts.run(played())


def make_region(kept, name):
    kept.server.objects["storagepools", NAMESPACE, POOL]["spec"]["region"] = REGION | {"name": name}


def put(kept, name="one", whole=None, **spec):
    new = an_object(KIND, {}, name)
    new["metadata"] |= {"namespace": NAMESPACE, "creationTimestamp": "2026-01-01T12:00:00Z"}
    found = kept.server.objects.get(("globaltables", NAMESPACE, name), new)
    kept.server.put(found | {"spec": whole or global_table_spec(**spec)})


async def delete(kept, kind=KIND, name="one"):
    body = await kept.api.get(kind, NAMESPACE, name)
    await kept.api.delete(kind, NAMESPACE, name, body["metadata"]["uid"])


async def write(kept, artist):
    await kept.cluster.execute("PutItem", TableName="Music", Item={"Artist": {"S": artist}})


async def artists(kept):
    found = await kept.cluster.execute("Scan", TableName="Music", ConsistentRead=True)
    return {each["Artist"]["S"] for each in found["Items"]}
