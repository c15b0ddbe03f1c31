"""Caches and `aws dax` both ways: a fake API and a supervisor's own records, in virtual time."""

import asyncio
import base64
from functools import partial
from types import SimpleNamespace

import orjson
import pytest

from fake_api import FakeApi, refusal
from fake_cluster import NOON, FakeSupervisor, Operators, pool_body, settle
from model.objects import apply_from_git, lose, restore
from model.routes import answer, record_handlers
from pool_scenes import change, pool_of
from samples.sample_cache import cache_body
from samples.sample_pool import SETTINGS
from stator_core.services import ServiceError
from stator_node.features.cache.clusters import Clusters
from stator_node.features.cache.operator_requests import put_caches, wait_for_changes
from stator_node.memory import MemoryItemStore
from stator_operator.caches.cluster_sync import DELETION_COST, UNKNOWN_SECONDS, ClusterSync
from stator_operator.caches.reconcile import CacheReconcile, its_cache
from stator_operator.certificates.access_key_propagation import AccessKeyPropagator
from stator_operator.certificates.x509 import names_of
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.work_queue import Key
from stator_operator.object_records import ObjectRecords
from stator_operator.pools.supervisor_client import SupervisorRefused
from support import virtual_hosts
from support.cache.dax_clusters import NEW, ttl
from support.engine.scripted_links import LoopClock
from support.small_cluster import CALLER

KEY, SHOP = Key("Cache", "music", "shop"), {"ClusterName": "shop"}
HOST = "shop-cache.music.svc.cluster.local"


class Supervisor(FakeSupervisor):
    def start(self, store):
        life = SimpleNamespace(storage_failed=None)
        parts = {"store": store, "life": life, "clock": LoopClock(), "caller": CALLER}
        self.clusters = Clusters(SimpleNamespace(**parts), None, has_operator=True)
        self.records = record_handlers(store)

    async def ask(self, address, method, path, members=None, *, seconds=0.0):
        if not path.startswith(("/v1/caches", "/v1/objects")):
            return await super().ask(address, method, path)
        if self.clusters is None:
            raise SupervisorRefused(404, "NotFound", "")
        caches = partial(put_caches if method == "PUT" else wait_for_changes, self.clusters)
        return await answer(self.records | {(method, "caches", 1): caches}, method, path, members)


class Shop:
    def __init__(self, server):
        self.server, self.store = server, MemoryItemStore()
        self.pools = Operators(server, Supervisor())
        self.begin()

    def begin(self):
        """A new operator and a new supervisor."""
        self.pools.supervisor.start(self.store)
        self.pools.begin()
        it = self.pools.reconcile
        records = ObjectRecords(self.pools.api, it.observer.supervisors, it.observer.supervisor)
        self.sync = ClusterSync(self.pools.api, it.observer, records)
        parts = it.observer, it.writer, it.status_writer, self.sync, SETTINGS
        self.reconcile = CacheReconcile(*parts, lambda: NOON)

    def dax(self, operation, **body):
        return orjson.loads(self.pools.supervisor.clusters.answer(operation, body, CALLER))

    def shown(self):
        return self.dax("DescribeClusters", ClusterNames=["shop"])["Clusters"][0]

    def events(self):
        return str(self.dax("DescribeEvents"))

    def get(self, plural="caches", name="shop"):
        return self.server.objects.get((plural, "music", name))

    def edit(self, **spec):
        self.server.put(self.get() | {"spec": self.get()["spec"] | spec})

    async def look(self, type_="Ready"):
        """The reason of that condition afterwards."""
        await self.reconcile(KEY)
        return self.get() and condition_of(self.get(), type_)["reason"]

    async def rest(self):
        """With what Kubernetes does in between."""
        await self.sync.report("music", "default")
        await self.look()
        settle(self.server)
        for pod in self.server.of("Pod"):
            pod["metadata"]["creationTimestamp"] = "2026-11-20T12:00:00Z"
        if found := self.get("deployments", "shop-cache"):
            counts = dict.fromkeys(("replicas", "updatedReplicas"), found["spec"]["replicas"])
            found["status"] = counts | {"observedGeneration": found["metadata"]["generation"]}
        return await self.look()


