"""Regions of simulated machines. Each runs one of the product's commands, from its command line.

Every address here exists only in the simulated network. Those of Regions look like loopback,
because the product demands TLS for any other.
"""

import asyncio
import contextlib
import importlib.util
import shutil
import signal
from collections import Counter
from functools import cached_property, partial

from simulation.cluster_observer import ClusterObserver, ObservedDisk
from simulation.invariants.durability_checker import check_durable
from simulation.machines.disk import DiskSettings
from simulation.product import hardware
from simulation.product.outside import FUNCTIONS, KMS_FAILURE
from simulation.product.real_reads import RealReads
from stator_core.model.formats.raft_message_format import BATCH, decode_batch
from stator_node import machine
from stator_node.cli import commands
from stator_node.engine.transport.seeds import SUPERSEDED
from stator_node.interfaces import StorageFailed
from stator_node.processes import gateway, local, storage, supervisor
from stator_node.roles.role import CannotStart

REGIONS = {"eu-west-1": "127.0.1.1", "us-east-1": "127.0.2.1", "ap-south-1": "127.0.3.1"}
HTTP_PORT, CACHE_PORT = 8000, 8112
# Clients do not find a single process with these flags, so their steps just wait for it.
ALONE = {"regions": None, "port": 8090, "cache-port": None}
RESTART_SECONDS = 0.5
DAY = 86_400
SERVE = {
    "local": local._serve,
    "node": partial(storage._serve, on_damage=lambda _: None),
    "gateway": gateway._serve,
    "supervisor": supervisor._serve,
}


class _Stalling:
    """Loses the Raft messages that arrive for the partitions in `stalled`.

    It replaces no method, because that would have no effect in the compiled build.
    """

    def __init__(self, inbound, stalled):
        self.request_received = inbound.request_received
        self._inbound, self._stalled = inbound, stalled

    def raft_received(self, sender, partition_id, message):
        is_taken_apart = self._stalled and partition_id == BATCH
        for each in decode_batch(message) if is_taken_apart else [(partition_id, message)]:
            if each[0] not in self._stalled:
                self._inbound.raft_received(sender, *each)


class _PoolsObserver:
    """Stands for the observer of the pool that a node's replicas belong to."""

    def __init__(self, process):
        self._process = process

    def __getattr__(self, name):
        region, engine = self._process.region, self._process.engine
        # A birth stores its replica before the node takes the new pool's name.
        if region.successor and engine and not engine.host.links.hello.incarnation.name:
            region = region.successor
        return getattr(region.observer, name)


