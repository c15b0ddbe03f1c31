"""The source or the receiver fails at each single step of one snapshot by files.

A run without the fault lists the steps, and is then made once for each of them. Money is moved
meanwhile, so that the log has entries to replay.
"""

from __future__ import annotations

import asyncio
from functools import partial

import pytest

from simulation import cluster_checks, cluster_run
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.transactions import bank
from simulation.transactions.bank import ACCOUNTS, Action
from simulation.transactions.bank_world import BankWorld
from simulation.workloads import FOLLOWED, SPREAD
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.server import OwnRequest

TABLES = (SPREAD, FOLLOWED.changed(global_indexes=()))
SETTINGS = Settings(
    election_timeout=400,
    clock_drift_max=40,
    log_entries_kept=2,
    compact_every=2,
    snapshot_chunk_bytes=150,
    snapshot_files_from_bytes=0,
    snapshot_file_bytes=100,
)
ROLES = {"source": "n1", "receiver": "n2"}
REQUESTS = ("OFFER_SNAPSHOT", "SNAPSHOT_FILE", "FILE_CHUNK", "SNAPSHOT_END", "SNAPSHOT_LOG")
FAULTS = ("kill", "cut_power")
ENCRYPTED, SHARING = 3, 8  # the seeds in which both are encrypted, with two secrets and with one
DOWN_SECONDS = 0.3


class Rebuilding:
    """One run. `crash` is a step, a node and a fault."""

    def __init__(self, crash=None, seed=0):
        self.steps, self.ingested, self._crash = [], [], crash
        self._cluster = cluster = ClusterWorld(seed, Shape(settings=SETTINGS), TABLES)
        self._world, self._bank = cluster.world, BankWorld(cluster)
        cluster.on_storage = self._tap
        with cluster_run.ending(self._world):
            self._run()

    def _run(self):
        cluster, world = self._cluster, self._bank
        world.open()
        world.calm_down()
        node = self._world.nodes[ROLES["receiver"]]
        node.loop.call_soon(node.product.host.rebuild, node.product.host.partitions[1])
        world.need(lambda: "" if self.steps else "nothing is offered")
        world.calm_down()
        world.audit()
        cluster_checks.check_equal(cluster_checks.replicas_of(cluster))
        cluster.run(0.1)
        assert not any(each.product.walker.staging.places for each in cluster.machines)

    def _tap(self, _node, product):
        handlers, staging = product.requests._handlers, product.walker.staging
        for name in REQUESTS:
            code = OperationCode[name]
            handlers[code] = partial(self._handle, name, handlers[code])
        honest = staging.ingest

        async def ingest(place, file, is_wanted):
            await honest(place, file, is_wanted)
            self.ingested.append(file.first_key)
            self._step("ingested")
            # The record does not say so yet. The first pause lets the payment reach the log.
            await asyncio.sleep(0.02 if self.ingested[1:] else 0.15)

        staging.ingest = ingest

    def _handle(self, name, honest, request):
        def answer(*told):
            self._step(f"{name} answered")
            request.answer(*told)

        self._step(f"{name} received")
        honest(OwnRequest(request.partition_id, request.operation, 0, request.body, answer))

    def _step(self, what):
        if what == "ingested" and what not in self.steps:
            self._world.after(0, self._pay)
        if self._crash is not None and self._crash[0] == len(self.steps):
            node = self._world.nodes[self._crash[1]]
            self._world.after(0, getattr(node, self._crash[2]))
            self._world.after(DOWN_SECONDS, node.start)
        self.steps.append(what)

    def _pay(self):
        amounts = zip(ACCOUNTS, (-2, 1, 1), strict=False)
        call = bank.transaction(
            "paid", [Action(key, (), ("add", "paid", it)) for key, it in amounts]
        )
        self._bank.start(CONSOLE, self._bank.ask(self._cluster.console, call))


@pytest.mark.long
@pytest.mark.parametrize(
    "role, seed",
    [
        ("source", 0),
        ("receiver", ENCRYPTED),
        pytest.param("receiver", SHARING, marks=pytest.mark.thorough),
    ],
)
def test_the_replica_ends_whole_and_at_most_one_file_comes_twice(role, seed, request):
    steps = Rebuilding(seed=seed).steps
    wanted = {f"{name} {what}" for name in REQUESTS for what in ("received", "answered")}
    assert set(steps) == wanted | {"ingested"} and steps.count("ingested") > 2
    # Each kind of step the last time, when most is at stake; or every step with every fault.
    last = sorted({what: step for step, what in enumerate(steps)}.values())
    planned = [(step, FAULTS[turn % 2]) for turn, step in enumerate(last)]
    if request.config.getoption("--every-crash", False):
        planned = [(step, fault) for step in range(len(steps)) for fault in FAULTS]
    for step, fault in planned:
        print(f"{fault} at step {step}, {steps[step]}")
        ingested = Rebuilding((step, ROLES[role], fault), seed).ingested

        assert len(ingested) - len(set(ingested)) <= 1
