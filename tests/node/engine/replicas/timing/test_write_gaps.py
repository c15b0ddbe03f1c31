"""A group with steady writes sends only appends, and its last commit is still announced soon."""

import asyncio
from collections import Counter
from functools import partial

import pytest

from stator_core.raft.settings import Settings
from stator_node.engine.replicas.timing.write_gaps import WriteGaps
from support.small_cluster import SmallCluster
from support.virtual_hosts import THREAD_SECONDS, in_virtual_time


@pytest.mark.parametrize(
    "gap, writes, patience", [(1, 10, None), (80, 200, None), (2, 200, 13), (60, 200, 100)]
)
def test_only_many_short_gaps_make_the_next_write_expected(gap, writes, patience):
    gaps = WriteGaps(Settings())
    *_, expected = [gaps.note_write(-gap * left) for left in reversed(range(writes))]

    assert expected == patience
    assert gaps.note_write(1_500) is None


@pytest.mark.parametrize("loses_a_zone", [False, True])
@in_virtual_time
async def test_steady_writes_cause_no_notice_and_no_heartbeat(loses_a_zone):
    async def write(count, gap):
        for _ in range(count):
            await asyncio.sleep(gap)
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})

    async with SmallCluster(settings=Settings(quiesce_after=100)) as cluster:
        await cluster.create_table()
        cluster.supervising.cancel()
        follower, other = (pod for pod in cluster.pods if pod is not cluster.leader())
        if loses_a_zone:
            await other.kill()
        await write(25, 0.025)
        hosted, heard = follower.partitions[1], Counter()
        step = hosted.step
        hosted.step = lambda message: heard.update([type(message).__name__]) or step(message)

        await write(15, 0.025)
        assert heard == {"AppendEntries": 15}

        await write(40, 0)
        await asyncio.sleep(0.05)
        assert hosted.log.applied == cluster.leader().partitions[1].log.applied
        assert hosted.raft.quiesced


@in_virtual_time
async def test_a_lone_write_waits_only_for_one_sync_even_after_a_burst():
    now = asyncio.get_running_loop().time
    async with SmallCluster() as cluster:
        await cluster.create_table()
        put = partial(cluster.execute, "PutItem", TableName="Music")
        await asyncio.gather(*(put(Item={"pk": {"S": str(number)}}) for number in range(50)))

        for gap in (0, 0.001, 0.025, 2):
            await asyncio.sleep(gap)
            began = now()
            await put(Item={"pk": {"S": "a"}})
            assert THREAD_SECONDS <= now() - began < 2 * THREAD_SECONDS
