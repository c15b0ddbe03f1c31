"""Runs one plan: three clusters that follow one Git repository, the steps, and the judge.

A run has these limits:

- Links take three items at a time, and in some seeds eight seconds count as a day's backlog.
- The judge looks at settings about once a step, so it misses a change that is undone sooner. It
  does not check the lag that a status shows.
- No item expires, no link is paused, no table is merged, and no StoragePool is reconciled.
"""

import asyncio
import math
import random

from simulation.operated import run as operated
from simulation.operated.gitops import clients, steps, stories
from simulation.operated.gitops.cluster import Cluster
from simulation.operated.gitops.judge import Judge
from simulation.operated.gitops.ledger import Ledger
from simulation.operated.gitops.people import People
from simulation.operated.gitops.single_pool import with_operator_api
from simulation.product import hardware, run
from simulation.product.client import Refused
from simulation.product.deployment import REGIONS
from simulation.promise import PromiseBroken
from stator_node import machine


class GitOpsRun(run.Run):
    def _boot(self, node):
        machine.STAND_INS.set(hardware.basic_stand_ins(node))
        operated.LOGGER.handlers = [self]
        self.has_clients, self._deadline = False, math.inf  # Each wait has its own limit.
        self.ledger, self.people = Ledger(self), People(self)
        self.judge = Judge(self)
        self._clusters = {name: Cluster(self, name) for name in REGIONS}
        self._connect()
        self._faults_until = 0.0
        return self.start(self._main())

    def _connect(self):
        self.regions = [each.pool for each in self._clusters.values()]
        self._separate_regions()

    def cluster(self, name):
        return self._clusters[name]

    def clusters(self):
        return [each for each in self._clusters.values() if not each.is_lost]

    def has_lost_region(self):
        return len(self.clusters()) < len(REGIONS)

    def replace_cluster(self, lost):
        cluster = self._clusters[lost.name] = Cluster(self, lost.name, lost.generation + 1)
        self._connect()
        return cluster

    async def follow(self):
        """Let people read the conditions, and tools apply what has had to wait."""
        self.people.follow_conditions()
        for cluster in self.clusters():
            if cluster.can_catch_up():
                await cluster.sync()

    def hold_commits(self, cluster, seconds):
        self.note(f"{cluster} gets no commit for {seconds} s")
        cluster.late_until = self.now + seconds
        self._faults_until = max(self._faults_until, cluster.late_until)

    def cut_off(self, cluster, seconds):
        async def cut():
            self.note(f"{cluster} is cut off for {seconds} s")
            others = [each.pool.process for each in self.clusters() if each is not cluster]
            pairs = [(cluster.pool.process, each) for each in others]
            with self.cutting(pairs, self.world.network.cut):
                await asyncio.sleep(seconds)

        self._faults_until = max(self._faults_until, self.now + seconds)
        self.start(cut())

    async def outlast_faults(self):
        while self.now < self._faults_until:
            await asyncio.sleep(0.5)
            await self.follow()
        for cluster in self.clusters():
            cluster.operator.kill_after(0, [])

    async def _main(self):
        try:
            await steps.install(self, random.Random(self.plan.seed))
            for step in self.plan.steps:
                await self._take(step)
            await self.judge.rest()
            await steps.restart_everything(self)
            await self.judge.rest()
        except Refused as error:
            raise PromiseBroken(f"a valid request is refused: {error}") from None
        if self.ledger.unasked:
            raise PromiseBroken("; ".join(self.ledger.unasked))

    async def _take(self, step):
        await asyncio.sleep(step.pause)
        self.note(f"{step} begins")
        chance = random.Random(step.seed)
        if step.aim:
            chance.choice(self.clusters()).operator.kill_after(int(step.aim), [2, 0.2])
        await (steps.KINDS | stories.KINDS)[step.kind].act(self, chance)
        await self.follow()
        await clients.write_everywhere(self)
        self.counts[f"step {step.kind}"] += 1


def simulate(plan, *, is_verbose=False):
    with with_operator_api():
        return operated.simulate(plan, is_verbose=is_verbose, kind=GitOpsRun)
