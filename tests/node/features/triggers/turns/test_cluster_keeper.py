"""A limit of calls on three nodes, through splits, a lost zone and no supervisor. Virtual time."""

import asyncio

import pytest

from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.triggers.limited_calls import SlowHandler, limited
from support.triggers.triggering import in_a_cluster

pytestmark = pytest.mark.long
KEYS = [str(each) for each in range(9)]


async def lead(music, partition_id, pod):
    hosted = [each.node.host.partitions[partition_id] for each in music.process.pods]
    while not pod.node.host.partitions[partition_id].may_write:
        for replica in hosted:
            if replica.may_write:
                replica.hand_over(lambda node_id: node_id == pod.node_id)
        await asyncio.sleep(0.3)


async def split(music, partition_id, third):
    cluster, child_id = music.process, 100 + third
    leader = cluster.leader(partition_id)
    epoch = leader.partitions[partition_id].state.descriptor.range_epoch
    body = {"at_hash": f"{third * HASH_SPACE // 3:017x}", "child_id": child_id}
    body["range_epoch"] = epoch
    await cluster.ask(leader.node_id, partition_id, OperationCode.SPLIT, body)
    await cluster.until(lambda: cluster.has_leader(child_id))
    await lead(music, child_id, cluster.pods[third])


async def begin(music, seconds):
    """The first node leads the table's one partition, and keeps the turns."""
    cluster = music.process
    music.kept.functions.of_flags["f"] = limited(1)
    music.function.handler = handler = SlowHandler(seconds)
    await music.add()
    await cluster._end_supervisor()  # It would move the leaders.
    for partition_id in (1, SYSTEM_PARTITION):
        await lead(music, partition_id, cluster.pods[0])
    cluster.supervising = asyncio.create_task(cluster.view.run())
    return handler


async def write_all(music, number):
    for pk in KEYS:
        await music.put(number, pk=pk)


def have_all(music, number):
    taken = zip(music.function.taken, music.function.numbers, strict=True)
    return {it["dynamodb"]["Keys"]["pk"]["S"] for it, its in taken if its == number} == {*KEYS}


@in_a_cluster
async def test_the_limit_holds_through_splits_and_new_keepers_and_nobody_starves(music):
    handler = await begin(music, 0.3)
    await write_all(music, 0)
    await split(music, 1, 1)
    await split(music, 101, 2)
    await music.role.stop()
    for number in range(1, 30):  # Each partition always has more to send.
        await write_all(music, number)
        await asyncio.sleep(0.2)
        if number == 10:
            await lead(music, SYSTEM_PARTITION, music.process.pods[1])

    assert have_all(music, 15)
    await music.until(lambda: have_all(music, 29), 5)
    assert handler.most == 1


@in_a_cluster
async def test_a_call_counts_though_its_node_dies_with_the_keeper(music):
    handler = await begin(music, 6)
    await write_all(music, 1)
    await music.until(lambda: handler.running)
    await music.role.stop()
    handler.seconds = 0.1
    await music.process.pods[0].kill()

    await music.until(lambda: have_all(music, 1), 12)
    assert handler.most == 1
