"""Faults that wait for a step of a transaction. Blind ones seldom hit its few milliseconds.

Each method of `TargetedFaults` that takes a moment is a harm. It gives the seconds until the next.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial

from simulation.cluster_world import CONSOLE
from simulation.machines.world import Node
from simulation.transactions.bank_world import BankWorld
from simulation.transactions.moments import Moment
from stator_core.clock import milliseconds_of
from stator_core.engine.transactions.steps import ATTEMPT_SPAN
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.transactions.recovery import LOCK_SECONDS_MAX, ROUND_SECONDS
from stator_node.engine.transport.pings import SILENT_SWEEPS_MAX, SWEEP_SECONDS
from stator_node.interfaces import StorageDamaged

ANY = ""
ABORTED_SECONDS = LOCK_SECONDS_MAX + 2 * ROUND_SECONDS


class TargetedFaults:
    """`plan`: which harm comes at what kind of moment, one after the other and over again."""

    def __init__(self, bank: BankWorld, plan: Sequence[tuple[str, str]]) -> None:
        self.plan = plan
        self.happened: Counter[str] = Counter()
        self._bank = bank
        self._world = bank.world
        self._chance = bank.world.random
        self._next_at = 0
        self._participant = 0  # the partition that has last prepared
        bank.moments.listener = self._see

    def _see(self, moment: Moment) -> None:
        if moment.what == "PREPARE heard":
            self._participant = moment.partition
        if not self.plan or self._world.now < self._next_at or moment.node == CONSOLE:
            return
        when, harm = self.plan[self.happened.total() % len(self.plan)]
        if when == moment.what or (when == ANY and self._chance.random() < 0.02):
            self._world.record("ambush", harm, *moment)
            self.happened[harm] += 1
            self._next_at = self._world.now + round(getattr(self, harm)(moment) * 1e9)

    def crash(self, moment: Moment) -> float:
        self._world.nodes[moment.node].down_for(0.2, power=self._chance.random() < 0.5)
        return 0.6

    def doze(self, moment: Moment, seconds: float = 0.25) -> float:
        """Locks linger, and others meet them."""
        node = self._world.nodes[moment.node]
        node.freeze()
        self._world.after(seconds, node.thaw)
        return seconds + 0.01

    def sleep(self, moment: Moment) -> float:
        """A gateway wakes when its attempt is aborted."""
        return self.doze(moment, ABORTED_SECONDS) - 0.01

    def oversleep(self, moment: Moment) -> float:
        """It wakes when the abort is forgotten."""
        self._world.after(ABORTED_SECONDS, self._let_a_minute_pass)
        return self.doze(moment, ABORTED_SECONDS + 0.05) + 1

    def _let_a_minute_pass(self) -> None:
        """On the wall clocks, which are set back when the sweep has seen them."""
        seconds = milliseconds_of(ATTEMPT_SPAN) / 1000 + 1
        for node in self._bank.cluster.machines:
            node.clock.jump(seconds)
            self._world.after(0.03, node.clock.jump, -seconds)
        for node, hosted in self._bank.cluster.hosted():
            held, stamps = partial(memo_sweep._held_by, hosted), node.product.host.stamps
            self._bank.start(node.name, memo_sweep.sweep(hosted.commit, held, node.clock, stamps))

    def estrange(self, moment: Moment) -> float:
        """The gateway dies, and home loses its link to another node, with all that is on it."""
        seconds = (SILENT_SWEEPS_MAX + 3) * SWEEP_SECONDS
        for home, _ in self._leaders(moment.partition):
            other = self._chance.choice([at for at in self._bank.cluster.machines if at != home])
            self._cut(home, other, seconds, both=True)
        self._world.nodes[moment.node].down_for(seconds)
        return seconds

    def lag(self, moment: Moment) -> float:
        """A node's clock is behind, and its peers' entries do not tell it so."""
        node = self._world.nodes[moment.node]
        node.time._time.offset -= 1  # as far as agreement allows; a wall clock's jump is not taken
        for other in self._bank.cluster.identities:
            self._world.network.clog(other, moment.node, 0.06)
        return 0.06

    def depose(self, moment: Moment) -> float:
        """Another replica comes to lead the participant."""
        for node, hosted in self._leaders(self._participant):
            node.loop.call_soon(hosted.hand_over, node.product.links.is_up)
        return self.doze(moment, 0.1)

    def rebuild(self, moment: Moment) -> float:
        """The participant's leader throws its state away and gets a snapshot."""
        if not any(hosted.rebuilding for _, hosted in self._bank.cluster.hosted()):
            for node, hosted in self._leaders(self._participant):
                host = node.product.host
                node.loop.call_soon(host.guard, hosted, partial(host.rebuild, hosted))
        return self.doze(moment)

    def damage(self, moment: Moment) -> float:
        """Any replicas of the participant meet damaged items together, even all."""
        for node, hosted in self._bank.cluster.hosted():
            if hosted.partition_id == self._participant and self._chance.random() < 0.6:
                node.loop.call_soon(node.product.host.repair, hosted, StorageDamaged("a block"))
        return 0.2

    def usurp(self, moment: Moment) -> float:
        """A leader hands over, and does not hear that it has a successor."""
        for node, hosted in self._leaders(moment.partition):
            node.loop.call_soon(hosted.hand_over, node.product.links.is_up)
            for other in self._bank.cluster.machines:
                self._cut(other, node, 0.2, both=False)
        return 0.3

    def _cut(self, source: Node, target: Node, seconds: float, *, both: bool) -> None:
        self._world.network.cut(source.name, target.name, both=both)
        self._world.after(seconds, self._world.network.heal, source.name, target.name)

    def _leaders(self, partition: int) -> list[tuple[Node, HostedReplica]]:
        everywhere = self._bank.cluster.hosted()
        return [(at, of) for at, of in everywhere if of.partition_id == partition and of.may_write]
