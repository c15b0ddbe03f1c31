"""A large pool in the simulated world, and what it costs. `measure.py` runs it.

Two supervisors, the gateways and the pods play their whole roles, without HTTP servers, RocksDB or
TLS. In a timed world each turn of a process takes as long as it took this machine, so no two runs
are alike.
"""

from __future__ import annotations

import asyncio
import itertools
import time
from collections import Counter
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from simulation.cluster_world import CLUSTER_ID, PORT, Gateway
from simulation.control.control_world import ACCOUNT
from simulation.machines.clocks import NANOSECONDS
from simulation.machines.virtual_loop import NodeLoop
from simulation.machines.world import Simulator
from simulation.promise import PromiseBroken
from simulation.workloads import HASH, RANGE, execute_until_done, make_table
from stator_core.engine.partitions.changes import begun, first_configuration
from stator_core.engine.partitions.descriptor import new_partition
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.placement.tables import even_ranges
from stator_core.engine.placement.types import Configuration
from stator_core.engine.system_partition.records import first_state
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.routing.catalog_reader import CatalogReader
from stator_node.engine.routing.own_reads import OwnReads
from stator_node.engine.routing.remote_tables import RemoteTables
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.storage.log_store import ReplicaRecord, first_records
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.storage_node import node as storage_node
from stator_node.engine.storage_node.requests.birth_requests import incarnation_operation
from stator_node.engine.supervisor.election import Election, Surroundings
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.system_partition.client import SystemClient
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.seeds import Seeds
from stator_node.engine.usage.deltas import Sources
from stator_node.processes.control import cluster_control
from stator_node.processes.features import Features
from stator_node.processes.storage import storage_role
from stator_node.roles.gateway import ControlLink, GatewayRole
from stator_node.roles.settings import GatewaySettings, SupervisorSettings
from support.small_cluster import INCARNATION
from support.storage.catalogs import catalog_of
from support.virtual_hosts import ExecutorSyncs

ZONES = ("z1", "z2", "z3")
SUPERVISORS = ("s1", "s2")
PATIENCE_SECONDS = 120.0
COMMON = {"host": "", "port": PORT, "cluster_id": CLUSTER_ID, "seeds": (), "tls": None}
COMMON |= {"account": ACCOUNT, "region": "us-east-1", "health_port": None}

Placement = list[tuple[str, ...]]  # the pods of each partition, with its leader first


@dataclass(frozen=True)
class Size:
    pods: int
    gateways: int
    tables: int
    partitions_each: int = 8


@dataclass(frozen=True)
class Rest:
    """`cores`: the most that one process of each role took. `messages`: of all, a second."""

    cores: dict[str, float]
    all_cores: float
    messages: float


def loop_of_turn(args: tuple) -> NodeLoop | None:
    """Return the loop whose turn an event with these arguments runs, if it runs one."""
    is_turn = args and getattr(args[0], "__func__", None) is NodeLoop._turn
    return args[0].__self__ if is_turn else None


class MeasuredWorld(Simulator):
    """Counts each node's processor time and messages. With `is_timed` that time passes too."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.is_timed = False
        self.seconds: Counter[str] = Counter()
        self.messages = 0
        self._busy_until: Counter[str] = Counter()
        send = self.network.streams.send

        def counted(end, piece) -> None:
            self.messages += 1
            send(end, piece)

        self.network.streams.send = counted

    def record(self, *_) -> None:
        """No trace is kept: it would count as the nodes' time."""

    record_callback = record

    def in_thread(self, loop: NodeLoop, _executor, work, *arguments) -> asyncio.Future:
        """`run_in_executor` for long work, which shares the interpreter with its loop."""
        began, future = time.thread_time(), loop.create_future()
        result = work(*arguments)
        taken = time.thread_time() - began
        self._busy_until[loop.node.name] -= round(taken * NANOSECONDS * self.is_timed)
        loop.call_later(2 * taken * self.is_timed, future.set_result, result)
        return future

    def _do(self, action, args) -> None:
        if (loop := loop_of_turn(args)) is None:
            super()._do(action, args)
            return
        name = loop.node.name
        if self.now < self._busy_until[name]:
            self.at(self._busy_until[name], action, *args)
            return
        self._busy_until[name], began = self.now, time.thread_time()
        super()._do(action, args)
        taken = time.thread_time() - began
        self.seconds[name] += taken
        self._busy_until[name] += round(taken * NANOSECONDS * self.is_timed)


