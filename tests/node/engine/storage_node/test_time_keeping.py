"""A node with a wrong clock deletes no live item and stamps nothing ahead, also at its start."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest

from stator_core.clock import milliseconds_of
from stator_core.problems import Cause
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.engine.feeds import tombstone_sweep
from stator_node.engine.feeds.feed_maintenance import oldest_change
from stator_node.engine.storage_node.time_keeping import keep_time
from stator_node.engine.transactions import memo_sweep
from support import small_cluster
from support.backups.archived_node import SetClock
from support.engine.lone_pod import on_lone_pod, settled
from support.small_cluster import Pod, SmallCluster
from support.table_bodies import attributes, index
from support.virtual_hosts import run

DAY = 86_400
KEY = {"pk": {"S": "session"}}


class Machine(SetClock):
    slept = 0  # Both of its clocks have gone on by so much while the process stood still.

    def monotonic(self):
        return super().monotonic() + self.slept


@pytest.fixture
def machines(monkeypatch):
    """The clock of each pod's machine. Each life of a pod agrees on the time anew."""
    clocks = {f"n{number}": Machine() for number in range(3)}
    start, add_features = Pod.start, small_cluster.storage_role

    async def start_agreeing(pod):
        pod.clock = AgreedClock(clocks[pod.node_id], pod.node_id)
        await start(pod)

    def storage_role(features, node, *more):
        keep_time(node, node.host.clock)
        return add_features(features, node, *more)

    monkeypatch.setattr(Pod, "start", start_agreeing)
    monkeypatch.setattr(small_cluster, "storage_role", storage_role)
    return clocks


@asynccontextmanager
async def with_item_until_tomorrow():
    async with SmallCluster() as cluster:
        await cluster.create_table()
        expiry = {"Enabled": True, "AttributeName": "ends"}
        await cluster.execute("UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=expiry)
        ends = {"ends": {"N": str(int(cluster.clock.now()) + DAY)}}
        await cluster.execute("PutItem", TableName="Music", Item=KEY | ends)
        await asyncio.sleep(0.5)
        yield cluster


async def has_item(cluster):
    return "Item" in await cluster.execute("GetItem", TableName="Music", Key=KEY)


def named(cluster):
    running = (pod for pod in cluster.pods if pod.node)
    return [pod for pod in running if Cause.CLOCK_WRONG in pod.node.host.problems]


def stamps_ahead(cluster):
    newest = max(pod.node.host.stamps.last for pod in cluster.pods if pod.node)
    return milliseconds_of(newest) / 1000 - cluster.clock.now()


def test_a_leaders_step_deletes_nothing_and_a_step_of_all_does(machines):
    async def story():
        async with with_item_until_tomorrow() as cluster:
            hurt = cluster.leader()
            machines[hurt.node_id].ahead = 2 * DAY
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "other"}})
            await asyncio.sleep(3.5)
            assert await has_item(cluster)
            assert stamps_ahead(cluster) < 0.1
            assert named(cluster) == [hurt]

            for machine in machines.values():
                machine.ahead = 2 * DAY
            await asyncio.sleep(2)
            assert not await has_item(cluster)
            assert not named(cluster)

    run(story())


def test_two_that_start_and_disagree_serve_reads_and_write_only_when_the_third_is_back(machines):
    async def story():
        async with with_item_until_tomorrow() as cluster:
            *two, third = cluster.pods
            for pod in cluster.pods:
                await pod.node.stop()
                pod.node = None
            machines["n0"].ahead, machines["n1"].ahead = 2 * DAY, 3 * DAY
            for pod in two:
                await pod.start()
            await asyncio.sleep(3.5)
            assert any(pod.partitions[1].raft.leads for pod in two)
            assert not cluster.has_leader()
            assert await has_item(cluster)
            assert named(cluster) == two

            machines["n1"].ahead = 0
            await third.start()
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "other"}})
            await asyncio.sleep(1)
            assert await has_item(cluster)
            assert stamps_ahead(cluster) < 0.1
            assert named(cluster) == two[:1]

    run(story())


