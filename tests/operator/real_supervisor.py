"""A fake Kubernetes API, and behind it a real supervisor with real storage pods in one loop.

`Kept` is both, with an operator's parts for Tables between them; `client` sends what boto3 would,
past the servers. Used by the tests of what the operator does about tables: what it says to the
supervisor is answered by the supervisor's own code.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime
from functools import partial
from typing import Any
from urllib.parse import parse_qsl

import orjson

from fake_api import FakeApi, Object
from fake_cluster import pool_body, pool_facts
from samples.sample_backups import ARCHIVE
from samples.sample_table import table_body
from stator_core.json_types import Members
from stator_core.times import time_text
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.features.backups.jobs.service import BackupService
from stator_node.features.capacity.scaling.objects import ObjectScaling
from stator_node.features.operator_api.audit import OperatorAudit
from stator_node.features.operator_api.backups import OperatorBackups
from stator_node.features.operator_api.change_requests import ChangeRequests
from stator_node.features.operator_api.deletions import note_volume
from stator_node.features.operator_api.exports import OperatorExports
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.features.operator_api.object_records import OperatorObjects
from stator_node.features.operator_api.requests import OperatorRequests
from stator_node.features.operator_api.table_specs import TableSpecs
from stator_node.features.operator_api.tables import OperatorTables
from stator_node.features.operator_api.teams import Teams
from stator_node.features.operator_api.triggers import OperatorTriggers
from stator_node.pending import Pending
from stator_operator import naming
from stator_operator.backups.outcome import succeeded
from stator_operator.backups.reconcile import BackupReconcile
from stator_operator.global_tables.reconcile import GlobalTableReconcile
from stator_operator.kubernetes.applied import Applied
from stator_operator.kubernetes.events import EventPoster
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.work_queue import Key
from stator_operator.metrics import Metrics
from stator_operator.pools.apply import Writer
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
)
from stator_operator.tables.change_handler import ChangeListener
from stator_operator.tables.observing import TableObserver
from stator_operator.tables.reconcile import TableReconcile
from stator_operator.triggers.reconcile import TriggerReconcile
from support import virtual_hosts
from support.capacity.scaling import Scaling
from support.encryption.any_keys import AnyKeys
from support.small_cluster import CALLER, CLUSTER, SmallCluster

NAMESPACE, POOL = "shop", "default"
NOON = datetime(2026, 11, 20, 12, tzinfo=UTC)
LOOK_SECONDS = 0.02
PATIENCE_SECONDS = 20.0


def _teams(cluster: SmallCluster, specs: TableSpecs) -> Teams:
    teams = Teams(cluster.store, cluster.catalog, cluster.tables)
    teams.waiting_for = specs.holders.waiting_for
    if cluster.archive_manager is not None:
        specs.on_new_owner = cluster.archive_manager.follow_owner
    return teams


class RealSupervisor:
    """The supervisor of a small cluster, asked without a port. `is_away`: it does not answer."""

    def __init__(
        self, cluster: SmallCluster, archive: bool, want_replicas=None, triggers=None
    ) -> None:
        clock, cluster.tables.keys = cluster.clock, AnyKeys()
        self.asks = ChangeRequests(cluster.tables)
        backups, archive_manager = cluster.backups.operations(), cluster.archive_manager
        if not archive:
            parts = cluster.store, cluster.catalog, cluster.tables
            backups, archive_manager = (
                BackupService(*parts, None, None, None, clock, None).operations(),
                None,
            )
        self.wanted = TableSpecs(
            cluster.store,
            cluster.catalog,
            cluster.tables,
            clock,
            CALLER,
            self.asks,
            backups,
        )
        self.operations = backups | self.asks.operations()
        self.operations["UpdateContinuousBackups"] = self.wanted.update_continuous_backups
        work = ClusterTableWork(cluster.catalog, cluster.view, cluster.supervisor)
        self.teams = _teams(cluster, self.wanted)
        tables = OperatorTables(
            cluster.catalog,
            cluster.view,
            cluster.supervisor,
            work.statistics,
            self.wanted,
            self.asks,
            clock,
            owner=self.teams.owner,
        )
        of_backups = OperatorBackups(backups, archive_manager, CALLER)
        others = cluster.tables.operations() | backups  # The audit's table needs no object here.
        router = partial(ClusterRouter, cluster.view, cluster.partition_calls, others)
        audit = OperatorAudit(router, cluster.catalog, CALLER, clock)
        self.exports = OperatorExports(
            of_backups, cluster.backups.jobs, cluster.catalog, audit, clock
        )
        self.objects = OperatorObjects(cluster.store, cluster.tables, clock)
        self._requests = OperatorRequests(
            CLUSTER,
            cluster.view,
            cluster.supervisor,
            clock,
            tables,
            backups=of_backups,
            of_features={
                ("PUT", "teams", 1): self.teams.put,
                ("POST", "deletions", 1): partial(note_volume, cluster.tables.deletions),
                **self.objects.handlers(),
            },
            exports=self.exports,
            audit=audit,
            want_replicas=want_replicas,
            triggers=triggers and OperatorTriggers(triggers, cluster.catalog, clock),
        )
        said = pool_facts(CLUSTER)
        self._requests.more_facts = lambda: {
            name: said[name] for name in ("deleted_tables", "quotas", "teams", "recoveries")
        }
        self.is_away = False
        parts = cluster.store, cluster.catalog, cluster.tables, clock
        self.scaling = Scaling(*parts, self.operations)
        self.wanted.scale_by(ObjectScaling(self.scaling.book))

    async def ask(
        self,
        address: SupervisorAddress,
        method: str,
        path: str,
        members: Members | None = None,
        *,
        seconds: float = 5.0,
    ) -> Members:
        if self.is_away:
            raise SupervisorAway(address.name)
        path, _, query = path.removeprefix("/v1/").partition("?")
        pairs = dict(parse_qsl(query, keep_blank_values=True))
        segments = tuple(path.split("/"))
        # Through JSON and back, as over a port.
        given = orjson.loads(orjson.dumps(members or {}))
        try:
            answer = await self._requests.answer(OperatorRequest(method, segments, pairs, given))
        except Refused as refused:
            raise SupervisorRefused(refused.status, refused.reason, refused.message) from refused
        read: Members = orjson.loads(orjson.dumps(answer))
        return read


class Kept:
    """Everything. `begin` makes a new operator, which knows nothing."""

    def __init__(
        self, server: FakeApi, cluster: SmallCluster, archive: bool = False, **features
    ) -> None:
        self.server = server
        server.timestamp = lambda: time_text(cluster.clock.now())
        self.look_seconds_max = 8 * LOOK_SECONDS
        self.cluster = cluster
        self.supervisor = RealSupervisor(cluster, archive, **features)
        self.woken: list[Key] = []
        self.now = NOON
        self.begin()

    def begin(self) -> None:
        self.api = self.server.client()
        metrics = Metrics()
        poster = EventPoster(self.api, "operator", lambda: NOON)
        self.pools = Observer(self.api, Leaders(self.supervisor))
        observer = self.observer = TableObserver(self.pools, remembered_seconds=0.0)
        observer.supervisors = self.supervisor
        observer.sole.rename_seconds = 0.0
        writer = Writer(self.api, Applied(), self.supervisor)
        status_writer = StatusWriter(self.api, poster, metrics)
        self.reconcile = TableReconcile(observer, writer, status_writer, lambda: NOON)
        self.backups = BackupReconcile(observer, status_writer, lambda: self.now)
        self.global_tables = GlobalTableReconcile(observer, status_writer, lambda: self.now)
        self.triggers = TriggerReconcile(observer, status_writer, lambda: self.now)
        self.listener = ChangeListener(observer, self.woken.append)

    async def close(self) -> None:
        await self.api.close()

    def put_pool(self, name: str = POOL, namespace: str = NAMESPACE) -> None:
        """A pool, and the pod that its supervisor runs in."""
        pool = pool_body()
        pool["metadata"] = {"name": name, "namespace": namespace}
        self.server.put(pool)
        self.put_supervisor(name, namespace)

    def put_supervisor(self, name: str, namespace: str = NAMESPACE) -> None:
        """The pod that steers a pool."""
        metadata = {
            "name": f"{naming.supervisor_name(name)}-0",
            "namespace": namespace,
            "labels": naming.labels(name, naming.SUPERVISOR),
        }
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {}}
        self.server.put({**pod, "status": {"podIP": "10.0.0.1"}})

    def put_table(self, name: str = "music", **spec: Any) -> Object:
        """The object of a table, as somebody applies it."""
        body = table_body(name, **spec)
        found = self.server.objects.get(("tables", NAMESPACE, name))
        metadata: Object = {"name": name, "namespace": NAMESPACE}
        if found is not None:
            metadata = found["metadata"]
        return self.server.put({**(found or {}), **body, "metadata": dict(metadata)})

    def object(self, name: str = "music") -> Object:
        return self.server.objects["tables", NAMESPACE, name]

    def condition(self, type_: str, name: str = "music") -> tuple[str, str, str]:
        conditions = self.object(name)["status"]["conditions"]
        (found,) = [each for each in conditions if each["type"] == type_]
        return found["status"], found["reason"], found["message"]

    def client(self, operation: str, **body: Any) -> asyncio.Future[Any]:
        """What a client asks; its answer comes in its own time."""

        async def answered() -> Any:
            answer = self.supervisor.operations[operation](body, CALLER)
            content = await answer if isinstance(answer, Pending) else answer
            return orjson.loads(content) if content else None

        return asyncio.ensure_future(answered())

    async def until(self, is_so: Callable[[], object], name: str = "music") -> None:
        """Look at a table again and again, as the queue would."""
        pause = LOOK_SECONDS
        async with asyncio.timeout(PATIENCE_SECONDS):
            while True:
                await self.reconcile(Key("Table", NAMESPACE, name))
                if is_so():
                    return
                await asyncio.sleep(pause)
                pause = min(2 * pause, self.look_seconds_max)

    async def until_rest(self, name: str = "music") -> None:
        """Until the object says that all is as it is wanted."""

        def rests() -> bool:
            found = self.server.objects.get(("tables", NAMESPACE, name))
            if found is None:
                return True
            said = {each["type"]: each for each in found.get("status", {}).get("conditions", ())}
            current = found.get("status", {}).get("observedGeneration")
            return (
                current == found["metadata"]["generation"]
                and said["Progressing"]["reason"] == "AsWanted"
                and said["Ready"]["status"] == "True"
            )

        await self.until(rests, name)

    async def look(self, kind: str, name: str = "one") -> Object | None:
        """Reconcile a GlobalTable, a Trigger, a Backup or one of its kin. The object afterwards."""
        reconcile = {"GlobalTable": self.global_tables, "Trigger": self.triggers}.get(
            kind, self.backups
        )
        await reconcile(Key(kind, NAMESPACE, name))
        return self.server.objects.get((f"{kind.lower()}s", NAMESPACE, name))

    async def until_succeeded(self, kind: str, name: str = "one") -> Object:
        """Its status then."""
        for _ in range(60):
            if succeeded(body := await self.look(kind, name)):
                return body["status"]
            await asyncio.sleep(0.5)
        raise AssertionError(body["status"])


def play(scene: Callable[[Kept], Awaitable[None]], *, archive: bool = False) -> None:
    """A pool that serves, and an operator that has just begun."""

    async def played() -> None:
        async with SmallCluster() as cluster, FakeApi() as server:
            await cluster.until(lambda: len(cluster.view.fresh()) == 3)
            kept = Kept(server, cluster, archive)
            kept.put_pool()
            if archive:
                server.objects["storagepools", NAMESPACE, POOL]["spec"]["archive"] = ARCHIVE
            stepping = asyncio.ensure_future(kept.supervisor.wanted.run())
            try:
                await scene(kept)
            finally:
                stepping.cancel()
                await kept.supervisor.exports.audit.stop()
                await kept.close()

    virtual_hosts.run(played())
