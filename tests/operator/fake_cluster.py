"""Kubernetes' controllers over a fake API, and an operator that can be killed at any write.

`settle` does what StatefulSet controllers and kubelets would have done after a while: pods and
claims are there, pods serve. `Operators` runs reconciles, each in an operator of its own where the
one before was killed. Time passes only where a test says so.
"""

from __future__ import annotations

import asyncio
import copy
import hashlib
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from typing import Any

import orjson
from aiohttp import web

from fake_api import Asked, FakeApi, Object, refusal
from samples.sample_pool import BODY, SETTINGS
from stator_core.engine.system_partition.birth import incarnation_of_migrated
from stator_core.format_level import NEWEST
from stator_core.json_types import Members
from stator_operator.kubernetes.applied import Applied
from stator_operator.kubernetes.errors import ApiError
from stator_operator.kubernetes.events import EventPoster
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.work_queue import Key
from stator_operator.metrics import Metrics
from stator_operator.pools.apply import Writer
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import Observer
from stator_operator.pools.reconcile import PoolReconcile
from stator_operator.pools.supervisor_client import SupervisorAddress, SupervisorAway
from stator_operator.quorum_recovery.observing import recovery_handover
from stator_operator.resources.custom_resource import API_VERSION

KEY = Key("StoragePool", "music", "default")
ROUNDS_MAX = 60  # a pool that has not come to rest by then never will
NOON = datetime(2026, 11, 20, 12, tzinfo=UTC)
SETTINGS_AT_FIRST = {
    "/v1/teams": {},
    "/v1/quotas": {"bytes": {}, "exempt": []},
    "/v1/deleted-tables": {},
}


def pool_body(**spec: Any) -> Object:
    """The StoragePool of the samples, as an object."""
    body = copy.deepcopy(BODY)
    body["spec"].update(spec)
    return {"apiVersion": API_VERSION, "kind": "StoragePool", **body}


def settle(api: FakeApi) -> None:
    """What controllers and kubelets do, all of it."""
    for found in api.of("StatefulSet"):
        template = found["spec"]["template"]
        text = orjson.dumps(template, option=orjson.OPT_SORT_KEYS)
        revision = hashlib.sha256(text).hexdigest()[:10]
        generation = found["metadata"]["generation"]
        status = {"observedGeneration": generation, "updateRevision": revision}
        if found.get("status") != status:
            api.put({**found, "status": status})
        for number in range(found["spec"]["replicas"]):
            _make_pod(api, found, f"{number}", revision)
        name, number = found["metadata"]["name"], found["spec"]["replicas"]
        while api.objects.pop(("pods", found["metadata"]["namespace"], f"{name}-{number}"), None):
            number += 1
    for found in api.of("Deployment"):
        name, namespace = found["metadata"]["name"], found["metadata"]["namespace"]
        for number in range(found["spec"]["replicas"]):
            _make_pod(api, found, f"x{number}", "")
        number = found["spec"]["replicas"]
        while api.objects.pop(("pods", namespace, f"{name}-x{number}"), None):
            number += 1


def _make_pod(api: FakeApi, found: Object, ending: str, revision: str) -> None:
    namespace = found["metadata"]["namespace"]
    name = f"{found['metadata']['name']}-{ending}"
    for claim in found["spec"].get("volumeClaimTemplates", ()):
        claim_name = f"{claim['metadata']['name']}-{name}"
        if ("persistentvolumeclaims", namespace, claim_name) not in api.objects:
            metadata = {**claim["metadata"], "name": claim_name, "namespace": namespace}
            api.put({**copy.deepcopy(claim), "metadata": metadata})
    if ("pods", namespace, name) not in api.objects:
        labels = found["spec"]["template"]["metadata"]["labels"]
        metadata = {
            "name": name,
            "namespace": namespace,
            "labels": {**labels, "controller-revision-hash": revision},
        }
        ready = {"type": "Ready", "status": "True"}
        status = {"conditions": [ready], "podIP": f"10.0.0.{ending.replace('x', '1')}"}
        spec = found["spec"]["template"]["spec"]
        made = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}
        api.put({**made, "spec": spec, "status": status})


@dataclass
class FakeSupervisor:
    """Answers GET /v1/pool. `lacking` None: it is away."""

    cluster_id: str = "u-1"
    lacking: int | None = 0
    gateways: int = 2
    audited: list[Members] = field(default_factory=list)
    settings: dict[str, Members] = field(default_factory=lambda: dict(SETTINGS_AT_FIRST))

    async def ask(
        self,
        address: SupervisorAddress,
        method: str,
        path: str,
        members: Members | None = None,
        *,
        seconds: float = 0.0,
    ) -> Members:
        if (method, path) == ("POST", "/v1/deletions"):
            self.audited.append(members)
            return {}
        if method == "PUT" and path in self.settings:
            self.settings[path] = members
            return {}
        assert (method, path) == ("GET", "/v1/pool")
        if self.lacking is None:
            raise SupervisorAway(address.name)
        nodes = [node_line(f"default-{zone}-0", zone) for zone in BODY["spec"]["zones"]]
        return pool_facts(
            self.cluster_id, nodes, self.lacking, self.settings, gateways=self.gateways
        )


