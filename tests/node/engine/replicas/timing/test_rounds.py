"""Overlapping writes share syncs, and clients that wait for their answers are not held back."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.raft.settings import Settings
from stator_node.engine.replicas.timing.rounds import Rounds
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time


def waits_in(rounds, second, rate, *, overlap=True):
    """Write evenly for a second, and return when each write that waits is synced."""
    ends = []
    for number in range(rate):
        rounds.note_proposal(SimpleNamespace(last_index=2, applied_index=1 if overlap else 2))
        now = second * 1000 + number * 1000 // rate
        if wait := rounds.note_write(now):
            assert wait <= 5
            ends.append(now + wait)
    return ends


def with_rounds():
    rounds = Rounds(Settings())
    assert not waits_in(rounds, 1, 500)
    return rounds


def test_rounds_end_at_the_same_moments_on_every_pod():
    ends = waits_in(with_rounds(), 2, 450)

    assert (len(ends), set(ends)) == (450, set(range(2_005, 3_001, 5)))


@pytest.mark.parametrize("rate, overlap", [(500, False), (349, True), (1_501, True)])
def test_nothing_waits_for_one_client_or_at_a_low_or_high_rate(rate, overlap):
    rounds = Rounds(Settings())

    assert not any(waits_in(rounds, second, rate, overlap=overlap) for second in (1, 2))


@pytest.mark.parametrize("now", [2_050, 3_000, 0])
def test_a_lone_write_after_a_load_or_a_jump_of_the_time_waits_for_nothing(now):
    assert with_rounds().note_write(now) == 0


def test_rounds_that_lower_the_rate_pause():
    rounds = with_rounds()

    assert len(waits_in(rounds, 2, 360)) < 100
    assert [second for second in range(3, 11) if waits_in(rounds, second, 500)] == [10]


@pytest.mark.long
@in_virtual_time
async def test_overlapping_writes_share_syncs_and_wait_for_one_round_only():
    async def put(number):
        await asyncio.sleep(number // 2 * 0.009 + number % 2 * 0.001)
        began = cluster.clock.monotonic()
        await cluster.execute("PutItem", TableName=f"Table{number % 6}", Item={"pk": {"S": "a"}})
        return cluster.clock.monotonic() - began

    def syncs():
        return sum(pod.node.host.sync.times.begun for pod in cluster.pods)

    settings = Settings(round_rate_min=0, round_interval=20, quiesce_after=100)
    async with SmallCluster(settings=settings) as cluster:
        for number in range(6):
            await cluster.create_table(f"Table{number}")
        cluster.supervising.cancel()
        await asyncio.sleep(1)
        await put(0)
        await asyncio.sleep(1 - cluster.clock.now() % 1)
        before = syncs()

        assert max(await asyncio.gather(*map(put, range(60)))) < 0.024
        assert syncs() - before <= 3 * 15
