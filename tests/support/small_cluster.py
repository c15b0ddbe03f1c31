"""Three storage pods, a gateway and a supervisor in one event loop: run it by `virtual_hosts`.

The pods are the product's `Node`s over memory stores; the gateway is a `ClusterRouter`.
Elections are faster than in production, and all share the loop's clock. For faults of disks, clocks
and networks there is the simulator; this is for what the modules promise when nothing is broken but
a pod at a time. The pool has a birth, and its supervisor is elected and keeps its records in the
system partition. Supervisors that compete are in `simulation/control/control_world.py`.
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

import orjson

from stator_core.engine.placement.types import Configuration
from stator_core.engine.system_partition.birth import Birth, new_incarnation
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.format_level import NEWEST
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.object_store.bucket import Store
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.routing.streams import ClusterStreams
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.storage_node.node import Node
from stator_node.engine.supervisor.election import Election, Surroundings
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.engine.system_partition import giving_birth
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.system_partition.folder_copy import records_in
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address, Answer
from stator_node.features.backups.archive.cluster import ClusterPartitions
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.jobs.item_sinks import ClusterSink
from stator_node.features.backups.jobs.service import BackupService
from stator_node.features.backups.jobs.workers import NodeWorkers
from stator_node.features.global_tables.node_requests import ReplicationRequests
from stator_node.interfaces import Caller
from stator_node.memory import MemoryItemStore
from stator_node.pending import Pending
from stator_node.processes.features import Features
from stator_node.processes.storage import storage_role
from support.backups.memory_store import MemoryStore
from support.engine.scripted_links import LoopClock
from support.virtual_hosts import ExecutorSyncs

FAST = Settings(election_timeout=200, heartbeat_interval=40, clock_drift_max=20, quiesce_after=0)
QUIET = replace(FAST, quiesce_after=2 * FAST.election_timeout)
CONFIGURATION = Configuration(dead_node_seconds=1.0, settled_seconds=0.1, merges=False)
CALLER = Caller("key", "111122223333", "us-east-1", "localhost:8000")
CLUSTER = "cluster-of-the-test"
INCARNATION = new_incarnation(1_800_000_000.0, "0" * 16)
OF_TABLES = b"\0\0\0\1", b"\xff"  # the stored keys of items, without the system partition's
LOOK_SECONDS = 0.02
TTL_ROUND_SECONDS = 0.2
PATIENCE_SECONDS = 20.0


@dataclass
class Pod:
    """A storage pod; `store` outlives its process."""

    node_id: str
    zone: str
    clock: LoopClock
    store: MemoryItemStore = field(default_factory=MemoryItemStore)
    node: Node | None = None
    port: int = 0
    settings: Settings = FAST
    object_store: Store | None = None
    carrier: Any = None
    call: Any = None  # of triggers
    enforces: bool = False
    keys: Any = None  # the steward, where `store` is sealed
    format_level: int = NEWEST  # that its HELLO names
    level: Any = None  # the `StoredLevel` of its directory
    compression: LinkCompression | None = None

    async def start(self) -> None:
        hello = Hello(CLUSTER, self.node_id, "node", self.zone, format_level=self.format_level)
        self.node = Node(
            self.store,
            hello,
            self.clock,
            self.settings,
            random.Random(self.node_id),
            ttl_round_seconds=TTL_ROUND_SECONDS,
            enforce_capacity=self.enforces,
            thread=ExecutorSyncs,
            level=self.level,
        )
        self.node.links.compression = self.node.server.compression = self.compression
        features = Features()
        features.triggers.call = self.call
        self.role = storage_role(features, self.node, self.object_store)
        if self.keys is not None:
            self.node.host.keys, self.keys.on_changed = self.keys, self.node.host.keys_changed
            self.node.requests.reported["encryption"] = self.keys.status
        if self.carrier is not None:
            ReplicationRequests(self.node, self.carrier)
        await self.node.server.start("127.0.0.1", self.port)
        self.port = self.node.server.port
        self.node.host.start()

    async def kill(self) -> None:
        """End without a word to anybody; what was not synced is lost."""
        assert self.node is not None
        node, self.node = self.node, None
        for task in node.background:
            task.cancel()
        node.feeder.stop()
        node.host.stop()
        await node.server.stop()
        node.links.close()
        self.store.lose_power()

    @property
    def partitions(self) -> dict[int, HostedReplica]:
        """Its replicas of tables and indexes at this moment, without the system partition's."""
        assert self.node is not None
        held = self.node.host.partitions
        return {number: held[number] for number in held if number != SYSTEM_PARTITION}


