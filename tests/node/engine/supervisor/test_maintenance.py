"""A replica that differs is made good. Merges are in tests/node/engine/replicas/test_merges.py."""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.descriptor import WHOLE_SPACE, Generation, new_partition
from stator_core.engine.partitions.merge_steps import Refuse, ReplicaSeen
from stator_core.model.keys import keys
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.supervisor import maintenance
from stator_node.memory import ManualClock
from support import virtual_hosts, virtual_time
from support.engine.split_indexes import Orders, order
from support.small_cluster import OF_TABLES, QuietCluster, SmallCluster

LEFT = Generation(1, 2)


def test_a_replica_with_other_bytes_is_rebuilt(monkeypatch) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(30):
                item = {"pk": {"S": f"key-{number}"}}
                await cluster.execute("PutItem", TableName="Music", Item=item)
            leader = cluster.leader()
            wrong = next(pod for pod in cluster.pods if pod is not leader)
            wanted = list(leader.store.cursor("items", *OF_TABLES))
            await cluster.until(lambda: list(wrong.store.cursor("items", *OF_TABLES)) == wanted)
            wrong.store.write([("items", wanted[3][0], None)], sync=True)
            monkeypatch.setattr(maintenance, "SCRUB_SECONDS", 0.5)
            cluster.supervisor.scrubs._scrub_at.clear()
            await cluster.until(lambda: list(wrong.store.cursor("items", *OF_TABLES)) == wanted)
            await cluster.until(lambda: not wrong.partitions[1].rebuilding)

    virtual_hosts.run(run())


@virtual_hosts.in_virtual_time
async def test_a_part_of_one_partition_key_is_rebuilt_without_its_neighbours(caplog):
    async with QuietCluster() as cluster:
        orders = await Orders(cluster).create()
        await orders.put(map(order, range(30)))
        await orders.split(order(10), order(20))
        part = orders.parts[1].partition_id
        leader = cluster.leader(part)
        wrong = next(pod for pod in cluster.pods if pod is not leader)
        wanted = list(leader.store.cursor("items", *OF_TABLES))
        key = keys.entry_key(orders.table, orders.table.index("parts"), order(15))
        wrong.store.write([("items", key, None)], sync=True)

        for each in orders.parts:
            leading = cluster.leader(each.partition_id).node_id
            await cluster.ask(leading, each.partition_id, OperationCode.SCRUB, {})

        await cluster.until(lambda: wrong.store.get(key) and not wrong.partitions[part].rebuilding)
        assert list(wrong.store.cursor("items", *OF_TABLES)) == wanted
        assert caplog.text.count("is rebuilt from its peers") == 1


@pytest.mark.parametrize("keeps_its_digest", [False, True])  # as a node of 0.3.0 does
def test_one_difference_causes_one_rebuild_and_one_more_scrub(keeps_its_digest, caplog):
    walks = []

    def slowly(still, *job):
        async def walk(task):
            await asyncio.sleep(3)
            return await task

        walks.append(job)
        return asyncio.create_task(walk(still(*job)))

    async def run():
        async with QuietCluster() as cluster:
            await cluster.create_table()
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
            await asyncio.sleep(0.5)
            wrong = next(pod for pod in cluster.pods if pod is not cluster.leader())
            ((key, _),) = wrong.store.cursor("items", *OF_TABLES)
            wrong.store.write([("items", key, None)], sync=True)
            for pod in cluster.pods:
                pod.node.walker.still = partial(slowly, pod.node.walker.still)
            hosted = wrong.partitions[1]
            await cluster.ask(cluster.leader().node_id, 1, OperationCode.SCRUB, {})
            await cluster.until(lambda: hosted.scrubbed)
            digest = hosted.scrubbed
            await cluster.until(lambda: wrong.store.get(key))
            if keeps_its_digest:
                hosted.scrubbed = digest
            await asyncio.sleep(7)
            assert len({pod.partitions[1].scrubbed for pod in cluster.pods}) == 1

    virtual_hosts.run(run())
    assert (caplog.text.count("is rebuilt from its peers"), len(walks)) == (1, 6)


def scrubbed_for_two_days(partitions):
    """Return the scrubs, and each body that they have sent. `partitions` is asked every minute."""
    clock, sent = ManualClock(), []
    leader = SimpleNamespace(
        node_id="n1", replica_id=1, leads=True, scrubbed=None, rebuilding=False
    )
    node = SimpleNamespace(node_id="n1")

    async def ask(_node_id, partition_id, _code, body):
        sent.append((partition_id, body))
        return True

    view = SimpleNamespace(fresh=lambda: [node])
    scrubs = maintenance.Scrubs(view, SimpleNamespace(ask=ask), clock)

    async def run():
        for minute in range(2 * 24 * 60):
            node.replicas = dict.fromkeys(partitions(minute), leader)
            await scrubs.round()
            clock.advance(60)

    virtual_time.run(run())
    return scrubs, sent


def test_only_the_minutes_are_scrubbed_daily():
    _, sent = scrubbed_for_two_days(lambda _: (0, 2))

    assert sent.count((2, b"{}")) == 48
    assert sent.count((0, b"{}")) == 2
    assert sent.count((0, b'{"without":"minutes"}')) == 46


def test_partitions_that_are_gone_are_forgotten():
    scrubs, _ = scrubbed_for_two_days(lambda minute: [minute // 60])

    assert len(scrubs._scrub_at) <= 4


@virtual_hosts.in_virtual_time
async def test_replicas_that_all_differ_are_logged_once_and_none_is_rebuilt(caplog):
    async with QuietCluster() as cluster:
        await cluster.create_table()
        for name in "ab":
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": name}})
        await asyncio.sleep(0.5)
        for number, pod in enumerate(cluster.pods[:2]):
            key, _ = list(pod.store.cursor(*pod.partitions[1].state.owned_ranges()[0]))[number]
            pod.store.write([("items", key, None)], sync=True)

        await cluster.ask(cluster.leader().node_id, 1, OperationCode.SCRUB, {})
        await asyncio.sleep(3)

    assert caplog.text.count("replicas of partition 1 differ") == 1
    assert "is rebuilt" not in caplog.text


@virtual_hosts.in_virtual_time
async def test_a_merge_that_cannot_end_is_logged_once_and_hurried_only_at_first(caplog):
    caplog.set_level(logging.INFO)
    clock, sent, hurried = ManualClock(), [], []
    frozen = ReplicaSeen("n1", new_partition(2, "Music", 1, WHOLE_SPACE, ("n1",)), True, LEFT)
    node = SimpleNamespace(replicas={2: SimpleNamespace(merged_by=frozen)})

    async def go_on(step):
        sent.append(step)

    view, actions = SimpleNamespace(fresh=lambda: [node]), SimpleNamespace(go_on=go_on)
    merges = maintenance.Merges(view, actions, clock)
    for _ in range(4):
        await merges.round()
        hurried.append(merges.is_urgent)
        clock.advance(4)

    assert (sent, caplog.text.count("Refuse")) == ([Refuse(LEFT)] * 3, 1)
    assert hurried == [True, True, False, False]
