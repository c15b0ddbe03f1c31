"""Runs one plan: Kubernetes, the operator and its pools, the people's steps, and the judge.

A run has these limits:

- A supervisor gives lost keys back, as it does over TLS, though the model has none.
- Standby supervisors and cache nodes run no process, and all processes are of the current version.
- The operator's timers run three times as fast as the pool's, and a drain counts as long after five
  seconds. A status may be wrong for 15 seconds.
- Each schedule runs once, no Trigger has a tumbling window or feeds an index, and no team has a
  quota.
- Only one plan, which no seed draws, restores a pool from the archive. Git keeps no annotations.
- Claims come back before StatefulSets, as the manual asks. A Table with `storage` follows its
  StoragePool, or else its claims and Secrets.
- No rewind goes back past a drain or another restore, or into the moment when new pods await their
  volumes. A pod would then have two volumes.
"""

import asyncio
import logging
import math
import random
from typing import NamedTuple

from model.cluster import Machine
from model.served_cluster import DefaultingApi, ServedKubernetes
from simulation.operated import steps
from simulation.operated.judge import Judge
from simulation.operated.manifests import EU, HOME, US, ZONES
from simulation.operated.people import People
from simulation.operated.pods import Kubelet, OtherRegion
from simulation.operated.pool_restore import restore_pool
from simulation.operated.simulated_operator import Operator
from simulation.product import hardware, run
from simulation.product.client import ADMINISTRATOR, NotDone, Refused
from simulation.product.outside import Outside
from simulation.promise import PromiseBroken
from stator_core.times import time_text
from stator_node import machine

ROUND_SECONDS = 0.5  # of Kubernetes' controllers
LOGGER = logging.getLogger("stator_operator")


class Snapshot(NamedTuple):
    """The objects in etcd at one moment, and the wishes that they stood for."""

    time: float
    objects: list[dict]
    wishes: dict


class OperatedRun(run.Run):
    def _boot(self, node):
        machine.STAND_INS.set(hardware.basic_stand_ins(node))
        LOGGER.handlers = [self]
        self.has_clients, self._deadline = False, math.inf  # Each wait has its own limit.
        self.outside = self._outside(EU)
        self.abroad = len(self.plan.regions) > 1 and OtherRegion(self, US, 3, self._outside(US))
        self.server = DefaultingApi(page=500, timestamp=lambda: time_text(node.clock.now()))
        self.kubelet, self.people = Kubelet(self), People(self)
        machines = [Machine(zone) for zone in ZONES for _ in range(2)]
        self.cluster = ServedKubernetes(
            self.server, HOME, machines, self.world.random, self.kubelet
        )
        self.operator, self.judge = Operator(self, self.server), Judge(self)
        self.operator.on_write, self.operator.given_up = self._save_etcd, self.kubelet.given_up
        self.snapshots = []  # for each step, those after each write
        main = self.start(self._main())
        return self.start(self._control(main))

    def _outside(self, region):
        return Outside(self.directory / region, self.world.random, 0.01, self.moments)

    async def ask(self, operation, pool="default", key=ADMINISTRATOR, **body):
        """Send a client's request once. Raises Failed."""
        if not self.kubelet.pools[pool].gateways:
            raise NotDone(f"pool {pool} has no ready gateway")
        return await self.client.once(self.kubelet.pools[pool], operation, body, key=key)

    def snapshot(self):
        return Snapshot(self.now, list(self.server.objects.values()), dict(self.people.wishes))

    def _save_etcd(self):
        if self.snapshots:
            self.snapshots[-1].append(self.snapshot())

    async def _control(self, main):
        while not main.done():
            self.cluster.now = self.node.clock.now()
            self.cluster.work()
            self.judge.check_holders()
            await asyncio.sleep(ROUND_SECONDS)

    async def _main(self):
        try:
            await steps.install(self, random.Random(self.plan.seed))
            for step in self.plan.steps:
                await self._take(step)
        except Refused as error:
            raise PromiseBroken(f"a valid request is refused: {error}") from None
        self.operator.kill_after(0, [])
        if "pool restore" in self.plan.features:
            await restore_pool(self)
            return
        await steps.delete_held_table(self)
        await self.judge.await_rest()
        await self.judge.settle()

    async def _take(self, step):
        self.note(f"{step} begins")
        chance = random.Random(step.seed)
        self.snapshots.append([self.snapshot()])
        pauses = [8 if "slow restarts" in self.plan.features else 1, 0.2, 0.2]
        self.operator.kill_after(int(step.aim) if step.aim.isdecimal() else 0, pauses)
        if step.aim == "down":
            self.operator.restart(chance.choice((1, 3)))
        await steps.KINDS[step.kind].act(self, chance)
        await self.judge.settle()
        await steps.write_items(self)
        self.counts[f"step {step.kind}"] += 1


def simulate(plan, *, is_verbose=False, kind=OperatedRun):
    """A failure names the plan's steps after its cause."""
    before = LOGGER.handlers, LOGGER.propagate
    LOGGER.propagate = False
    try:
        outcome = run.simulate(plan, is_verbose=is_verbose, kind=kind)
    finally:
        LOGGER.handlers, LOGGER.propagate = before
    taken = sum(count for name, count in outcome.counts.items() if name.startswith("step "))
    failure = f"{outcome.failure:.600}\n  after {taken} steps of {plan}"
    return outcome._replace(failure=outcome.failure and failure)
