"""What a client token adds to a transaction's time, on the simulator's disks and network.

Run it with `-s` to see the figures.
"""

from __future__ import annotations

import asyncio
from statistics import mean

import pytest

from simulation import cluster_run
from simulation.cluster_world import ClusterWorld, Shape
from simulation.transactions import bank
from simulation.transactions.bank import ACCOUNTS, Action
from simulation.transactions.bank_world import BankWorld
from simulation.transactions.test_crash_points import TABLES

CALLS = 100
PAUSE_SECONDS = 0.02  # so that no call meets the locks of the one before


def milliseconds(partitions: int, *, token: bool) -> float:
    cluster, took = ClusterWorld(0, Shape(parts=2), TABLES), []
    world = BankWorld(cluster)

    async def ask() -> None:
        for name in map(str, range(CALLS)):
            actions = [Action(key, (), ("add", name, 0)) for key in ACCOUNTS[:partitions]]
            began, call = cluster.world.now, bank.transaction(name, actions, token=token)
            assert await world.ask(cluster.gateways["g1"], call) and call.returned
            took.append((cluster.world.now - began) / 1e6)
            await asyncio.sleep(PAUSE_SECONDS)

    with cluster_run.ending(cluster.world):
        world.open()
        world.calm_down()
        asking = world.start("g1", ask())
        world.need(lambda: "" if asking.done() else "the client waits")
    return mean(took)


@pytest.mark.long
def test_a_token_costs_three_partitions_little_and_one_partition_a_commit() -> None:
    took = {(n, has): milliseconds(n, token=has) for n in (1, 3) for has in (False, True)}
    print("milliseconds by partitions and token:", took)

    assert took[3, True] <= 1.15 * took[3, False]
    assert took[1, True] <= 2.15 * took[1, False]
