"""A table is filled in a cluster, through splits, elections and new supervisors."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import ResourceNotFoundException
from stator_core.placement.types import SplitPartition
from stator_node.backups.item_sinks import ClusterSink
from support import virtual_hosts
from support.one_node import key
from support.restoring import ITEMS, Restoring
from support.small_cluster import SmallCluster


def half_filled(story):
    async def main():
        async with SmallCluster() as cluster:
            music = await Restoring(cluster).make_music()
            free = music.hold_slices(after=2)
            await music.restore(BackupArn=music.arn)
            (job,) = cluster.backups.jobs.running()
            await music.until(lambda: sum(done for *_, done in job.facts["shares"]) == 2)
            await story(cluster, music, free)

    def test():
        virtual_hosts.run(main())

    return test


@half_filled
async def test_no_client_reaches_it_and_it_is_filled_whatever_happens(cluster, music, free):
    table = music.tables["Copy"]
    whole, child = (
        cluster.view.partition_of(table.identifier, 0),
        cluster.supervisor.next_partition_id,
    )
    split = SplitPartition(whole.partition_id, table.identifier, whole.epochs, 7 << 61, child)
    assert await cluster.supervisor.carry_out(split)
    await cluster.begin_supervisor_anew()
    await cluster.until(lambda: cluster.has_leader(child))

    assert cluster.view.tables["Copy"] == table  # as every gateway hears it
    assert "ResourceNotFound" in await music.refusal("GetItem", TableName="Copy", Key=key())
    leader = cluster.leader(child)
    await leader.kill()
    free.set()
    await asyncio.sleep(0.5)
    await leader.start()
    await music.check_copy()
    with pytest.raises(ResourceNotFoundException):
        await ClusterSink(cluster.errands).write(table, [(bytes(12), b"{}")])


@half_filled
async def test_it_is_not_active_before_its_global_index_is_complete(cluster, music, free):
    async def not_yet(*_):
        return await asyncio.sleep(0.2, False)

    for pod in cluster.pods:
        pod.node.feeder.deliver = not_yet
    free.set()
    await asyncio.sleep(2)
    assert (await music.progress())["Items"] == len(ITEMS)
    assert music.tables["Copy"].status == "CREATING"

    for pod in cluster.pods:
        del pod.node.feeder.deliver
    await music.check_copy()


@half_filled
async def test_it_is_taken_away_when_the_record_of_its_job_is_lost(cluster, music, free):
    await asyncio.sleep(1)
    await cluster.lose_record()
    assert music.tables["Copy"].is_being_filled

    await music.until(lambda: list(music.tables) == ["Music"])


@half_filled
async def test_it_is_given_up_half_filled_or_before_it_has_partitions(cluster, music, free):
    await music.restore("Early", BackupArn=music.arn)
    for name in ("Early", "Copy"):
        await music.call("StatorCancelRestore", TableName=name)
    await music.ended()

    assert list(music.tables) == list(cluster.view.tables) == ["Music"]