class LargePool:
    """Pods n1, n2, … with empty tables, gateways g1, g2, …, and two supervisors."""

    def __init__(self, size: Size) -> None:
        self.size, self.world = size, MeasuredWorld(1)
        self.gateways: dict[str, Gateway] = {}  # those that serve
        self.supervisors = {}  # those that have led
        self._pool_key = PoolKey()
        self._settings = Settings(quiesce_after=1)
        self._first_leaders: dict[str, list[int]] = {}
        self.pods = [
            self.world.add_node(f"n{number + 1}", self._boot_pod, zone=ZONES[number % 3])
            for number in range(size.pods)
        ]
        self.tables = [
            make_table(f"table{number}", number, attribute_definitions=(HASH, RANGE))
            for number in range(1, size.tables + 1)
        ]
        self._store_partitions(self._even_placement())

    def start(self) -> None:
        """Until all serve and rest. The first elections are not followed by seconds awake."""
        for name in SUPERVISORS:
            self.world.add_node(name, self._booting(self._supervise), start=False)
        self._until(self.is_led, "the first leaders")
        self.world.run(0.5)
        object.__setattr__(self._settings, "quiesce_after", Settings().quiesce_after)
        self.world.nodes["s1"].start()
        self._until(lambda: self.supervisors, "a supervisor")
        self.world.nodes["s2"].start()
        for number in range(self.size.gateways):
            self._start_gateway(number)
        self._until(lambda: len(self.gateways) == self.size.gateways, "the gateways")
        self.world.run(1.0)

    # What is measured.

    def rest(self, seconds: float) -> Rest:
        world = self.world
        before, messages = world.seconds.copy(), world.messages
        world.run(seconds)
        cores: dict[str, float] = {}
        for name, taken in (world.seconds - before).items():
            cores[name[0]] = max(cores.get(name[0], 0.0), taken / seconds)
        all_cores = (world.seconds - before).total() / seconds
        return Rest(cores, all_cores, (world.messages - messages) / seconds)

    def add_gateway(self) -> float:
        """Returns the seconds until it is ready, and has read an item."""
        name = self._start_gateway(len(self.gateways))
        return self._until(lambda: name in self.gateways, "a new gateway", every=0.05)

    def lose_zone(self) -> tuple[float, float]:
        """Without a word. Returns the seconds until all is led, and until a gateway knows it."""
        for node in self.world.nodes.values():
            if node.zone == ZONES[-1]:
                node.cut_power()
        led = self._until(self.is_led, "new leaders")
        hints, nodes = self.gateways["g1"].view.hints.by_partition, self.world.nodes
        known = lambda: all(nodes[each.node_id].running for each in hints.values())
        return led, led + self._until(known, "the gateway's news")

    def is_led(self) -> bool:
        """Whether every partition of a table has a leader that takes writes."""
        led = {
            partition_id
            for pod in self.pods
            if pod.running and pod.product
            for partition_id, hosted in pod.product.host.partitions.items()
            if partition_id and hosted.may_write
        }
        return len(led) == self.size.tables * self.size.partitions_each

    def _until(self, holds, what: str, every: float = 0.25) -> float:
        for steps in range(int(PATIENCE_SECONDS / every)):
            if holds():
                return steps * every
            self.world.run(every)
        raise PromiseBroken(f"{what}: not within {PATIENCE_SECONDS:g} s")

    # The processes.

    def _even_placement(self) -> Placement:
        """Evenly over each zone's pods, but not always with the same peers."""
        chance = self.world.random
        zones = [[pod.name for pod in self.pods if pod.zone == zone] for zone in ZONES]
        turns = [
            itertools.chain.from_iterable(chance.sample(of, len(of)) for of in itertools.repeat(it))
            for it in zones
        ]
        led, placement = Counter[str](), []
        for _ in range(self.size.tables * self.size.partitions_each):
            names = sorted((next(each) for each in turns), key=lambda name: led[name])
            led[names[0]] += 1
            placement.append(tuple(names))
        return placement

    def _store_partitions(self, placement: Placement) -> None:
        numbered = enumerate(placement, 1)
        self._first_leaders = {pod.name: [] for pod in self.pods}
        for pod in self.pods:
            pod.disk.write([incarnation_operation(INCARNATION)], sync=True)
        system = first_state(tuple(pod.name for pod in self.pods[:3]))
        self._store_replicas(system)
        for table in self.tables:
            for held in even_ranges(self.size.partitions_each):
                number, names = next(numbered)
                descriptor = new_partition(number, table.name, table.identifier, held, names)
                self._store_replicas(begun(PartitionState(descriptor, table), 0))

    def _store_replicas(self, state: PartitionState) -> None:
        descriptor = state.descriptor
        self._first_leaders[descriptor.replicas[0].node_id].append(descriptor.partition_id)
        for member in descriptor.replicas:
            record = ReplicaRecord(member.replica_id, state, first_configuration(descriptor))
            operations = first_records(descriptor.partition_id, record)
            self.world.nodes[member.node_id].disk.write(operations, sync=True)

    def _start_gateway(self, number: int) -> str:
        boot = self._booting(self._serve)
        return self.world.add_node(f"g{number + 1}", boot, zone=ZONES[number % 3]).name

    def _hello(self, node, role: str, name: str = "") -> Hello:
        return Hello(CLUSTER_ID, name or node.name, role, node.zone, instance=node.name.rjust(32))

    def _booting(self, work):
        return lambda node: node.loop.create_task(self._failing(node, work(node)))

    async def _failing(self, node, work) -> None:
        try:
            await work
        except Exception as error:  # noqa: BLE001  # Whatever it is, it is the run's end.
            self.world.fail(node.name, "the process ends", error)

    def _look_for(self, names, links: Links, met) -> Seeds:
        seeds = [(name, PORT) for name in names]
        return Seeds(seeds, links.hello, met, links.is_up, lambda: None)

    def _boot_pod(self, node):
        hello, chance = self._hello(node, "node"), self.world.random
        parts = node.disk, hello, node.clock, self._settings, chance
        product = storage_node.Node(*parts, thread=ExecutorSyncs)
        role = storage_role(Features(), product)

        async def serve() -> None:
            await product.server.start("", PORT)
            await asyncio.sleep(0.01)  # All listen.
            product.members.learn(
                {pod.name: {"host": pod.name, "port": PORT, "zone": pod.zone} for pod in self.pods}
            )
            await asyncio.sleep(0.1)
            product.host.start()
            await role.start()
            await asyncio.sleep(0.01)
            for number in self._first_leaders[node.name]:
                product.host.campaign(product.host.partitions[number])

        node.loop.create_task(self._failing(node, serve()))
        return product

    async def _supervise(self, node) -> None:
        """As `processes/supervisor.py`. The first one records the tables that the pods hold."""
        node.loop.run_in_executor = partial(self.world.in_thread, node.loop)
        clock, chance = node.clock, self.world.random
        links = SupervisorLinks(self._hello(node, "gateway"), clock, chance.random)
        view = ClusterView(links, clock, "")
        pods = self._look_for(self._first_leaders, links, view.met)
        node.loop.create_task(pods.run())
        around = Surroundings()
        calls = PartitionCalls(view, clock, chance.random)
        leadership = await Election(node.disk, calls, self._pool_key, around).lead()
        if not Catalog.is_begun(leadership.store):
            record = SupervisorRecord(self.size.tables * self.size.partitions_each + 1)
            operations = catalog_of(self.tables, (), self.size.tables + 1)
            leadership.store.write([*operations, record.operation()], sync=True)
        settings = SupervisorSettings(Path(), table_delay_seconds=0.0, **COMMON)
        # The pods' partitions stay as they are, though they are empty.
        parts = settings, Features(settings), leadership, view, Configuration(merges=False), clock
        control = cluster_control(*parts)
        control.role.at_start(partial(control.server.start, "", PORT))
        await control.role.start()
        self.supervisors[node.name] = control.data.supervisor
        await leadership.ended.wait()
        raise PromiseBroken("it has lost its lease")

    async def _serve(self, node) -> None:
        """As `processes/gateway.py`."""
        clock, chance = node.clock, self.world.random
        unused = dict.fromkeys(("access_keys", "https"), None) | {"deduplicate_retries": False}
        settings = GatewaySettings(grpc_port=0, zone=node.zone, supervisor=(), **unused, **COMMON)
        features, links = (
            Features(settings),
            Links(self._hello(node, "gateway"), clock, chance.random),
        )
        view = ClusterView(links, clock, node.zone)
        calls = PartitionCalls(view, clock, chance.random)
        reader = CatalogReader(SystemClient(calls))
        own_reads = OwnReads(view, reader.confirm, view.statistics, clock, ACCOUNT)
        remote = RemoteTables(links, view.poll, own_reads.answer, lambda: view.epoch)
        control = ControlLink(remote.operation, remote)
        operations = remote.operations(features.names())
        role = GatewayRole(settings, view, control, operations, Sources(), clock)
        pods = self._look_for(self._first_leaders, links, view.met)
        for each in (pods, self._look_for(SUPERVISORS, links, remote.joined), view, reader):
            node.loop.create_task(each.run())
        for feature in features.all:
            feature.cluster_gateway(role, calls)
        role.assemble(router := ClusterRouter(view, calls, role.operations))
        await role.start()
        await pods.look()
        await view.first_reports(lambda: True)
        for ready in role.ready:
            await ready()
        gateway, key = Gateway(node.name, view, router, clock), {"pk": {"S": "a"}, "sk": {"S": "b"}}
        read = {"TableName": self.tables[-1].name, "Key": key, "ConsistentRead": True}
        await execute_until_done(gateway, "GetItem", read)
        self.gateways[node.name] = gateway
