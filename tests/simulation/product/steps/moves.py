"""Faults that strike while a move has left a replica behind. Two of three voters must serve."""

import asyncio
import contextlib

from simulation.product.client import Refused
from simulation.product.hardware import PLACEMENT
from simulation.product.steps.cluster import MOVES
from simulation.product.steps.kinds import fault
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_PARTITION

MOVE_SECONDS = 6
SERVING_SECONDS = 15
CALM_SECONDS = 10  # since other faults, for a partition that does not serve to count
LOOK_SECONDS = 0.001  # Followers hear of a commit a few milliseconds after their leader.


def _replica(process, partition_id):
    found = process.engine and process.engine.host.partitions.get(partition_id)
    return found if found and found.state else None


def _holders(pool, partition_id):
    return [each for each in pool.processes("node") if _replica(each, partition_id)]


def _begin(scene):
    """Choose a table's leader and one of its followers, whose zone gets another node."""
    pool = scene.region(lambda it: 0 < len(it.processes("node")) < 6 and not it.has_lost_a_copy)
    leader, partition_id = scene.one_of(
        (each, it.partition_id)
        for each in pool.processes("node")
        for it in each.replicas
        if it.may_write and it.partition_id != SYSTEM_PARTITION
    )
    follower = scene.one_of(each for each in _holders(pool, partition_id) if each is not leader)
    scene.victims += pool.processes()
    pool.add("node", follower.zone)
    return pool, partition_id, follower


def _leader_without(pool, partition_id, node_id):
    """Return the node that leads the partition, once that has no replica on `node_id`."""
    for each in _holders(pool, partition_id):
        replica = _replica(each, partition_id)
        if replica.raft.leads and node_id not in replica.state.descriptor.node_ids:
            return each
    return None


@contextlib.contextmanager
def _stalled(pool, partition_id):
    pool.stalled.append(partition_id)
    try:
        yield
    finally:
        pool.stalled.remove(partition_id)


async def _must_serve(scene, pool, partition_id, kind, began):
    def serves():
        held = [_replica(each, partition_id) for each in _holders(pool, partition_id)]
        return not held or any(each.may_propose for each in held)

    await scene.until(serves, SERVING_SECONDS)
    is_alone = scene.run.under_way.count(kind) == 1 and not (pool.has_lost_a_copy or pool.keyless)
    if is_alone and scene.run.is_calm_since(began - CALM_SECONDS, but=(kind,)):
        if not serves():
            raise PromiseBroken(f"two of three voters do not serve: partition {partition_id}")
        scene.run.counts[f"served after {kind}"] += 1


@fault("pool", causes=MOVES, weight=0.5)
async def lose_leader_after_move(scene):
    """Only the leader has heard that a move is committed, and it goes down a second later."""
    began, (pool, partition_id, drained) = scene.run.now, _begin(scene)
    node_id = drained.engine.host.node_id
    pool.drains[drained.zone] += 1
    await scene.client.command(pool, "drain", node=node_id)
    until = scene.run.now + MOVE_SECONDS
    while not (leader := _leader_without(pool, partition_id, node_id)):
        if scene.run.now > until:
            raise Refused("the replica has not moved")
        await asyncio.sleep(LOOK_SECONDS)
    with _stalled(pool, partition_id):
        await asyncio.sleep(1)
    with leader.down():
        await _must_serve(scene, pool, partition_id, "lose_leader_after_move", began)


@fault("pool", causes=(*MOVES, "split"), weight=0.5)
async def return_amid_repair(scene):
    """A node misses a split, and only the parent leaves it. It returns while another is down."""
    began, (pool, parent_id, absent) = scene.run.now, _begin(scene)
    node_id = absent.engine.host.node_id
    with contextlib.ExitStack() as until_the_end:
        with absent.down():
            async with scene.within(SERVING_SECONDS):  # Another fault may make it need that node.
                split = await scene.client.command(pool, "split", subject=str(parent_id))
            with _stalled(pool, child_id := split["child_id"]):
                seconds = PLACEMENT["dead_node_seconds"] + 2 * MOVE_SECONDS
                await scene.until(lambda: _leader_without(pool, parent_id, node_id), seconds)
                await asyncio.sleep(1)  # The system partition moves too.
                other = scene.one_of(_holders(pool, child_id))
                pool.add("node", other.zone)  # Or the parent would go back to the absent node.
                until_the_end.enter_context(other.down())
            await asyncio.sleep(2)  # The supervisor notices that.
        await _must_serve(scene, pool, child_id, "return_amid_repair", began)
