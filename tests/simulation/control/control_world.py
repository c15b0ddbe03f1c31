"""A pool with its control store in the simulated world: nodes, supervisors and gateways.

Supervisors are elected as in `processes/supervisor.py`, and keep tables and the account. Gateways
find the one that leads, and follow the account. As the operator would, a supervisor repeats one
birth for as long as it meets no pool.
"""

from __future__ import annotations

import asyncio
import random
from collections import Counter
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import orjson

from simulation.cluster_world import PLACEMENT, PORT, ClusterWorld, Shape
from simulation.machines.world import Node
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.birth import Birth
from stator_core.engine.system_partition.head import HEAD_KEY
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.model.formats import item_format
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.routing.catalog_reader import CatalogReader
from stator_node.engine.routing.own_reads import OwnReads
from stator_node.engine.routing.remote_tables import RemoteTables
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.supervisor.disk_watch import DiskWatch
from stator_node.engine.supervisor.election import Election, Surroundings
from stator_node.engine.supervisor.fitness import Fitness
from stator_node.engine.supervisor.requests import SupervisorRequests
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.engine.system_partition import giving_birth
from stator_node.engine.system_partition.client import SystemClient
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.system_partition.folder_copy import COPY_OF_KEY
from stator_node.engine.system_partition.leadership import Leadership, NotYet
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.seeds import Seeds
from stator_node.engine.transport.server import FrameServer
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.access.accounts.account_sync import AccountSync
from stator_node.features.access.accounts.replica_account import ReplicaAccount
from stator_node.interfaces import Caller, StorageFailed
from stator_node.pending import Tasks
from stator_node.problems import Problems
from support.small_cluster import INCARNATION

ACCOUNT = "111122223333"
CALLER = Caller("key", ACCOUNT, "us-east-1")


@dataclass
class Leading:
    """The control role of one epoch."""

    node: Node
    leadership: Leadership
    supervisor: Supervisor
    catalog: Catalog
    account: AccountStore


@dataclass
class ControlGateway:
    name: str
    view: ClusterView
    remote: RemoteTables
    directory: AccountCache
    sync: AccountSync

    async def ask(self, operation: str, **body: Any) -> Any:
        """Raises DynamoDBError."""
        return orjson.loads(await self.remote.answer(operation, body, CALLER) or b"{}")


