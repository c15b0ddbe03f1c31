"""Rounds of sharing in a small cluster, while leaders, nodes and the supervisor come and go."""

import asyncio
import contextlib

import pytest

from stator_core.engine.throttling.sharing import UNSUPERVISED_SECONDS
from stator_core.errors import DynamoDBError
from support.capacity.metered import TABLE, Cluster, on, provisioned, sized

UNITS, COST = 10, 2


async def written_in(cluster, seconds, kilobytes=COST):
    """The units that a client gets who asks for five times as many."""
    units, end = 0, cluster.clock.monotonic() + seconds
    while cluster.clock.monotonic() < end:
        with contextlib.suppress(DynamoDBError):
            await cluster.put(sized(f"{end} {units}", kilobytes))
            units += kilobytes
        await asyncio.sleep(COST / UNITS / 5)
    return units


async def after_the_burst(cluster, *, is_split=True):
    await cluster.create(provisioned(write=UNITS))
    if is_split:
        await cluster.split(TABLE)
    for number in range(12):
        await cluster.put(sized(f"big {number}", 250))
        await cluster.pass_()
    await written_in(cluster, 2)


@pytest.mark.long
@on(Cluster)
async def test_a_table_gets_its_units_and_no_more_when_its_leader_dies_and_returns(cluster):
    await after_the_burst(cluster)
    assert await written_in(cluster, 4) == pytest.approx(4 * UNITS, abs=2 * COST)

    leader = cluster.leader()
    await leader.kill()
    without = await written_in(cluster, 4)
    await leader.start()

    assert without == pytest.approx(4 * UNITS, abs=UNITS)
    assert await written_in(cluster, 4) == pytest.approx(4 * UNITS, abs=UNITS)


@pytest.mark.long
@on(Cluster)
async def test_without_a_supervisor_a_new_leader_gets_the_whole_rate(cluster):
    await after_the_burst(cluster, is_split=False)

    cluster.sharing.cancel()
    await cluster.leader().kill()
    await written_in(cluster, 6)  # And what it has saved since.

    assert await written_in(cluster, 4) == pytest.approx(4 * UNITS, abs=2 * COST)


@pytest.mark.long
@on(Cluster)
async def test_so_do_nodes_that_start_without_one(cluster):
    await cluster.create(provisioned(write=UNITS))

    cluster.sharing.cancel()
    for pod in cluster.pods:
        await pod.kill()
        await pod.start()
    await written_in(cluster, 6)

    assert await written_in(cluster, 4) == pytest.approx(4 * UNITS, abs=2 * COST)


@pytest.mark.long
@on(Cluster)
async def test_units_hold_without_a_supervisor_and_the_next_gives_no_second_burst(cluster):
    """Two nodes lead. They keep their shares for two seconds, and then each has the whole rate."""
    await after_the_burst(cluster)

    cluster.sharing.cancel()
    by_shares = await written_in(cluster, UNSUPERVISED_SECONDS)
    by_itself = await written_in(cluster, 2)
    cluster.share()

    assert by_shares <= UNSUPERVISED_SECONDS * UNITS + 2 * COST
    assert by_shares + by_itself == pytest.approx((UNSUPERVISED_SECONDS + 2 * 2) * UNITS, abs=UNITS)
    assert await written_in(cluster, 4) == pytest.approx(4 * UNITS, abs=UNITS)
