"""The bank of `bank.py` in a simulated cluster: its clients, and what must hold in the end.

Used by `transaction_run.py` and `test_crash_points.py`. A call that may be repeated is, as by an
SDK: after an error, when its gateway has died or is slow, and now and then without need.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace

import orjson

from simulation import cluster_checks, cluster_run
from simulation.cluster_world import CONSOLE, ClusterWorld, Gateway
from simulation.commands import Commands
from simulation.machines.world import Node
from simulation.promise import PromiseBroken
from simulation.transactions import bank
from simulation.transactions.bank import KEYS, READS, Call, Ledger
from simulation.transactions.moments import Moments
from simulation.workloads import CALLER, execute
from stator_core.errors import DynamoDBError
from stator_core.model.formats.change_format import Change
from stator_core.model.formats.transaction_format import DECISION, LOCK
from stator_core.model.keys import keys

SECONDS_MAX = 60.0
LEFT_SECONDS_MAX = 6.0  # a link that was cut may take five to be made again
LOOK_SECONDS = 0.02
PATIENCE_SECONDS = 0.5
# What a client asks for, and its mean pause.
Client = tuple[Mapping[str, float], float]


def holds(node: Node, *kinds: bytes) -> bool:
    """Whether a disk has such a record."""
    return any(key.startswith(kinds) for key, _ in node.disk.content("transactions"))


class BankWorld:
    """`clients` are those of each gateway, in each of its lives."""

    def __init__(self, cluster: ClusterWorld) -> None:
        self.cluster = cluster
        self.world = cluster.world
        self.ledger = Ledger(self.world.stamp)
        self.moments = Moments(cluster)
        self.commands = Commands(cluster, sorted({key.place for key in KEYS}))
        self.commands.weights, self.commands.has_tokens = {"nothing": 1}, True
        self.clients: Mapping[str, Sequence[Client]] = {}
        self.repeats = 0.0  # the share of calls that are repeated without need
        self._again: list[Call] = []
        self._waiting: list[asyncio.AbstractEventLoop] = []
        cluster.on_gateway = self._arrive

    def open(self) -> None:
        """Until the tables are served and have their money."""
        self.commands.begin()
        self.need(self._why_not_served)
        self.complete(bank.opening())

    def _why_not_served(self) -> str:
        views = [gateway.view for gateway in self.cluster.gateways.values()]
        is_known = all(len(view.tables) == len(self.cluster.tables) for view in views)
        return "" if is_known and cluster_run.is_served(self.cluster) else "a table is not served"

    def need(self, why_not, seconds: float = SECONDS_MAX) -> None:
        """Let time pass until there is no reason left."""
        for _ in range(round(seconds / LOOK_SECONDS)):
            if not why_not():
                return
            self.cluster.run(LOOK_SECONDS)
        raise PromiseBroken(f"after {seconds:g} s: {why_not()}")

    # Clients.

    def admit(self, clients: Mapping[str, Sequence[Client]]) -> None:
        self.clients = clients
        for gateway in self.cluster.gateways.values():
            self._start_clients(gateway)

    def _arrive(self, gateway: Gateway) -> None:
        self.moments.tap_links(gateway.name, gateway.view.links)
        self._start_clients(gateway)

    def _start_clients(self, gateway: Gateway) -> None:
        for kinds, pause in self.clients.get(gateway.name, ()):
            self.start(gateway.name, self._client(gateway, kinds, pause))

    def start(self, node: str, work) -> asyncio.Task:
        """Run a coroutine in a process. What it raises ends the run."""
        task = self.world.nodes[node].loop.create_task(work)
        task.add_done_callback(asyncio.Task.result)
        return task

    async def _client(self, gateway: Gateway, kinds: Mapping[str, float], pause: float) -> None:
        chance = self.world.random
        while True:
            await asyncio.sleep(chance.expovariate(1 / pause))
            if not self.clients:
                return
            is_repeat = self._again and chance.random() < 0.5
            call = self._again.pop(0) if is_repeat else self.ledger.draw(kinds, chance)
            if call.is_repeatable and not is_repeat:
                self.world.after(PATIENCE_SECONDS, self._lose_patience, call)
                if chance.random() < self.repeats:
                    self._again.append(call)
            if not await self.ask(gateway, call) and call.is_repeatable:
                self._again.append(call)
            elif call.returned is not None and "get" in kinds and chance.random() < 0.5:
                written = [action.key for action in call.actions]  # Some are still locked.
                await self.ask(gateway, bank.reading(chance.choice(list(READS)), written))

    def _lose_patience(self, call: Call) -> None:
        if call.doubts and self.repeats:
            self._again.append(call)

    async def ask(self, gateway: Gateway, call: Call) -> bool:
        """One try. False: an SDK would try again."""
        loop, caller = asyncio.get_running_loop(), replace(CALLER, invocation=call.invocation)
        body = orjson.loads(orjson.dumps(call.body))  # A gateway may change what it is given.
        self._waiting.append(loop)
        began = self.ledger.begin(call)
        self.world.record(gateway.name, "asks", call.name)
        try:
            heard = None, orjson.loads(await execute(gateway, call.operation, body, caller))
        except DynamoDBError as error:
            heard = error.name(), orjson.loads(orjson.dumps(error.members))
        self._waiting.remove(loop)
        self.world.record(gateway.name, "hears", call.name, heard[0])
        return self.ledger.heard(call, began, *heard)

    def complete(self, call: Call) -> None:
        """Ask at the console until there is an answer."""

        async def insist() -> None:
            while not await self.ask(self.cluster.console, call):  # noqa: ASYNC110  # As an SDK.
                await asyncio.sleep(0.1)

        task = self.start(CONSOLE, insist())
        self.need(lambda: "" if task.done() else f"no answer to {call}")

    # The end.

    def calm_down(self) -> None:
        self.need(self._why_not_calm)
        self.need(self._what_is_left, LEFT_SECONDS_MAX)

    def _why_not_calm(self) -> str:
        if not all(loop.is_closed() for loop in self._waiting):
            return "a client waits"
        return cluster_checks.why_not_calm(self.cluster)

    def _what_is_left(self) -> str:
        left = [node.name for node in self.cluster.machines if holds(node, LOCK, DECISION)]
        return f"a lock or a decision is left on {left}" if left else ""

    def audit(self) -> None:
        """Read all items at once, which nothing may hinder, and check the history."""
        before = self.ledger.outcomes["TransactGetItems"]
        self.complete(bank.reading("get together", KEYS))
        assert self.ledger.outcomes["TransactGetItems"] > before, "the audit is refused"
        self.ledger.check()

    def close(self) -> None:
        """Faults have ended. Locks must go by themselves, before anybody meets them."""
        self.clients = {}
        self.commands.begin_calm()
        self.calm_down()
        self.audit()
        items = cluster_run.read_everything(self.cluster, KEYS)
        self.need(lambda: self._why_not_calm() or self._what_is_left())
        cluster_checks.check_stored(self.cluster, KEYS, items)
        cluster_checks.check_streams(self.cluster)
        changes = [
            change
            for table in self.cluster.tables
            if table.stream_view is not None
            for feed in cluster_checks.feeds_of(self.cluster, table)[0]
            for change in feed.changes
        ]
        check_commit_times(changes, self.ledger.writes)


def check_commit_times(changes: Sequence[Change], calls: Sequence[Call]) -> None:
    """The records of a transaction share a time, and an item's times grow as it changes."""
    writers = {}  # by stored key, and the value that is written or the one that is deleted
    for call in calls:
        for key, needs, does in call.actions:
            stored = keys.item_key(key.table, key.attributes)
            if does and does[1]:
                writers[stored, True, does[1]] = call
            elif does and needs and call.returned is not None:
                writers[stored, False, needs[1]] = call
    latest: dict[bytes, int] = {}
    times: dict[str, int] = {}
    for change in sorted(changes):
        time = change.commit_time or change.stamp
        if not latest.get(change.item_key, 0) < time <= change.stamp:
            raise PromiseBroken(f"a commit time out of its item's order: {change}")
        latest[change.item_key] = time
        value, _ = bank.item_of(orjson.loads(change.after or change.before))
        if call := writers.get((change.item_key, bool(change.after), value)):
            is_marked = bool(change.commit_time) == (call.operation == "TransactWriteItems")
            if not is_marked or times.setdefault(call.name, time) != time:
                raise PromiseBroken(f"not the one commit time of {call.name}: {change}")