class Process:
    """A machine, and a keeper that starts its command again whenever that has ended.

    `store`, `staging` and `engine` (a storage node's) belong to its present life. They serve to aim
    faults and to look for leftovers, never to change anything that a client could.
    """

    def __init__(self, region, command, name, zone):
        self.region, self.command, self.name, self.zone = region, command, name, zone
        self._run = run = region.run
        self.host = f"127.1.0.{len(run.world.nodes)}"
        run.world.network.services[self.host] = [name]
        self.directory = run.directory / name
        self.free_bytes = hardware.VOLUME_BYTES
        self.store = self.staging = self.engine = None
        self.health = None
        self.first_start = run.begin_harm("start", [self] * (command in ("gateway", "local")))
        self.on_write = run.moments.look_at
        self.is_lost = self.is_put_back = self.may_end = False
        self._holds = self._starts_alone = 0
        disk = DiskSettings(sync_seconds_mean=run.plan.limits.get("sync_seconds", 0.0005))
        self.node = run.world.add_node(name, self._boot, zone=zone, disk=disk)
        self.node.clock.jump(run.now)  # A new clock shows the time at which the world began.

    def __repr__(self):
        return self.name

    @property
    def replicas(self):
        return list(self.engine.host.partitions.values()) if self.engine else []

    @cached_property
    def _settings(self):
        return self._parsed({})

    def _parsed(self, other_flags):
        flags = (self.region.flags_of(self) | other_flags).items()
        words = [f"--{name}" if it is True else f"--{name}={it}" for name, it in flags if it]
        if self.command in ("local", "supervisor"):
            words += [f"--function={name}=http://functions.invalid/{name}" for name in FUNCTIONS]
            if "metered" not in self.region.run.plan.features:  # That runs older commits too.
                words.append(f"--keep-deleted-seconds={self.region.kept_seconds}")
            words.append("--kinesis-endpoint=https://kinesis.invalid")
            words.append(f"--kinesis-credentials={self.region.outside.key_file.parent}")
        return commands.parse([self.command, *words])

    @cached_property
    def real_reads(self):
        reads = RealReads(self._run.directory / "rocksdb" / self.name, self._run.plan.seed)
        return self._run.resources.enter_context(contextlib.closing(reads))

    def _stand_ins(self):
        return hardware.stand_ins(self, self._run.plan)

    def _boot(self, node):
        machine.STAND_INS.set(self._stand_ins())
        self.may_end = node.disk.fail_with is not None
        node.loop.create_task(self._serve(node.loop))
        if node.lives > 1:
            self._run.restarted(self)
        return self

    async def _serve(self, life):
        failure = None
        try:
            settings = self._parsed(ALONE) if self._starts_alone else self._settings
            await SERVE[self.command](settings)
        except (CannotStart, StorageFailed) as error:
            failure = error
            self.may_end |= KMS_FAILURE in str(error)
            self.may_end |= str(error) == SUPERSEDED and self.region.predecessor is not None
        except Exception as error:  # noqa: BLE001  # No process may end with a traceback.
            failure, self.may_end = error, False
        if not life.dead:
            if not self.may_end:
                self._run.world.fail(self.name, "a process has ended by itself", failure)
            self.crash()

    def open_disk(self):
        if self.command == "node" and self.region.observer:
            return ObservedDisk(self.node.disk, _PoolsObserver(self))
        return self.node.disk

    def watch(self, engine):
        """Note a storage node's engine, and have Raft's invariants checked on it."""
        self.engine, host = engine, engine.host
        engine.server.inbound = _Stalling(engine.server.inbound, self.region.stalled)
        if "metered" not in self._run.plan.features:  # That runs older commits too.
            incarnation = host.links.hello.incarnation
            incarnation.when_known(lambda: self.region.note_joined(self, incarnation.name))
        if self.region.observer:
            observer, send, on_changed = _PoolsObserver(self), host.send, host.on_changed
            host.send = lambda it, message: (check_durable(message, it.log), send(it, message))[1]
            host.on_changed = lambda it: (observer.changed(it), on_changed(it))
        return engine

    def crash(self, *, power=False):
        self.store = self.staging = self.engine = None
        self.node.cut_power() if power else self.node.kill()
        self._run.world.after(RESTART_SECONDS, self._start)

    def _start(self):
        if not (self._holds or self.is_lost):
            self.node.start()

    @contextlib.contextmanager
    def down(self, *, power=False):
        self._holds += 1
        self.crash(power=power)
        try:
            yield
        finally:
            self._holds -= 1
            self._start()

    @contextlib.contextmanager
    def without_regions(self):
        """Restart it with the flags of `ALONE`, and afterwards with its own again."""
        self._starts_alone += 1
        self.crash()
        try:
            yield
        finally:
            self._starts_alone -= 1
            self.crash()

    def terminate(self):
        if handler := self.node.loop.signal_handlers.get(signal.SIGTERM):
            self.may_end = True
            self.node.loop.call_soon(handler)

    def lose(self):
        """The machine never returns, and its name leaves DNS."""
        self.is_lost = True
        self.crash(power=True)
        self.region.publish()

    def put_back(self, snapshot):
        self.is_put_back = True
        self.crash(power=True)
        self.node.disk.put_back(snapshot)

    def lose_disk(self):
        self.crash()
        self.node.disk.erase()
        self.region.lost_identities += self.command == "node"
        shutil.rmtree(self.directory, ignore_errors=True)


