"""What a write costs does not depend on how many partitions there are, and quiet hides no fault."""

from __future__ import annotations

import asyncio
from collections import Counter
from dataclasses import replace

from stator_core.model.formats import raft_message_format
from stator_core.raft.messages import Quiesce
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas import outbox
from stator_node.engine.transport.frame_format import Status
from support import virtual_hosts
from support.small_cluster import FAST, SmallCluster

QUIETING = replace(FAST, quiesce_after=100)
KEY = {"pk": {"S": "a"}}


async def quiet(cluster):
    nodes = [pod.node for pod in cluster.pods if pod.node is not None]
    await cluster.until(lambda: all(not node.host.ticks.timed for node in nodes))


async def with_tables(cluster, count=1):
    for number in range(count):
        await cluster.create_table(f"Table{number}")
    cluster.supervising.cancel()
    await quiet(cluster)


def put(cluster, number=0):
    return cluster.execute("PutItem", TableName=f"Table{number}", Item=KEY)


def count_messages(monkeypatch):
    sent, encode = Counter(), raft_message_format.encode

    def counted(message):
        sent[type(message).__name__] += 1
        return encode(message)

    monkeypatch.setattr(raft_message_format, "encode", counted)
    return sent


def test_writes_to_many_partitions_share_batches_and_send_no_heartbeat(monkeypatch):
    async def run():
        async with SmallCluster(settings=QUIETING) as cluster:
            await with_tables(cluster, 9)
            sent, batches = count_messages(monkeypatch), []
            store = cluster.pods[0].store
            write = store.write

            def counted(operations, *, sync):
                batches.append(sum(family == "items" for family, _, _ in operations))
                write(operations, sync=sync)

            monkeypatch.setattr(store, "write", counted)
            await asyncio.gather(*(put(cluster, number) for number in range(9)))
            await quiet(cluster)

            assert sent == {"AppendEntries": 18, "AppendEntriesResponse": 18, "Quiesce": 18}
            assert sum(batches) == 9
            assert len([each for each in batches if each]) <= 3  # One for each leading pod.

    virtual_hosts.run(run())


def test_a_bug_in_one_replica_costs_no_other_of_the_batch_its_writes(caplog):
    async def run():
        async with SmallCluster(settings=QUIETING) as cluster:
            await with_tables(cluster, 9)
            pod = next(pod for pod in cluster.pods if pod is not cluster.leader(5))
            pod.partitions[5].applying.gather = lambda: 1 / 0

            await asyncio.gather(*(put(cluster, number) for number in range(9)))
            await quiet(cluster)

            keys = [key for key, _ in pod.store.cursor("items", b"\0\0\0\1", b"\xff")]
            assert len(keys) == 8
            assert "partition 5 could not apply" in caplog.messages

    virtual_hosts.run(run())


def test_reads_keep_a_quiet_leaders_lease_and_never_wait_for_a_quorum():
    async def run():
        async with SmallCluster(settings=QUIETING) as cluster:
            await with_tables(cluster)
            await put(cluster)
            raft = cluster.leader().partitions[1].raft
            asked = raft.state.reads.context
            for _ in range(100):  # Five leases long.
                await cluster.execute("GetItem", TableName="Table0", Key=KEY, ConsistentRead=True)
                await asyncio.sleep(0.01)
            assert raft.state.reads.context == asked
            await quiet(cluster)

    virtual_hosts.run(run())


def test_partitions_go_quiet_without_a_lost_pod_and_bring_it_up_to_date():
    async def run():
        async with SmallCluster(settings=QUIETING) as cluster:
            await with_tables(cluster)
            lost = next(pod for pod in cluster.pods if pod is not cluster.leader())
            await lost.kill()
            await put(cluster)
            await quiet(cluster)
            assert cluster.leader().partitions[1].raft.state.log.tail == []  # None is kept for it.

            await lost.start()
            last = cluster.leader().partitions[1].log.applied
            await cluster.until(lambda: lost.partitions[1].log.applied == last)

    virtual_hosts.run(run())


def test_a_dead_leaders_last_quiesce_keeps_nobody_from_electing_another():
    async def run():
        async with SmallCluster(settings=QUIETING) as cluster:
            await with_tables(cluster)
            old = cluster.leader()
            hello, raft = old.node.links.hello, old.partitions[1].raft
            await old.kill()
            left = [pod for pod in cluster.pods if pod is not old]
            await cluster.until(lambda: not any(pod.node.links.is_up(old.node_id) for pod in left))
            for pod in left:
                receiver = pod.partitions[1].replica_id
                late = Quiesce(raft.state.replica, receiver, raft.term, raft.commit_index)
                pod.node.host.raft_received(hello, 1, raft_message_format.encode(late))

            await cluster.until(cluster.has_leader)

    virtual_hosts.run(run())


def test_followers_that_are_asked_find_out_that_their_leader_has_stopped():
    async def run():
        async with SmallCluster(settings=QUIETING) as cluster:
            await with_tables(cluster)
            old = cluster.leader()
            old.partitions[1].stopped = True  # It says nothing, and its links stay up.
            other = next(pod for pod in cluster.pods if pod is not old)

            answer = await cluster.ask(other.node_id, 1, OperationCode.PLAIN_GET, b"")

            assert answer.status is Status.REDIRECT
            await cluster.until(lambda: other.partitions[1].raft.term > old.partitions[1].raft.term)

    virtual_hosts.run(run())


def test_a_busy_pod_sends_batches_and_no_message_for_a_commit(monkeypatch):
    async def run():
        async with SmallCluster(settings=replace(QUIETING, busy_groups=0)) as cluster:
            await with_tables(cluster, 6)
            sent, batches, encode = count_messages(monkeypatch), [], outbox.encode_batch
            monkeypatch.setattr(
                outbox, "encode_batch", lambda *it: batches.append(it) or encode(*it)
            )
            for _ in range(10):
                await asyncio.gather(*(put(cluster, number) for number in range(6)))
                await asyncio.sleep(0.02)
            assert sent == {"AppendEntries": 120, "AppendEntriesResponse": 120}
            assert batches

            await quiet(cluster)
            assert len({pod.partitions[1].log.applied for pod in cluster.pods}) == 1

    virtual_hosts.run(run())


def test_a_message_that_fails_costs_the_rest_of_its_batch_nothing(caplog):
    async def run():
        async with SmallCluster(settings=QUIETING) as cluster:
            await with_tables(cluster, 2)
            pod, stepped = cluster.pods[0], []
            pod.partitions[1].step, pod.partitions[2].step = lambda _: 1 / 0, stepped.append
            first, second = (Quiesce(9, pod.partitions[it].replica_id, 1, 1) for it in (1, 2))
            encoded = b"garbled", *map(raft_message_format.encode, (first, second))
            batch = raft_message_format.encode_batch((2, 1, 2), encoded)

            pod.node.host.raft_received(pod.node.links.hello, raft_message_format.BATCH, batch)

            assert stepped == [second]
            assert "a Raft message for partition 1 could not be handled" in caplog.messages

    virtual_hosts.run(run())
