"""A cluster in the simulated world: storage nodes, gateways and a supervisor, all of the product.

Each storage node is `stator_node.engine.storage_node.node.build` over a `SimulatedDisk`; a gateway
is the product's `ClusterView`, `PartitionCalls` and `ClusterRouter`; the supervisor, where a
`Shape` asks for one, is the product's over a store of its own (`control_world.py` has the system
partition). They talk through the
product's transport over `streams.py`. Beside them stands a person's console (`commands.py`), which
meets no faults.

What a node logs with a traceback ends the run, as does an exception in a callback: the product
survives such bugs, the simulator does not.
"""

from __future__ import annotations

import asyncio
import logging
import random
from dataclasses import dataclass, field, replace
from typing import Any

from simulation.cluster_observer import ClusterObserver, ObservedDisk
from simulation.invariants.durability_checker import check_durable
from simulation.machines.disk import HangingSyncs
from simulation.machines.encrypted_disk import EncryptedDisk, is_sealed, seal_name
from simulation.machines.network import LinkSettings
from simulation.machines.world import Node, Simulator
from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor, new_partition
from stator_core.engine.placement.types import Configuration
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.cluster_client.view import POLL_SECONDS, ClusterView
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.routing.streams import ClusterStreams
from stator_node.engine.storage_node import node as storage_node
from stator_node.engine.storage_node.time_keeping import keep_time
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address, Links
from stator_node.interfaces import StorageFailed
from stator_node.processes.features import Features
from stator_node.processes.storage import storage_role
from support.backups.memory_store import MemoryStore
from support.encrypted_stores import Encryption
from support.raft.invariants import check_state
from support.storage.slow_reads import RandomReads

CLUSTER_ID = "simulated"
PORT = 7000
SLOW_READS_EVERY = 4  # One in so many seeds has more data than memory.
CONSOLE = "console"
TTL_ROUND_SECONDS = 0.4  # sooner than in real clusters, likewise
RESTART_SECONDS = 0.3  # until a keeper starts a process that has ended itself
# Sooner than in real clusters, so that a run of some seconds meets what follows.
PLACEMENT = Configuration(
    dead_node_seconds=4.0,
    settled_seconds=1.0,
    in_flight_seconds=10.0,
    caught_up_entries=20,
    split_rest_seconds=0.5,
    merge_rest_seconds=1.0,
)
LOGGER = logging.getLogger("stator_node")


@dataclass(frozen=True, slots=True)
class Shape:
    """What a cluster is made of."""

    nodes: int = 3
    gateways: int = 1
    supervised: bool = False
    parts: int = 1  # of each table at first, where there is no supervisor
    merges: bool = False  # the supervisor merges small neighbours
    wild: bool = True  # the console changes members, even against the supervisor
    # How often gateways ask the nodes: each in turn has one of these rhythms.
    poll_seconds: tuple[float, ...] = (POLL_SECONDS,)
    settings: Settings = field(default_factory=Settings)
    check_invariants: bool = False  # of every Raft, after every event


@dataclass(slots=True)
class Gateway:
    """The parts of a gateway's one life."""

    name: str
    view: ClusterView
    router: ClusterRouter
    clock: Any