class Region:
    """One pool, or with `size` 1 a single process. A pool that replaces it is another object.

    One that a recovery makes has a `predecessor`, whose cluster id, gateways and supervisors it
    takes over. It begins without nodes, but the predecessor's empty ones may join it.
    """

    def __init__(self, run, name, size, outside, generation=0, predecessor=None):
        self.run, self.name, self.size, self.outside = run, name, size, outside
        self.generation = generation
        self.label = name[:2] + (str(generation + 1) if generation else "")
        self.predecessor, self.successor = predecessor, None
        self.cluster_id = predecessor.cluster_id if predecessor else self.label
        self.incarnation = ""
        self.is_lost = False
        self.kept_seconds = run.plan.limits.get("kept_seconds", DAY)
        self.earlier_owners = set()  # of the pools that had its archive before
        self.restorer = None  # the task that restores it from the archive, until a table serves
        self.has_lost_a_copy = False  # A second loss is more than three copies promise to survive.
        self.lost_identities = 0  # of nodes that have lost their disks, and joined anew
        self.dead = []  # the nodes that `lose_node` has left as silent members
        self.drains = Counter()  # that were ever asked for, by zone
        self.differences = 0  # that were planted for a scrub to find
        self.stalled = []  # the ids of partitions whose Raft messages are lost
        self.observer = None
        self.keyless = []  # the copies whose keys were destroyed
        outside.make_keys_again()
        self._processes = []
        self.observe_anew()
        if predecessor:
            self._take_over()
        else:
            self._start_processes()

    def observe_anew(self):
        """Check Raft's invariants on the nodes that start from now on, as those of a new pool."""
        features = self.run.plan.features
        if "invariants" in features and "encryption" not in features:
            self.observer = ClusterObserver()
            self.observer.has_regions = True  # Restored items keep their timestamps too.

    def _take_over(self):
        self.predecessor.successor = self
        self._processes = self.predecessor.processes("gateway", "supervisor")
        for each in self._processes:
            each.region = self

    def note_joined(self, node, incarnation):
        """A node belongs to the pool whose incarnation it has, whichever it was started for."""
        if not self.successor:
            self.incarnation = incarnation
        elif incarnation != self.incarnation:
            self._processes.remove(node)
            self.successor._processes.append(node)
            node.region = self.successor

    def _start_processes(self):
        size, features = self.size, self.run.plan.features
        pool = ["node"] * size + ["gateway", "supervisor"]
        pool += [each for each in ("gateway", "supervisor") if f"second {each}" in features]
        for command in pool if size > 1 else ["local"]:
            self.add(command)
        # `make bench-cost` also runs commits whose pools need no birth.
        if size > 1 and importlib.util.find_spec("stator_node.cli.cluster_init"):
            self.run.start(self._give_birth())

    async def _give_birth(self):
        """Run `stator cluster init` until it says that the pool is there."""
        from stator_node.cli.cluster_init import AlreadyBorn, BirthRefused

        while not self.is_lost:
            try:
                return await self.initialize()
            except AlreadyBorn:
                return None
            except BirthRefused:
                await asyncio.sleep(RESTART_SECONDS)
        return None

    async def initialize(self):
        """Run `stator cluster init` once. Raises BirthRefused."""
        from stator_node.cli.cluster_init import initialize

        flags = [f"--{name}={value}" for name, value in self._in_pool.items()]
        return await initialize(commands.parse(["cluster", "init", *flags]))

    @property
    def _in_pool(self):
        return {"cluster-id": self.cluster_id, "seeds": f"{self.cluster_id}-nodes:7000"}

    def __repr__(self):
        return self.label

    def count_ever(self, command):
        """Count its processes, also the lost ones."""
        return sum(each.command == command for each in self._processes)

    def add(self, command, zone=None):
        if self.is_lost:
            return
        number = self.count_ever(command)
        name = f"{self.label}-{command}{number + 1}"
        self._processes.append(Process(self, command, name, zone or f"z{number % 3 + 1}"))
        self.publish()

    def processes(self, *kinds):
        """Return those that are not lost, of these commands or of all."""
        return [it for it in self._processes if not it.is_lost and it.command in (kinds or SERVE)]

    def has(self, process):
        return process in self._processes

    @property
    def sources(self):
        """The predecessor's nodes, which run until the result of the recovery is accepted."""
        return self.predecessor.processes("node") if self.predecessor else []

    @property
    def gateways(self):
        return self.processes("gateway", "local")

    async def kept_tables(self):
        """Return the summaries of the deleted tables that can be undeleted, by TableId."""
        answer = await self.run.client.call(self, "StatorListDeletedTables")
        return {each["TableId"]: each for each in answer["DeletedTables"]}

    def publish(self):
        if self.successor:
            self.successor.publish()
            return
        behind_names = {
            REGIONS[self.name]: self.gateways,
            f"{self.cluster_id}-nodes": self.sources + self.processes("node"),
            f"{self.cluster_id}-supervisors": self.processes("supervisor"),
        }
        for name, processes in behind_names.items():
            self.run.world.network.services[name] = [each.name for each in processes]

    def flags_of(self, process):
        features, keys = self.run.plan.features, self.outside.key_file
        names = list(REGIONS)[: len(self.run.plan.regions)]
        has_others = len(names) > 1
        key_flag = "kms-socket" if "kms" in features else "encryption-key"
        everywhere = {"host": process.host, "enforce-capacity": "capacity" in features}
        everywhere["slow-request-seconds"] = "0"  # That log measures real time.
        is_odd = int(process.host.rpartition(".")[2]) % 2 == 1
        is_plain = "plain links" in features or ("some plain links" in features and is_odd)
        everywhere["link-compression"] = is_plain and process.command != "supervisor" and "off"
        in_pool = self._in_pool | {"own-region": has_others and self.name}
        stores = {"folder": process.directory, key_flag: "encryption" in features and keys}
        stores |= {"archive": f"file://{keys.parent}/archive", "archive-keys": keys}
        holds_items = {"ttl-round-seconds": 1, "memory": "512Mi", "disk-reserve": "1Gi"}
        regions = ",".join(f"{name}={REGIONS[name]}:8002" for name in names)
        placed = {"region": self.name, "regions": has_others and regions}
        serves = {
            "access-keys": self.run.directory / "access-keys",
            "cache-port": "cache" in features and CACHE_PORT,
            "deduplicate-retries": "deduplication" in features,
            "audit": "audit" in features and "-",
            "audit-data": "audit" in features and "writes,refusals",
        }
        zone, supervisors = {"zone": process.zone}, f"{self.cluster_id}-supervisors:7001"
        controls = {"archive-interval": self.run.plan.limits.get("archive_interval")}
        by_command = {
            "local": stores | holds_items | placed | serves | controls,
            "node": in_pool | stores | holds_items | zone | {"port": 7000},
            "gateway": in_pool | placed | serves | zone | {"supervisor": supervisors},
            "supervisor": in_pool | stores | placed | controls | {"port": 7001},
        }
        return everywhere | by_command[process.command]