def test_a_leader_whose_clock_was_set_back_in_its_sleep_dates_no_write_by_it(machines):
    async def story():
        async with with_item_until_tomorrow() as cluster:
            hurt = cluster.leader()
            for machine in machines.values():
                machine.slept = 60
            machines[hurt.node_id].ahead = -60
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "other"}})
            written = cluster.leader().partitions[1].log.newest_timestamp
            assert milliseconds_of(written) / 1000 == pytest.approx(cluster.clock.now() + 60, abs=1)

    run(story())


async def step(machines, *pods):
    """Set these pods' clocks two days ahead, and wait for a few rounds of every sweep."""
    for pod in pods:
        machines[pod.node_id].ahead = 2 * DAY
    await asyncio.sleep(2)


def test_a_token_outlasts_its_leaders_step_and_not_a_step_of_all(machines, monkeypatch):
    monkeypatch.setattr(memo_sweep, "ROUND_SECONDS", 0.2)
    update = {"TableName": "Music", "Key": KEY, "UpdateExpression": "ADD plays :one"}
    update["ExpressionAttributeValues"] = {":one": {"N": "1"}}

    async def plays_after_a_try(cluster):
        asked = {"TransactItems": [{"Update": update}], "ClientRequestToken": "once"}
        await cluster.execute("TransactWriteItems", **asked)
        found = await cluster.execute("GetItem", TableName="Music", Key=KEY, ConsistentRead=True)
        return found["Item"]["plays"]["N"]

    async def story():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            assert await plays_after_a_try(cluster) == "1"
            await step(machines, cluster.leader())
            assert await plays_after_a_try(cluster) == "1"
            await step(machines, *cluster.pods)
            assert await plays_after_a_try(cluster) == "2"

    run(story())


def test_a_tombstone_outlasts_its_leaders_step_and_not_a_step_of_all(machines, monkeypatch):
    monkeypatch.setattr(tombstone_sweep, "ROUND_SECONDS", 0.2)

    async def story():
        async with SmallCluster() as cluster:
            await cluster.create_table(
                AttributeDefinitions=attributes(pk="S", genre="S"),
                GlobalSecondaryIndexes=[index("by-genre", "genre")],
            )
            await cluster.execute("PutItem", TableName="Music", Item=KEY | {"genre": {"S": "g"}})
            await cluster.execute("DeleteItem", TableName="Music", Key=KEY)
            await asyncio.sleep(0.5)
            hurt = cluster.leader(2)
            tombstones = lambda: len(list(hurt.store.cursor("indexes", b"", b"\xff")))
            assert tombstones() == 1
            await step(machines, hurt)
            assert tombstones() == 1
            await step(machines, *cluster.pods)
            assert tombstones() == 0

    run(story())


def test_a_streams_record_outlasts_its_leaders_step_and_not_a_step_of_all(machines):
    async def story():
        async with SmallCluster() as cluster:
            stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
            await cluster.create_table(StreamSpecification=stream)
            await cluster.execute("PutItem", TableName="Music", Item=KEY)
            hurt = cluster.leader()
            await step(machines, hurt)
            assert oldest_change(hurt.partitions[1]) is not None
            await step(machines, *cluster.pods)
            assert oldest_change(hurt.partitions[1]) is None

    run(story())


@on_lone_pod
async def test_a_leader_that_was_elected_before_the_time_was_known_begins_its_work_then(pod):
    clock = SimpleNamespace(known=asyncio.Event(), is_doubted=bool, told=None)
    clock.follow = lambda *_: asyncio.create_task(asyncio.sleep(0))
    keep_time(pod.node, clock)
    await settled()
    assert not pod.hosted.may_propose
    told, names = [], ["on_changed", "on_feed_changed", "process_soon"]
    for name in names:
        setattr(pod.host, name, lambda _, name=name: told.append(name))

    clock.known.set()
    await asyncio.sleep(0)

    assert pod.hosted.may_propose and told == names
