"""Regions in the simulated world, wired as `stator local` is with one zone or with three.

The `front` is the process with the catalog, the controller, the Region's port and the clients.
"""

from __future__ import annotations

import orjson

from simulation import cluster_checks
from simulation.cluster_world import TTL_ROUND_SECONDS
from simulation.regions.region_clients import TABLE
from simulation.transactions.bank_world import holds
from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import LOCK, TOMBSTONE
from stator_core.model.keys.key_format import IDENTIFIER_BYTES
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.local.expiries import LocalExpiries
from stator_node.engine.local.router import Router
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.local.table_work import LocalTableWork
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.routing.streams import ClusterStreams
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.engine.tables.statistics import TableCounter
from stator_node.engine.transport.frame_format import Status
from stator_node.features.global_tables.links.calls import RegionCalls
from stator_node.features.global_tables.links.server import RegionServer
from stator_node.features.global_tables.membership.context import RegionsContext
from stator_node.features.global_tables.membership.service import GlobalTables
from stator_node.features.global_tables.node_requests import ReplicationRequests
from stator_node.features.global_tables.replication.cluster import ClusterReplication
from stator_node.features.global_tables.replication.local import LocalReplication
from stator_node.interfaces import Caller
from stator_node.pending import as_pending
from support.virtual_hosts import ExecutorSyncs

ACCOUNT = "000000000000"
PORT = 8002


class Region:
    """`on_start` is told of each life of the front."""

    def __init__(self, name, endpoints, front, stores):
        self.name, self.front, self.stores = name, front, stores
        self.nodes = list(dict.fromkeys([*stores, front]))
        self.on_start = lambda _: None
        self._endpoints = endpoints
        endpoints[name] = f"{front.name}:{PORT}"

    def start(self, work):
        """Run a coroutine at the front. What it raises ends the run."""
        task = self.front.loop.create_task(work)
        task.add_done_callback(lambda done: done.result())
        return task

    async def call(self, operation, **body):
        caller = Caller("AKIASIMULATED", ACCOUNT, self.name)
        return orjson.loads(await as_pending(self.router.execute(operation, body, caller)))

    def copies(self):
        """What each disk has of the table: items and tombstones with their versions."""
        table = self.catalog.tables[TABLE].identifier.to_bytes(IDENTIFIER_BYTES, "big")
        return {
            node.name: {
                (family, key[len(prefix) :]): _comparable(family, item_format.read(key, value))
                for family, prefix in (("items", table), ("transactions", TOMBSTONE + table))
                for key, value in node.disk.content(family)
                if key.startswith(prefix)
            }
            for node in self.stores
        }

    def why_not_calm(self):
        return ""

    def leaders(self, place):
        """The machines that believe they lead the partition with this hash."""
        return [node for node in self.stores if node.running]

    def _calls(self, node):
        return RegionCalls(self.name, node.time, node.world.random.random, is_private=bool)

    def _control(self, catalog, work, items, calls):
        self.catalog, self.region_logs, clock = catalog, items.region_logs, self.front.clock
        life = TableLifecycle(catalog, work, clock, delay_seconds=0.0, account=ACCOUNT)
        context = RegionsContext(self.name, self._endpoints, catalog, life, items, calls.ask, clock)
        tables = GlobalTables(context)
        self.want = tables.want
        self.start(RegionServer(self.name, items.arrivals.take, tables.receive).start("", PORT))
        life.resume()
        self.start(tables.run())
        self.on_start(self)
        return life, tables.operations()


class OneProcess(Region):
    def __init__(self, name, endpoints, world):
        node = world.add_node(name, self._boot)
        super().__init__(name, endpoints, node, [node])

    def _boot(self, node):
        disk, clock, calls = node.disk, node.time, self._calls(node)
        disk.keep_batches(len(disk._batches))  # RocksDB flushes the log that it finds.
        catalog, counter = Catalog(disk), TableCounter(disk, clock)
        commit = GroupCommit(disk, node.loop, clock, sync=True, thread=ExecutorSyncs)
        executor = ItemExecutor(commit, node.loop, clock, commit.stamps, counter.writes)
        streams = LocalStreams(catalog, commit, clock)
        items = LocalReplication(catalog, executor, streams, calls.carry, clock)
        life, own = self._control(catalog, LocalTableWork(catalog, executor, counter), items, calls)
        self.router = Router(catalog, executor, life, StreamOperations(streams, clock), own)
        expiries = LocalExpiries(catalog, executor, clock, round_seconds=TTL_ROUND_SECONDS)
        expiries.confirmed_at = items.confirmed_at
        for part in (items, streams, expiries):
            self.start(part.run())
        return commit


class ThreeZones(Region):
    def __init__(self, name, endpoints, cluster):
        """`cluster` is the last that was added to its world."""
        super().__init__(name, endpoints, [*cluster.world.nodes.values()][-1], cluster.machines)
        self._cluster = cluster
        self.keeps_locks = False  # No request to finish a transaction gets through.
        cluster.observer.has_regions = True
        cluster.on_storage = self._boot_storage
        cluster.on_supervisor = self._boot

    def copies(self):
        """With a spare node no disk has all, so its records fill the gaps of the first three."""
        copies = super().copies()
        for spare in self.stores[3:]:
            for key, record in copies.pop(spare.name).items():
                lacking = next((name for name in copies if key not in copies[name]), spare.name)
                copies.setdefault(lacking, {})[key] = record
        return copies

    def why_not_calm(self):
        is_locked = any(holds(node, LOCK) for node in self.stores)
        return "a lock is left" if is_locked else cluster_checks.why_not_calm(self._cluster)

    def leaders(self, place):
        leaders = ((node, each) for node, each in self._cluster.hosted() if each.may_write)
        return [node for node, each in leaders if place in each.state.descriptor.range]

    def _boot_storage(self, node, product):
        ReplicationRequests(product, self._calls(node).carry)
        handle = product.items.handle

        def handle_or_refuse(request, asked=False):
            if self.keeps_locks and request.operation == OperationCode.FINISH:
                request.answer(Status.UNAVAILABLE, b"")
            else:
                handle(request, asked)

        product.items.handle = handle_or_refuse

    def _boot(self, node, catalog, view, supervisor):
        partition_calls = PartitionCalls(view, node.time, node.world.random.random)
        work = ClusterTableWork(catalog, view, supervisor)
        life, own = self._control(
            catalog, work, ClusterReplication(partition_calls), self._calls(node)
        )
        streams = StreamOperations(ClusterStreams(view, partition_calls, view), node.time)
        self.router = ClusterRouter(
            view, partition_calls, life.operations() | streams.operations() | own
        )


def _comparable(family, stored):
    """Two Regions may expire one item at different times, and each tombstone keeps its own."""
    return stored if family == "items" else stored._replace(payload=stored.payload[:1])