def in_a_shop(story):
    async def main():
        async with FakeApi() as server:
            server.put(pool_body())
            shop = Shop(server)
            for _ in range(2):
                await shop.pools.once()
            await story(shop)
            await shop.pools.end()

    def test():
        virtual_hosts.run(main())

    return test


@in_a_shop
async def test_an_object_is_a_cluster_changes_nothing_of_its_pool_and_rests(shop):
    await shop.pools.until_rest()
    assert not [it for it in shop.server.objects if "cache" in it[2]]
    before = dict(shop.server.objects)
    shop.server.put(cache_body(memory="100Mi"))

    assert await shop.rest() == "AllPodsServe"
    await shop.pools.once()

    pool = before.pop(("storagepools", "music", "default"))  # It only gets the record's number.
    now = pool_of(shop.server)
    others = [each for each in now["status"]["conditions"] if each["type"] != "ObjectsRecorded"]
    assert (pool["spec"], pool["status"]) == (now["spec"], now["status"] | {"conditions": others})
    assert before.items() <= shop.server.objects.items()
    status, shown = shop.get()["status"], shop.shown()
    assert (status["readyNodes"], status["endpoint"]) == (3, f"dax://{HOST}")
    assert shown["ClusterDiscoveryEndpoint"]["URL"] == status["endpoint"]
    assert (shown["Status"], shown["NodeType"]) == ("available", "dax.t3.medium")
    assert [it["Endpoint"]["Address"] for it in shown["Nodes"]] == [f"10.0.0.1{n}" for n in "012"]
    assert [*shop.reconcile.of_pool(pool_of(shop.server))] == [KEY]
    assert [*its_cache(shop.get("pods", "shop-cache-x0"))] == [KEY]

    shop.server.asked.clear()
    await shop.look()
    await shop.sync.once("music", "default")
    assert shop.server.writes == []

    change(shop.server, suspend=True)
    assert await shop.rest() == "Suspended"
    assert shop.get("deployments", "shop-cache")["spec"]["replicas"] == 0
    shop.server.remove("caches", "music", "shop")
    await shop.look()
    assert shop.dax("DescribeClusters") == {"Clusters": []}


@in_a_shop
async def test_a_clients_cluster_is_an_object_though_everybody_starts_anew(shop):
    waiting = asyncio.create_task(shop.sync.once("music", "default"))
    await asyncio.sleep(1)
    shop.dax("CreateParameterGroup", ParameterGroupName="fast")
    made = shop.dax("CreateCluster", **NEW, ParameterGroupName="fast")["Cluster"]
    assert (made["Status"], await asyncio.wait_for(waiting, 1)) == ("creating", 0)
    shop.begin()
    await shop.rest()
    assert (shop.get()["spec"]["memory"], shop.shown()["Status"]) == ("256Mi", "available")

    shop.edit(memory="1Gi")
    shop.dax("UpdateParameterGroup", ParameterGroupName="fast", ParameterNameValues=ttl("query", 0))
    going = {"NodeIdsToRemove": ["shop-cache-x2"]}
    shop.dax("DecreaseReplicationFactor", **SHOP, NewReplicationFactor=2, **going)
    await shop.sync.report("music", "default")
    assert shop.get("pods", "shop-cache-x2")["metadata"]["annotations"] == {DELETION_COST: "-1"}
    assert shop.shown()["Status"] == "modifying"
    await shop.rest()
    assert {"memory": "1Gi", "nodes": 2, "queryTtlMillis": 0}.items() <= shop.get()["spec"].items()

    shop.dax("RebootNode", **SHOP, NodeId="shop-cache-x0")
    await shop.sync.report("music", "default")
    assert (await shop.look(), shop.shown()["ActiveNodes"]) == ("PodsNotReady", 1)
    await shop.rest()
    assert shop.shown()["Status"] == "available"

    shop.dax("DeleteCluster", **SHOP)
    await shop.rest()
    assert (shop.get(), shop.dax("DescribeClusters")["Clusters"]) == (None, [])


