"""One seed of the control store: supervisors race at the first start, then die and freeze.

Clients create, read and delete users, tag a table, and create and delete tables. The history of the
first two is judged like that of items. In the end every acknowledged table is there, every deleted
one is gone, and the leader's copy equals all replicas. By the seed modulo 4:

    0  faults of every kind, from the first moment on
    1  the leading supervisor is killed, frozen or cut off, again and again
    2  leases end at once, so supervisors take turns while both are well
    3  zones are lost with their disks, one after the other

Every second round of four seeds then meets one of the gray failures of `control_faults.py`.
"""

from __future__ import annotations

import asyncio
import io
import itertools
import json
import random
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache

import pytest

from simulation.cluster_run import ending
from simulation.cluster_world import CONSOLE, Shape
from simulation.control import control_faults
from simulation.control.control_world import ACCOUNT, CALLER, ControlGateway, ControlWorld, Leading
from simulation.histories import history, linearizability
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition import head
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.errors import DynamoDBError, ResourceNotFoundException, ServiceUnavailable
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.partition_call import refused_error
from stator_node.engine.transport.frame_format import Status
from stator_node.interfaces import StorageFailed
from support.api.control_plane import table_body

PLOTS = ("anything", "leader", "turns", "zones")
STORM_SECONDS = 12.0
TAGGED = "tagged"
ARN = f"arn:aws:dynamodb:us-east-1:{ACCOUNT}:table/{TAGGED}"
STALE = b"stale"
USERS = ("one", "two")

_read_head = lru_cache(maxsize=8)(head.read)  # It is read at every step, and changes seldom.


@dataclass(frozen=True)
class Report:
    epochs: int
    outcomes: dict[str, int]


class Clients:
    """Two at each gateway, in each of its lives."""

    def __init__(self, pool: ControlWorld) -> None:
        self._world = pool.world
        self._lines = io.StringIO()
        self._history = history.HistoryWriter(self._lines, pool.world.stamp)
        self._numbers = itertools.count()
        self.outcomes: Counter[str] = Counter()
        self.tables: dict[str, bool | None] = {}  # whether it must be there; None: either
        self.has_ended = False
        pool.on_client = self._arrive

    def _arrive(self, gateway: ControlGateway) -> None:
        loop = self._world.nodes[gateway.name].loop
        for _ in range(2):
            loop.create_task(self._work(gateway, f"client {next(self._numbers)}"))

    async def _work(self, gateway: ControlGateway, process: str) -> None:
        chance = random.Random(self._world.random.getrandbits(64))
        kinds = (self._create_user, self._delete_user, self.get_user, self._user_at_gateway)
        kinds += (self._tag, self.get_tag)
        while not self.has_ended:
            await asyncio.sleep(chance.expovariate(8.0))
            if chance.random() < 0.15:
                await self._change_tables(gateway, chance)
            else:
                await self.record(process, chance.choice(kinds), gateway, chance.choice(USERS))

    async def record(self, process: str, kind, gateway: ControlGateway, user: str) -> str:
        name, key, argument, work = kind(gateway, user, f"v{next(self._numbers)}")
        self._history.invoke(process, name, key, argument)
        try:
            outcome, result = "ok", await work()
        except ServiceUnavailable, ResourceNotFoundException:
            outcome, result = "not_done", None
        except DynamoDBError as error:
            if error.name() != "InternalServerError":
                raise
            outcome, result = "unknown", None
        self._history.returned(process, outcome, result)
        self.outcomes[outcome] += 1
        return outcome

    def _create_user(self, gateway, user, value):
        async def work():
            asked = gateway.ask("iam:CreateUser", UserName=user, Path=f"/{value}/")
            return await _unless("EntityAlreadyExists", asked) is not None

        return "put_if_absent", user, value, work

    def _delete_user(self, gateway, user, _):
        async def work():
            await _unless("NoSuchEntity", gateway.ask("iam:DeleteUser", UserName=user))

        return "delete", user, None, work

    def get_user(self, gateway, user, _):
        async def work():
            found = await _unless("NoSuchEntity", gateway.ask("iam:GetUser", UserName=user))
            return found and {"value": found["User"]["Path"].strip("/")}

        return "read", user, None, work

    def _user_at_gateway(self, gateway, user, _):
        """What the gateway authorizes by."""

        async def work():
            if not await gateway.sync.fetch():
                raise ServiceUnavailable("the account is not confirmed")
            found = gateway.directory.newest.users.get(user)
            return found and {"value": found.path.strip("/")}

        return "read", user, None, work

    def _tag(self, gateway, _, value):
        async def work():
            await gateway.ask("TagResource", ResourceArn=ARN, Tags=[{"Key": "k", "Value": value}])

        return "write", TAGGED, value, work

    def get_tag(self, gateway, *_):
        """Of the supervisor: without one the gateway answers by reports, which may be old."""

        async def work():
            body = {"ResourceArn": ARN}
            answer = await gateway.remote._asked("ListTagsOfResource", body, CALLER)
            if answer.status is not Status.RESULT:
                is_refused = answer.status is Status.REFUSED
                raise refused_error(answer.body) if is_refused else ServiceUnavailable("away")
            tags = json.loads(answer.body)["Tags"]
            return {"value": tags[0]["Value"]} if tags else None

        return "read", TAGGED, None, work

    async def _change_tables(self, gateway: ControlGateway, chance: random.Random) -> None:
        """The newest table goes first, so that its identifier is the one that could return."""
        there = [name for name, is_there in self.tables.items() if is_there and name != TAGGED]
        if there and chance.random() < 0.6:
            name, operation, body = there[-1], "DeleteTable", {"TableName": there[-1]}
        else:
            name = f"table{next(self._numbers)}" if self.tables.get(TAGGED) else TAGGED
            operation, body = "CreateTable", table_body(TableName=name)
        before, self.tables[name] = self.tables.get(name, False), None
        try:
            await gateway.ask(operation, **body)
            self.tables[name] = operation == "CreateTable"
            self.outcomes[operation] += 1
        except DynamoDBError as error:
            if name == TAGGED:
                self.tables[name] = error.name() == "ResourceInUseException" or self.tables[name]
            elif error.name() != "InternalServerError":
                self.tables[name] = before  # It is promised that nothing was done.

    def judge(self) -> None:
        events = [json.loads(line) for line in self._lines.getvalue().splitlines()]
        verdict = linearizability.check(history.operations_of(events))
        if verdict.answer != "linearizable":
            raise PromiseBroken(f"control operations are not linearizable: {verdict.explanation}")


