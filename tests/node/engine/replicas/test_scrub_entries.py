"""When a replica takes a digest, and what it does on meeting damage."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.engine.system_partition import records
from stator_core.model.evidence.replicas import SupervisorOrdered
from stator_core.model.formats import item_format
from stator_core.model.formats.log_format import LogDamaged
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.scrub_comparison import WHOLE, Digested
from stator_node.engine.storage.worker.range_walks import Walked
from stator_node.engine.storage_node.partition_load import FOLLOWER_SECONDS
from stator_node.interfaces import StorageDamaged
from support import virtual_hosts
from support.engine.lone_pod import LOW, on_lone_pod, settled, stored_key
from support.small_cluster import OF_TABLES, SmallCluster
from support.storage.counted_reads import CountedReads


@pytest.mark.long
def test_a_pod_that_starts_passes_over_scrubs_and_reads_no_item() -> None:
    async def story() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(60):
                item = {"pk": {"S": f"key-{number}"}, "v": {"S": "x" * 30_000}}
                await cluster.execute("PutItem", TableName="Music", Item=item)
            await asyncio.sleep(FOLLOWER_SECONDS + 7)  # until the followers have stored their sizes
            leader = cluster.leader()
            pod = next(each for each in cluster.pods if each is not leader)
            pod.store.sync()
            await pod.kill()
            await cluster.supervisor.actions.ask(leader.node_id, 1, OperationCode.SCRUB, b"{}")
            reads = CountedReads(pod.store, first_key=OF_TABLES[0])
            await pod.start()
            await asyncio.sleep(7)
            assert pod.partitions[1].log.applied >= leader.partitions[1].scrubbed.index
            assert (pod.partitions[1].scrubbed, reads.entries) == (None, 0)

    virtual_hosts.run(story())


async def scrub(pod):
    pod.ask(OperationCode.SCRUB, {})
    await asyncio.sleep(0.2)
    return pod.hosted.scrubbed


@on_lone_pod
async def test_a_flipped_byte_changes_the_digest_and_a_later_index_does_not(pod):
    pod.put()
    await settled()
    first, second, key = await scrub(pod), await scrub(pod), stored_key(LOW)
    assert (second.index, second.digest) == (pod.hosted.log.applied, first.digest)

    pod.store.write([("items", key, pod.store.get(key)[:-1] + b"?")], sync=True)
    assert (await scrub(pod)).digest != first.digest


@on_lone_pod
async def test_a_damaged_block_gives_no_digest_and_the_only_replica_goes_on(pod):
    async def walk():
        raise StorageDamaged("block checksum mismatch")

    pod.node.walker.still = lambda *_: asyncio.create_task(walk())
    pod.host.on_damage = (reported := []).append

    assert await scrub(pod) is None
    assert list(map(str, reported)) == ["block checksum mismatch"]
    assert pod.hosted.may_write and not pod.host.is_whole


@on_lone_pod
async def test_a_replica_that_is_outvoted_is_reported_as_damaged(pod):
    pod.host.on_damage = (reported := []).append

    pod.ask(OperationCode.REBUILD, {})

    assert pod.hosted.rebuilding and "differs from its other replicas" in str(reported[0])


@on_lone_pod
async def test_a_replica_whose_log_is_damaged_is_reported_and_pauses_at_once(pod):
    def read():
        raise LogDamaged("entry 7")

    pod.host.on_damage = (reported := []).append

    pod.host.guard(pod.hosted, read)

    assert pod.hosted.rebuilding and list(map(str, reported)) == ["entry 7"]


@on_lone_pod
async def test_damage_that_is_found_after_the_replica_was_destroyed_leaves_its_tombstone(pod):
    async def walk():
        await asyncio.sleep(0.5)
        raise StorageDamaged("block checksum mismatch")

    pod.node.walker.still = lambda *_: asyncio.create_task(walk())
    await scrub(pod)
    pod.host.lifecycle.destroy(SupervisorOrdered(1, 1), lambda: None)
    await asyncio.sleep(0.5)
    await pod.kill()

    await pod.start()

    assert pod.partitions == {}


@on_lone_pod
async def test_only_the_oldest_and_the_newest_walk_of_a_replica_run(pod):
    walks = []

    def still(*_):
        walks.append(asyncio.create_task(asyncio.sleep(60)))
        return walks[-1]

    pod.node.walker.still = still
    for _ in range(4):
        await scrub(pod)

    assert [each.done() for each in walks] == [False, True, True, False]


@on_lone_pod
async def test_a_rebuild_drops_the_digest_and_the_result_of_a_walk_under_way(pod):
    async def slowly(task):
        await asyncio.sleep(0.5)
        return await task

    first, still = await scrub(pod), pod.node.walker.still
    pod.node.walker.still = lambda *job: asyncio.create_task(slowly(still(*job)))
    await scrub(pod)
    pod.ask(OperationCode.REBUILD, {"index": first.index - 1})
    assert not pod.hosted.rebuilding

    pod.ask(OperationCode.REBUILD, {"index": first.index})
    await asyncio.sleep(0.5)

    assert pod.hosted.rebuilding and pod.hosted.scrubbed is None


@pytest.mark.parametrize("section", records.Section)
@on_lone_pod
async def test_a_scrub_without_minutes_sees_every_other_section_of_the_control_store(pod, section):
    digests = set()
    for value in (b"right", b"wrong"):
        pod.store.write([("items", records.stored_key(b"name", section), value)], sync=True)
        pod.ask(OperationCode.SCRUB, {"without": "minutes"})
        await asyncio.sleep(0.2)
        digests.add(pod.hosted.scrubbed.digest)

    assert len(digests) == (1 if section is records.Section.MINUTES else 2)


@on_lone_pod
async def test_a_scrub_counts_a_large_partition_and_no_other_scan_follows(pod):
    keys = sorted(stored_key(f"item {number}") for number in range(1_200))
    stored = [("items", key, item_format.encode_record(key, b"{}")) for key in keys]
    pod.store.write(stored[:-1], sync=True)
    await scrub(pod)
    await asyncio.sleep(6)
    pod.store.write([stored[-1], ("indexes", *stored[0][1:])], sync=True)
    scans = []
    pod.node.walker.recent = scans.append

    await scrub(pod)

    size = sum(len(key + value) for _, key, value in stored)
    assert pod.host.snapshot_resources.size_of(pod.hosted) == size
    await asyncio.sleep(11)
    assert not scans


@on_lone_pod
async def test_a_scan_gets_the_memory_of_the_last_unless_the_digest_was_dropped(pod):
    async def walk(job):
        given.append(any(memory := job.on_view.args[-1]))
        return Walked((Digested("0", False, b"\1" * len(memory)), {}), pod.hosted.log.applied)

    given = []
    for number in range(40):
        pod.put(str(number))
    await asyncio.sleep(6)
    pod.node.walker.still = lambda job, _: asyncio.create_task(walk(job))
    for is_rebuilt in (False, False, True):
        if is_rebuilt:
            pod.hosted.scrubbed = None
        pod.ask(OperationCode.SCRUB, WHOLE)
        await asyncio.sleep(0.2)

    assert given == [False, True, False]