async def give_birth(view: ClusterView, pods: list[Pod]) -> None:
    """Make a pool of these pods, which the view has joined."""
    while len(view.fresh()) < len(pods):
        await asyncio.sleep(0.002)
        await view.poll()
    node_ids = tuple(pod.node_id for pod in reversed(pods))[:3]  # So tables begin on the first.
    await giving_birth.give(view, Birth(INCARNATION, node_ids))


class SmallCluster:
    """Use as an asynchronous context manager."""

    def __init__(
        self,
        nodes: int = 3,
        settings: Settings = FAST,
        *,
        other_gateways: bool = False,
        object_store=None,
        carrier=None,
    ) -> None:
        self._other_gateways = other_gateways
        self.clock = LoopClock()
        self.object_store = object_store or MemoryStore()
        given = {"settings": settings, "object_store": self.object_store, "carrier": carrier}
        self.pods = [
            Pod(f"n{number}", f"z{number % 3}", self.clock, **given) for number in range(nodes)
        ]
        self.folder = MemoryItemStore()  # the supervisor's copy of the control store

    async def __aenter__(self) -> SmallCluster:
        clock = self.clock
        for pod in self.pods:
            await pod.start()
        hello = Hello(CLUSTER, "gateway", "gateway", "z0")
        self.links = SupervisorLinks(hello, clock, random.Random(1).random)
        self.links.compression = self.pods[0].compression and LinkCompression()
        self.view = ClusterView(self.links, clock, "z0")
        for pod in self.pods:
            self.view.join(pod.node_id, pod.zone, Address("127.0.0.1", pod.port))
        self.partition_calls = PartitionCalls(self.view, clock, random.Random(2).random)
        await give_birth(self.view, self.pods)
        await self._lead()
        await self.until(lambda: all(self.links.is_up(pod.node_id) for pod in self.pods))
        self.supervising = asyncio.get_running_loop().create_task(self.supervisor.run())
        return self

    async def _lead(self) -> None:
        running = lambda node_id: any(pod.node_id == node_id for pod in self.pods)
        around = Surroundings(is_alone=True, has_started=running)
        election = Election(self.folder, self.partition_calls, PoolKey(), around)
        self.leadership = await asyncio.wait_for(election.lead(), PATIENCE_SECONDS)
        self.store = self.leadership.store
        self.catalog = Catalog(self.store)
        self._put_together(self.clock)

    def _put_together(self, clock: LoopClock) -> None:
        """The supervisor, and what a gateway has of it."""
        parts = self.catalog, self.view, clock, CONFIGURATION
        self.supervisor = Supervisor(self.leadership, *parts)
        partitions, archive = ClusterPartitions(self.view, clock), self.object_store.archive
        self.archive_manager = ArchiveManager(
            self.store, self.catalog, partitions, archive, clock, probes=True
        )
        self.keeping = asyncio.get_running_loop().create_task(self.archive_manager.run())
        self.tables = TableLifecycle(
            self.catalog,
            ClusterTableWork(
                self.catalog, self.view, self.supervisor, other_gateways=self._other_gateways
            ),
            clock,
            delay_seconds=0.0,
            account="111122223333",
        )
        self.streams = StreamOperations(
            ClusterStreams(self.view, self.partition_calls, self.catalog), clock
        )
        operations = {**self.tables.operations(), **self.streams.operations()}
        parts = (
            self.store,
            self.catalog,
            self.tables,
            ClusterSink(self.partition_calls),
            self.archive_manager,
        )
        scan = lambda body, caller: self.router.execute("Scan", body, caller)
        workers = partial(NodeWorkers, self.view)
        self.backups = BackupService(*parts, self.object_store, clock, scan, make_workers=workers)
        self.backing_up = asyncio.get_running_loop().create_task(self.backups.run())
        operations |= self.backups.operations()
        self.router = ClusterRouter(self.view, self.partition_calls, operations)

    async def begin_supervisor_anew(self) -> None:
        """Another supervisor, on the record of the one before."""
        await self._end_supervisor()
        await self.leadership.stop()
        await self._lead()
        self.tables.resume()
        self.supervising = asyncio.get_running_loop().create_task(self.supervisor.run())

    async def lose_record(self) -> None:
        """Another supervisor, on a control store that has lost the records of all features."""
        await self._end_supervisor()
        kept = b"table/", b"deleted/", b"identifiers", b"revisions", b"supervisor"
        lost = [name for name, _ in records_in(self.folder) if not name.startswith(kept)]
        self.store.write([("meta", name, None) for name in lost], sync=True)
        await self.begin_supervisor_anew()

    async def _end_supervisor(self) -> None:
        self.supervising.cancel()
        self.keeping.cancel()
        self.backing_up.cancel()
        await self.supervisor.stop()
        await self.tables.stop()

    async def __aexit__(self, *_: object) -> None:
        await self._end_supervisor()
        self.store.close()
        await self.leadership.stop()
        self.links.close()
        for pod in self.pods:
            if pod.node is not None:
                pod.node.links.close()
        # asyncio loses a connection that it has accepted in the turn in which its server is closed
        # (Python 3.11, `Server._attach`): nobody is to be connecting any more.
        await asyncio.sleep(LOOK_SECONDS)
        for pod in self.pods:
            if pod.node is not None:
                await pod.kill()

    async def until(self, is_so: Callable[[], object]) -> None:
        """Wait for what happens in its own time."""
        async with asyncio.timeout(PATIENCE_SECONDS):
            while True:
                if is_so():
                    return
                await asyncio.sleep(LOOK_SECONDS)

    async def execute(self, operation: str, **body: Any) -> Any:
        """An operation's answer, decoded."""
        answer = self.router.execute(operation, body, CALLER)
        content = await answer if isinstance(answer, Pending) else answer
        return orjson.loads(content) if content else None

    async def create_table(self, name: str = "Music", **members: Any) -> None:
        """A table with the key `pk`, once it is ACTIVE."""
        definitions = [{"AttributeName": "pk", "AttributeType": "S"}]
        await self.execute(
            "CreateTable",
            **{
                "TableName": name,
                "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
                "AttributeDefinitions": definitions,
                "BillingMode": "PAY_PER_REQUEST",
            }
            | members,
        )
        await self.active(name)

    async def active(self, name: str = "Music") -> None:
        """Wait until the table, and every index of it, is ACTIVE, also at its leaders."""

        def is_active() -> bool:
            table = self.catalog.tables[name]
            return table.status == "ACTIVE" and all(
                index.status == "ACTIVE" for index in table.global_indexes
            )

        await self.until(is_active)
        await self.until(
            lambda: not self.supervisor.descriptions.lacking(self.catalog.tables[name])
        )

    async def split_in_two(self, child_id: int = 2) -> None:
        """Split partition 1 of Music in the middle, and wait until the gateway knows of it."""
        body = {"at_hash": f"{HASH_SPACE // 2:017x}", "child_id": child_id}
        await self.ask(self.leader().node_id, 1, OperationCode.SPLIT, body)
        await self.until(lambda: self.has_leader(child_id))
        identifier = self.view.tables["Music"].identifier
        await self.until(lambda: len(self.view.partitions_of(identifier, 0, HASH_SPACE)) == 2)

    def lose_tables(self) -> None:
        """No replica of a table answers any more, as if it lay on other pods that are lost."""
        for pod in self.pods:
            for partition_id, hosted in pod.partitions.items():
                pod.node.host.drop(partition_id)
                hosted.end()

    def leader(self, partition_id: int = 1) -> Pod:
        """The pod that leads a partition now; fails where nobody does."""
        (leader,) = [
            pod
            for pod in self.pods
            if pod.node is not None
            and partition_id in pod.partitions
            and pod.partitions[partition_id].may_write
        ]
        return leader

    def has_leader(self, partition_id: int = 1) -> bool:
        """Whether somebody leads and takes writes."""
        return any(
            pod.node is not None
            and partition_id in pod.partitions
            and pod.partitions[partition_id].may_write
            for pod in self.pods
        )

    async def ask(
        self, node_id: str, partition_id: int, operation: OperationCode, body: Any = None
    ) -> Answer:
        """One request to one pod."""
        data = body if isinstance(body, bytes) else orjson.dumps(body)
        return await self.links.request(node_id, partition_id, operation, 0, data, 5.0)


class QuietCluster(SmallCluster):
    """Its idle partitions stop their heartbeats, as in production. That halves a wait's cost."""

    def __init__(self, nodes=3, settings=QUIET, **options):
        super().__init__(nodes, settings, **options)