@in_a_shop
async def test_nodes_wait_until_the_pools_certificate_has_their_name(shop):
    shop.dax("CreateCluster", **NEW, ClusterEndpointEncryptionType="TLS")
    await shop.rest()
    assert await shop.look("Accepted") == "CertificateAwaited"
    assert shop.get("deployments", "shop-cache") is None

    await shop.pools.once()

    assert await shop.rest() == "AllPodsServe"
    assert HOST in names_of(base64.b64decode(shop.get("secrets", "default-tls")["data"]["tls.crt"]))
    assert shop.shown()["ClusterDiscoveryEndpoint"]["URL"] == f"daxs://{HOST}"


@in_a_shop
async def test_what_to_change_is_in_a_condition_an_event_and_the_clusters_events(shop):
    async def says(reason, words, type_="Accepted"):
        assert await shop.look(type_) == reason
        notes = [it["note"] for it in shop.server.of("Event") if it["reason"] == reason]
        assert words in condition_of(shop.get(), type_)["message"] and words in str(notes)

    shop.server.put(cache_body(pool="none", tls={"enabled": True, "secretName": "own"}))
    await says("PoolUnknown", "no StoragePool none: make it")
    await shop.sync.report("music", "default")
    with pytest.raises(ServiceError, match="Another pool"):
        shop.dax("CreateCluster", **NEW)
    shop.edit(pool="default")
    named = {"apiVersion": "v1", "metadata": {"name": "shop-cache", "namespace": "music"}}
    theirs = shop.server.put(named | {"kind": "Service"})
    await says("NameTaken", "give this Cache another name")
    assert shop.get("services", "shop-cache") == theirs
    shop.server.remove("services", "music", "shop-cache")
    await says("SecretUnusable", f"make it for the name {HOST}")
    shop.edit(tls={"enabled": False})
    await shop.rest()
    unplaced = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
    shop.get("pods", "shop-cache-x1")["status"] = {"conditions": [unplaced]}
    await says("NoRoom", "lower spec.memory", "Ready")
    assert "Secret own is not there" in shop.events() and "lower spec.memory" in shop.events()


@in_a_shop
async def test_a_client_hears_why_no_object_is_made(shop):
    shop.server.answers = lambda it: refusal(404, "NotFound") if it.plural == "caches" else None
    assert await shop.sync.once("music", "default") == UNKNOWN_SECONDS
    with pytest.raises(ServiceError, match="upgrade its chart"):
        shop.dax("CreateCluster", **NEW)

    over = refusal(403, "Forbidden", "exceeded quota")
    shop.server.answers = lambda it: over if it.plural == "caches" and it.is_write else None
    await shop.sync.report("music", "default")
    shop.dax("CreateCluster", **NEW)
    await shop.sync.report("music", "default")
    assert (shop.shown()["Status"], "exceeded quota" in shop.events()) == ("creating", True)

    shop.server.answers = lambda _: None
    assert await shop.rest() == "AllPodsServe"


@in_a_shop
async def test_a_restored_cluster_gets_its_object_and_its_nodes_hear_of_changed_keys(shop):
    shop.dax("CreateCluster", **NEW)
    offered, shop.store = shop.pools.supervisor.clusters.offer(), MemoryItemStore()
    shop.begin()
    assert shop.pools.supervisor.clusters.offer() == {}

    shop.pools.supervisor.clusters.restore(offered)

    assert await shop.rest() == "AllPodsServe"
    assert shop.pools.supervisor.clusters.offer() == offered
    await AccessKeyPropagator(shop.pools.api).once("music", "default")
    assert shop.get("pods", "shop-cache-x0")["metadata"]["annotations"]


