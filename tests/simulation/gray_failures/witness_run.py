"""One seed of `cluster_run.py` in which one node's replicas are rebuilt again and again.

Each time another node loses its power soon afterwards, so the rebuilding replicas become witnesses.
The seed's ordinary faults, splits, merges and membership changes go on meanwhile.
"""

from __future__ import annotations

import random
from dataclasses import replace

from simulation import cluster_checks, cluster_run
from simulation.cluster_world import CONSOLE

TIMEOUTS_AWAY = 3, 8  # in election timeouts
SNAPSHOT_BYTES_PER_SECOND = 4_000


class Run(cluster_run.Run):
    def __init__(self, seed):
        super().__init__(seed)
        self._chance = random.Random(f"witnesses {seed}")
        short_logs = replace(self.cluster.shape.settings, log_entries_kept=2, compact_every=2)
        self.cluster.shape = replace(self.cluster.shape, settings=short_logs)
        self._timeout = self.cluster.shape.settings.election_timeout / 1000
        storm_seconds = max(self.scenario.storm_seconds, 12 * self._timeout)
        self.scenario = replace(self.scenario, loses_volume=False, storm_seconds=storm_seconds)
        self._rebuilt, *self._others = self._chance.sample(self.cluster.machines, 3)
        self.world.after(1.0, self._chance.choice((self._strike, self._fall_behind)))

    def _fall_behind(self):
        """Keep the node away until its peers' logs may no longer reach back to its own."""
        if not self.workload.ended:
            self._rebuilt.kill()
            self.world.after(away := 1.0 + 2 * self._timeout, self._rebuilt.start)
            self.world.after(away + 0.01, self._strike)

    def _strike(self):
        if self.workload.ended:
            return
        cluster, chance, node = self.cluster, self._chance, self._rebuilt
        is_serving = CONSOLE in cluster.gateways and self.workload.outcomes
        if not (is_serving and cluster_checks.may_lose(cluster, node.name)):
            self.world.after(0.2, self._strike)
            return
        for hosted in node.product.host.partitions.values():
            if hosted.state is not None:
                host = node.product.host
                node.loop.call_soon(host.guard, hosted, host.rebuild, hosted)
        lost, away = chance.choice(self._others), chance.uniform(*TIMEOUTS_AWAY) * self._timeout
        self.world.after(chance.choice((0.0, 0.02, 0.05, 0.1)), lost.cut_power)
        self.world.after(away, lost.start)
        for machine in cluster.machines:  # So that the snapshots outlast the elections.
            if machine.running and machine.product is not None:
                limit = machine.product.host.snapshot_resources.limit
                limit.bytes_per_second = SNAPSHOT_BYTES_PER_SECOND
                self.world.after(away, setattr, limit, "bytes_per_second", None)
        self.world.after(away + self._timeout, chance.choice((self._strike, self._fall_behind)))


def run(seed):
    """Run one seed. Whatever it raises tells the seed."""
    one = Run(seed)
    with cluster_run.ending(one.world):
        return one()