class ControlWorld(ClusterWorld):
    """Supervisors s1, s2, … and gateways c1, c2, …, each in the zone of the node of its number."""

    def __init__(self, seed: int, shape: Shape, supervisors: int = 2, gateways: int = 2) -> None:
        super().__init__(seed, replace(shape, gateways=0), ())
        self.birth = Birth(INCARNATION, tuple(self.identities.values())[:3])
        self.pool_key = PoolKey()
        self.led: list[Leading] = []  # every epoch so far
        self.clients: dict[str, ControlGateway] = {}
        self.on_client: Any = lambda _: None
        self.more_operations: Any = lambda _store, _clock: {}  # of each epoch's control role
        self.on_step: Any = lambda _node, _what: None  # of a supervisor, until it leads
        self.supervisors = [f"s{number}" for number in range(1, supervisors + 1)]
        self.problems: dict[str, Problems] = {}  # of each supervisor's present life
        self._owners: dict[tuple[str, int], Any] = {}
        self.on_storage = self._watch
        for number, name in enumerate(self.supervisors):
            self.world.add_node(name, self._boot_candidate, zone=f"z{number % 3 + 1}")
        for number in range(gateways):
            self.world.add_node(f"c{number + 1}", self._boot_client, zone=f"z{number % 3 + 1}")

    # Looking.

    @property
    def leader(self) -> Leading | None:
        """The latest, if it still runs and believes that it leads."""
        last = max(reversed(self.led), key=lambda each: each.leadership.epoch, default=None)
        if last is None or last.node.product is not last or last.leadership.ended.is_set():
            return None
        return last

    def system_replicas(self):
        return [(node, of) for node, of in self.hosted() if of.partition_id == SYSTEM_PARTITION]

    def system_records(self, node: Node) -> dict[bytes, bytes]:
        """What a node's replica holds, by name."""
        found = node.product.host.store.cursor("items", bytes(4), bytes(3) + b"\x01")
        by_name = {
            records.name_of(key): item_format.payload_of(key, stored)
            for key, stored in found
            if key != HEAD_KEY
        }
        return {
            name: self.pool_key.open(name, each) if name.startswith(b"account/") else each
            for name, each in by_name.items()
        }

    def why_not_calm(self) -> str:
        """Empty once one leads on well-spread equal replicas, which hold what its copy holds."""
        if (leader := self.leader) is None:
            return "no supervisor leads on the system partition"
        if passing := [name for name, of in leader.catalog.tables.items() if of.status != "ACTIVE"]:
            return f"tables are in passing states: {passing}"
        replicas = self.system_replicas()
        spread = sorted(Counter(node.zone for node, _ in replicas).values())
        if spread != ([1, 2, 2] if self.shape.nodes >= 9 else [1, 1, 1]):
            return f"the system partition is on {[node.name for node, _ in replicas]}"
        copy = dict(leader.node.disk.cursor("meta", b"", b"\xff"))
        del copy[COPY_OF_KEY]
        for node, _ in replicas:
            if (held := self.system_records(node)) != copy:
                names = sorted(name for name in held | copy if held.get(name) != copy.get(name))
                return f"the leader's copy and the replica on {node.name} differ in {names}"
        return ""

    def _watch(self, node: Node, product) -> None:
        """No number ever stands for two things, and there is one system partition."""
        create = product.host.lifecycle.create

        def watched(state, done, **options):
            of = state.descriptor
            owners = {("identifier", of.table_identifier): state.table.table_id}
            owners["partition", of.partition_id] = state.table.table_id, of.node_ids
            for number, owner in owners.items():
                if self._owners.setdefault(number, owner) != owner:
                    twice = PromiseBroken(f"{number[0]} {number[1]} is given twice")
                    self.world.fail(node.name, "a partition is created", twice)
            create(state, done, **options)

        product.host.lifecycle.create = watched

    # Supervisors.

    def _boot_candidate(self, node: Node) -> None:
        node.time = AgreedClock(node.clock)
        node.loop.create_task(self._supervise(node))

    async def _probe(self, node: Node) -> None:
        while node.disk.settings.hangs:  # noqa: ASYNC110  # Nothing tells of the fault's end.
            await asyncio.sleep(0.1)
        if node.disk.fail_with is not None:
            raise StorageFailed(node.disk.fail_with)

    async def _supervise(self, node: Node) -> None:
        chance, problems = self._chance(), Problems()
        self.problems[node.name] = problems
        disk = DiskWatch(node.disk, lambda: self._probe(node), problems, node.name)
        node.loop.create_task(disk.run())
        fitness = Fitness(disk, problems, node.clock, f"supervisor {node.name}")
        while True:
            name = f"supervisor-{node.name}-{chance.getrandbits(32):08x}"
            hello = self._hello(node, name, "gateway")
            links = SteppingLinks(hello, node.time, chance.random)
            links.step = lambda what: self.on_step(node, what)
            view = ClusterView(links, node.time, "")
            pods = self._seeds(self.identities, links, view.met)
            looking = asyncio.create_task(pods.run())
            following = node.time.follow(view, view.problems)
            calls = PartitionCalls(view, node.time, chance.random)
            around = Surroundings(prepare=partial(self.prepare, node, calls), fitness=fitness)
            leadership = await Election(node.disk, calls, self.pool_key, around).lead()
            links.step = lambda _: None
            await self._lead(node, leadership, view, chance)
            looking.cancel()
            following.cancel()
            links.close()

    async def prepare(self, _node: Node, calls: PartitionCalls) -> None:
        if not calls.view.links.hello.incarnation.name:
            try:
                await giving_birth.give(calls.view, self.birth)
            except giving_birth.BirthRefused as why:
                raise NotYet(str(why)) from None

    async def _lead(
        self, node: Node, leadership: Leadership, view: ClusterView, chance: random.Random
    ) -> None:
        await node.time.until_known()
        store, clock = leadership.store, node.time
        catalog = Catalog(store)
        supervisor = Supervisor(leadership, catalog, view, clock, PLACEMENT)
        work = ClusterTableWork(catalog, view, supervisor)
        tables = TableLifecycle(catalog, work, clock, delay_seconds=0.0, account=ACCOUNT)
        account = AccountStore(store, work.storage_failed, clock, ACCOUNT, chance.randbytes)
        own = tables.operations() | account.operations() | self.more_operations(store, clock)
        operations = {name: leadership.confirmed(each) for name, each in own.items()}
        hello = replace(view.links.hello, epoch=leadership.epoch)
        parts = hello.cluster_id, view, supervisor, clock, operations, account.tell
        server, tasks = FrameServer(hello, SupervisorRequests(*parts)), Tasks()
        await server.start("", PORT)
        tasks.start(supervisor.run())
        tasks.start(self._give_up_lost(supervisor))
        tables.resume()
        self.led.append(leading := Leading(node, leadership, supervisor, catalog, account))
        node.product = leading
        self.world.record(node.name, "leads", leadership.epoch)
        await leadership.ended.wait()
        tasks.cancel()
        for stop in (tables.stop, server.stop, supervisor.stop, leadership.stop):
            await stop()

    async def _give_up_lost(self, supervisor: Supervisor) -> None:
        """What the operator does."""
        while True:
            try:
                for lost in self.gone:
                    supervisor.membership.give_up(lost)
            except StorageFailed:
                pass
            await asyncio.sleep(0.5)

    def lose_zone(self, zone: str) -> None:
        """All its machines, with their disks. They come back empty."""
        for node in tuple(self.world.nodes.values()):
            if node.zone == zone and node.name in self.identities:
                self.lose_volume(node.name)
            elif node.zone == zone:
                node.lose_disk()
                node.start()

    # Gateways.

    def _boot_client(self, node: Node) -> ControlGateway:
        node.time = AgreedClock(node.clock)
        chance, clock = self._chance(), node.time
        links = Links(self._hello(node, node.name, "gateway"), clock, chance.random)
        view, directory = ClusterView(links, clock, node.zone), AccountCache(clock)
        clock.follow(view, view.problems)
        client = SystemClient(PartitionCalls(view, clock, chance.random))
        reader = CatalogReader(client)
        own_reads = OwnReads(view, reader.confirm, view.statistics, clock, ACCOUNT)
        remote = RemoteTables(links, view.poll, own_reads.answer, lambda: view.epoch)
        replicas = ReplicaAccount(client, self.pool_key, ACCOUNT)
        sync = AccountSync(directory, remote.ask, clock, ACCOUNT, replicas)
        pods = self._seeds(self.identities, links, view.met)
        supervisors = self._seeds(self.supervisors, links, remote.joined)
        for each in (pods, supervisors, view, reader, sync):
            node.loop.create_task(each.run())
        gateway = ControlGateway(node.name, view, remote, directory, sync)
        self.clients[node.name] = gateway
        self.on_client(gateway)
        return gateway

    def _seeds(self, names, links: Links, met) -> Seeds:
        seeds = [(name, PORT) for name in names]
        return Seeds(seeds, links.hello, met, links.is_up, lambda: None)

    def do(self, name: str, work, seconds: float = 30.0) -> Any:
        """Run `work(gateway)` at a gateway to its end."""
        node, tasks = self.world.nodes[name], []

        async def working():
            return await work(self.clients[name])

        node.loop.call_soon(lambda: tasks.append(node.loop.create_task(working())))
        if not self.run(seconds, until=lambda: bool(tasks) and tasks[0].done()):
            raise PromiseBroken(f"{name} has no answer after {seconds} s")
        return tasks[0].result()

    def calm_down(self, seconds: float = 60.0) -> None:
        for _ in range(int(seconds * 4)):
            self.run(0.25)
            if not (why := self.why_not_calm()):
                return
        raise PromiseBroken(f"it did not calm down: {why}")


class SteppingLinks(SupervisorLinks):
    """Tells of each request before it is sent, and of each answer before it is heard."""

    step: Any

    def ask(self, node_id, partition_id, operation, flags, body, timeout_seconds, answered, *more):
        def heard(status, answer):
            self.step((operation, "answered"))
            answered(status, answer)

        self.step((operation, "asked"))
        super().ask(node_id, partition_id, operation, flags, body, timeout_seconds, heard, *more)
