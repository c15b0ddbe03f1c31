"""One seed of a cluster whose disks hang: one of them for good, or all of them for seconds.

With one hanging disk no write waits more than five seconds, and only that node is named. With slow
disks everywhere nobody is named. The other runs meet hanging disks too, mixed with all other faults
(`faults.py`), and check that nothing is lost.
"""

from __future__ import annotations

import asyncio
import random

from simulation.cluster_run import ending, is_served
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.promise import PromiseBroken
from simulation.workloads import TABLES, execute_until_done, keys_of
from stator_core.problems import Cause

WAIT_SECONDS_MAX = 5.0
HANG_SECONDS = 7.0
SLOW_SYNC_SECONDS = (2.5, 3.5)
RECOVERY_SECONDS = 10.0


def are_all_slow(seed):
    return seed % 3 == 2


class Run:
    def __init__(self, seed):
        self.chance = random.Random(f"hanging disk {seed}")
        shape = Shape(nodes=self.chance.choice((3, 3, 4)), supervised=True, wild=False)
        self.cluster = ClusterWorld(seed, shape, TABLES)
        self.waiting_since = {}  # by key

    def __call__(self):
        cluster = self.cluster
        assert cluster.run(30.0, until=lambda: is_served(cluster))
        cluster.run(self.chance.choice((0.5, 6.0)))  # Groups are quiet after five seconds.
        loop = cluster.world.nodes[CONSOLE].loop
        for key in keys_of(1):
            loop.call_soon(lambda key=key: loop.create_task(self._write_again_and_again(key)))
        if are_all_slow(cluster.world.seed):
            self._slow_all()
        else:
            self._hang_one()

    def _hang_one(self):
        cluster = self.cluster
        node = self.chance.choice([node for node, each in cluster.hosted() if each.raft.leads])
        node.disk.settings.hangs = True
        if cluster.run(HANG_SECONDS, until=lambda: self._longest_wait() > WAIT_SECONDS_MAX):
            raise PromiseBroken(f"a write waits too long for the disk of {node.name}")
        assert self._hanging() == {node.name}, f"{self._hanging()} are named, not {node.name}"
        node.disk.settings.hangs = False
        assert cluster.run(RECOVERY_SECONDS, until=lambda: not self._hanging()), "it stays named"

    def _slow_all(self):
        for node in self.cluster.machines:
            settings, seconds = node.disk.settings, self.chance.uniform(*SLOW_SYNC_SECONDS)
            settings.sync_seconds_min = settings.sync_seconds_mean = seconds
        if self.cluster.run(HANG_SECONDS, until=self._hanging):
            raise PromiseBroken(f"{self._hanging()} are named, though all disks are slow")

    def _hanging(self):
        machines = self.cluster.machines
        return {each.name for each in machines if Cause.DISK_HANGING in each.product.host.problems}

    def _longest_wait(self):
        now = self.cluster.console.clock.monotonic()
        return now - min(self.waiting_since.values(), default=now)

    async def _write_again_and_again(self, key):
        gateway = self.cluster.console
        while True:
            self.waiting_since[key.name] = gateway.clock.monotonic()
            body = {"TableName": key.table.name, "Item": key.attributes}
            await execute_until_done(gateway, "PutItem", body)
            del self.waiting_since[key.name]
            await asyncio.sleep(self.chance.uniform(0.2, 1.0))


def run(seed):
    """Run one seed. Whatever it raises tells the seed."""
    one = Run(seed)
    with ending(one.cluster.world):
        one()
