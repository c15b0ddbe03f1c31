"""What a gateway leaves behind is finished or undone without it."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import (
    ServiceUnavailable,
)
from stator_core.model.formats.transaction_format import LOCK, MEMO
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions import memo_sweep
from support.scripted_links import LoopClock
from support.two_tables import BOTH, on_two_tables


@pytest.mark.parametrize("step, count", [(OperationCode.DECIDE, 0), (OperationCode.FINISH, 1)])
@on_two_tables
async def test_within_two_seconds_nothing_is_left(cluster, step, count):
    await cluster.stop_before(step, cluster.write(*BOTH))
    assert not cluster.is_at_rest()

    await asyncio.sleep(2)

    assert cluster.is_at_rest()
    assert await cluster.counts() == (count, count)


@on_two_tables
async def test_a_gateway_that_was_too_slow_tries_again(cluster):
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    await cluster.until(cluster.is_at_rest)

    cluster.go_on()
    await call

    assert await cluster.counts() == (1, 1)


@pytest.fixture
def quick_sweep(monkeypatch):
    monkeypatch.setattr(memo_sweep, "ROUND_SECONDS", 0.5)


@pytest.mark.parametrize("is_clock_set_back", [False, True])
@on_two_tables
async def test_a_gateway_that_wakes_after_an_hour_commits_nothing(
    cluster, quick_sweep, is_clock_set_back
):
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    await asyncio.sleep(8)
    assert cluster.records(MEMO)
    cluster.clock.now = lambda: LoopClock().now() + 3_600
    await cluster.until(lambda: not cluster.records(MEMO))
    if is_clock_set_back:
        del cluster.clock.now

    cluster.go_on()

    with pytest.raises(ServiceUnavailable, match="Nothing was written"):
        await call
    assert await cluster.counts() == (0, 0)


@pytest.mark.parametrize("partition_id", [1, 2])
@on_two_tables
async def test_a_leaders_disk_fills_before_the_decision(cluster, partition_id):
    call = await cluster.stop_before(
        OperationCode.DECIDE, cluster.write(*BOTH, ClientRequestToken="t")
    )
    full = cluster.leader(partition_id)
    full.store.fail_with = "No space left on device"

    cluster.go_on()
    await cluster.until(full.node.ended.is_set)
    await full.kill()
    await asyncio.gather(call, return_exceptions=True)
    await cluster.until(cluster.is_at_rest)

    assert await cluster.counts() in ((0, 0), (1, 1))
    await cluster.write(*BOTH, ClientRequestToken="t")
    assert await cluster.counts() == (1, 1)


@on_two_tables
async def test_a_damaged_lock_is_finished_from_the_other_copies(cluster):
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    (lock,) = cluster.records(LOCK)
    cluster.leader(2).store.write([("transactions", lock, b"\0" * 100)], sync=True)

    cluster.go_on()
    await call
    await cluster.until(cluster.is_at_rest)

    assert await cluster.counts() == (1, 1)
