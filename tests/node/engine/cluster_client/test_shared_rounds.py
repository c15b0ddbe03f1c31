"""Requests share rounds, but never one that began before they came."""

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.engine.cluster_client.shared_rounds import SharedRounds
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_each_of_a_flood_gets_a_later_round_and_the_rounds_are_paced():
    now, begun, waits = asyncio.get_running_loop().time, [], []

    async def ask():
        begun.append(now())
        await asyncio.sleep(0.03)

    rounds = SharedRounds(ask, lambda: 0.07)
    for _ in range(1000):
        rounds.next().listen(lambda _, came=now(): waits.append(begun[-1] - came))  # noqa: B008
        await asyncio.sleep(0.001)
    await rounds.next()

    assert len(waits) == 1000 and min(waits) >= 0
    assert len(begun) <= 12


@in_virtual_time
async def test_a_failure_is_only_of_its_own_round():
    errors = [ServiceUnavailable("away")]

    async def ask():
        if errors:
            raise errors.pop()

    rounds = SharedRounds(ask, float)
    with pytest.raises(ServiceUnavailable):
        await rounds.next()
    await rounds.next()
