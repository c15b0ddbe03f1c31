"""A process fails at each single step of one transaction, and stays away: the others end it.

The transfer is over three partitions with three leaders, and all timeouts are the product's. A run
without the fault lists the steps (`moments.py`). The same run is then made once for each of them.
"""

from __future__ import annotations

from typing import NamedTuple

import pytest

from simulation import cluster_run
from simulation.cluster_world import ClusterWorld, Shape
from simulation.transactions import bank
from simulation.transactions.bank import ACCOUNTS, BALANCE, Action
from simulation.transactions.bank_world import LOOK_SECONDS, BankWorld, holds
from simulation.transactions.moments import Moment
from simulation.workloads import FOLLOWED, SPREAD
from stator_core.model.formats.transaction_format import DECISION, LOCK
from stator_node.engine.replicas.timing.ticks import TICK_SECONDS

TABLES = (SPREAD, FOLLOWED.changed(global_indexes=()))
ITEM_LOCKS = [LOCK + table.identifier.to_bytes(4) for table in TABLES]
ROLES = {"gateway": "g1", "home": "n1", "participant": "n2"}
HOME, PARTICIPANT = 1, 2
FAULTS = ("kill", "cut_power", "freeze")
FREE_SECONDS_MAX = 2.0
# Home cannot pay in the second. In the third the gateway dies before home hears of it.
# The last finds the partitions quiet, so no follower waits for a heartbeat.
STORIES = ("committed", "cancelled", "abandoned", "idle")


class Crash(NamedTuple):
    step: int
    node: str
    fault: str


class Transfer:
    """One run. `led` and `free`: seconds from the fault until all is led, and nothing is locked."""

    def __init__(self, story: str, crash: Crash | None = None, seed: int = 0) -> None:
        self.steps: list[Moment] = []
        self.led = self.free = 0.0
        self._story, self._crash = story, crash
        self._cluster = ClusterWorld(seed, Shape(parts=2), TABLES)
        self._world, self._bank = self._cluster.world, BankWorld(self._cluster)
        self._failed_at: int | None = None
        each = BALANCE if story == "cancelled" else 1
        pays = Action(ACCOUNTS[0], ("covers", "", 2 * each), ("add", "paid", -2 * each))
        paid = [Action(key, (), ("add", "paid", each)) for key in ACCOUNTS[1:3]]
        self._call = bank.transaction("paid", [pays, *paid])
        with cluster_run.ending(self._world):
            self._run()

    def _run(self) -> None:
        bank = self._bank
        for number, node in enumerate(self._cluster.machines):  # Real ones do not tick in step.
            node.freeze()
            self._world.after(number * TICK_SECONDS / 3, node.thaw)
        bank.open()
        bank.calm_down()
        if self._story == "idle":
            hosted = self._cluster.hosted
            bank.need(lambda: "" if all(of.raft.quiesced for _, of in hosted()) else "awake")
        bank.moments.listener = self._see
        if self._story == "abandoned":
            self._world.network.cut("g1", ROLES["home"])
        asked = bank.start("g1", bank.ask(self._cluster.gateways["g1"], self._call))
        self._cluster.run(LOOK_SECONDS)
        bank.need(lambda: self._why_not_ended(asked))
        bank.moments.listener = lambda _: None
        if self._crash is None:
            return
        assert self._failed_at is not None
        bank.audit()
        for node in self._world.nodes.values():
            node.thaw()
            node.start()
        self._world.network.heal()
        bank.complete(self._call)  # Its token sees to it that it is done once.
        assert (self._call.returned is None) == (self._story == "cancelled")
        bank.calm_down()
        bank.audit()

    def _see(self, moment: Moment) -> None:
        if self._story == "abandoned" and self._world.nodes["g1"].running:
            if moment.what == "DECIDE sent":
                self._world.nodes["g1"].kill()
            return
        if self._crash is not None and self._crash.step == len(self.steps):
            getattr(self._world.nodes[self._crash.node], self._crash.fault)()
            self._failed_at = self._world.now
        self.steps.append(moment)

    def _why_not_ended(self, asked) -> str:
        well = [
            each for each in self._world.nodes.values() if each.running and not each.loop.frozen
        ]
        led = {of.partition_id for at, of in self._cluster.hosted() if at in well and of.may_write}
        since = (self._world.now - (self._failed_at or self._world.now)) / 1e9 + LOOK_SECONDS
        if len(led) < len(self._cluster.observer.descriptors):
            self.led = self.free = since
            return "a partition has no leader"
        if any(holds(node, *ITEM_LOCKS) for node in well):
            self.free = since
            return "an item is locked"
        if any(holds(node, DECISION, LOCK) for node in well):
            return "a decision or a token's claim is left"
        return "the client waits" if self._world.nodes["g1"] in well and not asked.done() else ""


def crashes(story: str, role: str, *, thorough: bool) -> list[Crash]:
    """Every fault at every step; or one in turn, at the steps that this process has a part in."""
    node, steps = ROLES[role], Transfer(story).steps
    if thorough:
        return [Crash(step, node, fault) for step in range(len(steps)) for fault in FAULTS]
    if story == "idle":  # Later steps find them awake.
        return [Crash(0, node, fault) for fault in FAULTS]
    own = [number for number, step in enumerate(steps) if has_part(role, step)]
    return [Crash(step, node, FAULTS[turn % len(FAULTS)]) for turn, step in enumerate(own)]


def has_part(role: str, step: Moment) -> bool:
    if role == "gateway":
        return step.node == "g1" or step.what.endswith("received")
    is_leaders = step.node == ROLES[role] or not step.what.startswith("entry")
    return is_leaders and step.partition == (HOME if role == "home" else PARTICIPANT)


@pytest.mark.long
def test_the_steps_are_those_of_the_protocol() -> None:
    def steps_at(story: str, partition: int, node: str) -> list[str]:
        return [each.what for each in Transfer(story).steps if each[1:] == (node, partition)]

    def served(request: str) -> set[str]:
        entry = {"entry logged", "entry synced", "entry applied"}
        return {f"{request} received", *entry, f"{request} answered"}

    assert set(steps_at("committed", HOME, "n1")) == served("DECIDE")
    assert set(steps_at("committed", PARTICIPANT, "n2")) == served("PREPARE") | served("FINISH")
    assert set(steps_at("abandoned", HOME, "n1")) == served("ABORT")
    assert steps_at("cancelled", HOME, "g1") == ["DECIDE sent", "DECIDE heard"]


@pytest.mark.long
@pytest.mark.parametrize(
    "story, role",
    [(of, role) for of in STORIES for role in ROLES if role != "gateway" or of in STORIES[:2]],
)
def test_all_or_nothing_and_soon_free(story: str, role: str, request) -> None:
    planned = crashes(story, role, thorough=request.config.getoption("--every-crash", False))
    assert planned
    for crash in planned:
        print(crash, end=" ")
        run = Transfer(story, crash)
        print(f"{run.steps[crash.step]}: led after {run.led:.2f} s, free after {run.free:.2f} s")

        assert (run.led > 0) == (role != "gateway"), "it is to hit a leader"
        assert run.free <= FREE_SECONDS_MAX