def pool_facts(cluster_id, nodes=(), lacking=0, settings=SETTINGS_AT_FIRST, **more):
    """A supervisor's answer to GET /v1/pool. `settings`: the bodies of its PUTs, by path."""
    retention = settings["/v1/deleted-tables"]
    return {
        "cluster_id": cluster_id,
        "control": {"epoch": 1, "supervisor": "s"},
        "incarnation": incarnation_of_migrated(cluster_id),
        "is_provisional": False,
        "is_store_away": False,
        "recoveries": [],
        "nodes": list(nodes),
        "partitions": {"total": 0, "leaderless": 0, "lacking": lacking},
        "gateways": 2,
        "moving": 0,
        "largest_partition_bytes": 0,
        "problems": [],
        "unseen_kept": [],
        "format_level": NEWEST,
        "newest_format_level": NEWEST,
        "teams": settings["/v1/teams"],
        "quotas": {"settings": settings["/v1/quotas"], "exceeded": []},
        "deleted_tables": {
            "seconds": retention.get("seconds"),
            "bytes_by_node": {},
            "early_purges": {},
        },
    } | more


def node_line(pod: str, zone: str, held: int = 2, *, is_draining: bool = False) -> Members:
    return {
        "node_id": f"node-{pod}",
        "pod": pod,
        "zone": zone,
        "state": "DRAINING" if is_draining else "ALIVE",
        "draining": is_draining,
        "given_up": False,
        "replicas": held,
        "named": held,
        "needed": 0,
        "size_bytes": held,
        "free_bytes": 1_000,
    }


@dataclass
class MovingSupervisor(FakeSupervisor):
    """Has a node for each storage pod, and moves what it holds when it is drained: at a look."""

    server: FakeApi | None = None
    draining: set[str] = field(default_factory=set)
    empty: set[str] = field(default_factory=set)

    async def ask(
        self,
        address: SupervisorAddress,
        method: str,
        path: str,
        members: Members | None = None,
        *,
        seconds: float = 0.0,
    ) -> Members:
        if method == "GET":
            answer = await super().ask(address, method, path)
            nodes = [self._node(pod) for pod in self._pods()]
            self.empty = set(self.draining)
            return {**answer, "nodes": nodes}
        if not path.startswith("/v1/nodes/"):
            return await super().ask(address, method, path, members)
        node_id = path.removeprefix("/v1/nodes/")
        assert (method, members) in (("PUT", {"drain": True}), ("PUT", {"drain": False}))
        (self.draining.add if members == {"drain": True} else self.draining.discard)(node_id)
        return {}

    def _pods(self) -> list[Object]:
        assert self.server is not None
        labels = {each["metadata"]["name"]: each for each in self.server.of("Pod")}
        return [each for name, each in sorted(labels.items()) if "zone" in name]

    def _node(self, pod: Object) -> Members:
        name, labels = pod["metadata"]["name"], pod["metadata"]["labels"]
        node_id = f"node-{name}"
        held = 0 if node_id in self.empty and node_id in self.draining else 2
        return node_line(
            name, labels["stator.dev/zone"], held, is_draining=node_id in self.draining
        )


@dataclass
class Operators:
    """Runs reconciles of the pool. `now`: the clock, in seconds."""

    server: FakeApi
    supervisor: FakeSupervisor = field(default_factory=FakeSupervisor)
    now: float = 0.0
    begun: int = 0

    def begin(self) -> None:
        """An operator begins: it knows nothing."""
        self.begun += 1
        api = self.server.client()
        metrics = Metrics()
        poster = EventPoster(api, f"operator-{self.begun}", lambda: NOON)
        observer = Observer(api, Leaders(self.supervisor))
        self.reconcile = PoolReconcile(
            observer,
            Writer(api, Applied(), self.supervisor),
            StatusWriter(api, poster, metrics),
            SETTINGS,
            clock=lambda: self.now,
            wall=lambda: NOON,
            handover=partial(recovery_handover, observer, lambda: NOON),
        )
        self.api = api

    async def end(self) -> None:
        await self.api.close()

    async def once(self) -> float | None:
        """One reconcile, after which Kubernetes does its part and time passes."""
        again = await self.reconcile(KEY)
        settle(self.server)
        self.now += 30.0
        return again

    async def until_rest(self) -> None:
        """Reconciles until one wants nothing more, and has changed nothing."""
        for _ in range(ROUNDS_MAX):
            before = len(self.server.log)
            try:
                again = await self.once()
            except ApiError:
                continue
            if again is None and len(self.server.log) == before:
                return
        raise AssertionError("it does not come to rest")

    async def until_rest_killed_at(self, number: int, *, after: bool) -> bool:
        """The same; at its `number`th write the operator is killed, before or after it is done.

        Whether there was such a write. Another operator goes on.
        """
        task = asyncio.ensure_future(self.until_rest())
        count = 0

        def kill_before(asked: Asked) -> web.Response | None:
            nonlocal count
            count += asked.is_of_work
            if asked.is_of_work and count == number and not after:
                task.cancel()
                return refusal(503, "Killed")
            return None

        def kill_after(asked: Asked) -> None:
            if asked.is_of_work and count == number and after:
                task.cancel()

        self.server.answers, self.server.happens = kill_before, kill_after
        try:
            await task
        except asyncio.CancelledError:
            await self.end()
            self.begin()
            settle(self.server)
            await self.until_rest()
            return True
        return False
