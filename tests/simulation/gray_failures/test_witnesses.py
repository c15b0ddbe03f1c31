"""A voter is lost for good while another replica gets a snapshot. The partition serves again."""

from __future__ import annotations

import asyncio

import pytest

from simulation.cluster_run import ending
from simulation.cluster_world import Shape
from simulation.control.control_world import ControlWorld
from simulation.gray_failures import witness_run
from stator_core.model.formats.log_format import entry_key
from stator_core.raft.messages import Heartbeat
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.engine import rebuilding
from support.engine.rebuilding import CHUNK, FILE, ITEMS, LOG

ITEM_CHUNK, END = OperationCode.SNAPSHOT_CHUNK, OperationCode.SNAPSHOT_END
STEPS = [(ITEM_CHUNK, 1), (ITEM_CHUNK, 3), (FILE, 1), (FILE, 3), (CHUNK, 5), (END, 1), (LOG, 1)]


def run(story, code=FILE):
    rebuilding.run(story, snapshot_files_from_bytes=1 << 30 if code is ITEM_CHUNK else 0)


async def restart(story, *pods):
    for pod in pods:
        pod.store.sync()
        await pod.kill()
    for pod in pods:
        await pod.start()
        story.tap(pod)


async def serves_again(story, count):
    await story.cluster.until(story.cluster.has_leader)
    await story.put("last")
    await story.cluster.until(lambda: story.receiver.node.host.is_whole)
    await story.end()
    scanned = await story.cluster.execute("Scan", TableName="Music", ConsistentRead=True)
    assert scanned["Count"] == count + 1


async def return_far_behind(story, code, number):
    """The receiver misses 20 writes, and its snapshot stops at a request. A write follows."""
    await story.receiver.kill()
    await asyncio.sleep(0.3)
    await story.put(*range(100, 120))
    await story.receiver.start()
    story.tap(story.receiver)
    if code is LOG:
        await story.stop_at(FILE, 1)
        await story.put(100)
        story.go_on()
    await story.stop_at(code, number)
    await story.put(120)


@pytest.mark.parametrize(
    "code, number, lost, restarts",
    [
        pytest.param(*step, lost, restarts, marks=() if is_quick else pytest.mark.long)
        for step in STEPS
        for lost, restarts in (("leader", False), ("leader", True), ("third", True))
        for is_quick in [step[1] == 3 and lost == "leader" and restarts]
    ],
)
def test_at_every_step_of_a_snapshot(code, number, lost, restarts):
    async def story(it):
        await return_far_behind(it, code, number)
        await getattr(it, lost).kill()
        if restarts:
            await restart(it, *(pod for pod in it.cluster.pods if pod.node))
        await serves_again(it, ITEMS + 21)

    run(story, code)


@pytest.mark.parametrize("code", [ITEM_CHUNK, FILE])
def test_writes_that_only_the_rebuilding_replicas_log_has_survive(code):
    async def story(it):
        await it.third.kill()
        await it.put(100, 101)
        await it.begin(code, 2)
        await it.leader.kill()
        await it.third.start()
        await serves_again(it, ITEMS + 2)

    run(story, code)


def test_writes_are_answered_during_the_snapshot_and_survive_the_loss_of_their_leader():
    async def story(it):
        await return_far_behind(it, FILE, 3)
        await it.leader.kill()
        await it.stop_at(FILE, 5)
        await it.put(*range(200, 220))
        assert it.receiver.partitions[1].rebuilding

        await it.third.kill()
        await restart(it, it.receiver)
        await it.leader.start()
        await serves_again(it, ITEMS + 41)

    run(story)


def test_the_leader_keeps_the_log_that_the_absent_voter_needs():
    async def story(it):
        it.receiver.node.requests._handlers[OperationCode.OFFER_SNAPSHOT] = lambda _: None
        await it.begin()
        last = it.third.partitions[1].log.last_index()
        await it.third.kill()
        await asyncio.sleep(3)
        await it.put(*range(200, 220))

        assert it.leader.partitions[1].log.first_index() <= last + 1

    run(story)


def test_a_replica_with_a_damaged_log_entry_is_a_witness():
    async def story(it):
        log = it.receiver.partitions[1].log
        await it.leader.kill()
        await it.begin()
        damaged = log.applied - 1
        before = log.apply(damaged - 1, log.newest_timestamp)
        it.receiver.store.write([before, ("log", entry_key(1, damaged), b"?" * 30)], sync=True)
        await restart(it, it.receiver)
        await serves_again(it, ITEMS)

    run(story)


def test_a_replica_that_has_lost_acknowledged_entries_is_no_witness(caplog):
    async def story(it):
        hosted = it.receiver.partitions[1]
        await it.leader.kill()
        raft = hosted.raft
        beyond = Heartbeat(raft.leader, hosted.replica_id, raft.term, raft.last_index + 1, 0, 0)
        it.receiver.node.host.guard(hosted, hosted.step, beyond)
        await restart(it, it.receiver)
        await asyncio.sleep(3)
        assert not it.cluster.has_leader()

        await it.leader.start()
        await serves_again(it, ITEMS)
        assert not it.receiver.partitions[1].has_lost_entries

    run(story)
    assert "has lost log entries" in caplog.text


@pytest.mark.long
def test_the_system_partition_serves_again():
    pool = ControlWorld(0, Shape(3, settings=Settings()), gateways=1)
    with ending(pool.world):
        pool.calm_down()
        (node, hosted), _, (lost, _) = sorted(
            pool.system_replicas(), key=lambda each: each[1].raft.leads
        )
        node.loop.call_soon(node.product.host.rebuild, hosted)
        pool.lose_volume(lost.name)
        pool.run(1.0)

        assert pool.run(10.0, until=lambda: not hosted.rebuilding)
        pool.calm_down()


@pytest.mark.long
@pytest.mark.parametrize("seed", range(2))
def test_every_promise_holds_while_replicas_are_witnesses(seed):
    witness_run.run(seed)
