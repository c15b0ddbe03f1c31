"""A cluster of `aws dax` in a pool that serves: AWS's client reads on while a node is killed."""

import base64
import socket
import threading
import time
from bisect import bisect_left
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import pytest
from amazondax import AmazonDaxClient
from botocore.exceptions import ClientError

from cluster_pages import run_page_in
from docs.pages import ROOT
from pools import is_serving
from support.blackbox import surely, wait_for
from support.cache.dax_clusters import NEW
from support.service_clients import client_of
from testbed.cluster import Cluster

SECONDS = 120
STALE_SECONDS_MAX = 2.0
READERS = 2
KEY = {"pk": {"S": "cached"}}


@contextmanager
def dax_of(pool):
    with pool.gateway() as gateway:
        key, secret = gateway.key
        with closing(client_of("dax", f"http://{gateway.http}", key=key, secret=secret)) as dax:
            yield dax, gateway.key


def the_page_makes_a_cache(pool, folder):
    said = run_page_in(pool, ROOT / "docs" / "cache" / "kubernetes.md", folder)
    assert f"dax://shop-cache.{pool.namespace}.svc" in said
    pool.kubectl("delete", "cache", "shop", pool.own)


def ask_for_a_cache(pool):
    with dax_of(pool) as (dax, _):
        dax.create_cluster(
            **NEW | {"NodeType": "dax.t3.small"}, ClusterEndpointEncryptionType="TLS"
        )


def a_cache_node_is_killed(pool, client, table, folder):
    kubectl, own = pool.kubectl, pool.own
    with dax_of(pool) as (dax, key):

        def available():
            [shown] = surely(dax.describe_clusters)["Clusters"]
            return shown if shown["Status"] == "available" else None

        shown, status = wait_for(available, "the cache", SECONDS), kubectl.get("dax", "shop", own)
        pods = pool.of_component("cache")
        assert {it["NodeId"] for it in shown["Nodes"]} == pods.keys()
        assert shown["ClusterDiscoveryEndpoint"]["URL"] == status["status"]["endpoint"]
        assert len({it["spec"]["nodeName"] for it in pods.values()}) > 1
        if isinstance(pool.cluster, Cluster):  # Another's pods cannot be reached from here.
            with trusting(pool, shown["ClusterDiscoveryEndpoint"], folder) as url:
                judge(Load(client, table, url, key), lambda: kill_and_wait(pool, pods[min(pods)]))
        dax.delete_cluster(ClusterName="shop")
        wait_for(lambda: not surely(dax.describe_clusters)["Clusters"] or None, "its end", SECONDS)
    assert kubectl.items("caches", own) == []


def kill_and_wait(pool, pod):
    name = pod["metadata"]["name"]
    [machine] = [it for it in pool.cluster.nodes if it.name == pod["spec"]["nodeName"]]
    machine.kill_container(name, "gateway", pool.namespace)

    def is_back():
        found = pool.kubectl.get("pod", name, pool.own)
        return (
            found["status"]["containerStatuses"][0]["restartCount"] and is_serving(found)
        ) or None

    wait_for(is_back, f"{name} serves again", SECONDS)


@contextmanager
def trusting(pool, endpoint, folder):
    """As a pod would find the Service's name, and verify it by the pool's authority."""
    secret = pool.kubectl.get("secret", f"{pool.name}-tls", pool.own)
    (authority := folder / "cache-ca.crt").write_bytes(base64.b64decode(secret["data"]["ca.crt"]))
    address = pool.kubectl.get("service", "shop-cache", pool.own)["spec"]["clusterIP"]
    known, resolve = {endpoint["Address"]: address}, socket.getaddrinfo
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SSL_CERT_FILE", str(authority))
        patch.setattr(
            socket, "getaddrinfo", lambda it, *a, **k: resolve(known.get(it, it), *a, **k)
        )
        yield endpoint["URL"]


class Load:
    """One writer counts up past the cache. `written` has the time of each number's answer."""

    def __init__(self, client, table, url, key):
        self._client, self._table, self._url, self._key = client, table, url, key
        self.written, self.read, self.hits, self.errors = [], [], 0, []
        self.is_over = threading.Event()

    def write(self):
        while not self.is_over.wait(0.2):
            item = KEY | {"n": {"N": f"{len(self.written) + 1}"}}
            surely(self._client.put_item, TableName=self._table, Item=item)
            self.written.append(time.monotonic())

    def read_on(self):
        keys = {"aws_access_key_id": self._key[0], "aws_secret_access_key": self._key[1]}
        asked = {"TableName": self._table, "Key": KEY, "ReturnConsumedCapacity": "TOTAL"}
        with AmazonDaxClient(endpoint_url=self._url, region_name="us-east-1", **keys) as cached:
            while not self.is_over.wait(0.02):
                began = time.monotonic()
                try:
                    answer = cached.get_item(**asked)
                except (ClientError, OSError) as error:
                    self.errors.append(error)
                    continue
                self.read.append((began, int(answer.get("Item", {}).get("n", {"N": 0})["N"])))
                self.hits += not answer.get("ConsumedCapacity", {}).get("CapacityUnits")


def judge(load, fault):
    with ThreadPoolExecutor(1 + READERS) as threads:
        running = [threads.submit(it) for it in (load.write, *[load.read_on] * READERS)]

        def goes_on():
            """For long enough that an answer can be too old."""
            reads, writes = len(load.read) + 100, len(load.written) + 15

            def look():
                for each in running:
                    assert not each.done(), each.exception()
                return (len(load.read) > reads and len(load.written) > writes) or None

            wait_for(look, "reads and writes go on", SECONDS)

        try:
            goes_on()
            fault()
            goes_on()
        finally:
            load.is_over.set()
            print(f"{len(load.read)} reads, {load.hits} hits, {len(load.errors)} errors")
    for began, number in load.read:
        assert bisect_left(load.written, began - STALE_SECONDS_MAX) <= number <= len(load.written)
    assert load.hits > 0
    assert len(load.errors) < len(load.read) / 2  # A client tries a dead node for some seconds.
