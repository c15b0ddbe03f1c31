"""Steps that an operator takes with `stator cluster`, or with a pool's pods."""

import asyncio
import contextlib

from simulation.product.client import Refused
from simulation.product.steps import tables
from simulation.product.steps.kinds import operation
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node import maintenance

MOVES = ("move", "snapshot", "files")
HOUR = 3_600
INIT_SECONDS = 3.0  # It would wait for silent nodes, and a disaster could take the others.


async def _partition(scene, pool, fits=lambda _: True):
    status = await scene.client.command(pool, "status")
    return scene.one_of(filter(fits, status["partitions"]))


@operation("pool", causes=("split", "election"), weight=2.5)
async def split(scene):
    partition = await _partition(scene, pool := scene.pool())
    await scene.client.command(pool, "split", subject=str(partition["partition_id"]))


@operation("pool", causes=("split", "election", "merge"))
async def reshape_tokens(scene):
    """Cut the client tokens' home off the system partition, or split or merge its partitions."""
    for _ in range(scene.chance.randint(1, 3)):
        own = (await scene.client.command(pool := scene.pool(), "status"))["tokens"]
        subject = scene.one_of(own)["partition_id"] if own else SYSTEM_PARTITION
        action = "merge" if len(own) > 1 and scene.maybe() else "split"
        await scene.client.command(pool, action, subject=str(subject))
        await asyncio.sleep(1)


@operation("pool", weight=0.4)
async def init_again(scene):
    """A script runs `stator cluster init` at every deployment, whatever state the pool is in."""
    from stator_node.cli.cluster_init import BirthRefused  # Older commits run this module too.

    pool = scene.pool()
    engines = filter(None, (each.engine for each in pool.processes("node")))
    if not any(each.links.hello.incarnation.name for each in engines):
        raise Refused("no running node has data")
    async with scene.within(INIT_SECONDS):
        with contextlib.suppress(BirthRefused):
            raise PromiseBroken(f"a pool is born twice: {pool}, now as {await pool.initialize()}")


@operation("pool", causes=("split", "election", "delivery"), weight=0.3)
async def split_after_a_streams_end(scene):
    """Split a table whose stream has ended before a trigger has sent its existing items."""
    copy = scene.copy(lambda it: it.region.size > 1 and len(it.table.copies) == 1)
    async with tables.ended_stream_with_paused_trigger(scene, copy):
        with contextlib.suppress(Refused):
            await scene.client.command(copy.region, "split", subject=copy.table.name)


def _is_of_index(partition):
    return "/by-" in partition["table"]


@operation("pool", "index of one key", causes=("split", "election"), weight=4)
async def split_index(scene):
    """Split an index's largest partition, which is cut among the keys of one hash if need be."""
    pool = scene.pool()
    for _ in range(scene.chance.randint(1, 3)):
        await asyncio.sleep(1.5)  # It must have been counted.
        partition = await _partition(scene, pool, _is_of_index)
        await scene.client.command(pool, "split", subject=partition["table"])


@operation("pool", "index of one key", causes=("merge",), weight=2)
async def merge_index(scene):
    partition = await _partition(scene, pool := scene.pool(), lambda it: it.get("cuts", [0, 0])[1])
    await scene.client.command(pool, "merge", subject=str(partition["partition_id"]))


def _without_stream(pool):
    """Return the ids of the partitions that may be merged. A stream's shards never merge."""
    replicas = [it for each in pool.processes("node") for it in each.replicas if it.state]
    found = [
        it for it in replicas if it.state.is_of_index or not it.state.table.latest_stream_label
    ]
    return {each.partition_id for each in found} - {SYSTEM_PARTITION}


@operation("pool", causes=("merge",), weight=2.5)
async def merge(scene):
    if not _without_stream(pool := scene.pool()):
        await tables.create_table(scene, pool, allowed_views=())
    partition = await _partition(
        scene, pool, lambda it: it["partition_id"] in _without_stream(pool)
    )
    subject = str(partition["partition_id"])
    if int(partition["range"][1], 16) == HASH_SPACE:  # It needs a right neighbour.
        await scene.client.command(pool, "split", subject=subject)
        await asyncio.sleep(2)
    await scene.client.command(pool, "merge", subject=subject)


@operation("pool", causes=("election",))
async def transfer_leader(scene):
    partition = await _partition(scene, pool := scene.pool())
    node = scene.one_of(partition["replicas"])["node_id"]
    await scene.client.command(pool, "transfer", subject=str(partition["partition_id"]), node=node)


@operation("pool", causes=MOVES, weight=2)
async def drain(scene):
    """Add a node to a zone, drain another of that zone, and perhaps cancel that."""
    pool = scene.region(lambda it: 0 < len(it.processes("node")) < (7 if it.size < 9 else 11))
    node = scene.one_of((await scene.client.command(pool, "status"))["nodes"])
    pool.add("node", node["zone"])
    pool.drains[node["zone"]] += 1
    await scene.client.command(pool, "drain", node=node["node_id"])
    await scene.a_while()
    if scene.maybe(0.3):
        await scene.client.command(pool, "drain", node=node["node_id"], cancel=True)


def skip_time(region, seconds):
    """Make the maintenance of so many seconds due: scrubs, trims, sweeps and removals."""
    for each in region.processes():
        each.node.loop.call_soon(maintenance.skip, seconds)


@operation()
async def hurry_maintenance(scene):
    skip_time(scene.region(), scene.one_of((HOUR / 10, 2 * HOUR)))
    await asyncio.sleep(1)
