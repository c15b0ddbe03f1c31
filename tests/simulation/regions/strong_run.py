"""One seed of a strong table in three Regions: a plot of `strong_scenarios.py`, then calm.

The history of all Regions together must be linearizable. In the end every replica serves, all have
the same bytes and the same stream, and a witness has no items.
"""

from __future__ import annotations

import asyncio

from simulation.cluster_run import Report
from simulation.histories import linearizability
from simulation.promise import PromiseBroken
from simulation.regions.region_clients import TABLE
from simulation.regions.region_run import LOOK_SECONDS, STREAM, RegionRun, play
from simulation.regions.strong_clients import StrongClients, check_stream
from simulation.regions.strong_scenarios import PLOTS
from support.history_load import item_of
from support.table_bodies import create_body


class StrongRun(RegionRun):
    """`members` are the Regions with a replica. The first cluster has a node to move to."""

    def __init__(self, seed, shape):
        super().__init__(seed, shape, spare_nodes=1)
        self.clients = StrongClients(self.world)
        self.witness = self.world.random.choice([None, None, *self.regions[1:]])

    def link(self, **members):
        replicas = [each for each in self.regions if each is not self.witness]
        first = self.world.random.choice(replicas)
        self.members = [first]
        if self.cluster.machines:
            self.commands.begin()
        self.ask(first, "CreateTable", **create_body(StreamSpecification=STREAM, **members))
        self.need(self.why_not_active)
        self.members = replicas
        self.change_others(first, "Create", MultiRegionConsistency="STRONG")
        self.need(self.why_not_active)
        self.serve(self.members)
        self.clients.is_open = True

    def change_others(self, asked, action, **body):
        for each in self.regions:
            if each is not asked:
                member = "GlobalTableWitnessUpdates" if each is self.witness else "ReplicaUpdates"
                body.setdefault(member, []).append({action: {"RegionName": each.name}})
        self.ask(asked, "UpdateTable", TableName=TABLE, **body)

    def insist(self, region, *request):
        async def until_done():
            while not await self.clients.do(region, *request):  # noqa: ASYNC110  # As an SDK.
                await asyncio.sleep(LOOK_SECONDS)

        self.result(region, until_done())

    def serve(self, regions):
        """Each replica among them must come to read and to write."""
        for region in regions:
            if region in self.members:
                self.insist(region, "read", "progress")
                self.insist(region, "add", "progress")

    def check_history(self):
        verdict = linearizability.check(self.clients.history)
        if verdict.answer != "linearizable":
            raise PromiseBroken(verdict.explanation)

    def judge(self):
        self.clients.is_open = False
        self.commands.begin_calm()
        self.check_history()
        self.need(self.why_not_active)
        self.serve(self.members)
        self.need(self.why_not_calm)
        keys = sorted({each.key for each in self.clients.history})
        for region in self.members:
            self.insist(region, "Scan", *keys)
        self.check_history()
        first, *others = (self._stream(region, item_of) for region in self.members)
        for key in keys:
            if any(other[key] != first[key] for other in others):
                raise PromiseBroken(
                    f"streams of {key} differ: {[s[key] for s in (first, *others)]}"
                )
            check_stream(key, self.clients.history, first[key])
        if self.witness and any(list(at.disk.content("items")) for at in self.witness.stores):
            raise PromiseBroken("the witness has items")


def run(seed: int, plot=None, shape=None) -> Report:
    """Run one seed, with its own plot and shape unless given."""
    return play(StrongRun, PLOTS, seed, plot, shape)