@in_a_shop
async def test_caches_are_not_listed_again_while_there_are_none(shop):
    def listings():
        return sum(each.plural == "caches" and not each.name for each in shop.server.asked)

    await shop.pools.until_rest()
    for _ in range(3):
        await shop.sync.once("music", "default")
    assert listings() == 1

    shop.dax("CreateCluster", **NEW)
    await shop.sync.once("music", "default")
    await shop.rest()
    assert shop.shown()["Status"] == "available"


@in_a_shop
async def test_network_policies_are_removed_and_come_back_in_an_order_that_cuts_nothing(shop):
    def policies():
        return {each["metadata"]["name"] for each in shop.server.of("NetworkPolicy")}

    await shop.pools.until_rest()
    shop.server.put(cache_body())
    await shop.rest()
    await shop.pools.until_rest()
    before, pods = policies(), shop.server.of("Pod")
    own = shop.server.of("NetworkPolicy")[0]
    labels = own["metadata"]["labels"]
    shop.server.put(own | {"metadata": {"name": "mine", "namespace": "music", "labels": labels}})

    change(shop.server, networkPolicy={"enabled": False})
    await shop.pools.until_rest()
    await shop.look()
    deleted = [each.name for each in shop.server.asked if each.method == "DELETE"]
    assert policies() == {"mine"}
    assert set(deleted[:2]) == {"shop-cache", "shop-cache-to-pool"}
    assert shop.server.of("Pod") == pods

    change(shop.server, networkPolicy={"enabled": True})
    await shop.look()
    assert policies() == {"mine"}
    await shop.pools.until_rest()
    await shop.look()
    assert policies() == before | {"mine"}


@in_a_shop
async def test_its_nodes_get_a_new_image_only_in_their_pools_turn(shop):
    shop.server.put(cache_body())
    await shop.rest()
    change(shop.server, image="stator:new")
    await shop.look()
    assert "stator:new" not in str(shop.get("deployments", "shop-cache"))
    await shop.pools.once()
    await shop.look()
    assert "stator:new" in str(shop.get("deployments", "shop-cache"))


@in_a_shop
async def test_a_cluster_of_aws_dax_outlives_the_loss_of_its_object(shop):
    shop.dax("CreateCluster", **NEW | SHOP | {"Description": "mine"})
    await shop.rest()
    shop.edit(itemTtlMillis=7)
    await shop.rest()
    for kinds in (("StoragePool", "Cache"), ("StoragePool",)):
        lost = lose(shop.server, "StoragePool", "Cache")
        restore(shop.server, [each for each in lost if each["kind"] in kinds])
        await shop.rest()

        assert (shop.shown()["Description"], shop.get()["spec"]["itemTtlMillis"]) == ("mine", 7)
        (owner,) = shop.get()["metadata"]["ownerReferences"]
        assert owner["uid"] == shop.get("storagepools", "default")["metadata"]["uid"]

    shop.dax("DeleteCluster", **SHOP)
    await shop.rest()
    assert (shop.get(), shop.dax("DescribeClusters")["Clusters"]) == (None, [])


@in_a_shop
async def test_a_declared_cluster_waits_for_a_lost_object_but_not_for_a_deleted_one(shop):
    shop.server.put(cache_body() | {"metadata": {"name": "shop", "namespace": "music"}})
    await shop.rest()
    shop.dax("UpdateCluster", **SHOP, Description="mine")
    for lost in [lose(shop.server, kind) for kind in ("StoragePool", "Cache")]:
        apply_from_git(shop.server, lost)
        await shop.rest()
        assert shop.shown()["Description"] == "mine"
    assert "object is missing" in shop.events()

    apply_from_git(shop.server, lose(shop.server, "Cache"))
    await shop.rest()
    assert not shop.shown().get("Description")