async def _unless(name: str, asked):
    """The answer; None for the error of this name."""
    try:
        return await asked
    except DynamoDBError as error:
        if not error.name().startswith(name):
            raise
        return None


class Run:
    def __init__(self, seed: int, nodes: int | None = None) -> None:
        self.plot, chance = PLOTS[seed % len(PLOTS)], random.Random(f"control {seed}")
        timeout = chance.choice((300, 1_000))
        settings = Settings(
            election_timeout=timeout,
            heartbeat_interval=timeout // 10,
            clock_drift_max=timeout // 10,
            log_entries_kept=chance.choice((5, 200)),
            compact_every=chance.choice((5, 100)),
            snapshot_files_from_bytes=random.Random(f"files {seed}").choice((0, 1 << 20)),
        )
        shape = Shape(nodes=3 if self.plot == "zones" else chance.choice((3, 6)), settings=settings)
        shape = replace(shape, nodes=nodes or shape.nodes)
        self.pool = ControlWorld(seed, shape, supervisors=chance.choice((2, 2, 3)))
        self.world = self.pool.world
        has_gray = seed // len(PLOTS) % 2 and self.plot != "turns"
        self.gray = random.Random(f"gray {seed}") if has_gray else None
        self.clients = Clients(self.pool)
        kinds = EVERYTHING if self.plot == "anything" else {"kill": 1, "bad links": 2, "clog": 2}
        self.faults = Faults(
            self.world,
            kinds,
            rhythm=Rhythm(0.5, 2.0) if self.plot == "anything" else Rhythm(2.0, 0.5),
            down_max=chance.choice((1, 2, 3)),
            spared={CONSOLE},
            peers=tuple(self.pool.identities),
        )

    def __call__(self) -> Report:
        self._race()
        self.faults.begin()
        if self.plot == "leader":
            self._hunt_leaders()
        elif self.plot == "zones":
            self._lose_zones()
        else:
            with pytest.MonkeyPatch.context() as patch:
                if self.plot == "turns":
                    patch.setattr(head, "LEASE_SECONDS", 0.08)
                self.pool.run(STORM_SECONDS)
        self.faults.end()
        self.pool.calm_down(90.0)
        if self.gray is not None:
            control_faults.strike(self.pool, self.gray, self.faults)
        self.clients.has_ended = True
        self.pool.run(9.0 if self.plot == "turns" else 1.0)
        self.pool.calm_down()
        self.pool.do("c1", self._read_everything)
        self.pool.calm_down()  # A DeleteTable that had waited may have been answered just now.
        self.clients.judge()
        if self.pool.leader.leadership.store.get_from("meta", STALE) is not None:
            raise PromiseBroken("a replaced supervisor has written")
        tables = self.pool.leader.catalog.tables
        for name, is_there in self.clients.tables.items():
            if is_there is not None and is_there != (name in tables):
                raise PromiseBroken(f"table {name} is {'lost' if is_there else 'there'}")
        return Report(len(self.pool.led), dict(self.clients.outcomes))

    def _race(self) -> None:
        """Supervisors begin together, hear the nodes in other orders, and die at any step."""
        chance, world = self.world.random, self.world
        for name, node in itertools.product(self.pool.supervisors, self.pool.identities):
            if chance.random() < 0.5:
                world.network.clog(name, node, chance.uniform(0, 0.1))
        steps = itertools.count()
        fatal = {chance.randrange(150) for _ in range(chance.choice((0, 1, 3)))}

        def step(node, _what):
            if next(steps) in fatal:
                world.at(world.now, chance.choice((_restart, _doze)), node)
            self._let_the_replaced_write()

        self.pool.on_step = step

    def _let_the_replaced_write(self) -> None:
        """As a job would that has not heard of the next epoch yet."""
        if (old := self.pool.leader) is None:
            return
        stored = (
            node.product.host.store.get(head.HEAD_KEY) for node, _ in self.pool.system_replicas()
        )
        if any(_read_head(each).epoch > old.leadership.epoch for each in stored):
            old.node.loop.call_soon(write_if_let, old)

    def _hunt_leaders(self) -> None:
        for _ in range(3):
            self.pool.run(30.0, until=lambda: self.pool.leader is not None)
            self.pool.run(self.world.random.uniform(1.0, 2.5))
            if (leader := self.pool.leader) is None:
                continue
            node, network = leader.node, self.world.network
            fault = self.world.random.choice(("kill", "freeze", "cut", "cut with its zone"))
            self.world.record("faults", fault, node.name)
            if fault == "cut":  # Gateways still reach it.
                for name in self.pool.identities:
                    network.cut(node.name, name)
            elif fault == "cut with its zone":
                zone = [name for name, of in self.world.nodes.items() if of.zone == node.zone]
                network.partition(zone, [name for name in self.world.nodes if name not in zone])
            else:
                getattr(node, fault)()
            self.pool.run(self.world.random.uniform(3.0, 8.0))
            network.heal()
            node.thaw()
            node.start()

    def _lose_zones(self) -> None:
        for zone in self.world.random.sample(("z1", "z2", "z3"), 3):
            self.pool.run(3.0)
            self.faults.end()
            self._until_whole()
            self.pool.lose_zone(zone)
            self.faults.begin()

    def _until_whole(self) -> None:
        def is_whole() -> bool:
            held = Counter(of.partition_id for _, of in self.pool.hosted() if _votes(of))
            wanted = 5 if self.pool.shape.nodes >= 9 else 3
            return held.pop(SYSTEM_PARTITION, 0) == wanted and set(held.values()) <= {3}

        for _ in range(240):
            self.pool.run(0.25)
            if is_whole():
                return
        raise PromiseBroken("a lost zone was not repaired")

    async def _read_everything(self, gateway: ControlGateway) -> None:
        clients = self.clients
        for user in USERS:
            while await clients.record("the end", clients.get_user, gateway, user) != "ok":
                pass  # Each try has waited for a supervisor.
        await clients.record("the end", clients.get_tag, gateway, "")


def _votes(hosted) -> bool:
    configuration = hosted.configuration
    is_settled = hosted.state is not None and hosted.state.descriptor.joint is None
    return is_settled and not hosted.rebuilding and hosted.replica_id in configuration.voters


def write_if_let(old: Leading) -> None:
    with suppress(StorageFailed):
        old.leadership.store.write([("meta", STALE, b"write")], sync=True)


def _restart(node) -> None:
    node.down_for(0.2, power=True)


def _doze(node) -> None:
    node.freeze()
    node.world.after(5.0, node.thaw)


def run(seed: int, nodes: int | None = None) -> Report:
    """Whatever it raises tells the seed."""
    one = Run(seed, nodes)
    with ending(one.world):
        return one()