class ClusterWorld:
    """Nodes n1, n2, … in as many zones, gateways g1, …, perhaps a supervisor, and a console."""

    def __init__(
        self, seed: int, shape: Shape, tables: tuple[Table, ...], beside: Simulator | None = None
    ) -> None:
        """A cluster `beside` others has no console, and its names begin with x, or then y."""
        self.world = beside or Simulator(seed, links=LinkSettings())
        x = ("y" if "xn1" in beside.nodes else "x") if beside else ""
        self.shape = shape
        self.tables = tables
        self.observer = ClusterObserver()
        self.identities: dict[str, str] = {}  # of each machine's volume
        self.gone: list[str] = []  # identities whose volume is lost
        self.gateways: dict[str, Gateway] = {}
        self.supervisor: Supervisor | None = None
        self.on_gateway: Any = lambda _: None
        self.on_storage: Any = lambda _node, _product: None
        self.on_supervisor: Any = lambda *_: None
        self.archive: Any = None
        names = [f"{x}n{number}" for number in range(1, shape.nodes + 1)]
        for number, name in enumerate(names):
            self.identities[name] = f"{name}.1"
            node = self.world.add_node(name, self._boot_storage, zone=f"z{number % 3 + 1}")
            if is_sealed(seed, number):
                node.disk = EncryptedDisk(node.disk, Encryption(f"{seed} {name}"))
        for number in range(1, shape.gateways + 1):
            self.world.add_node(f"{x}g{number}", self._boot_gateway, zone=f"z{number}")
        if not beside:
            self.world.add_node(CONSOLE, self._boot_gateway, zone="")
        if shape.supervised:
            self.world.add_node(f"{x}s", self._boot_supervisor, zone="")

    # Looking.

    @property
    def console(self) -> Gateway:
        return self.gateways[CONSOLE]

    @property
    def machines(self) -> list[Node]:
        """The storage nodes."""
        return [self.world.nodes[name] for name in self.identities]

    @property
    def may_fail(self) -> list[str]:
        """Who meets faults: everybody but the person at the console."""
        return [name for name in self.world.nodes if name != CONSOLE]

    def hosted(self) -> list[tuple[Node, HostedReplica]]:
        """Every replica that runs somewhere."""
        return [
            (node, hosted)
            for node in self.machines
            if node.running and node.product is not None
            for hosted in node.product.host.partitions.values()
        ]

    def check_invariants(self) -> bool:
        """Of every Raft. Never true: the `until` of a run that has no other."""
        for _, hosted in self.hosted():
            check_state(hosted.raft.state)
        return False

    def run(self, seconds: float, until: Any = None) -> bool:
        """Let time pass; the product's logged tracebacks end the run."""
        listener = _Tracebacks(self.world)
        handlers, LOGGER.handlers = LOGGER.handlers, [listener]
        propagate, LOGGER.propagate = LOGGER.propagate, False
        try:
            if self.shape.check_invariants:
                asked = until or (lambda: False)
                until = lambda: self.check_invariants() or asked()
            return self.world.run(seconds, until=until)
        finally:
            LOGGER.handlers = handlers
            LOGGER.propagate = propagate

    # Machines.

    def _chance(self) -> random.Random:
        return random.Random(self.world.random.getrandbits(64))

    def _hello(self, node: Node, sender: str, role: Any) -> Hello:
        return Hello(
            CLUSTER_ID, sender, role, node.zone, instance=f"{node.name} {node.lives:08d}".rjust(32)
        )

    def _boot_storage(self, node: Node) -> storage_node.Node | None:
        store = ObservedDisk(node.disk, self.observer)
        hello = self._hello(node, self.identities[node.name], "node")
        settings, node.time = self.shape.settings, AgreedClock(node.clock, hello.sender_id)
        if (self.world.seed + 1) % SLOW_READS_EVERY == 0:
            chance = random.Random(f"reads {self.world.seed} {node.name} {node.lives}")
            RandomReads(node.loop, chance).disk_reads.serve(store)
        product = storage_node.Node(
            store,
            hello,
            node.time,
            settings,
            self._chance(),
            ttl_round_seconds=TTL_ROUND_SECONDS,
            thread=HangingSyncs,
        )
        product.walker.staging.is_sealed = isinstance(node.disk, EncryptedDisk)
        product.walker.staging.name_if_sealed = seal_name(self.world.seed, node.name)
        keep_time(product, node.time)
        product.host.on_changed = self.observer.changed
        _check_messages(product.host)
        storage_role(Features(), product, self.archive and MemoryStore(archive=self.archive))
        self.on_storage(node, product)
        node.loop.create_task(self._serve(node, product))
        return product

    async def _serve(self, node: Node, product: storage_node.Node) -> None:
        """What `stator node` does, and its keeper."""
        try:
            await product.server.start("", PORT)
            product.host.start()
            await product.ended.wait()
        except StorageFailed:
            pass
        except Exception as error:  # noqa: BLE001  # Whatever it is, it is the run's end.
            self.world.fail(node.name, "the process ends", error)
        self.world.record(node.name, "ends itself")
        self.world.at(self.world.now, self._restart, node, node.loop)

    def _restart(self, node: Node, life: Any) -> None:
        if node.loop is life and node.running:
            node.down_for(RESTART_SECONDS)

    def lose_volume(self, name: str) -> None:
        """The machine's disk is gone for good; it comes back as another node."""
        node = self.world.nodes[name]
        node.lose_disk()
        lost = self.identities[name]
        self.gone.append(lost)
        number = int(lost.rpartition(".")[2]) + 1
        self.identities[name] = f"{name}.{number}"
        node.start()
        for gateway in self.gateways.values():
            loop = self.world.nodes[gateway.name].loop
            loop.call_soon(self._introduce, gateway.view)
        if self.supervisor is not None:
            loop = self.world.nodes["s"].loop
            loop.call_soon(self._introduce, self.supervisor._view)
            loop.call_soon(self._give_up, self.supervisor, lost)

    def _introduce(self, view: ClusterView) -> None:
        for name, identity in self.identities.items():
            view.join(identity, self.world.nodes[name].zone, Address(name, PORT))

    def _boot_gateway(self, node: Node) -> Gateway:
        chance, node.time = self._chance(), AgreedClock(node.clock)
        links = Links(self._hello(node, node.name, "gateway"), node.time, chance.random)
        view = ClusterView(links, node.time, node.zone)
        node.time.follow(view, view.problems)
        self._introduce(view)
        partition_calls = PartitionCalls(view, node.time, chance.random)
        streams = StreamOperations(ClusterStreams(view, partition_calls, view), node.time)
        router = ClusterRouter(view, partition_calls, streams.operations())
        polls = self.shape.poll_seconds
        number = list(self.world.nodes).index(node.name) - self.shape.nodes
        node.loop.create_task(_poll(view, polls[number % len(polls)]))
        gateway = self.gateways[node.name] = Gateway(node.name, view, router, node.time)
        self.on_gateway(gateway)
        return gateway

    def _boot_supervisor(self, node: Node) -> Supervisor:
        node.time = AgreedClock(node.clock)
        links = Links(self._hello(node, "supervisor", "gateway"), node.time, self._chance().random)
        view = ClusterView(links, node.time, "")
        node.time.follow(view, view.problems)
        catalog = Catalog(node.disk)
        for table in self.tables:
            if table.name not in catalog.tables:
                catalog.save(table.changed(status="CREATING"))
        placement = replace(PLACEMENT, merges=self.shape.merges)
        supervisor = Supervisor(Leadership(node.disk), catalog, view, node.time, placement)
        self._introduce(view)
        for lost in self.gone:
            self._give_up(supervisor, lost)
        self.supervisor = supervisor
        node.loop.create_task(supervisor.run())
        node.loop.create_task(self._activate(catalog, supervisor))
        self.on_supervisor(node, catalog, view, supervisor)
        return supervisor

    def _give_up(self, supervisor: Supervisor, lost: str) -> None:
        """A person does it, and again if the control store refuses."""
        try:
            supervisor.membership.give_up(lost)
        except StorageFailed:
            asyncio.get_running_loop().call_later(0.5, self._give_up, supervisor, lost)

    async def _activate(self, catalog: Catalog, supervisor: Supervisor) -> None:
        """What `tables/states.py` does with a table that is ready."""
        for table in self.tables:
            if catalog.tables[table.name].status != "CREATING":
                continue
            wanted = set(identifiers_of(table))
            while not wanted <= supervisor.ready:  # noqa: ASYNC110  # It tells nobody.
                await asyncio.sleep(0.1)
            while not self._saved(catalog, table):  # noqa: ASYNC110  # Until there is room.
                await asyncio.sleep(0.5)

    @staticmethod
    def _saved(catalog: Catalog, table: Table) -> bool:
        try:
            catalog.save(table)
        except StorageFailed:
            return False
        return True

    # The beginning without a supervisor.

    def first_partitions(self) -> list[tuple[PartitionDescriptor, Table]]:
        """Those of the tables and global indexes, on the first three nodes.

        Where tables have several, the nodes lead them in turn.
        """
        nodes = tuple(self.identities.values())[:3]
        found: list[tuple[PartitionDescriptor, Table]] = []
        for table in self.tables:
            for identifier in identifiers_of(table):
                parts = self.shape.parts if identifier == table.identifier else 1
                for part in range(parts):
                    held = HashRange(HASH_SPACE * part // parts, HASH_SPACE * (part + 1) // parts)
                    made = new_partition(len(found) + 1, table.name, identifier, held, nodes)
                    found.append((made, table))
                    nodes = (*nodes[1:], nodes[0]) if parts > 1 else nodes
        return found


def _check_messages(host: Any) -> None:
    send = host.send

    def checked(hosted: Any, message: Any) -> None:
        check_durable(message, hosted.log)
        send(hosted, message)

    host.send = checked


async def _poll(view: ClusterView, seconds: float) -> None:
    """`ClusterView.run` in another rhythm."""
    while True:
        await view.poll()
        await asyncio.sleep(seconds)


class _Tracebacks(logging.Handler):
    """Ends the run where the product logs a bug that it survived."""

    def __init__(self, world: Simulator) -> None:
        super().__init__(logging.WARNING)
        self._world = world

    def emit(self, record: logging.LogRecord) -> None:
        running = asyncio._get_running_loop()
        actor = getattr(getattr(running, "node", None), "name", "world")
        self._world.record(actor, record.levelname, record.getMessage())
        if record.exc_info is not None and record.exc_info[1] is not None:
            error = record.exc_info[1]
            if not isinstance(error, StorageFailed):
                self._world.fail(actor, record.getMessage(), error)
