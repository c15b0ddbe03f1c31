"""Changes that the survivor of a recovery is made to miss, since other steps seldom hit it so.

Each begins its work, and returns the name of the table or index whose copies are to be lost, and
what happens while the survivor is down. A plan has each as a feature.
"""

import asyncio
from functools import partial

from simulation.product.steps import backups, tables
from simulation.product.workload import Request, insist
from stator_core.engine.system_partition.records import SYSTEM_NAME

LOOK_SECONDS, LOOKS_MAX = 0.002, 10_000


async def _being_filled(scene, pool, step):
    """Begin a step, and return the name of what it fills once that has its three replicas."""
    scene.run.start(step(scene))
    for _ in range(LOOKS_MAX):
        states = [it.state for each in pool.processes("node") for it in each.replicas if it.state]
        names = [each.descriptor.table_name for each in states if each.is_being_filled]
        if names and names.count(names[0]) > 2:
            return names[0]
        await asyncio.sleep(LOOK_SECONDS)
    return None


async def _end_of_a_job(scene, pool):
    """With spare nodes, a second job's table usually lies apart from the control store."""
    job = scene.one_of((backups.back_up_and_restore, backups.import_table))
    name = await _being_filled(scene, pool, job)
    if pool.size > 3 and _nodes_of(pool, name) == _nodes_of(pool, SYSTEM_NAME):
        await asyncio.sleep(3)
        name = await _being_filled(scene, pool, job)
    seconds = scene.one_of((0.5, 5, 8))
    return SYSTEM_NAME if scene.maybe(0.7) else name, partial(asyncio.sleep, seconds)


def _nodes_of(pool, name):
    held = [(each, it.state) for each in pool.processes("node") for it in each.replicas]
    return {each for each, state in held if state and state.descriptor.table_name == name}


async def _end_of_a_backfill(scene, pool):
    name = await _being_filled(scene, pool, tables.change_index)
    return name, partial(asyncio.sleep, scene.one_of((0.5, 1, 2, 4)))


async def _end_of_time_to_live(scene, pool):
    copy = scene.copy(lambda it: it.region is pool and not it.table.is_strong)
    if not await copy.expires_by():
        await tables.toggle_time_to_live(scene, copy)
    await asyncio.sleep(6)  # No recovery may lose the writes before this.
    for keys in (copy.table.cold[:50:2], copy.table.cold[1:50:2]):
        await asyncio.sleep(1)  # Some expire soon, by an attribute that changes every second.
        await insist(scene.run, copy, scene.chance, "batch_write", keys)

    async def switch_off():
        switch = scene.run.start(tables.toggle_time_to_live(scene, copy))
        await asyncio.wait([switch], timeout=5)

    return copy.table.name, switch_off


async def _end_of_a_kept_table(scene, pool):
    """The survivor misses an undeletion or a purge, and perhaps the deletion before it."""
    name = scene.copy(lambda it: it.region is pool).table.name

    async def take(kind):
        await asyncio.wait([scene.run.begin_step(kind, scene.chance.randrange(10_000))], timeout=15)
        await asyncio.sleep(scene.one_of((0, 2, 7)))

    if scene.maybe(0.7):
        await take("delete_table")
    kind = "undelete_table" if scene.maybe(0.8) else "purge_table"
    return SYSTEM_NAME if scene.maybe() else name, partial(take, kind)


async def _end_of_a_commit(scene, pool):
    """The survivor has a write only in its log, or a transaction's decision beside its locks."""
    run = scene.run
    copy = scene.copy(lambda it: it.region is pool is it.table.home and not it.table.is_strong)
    if scene.maybe():
        await insist(run, copy, scene.chance, "batch_write", copy.table.cold[:8])
    else:
        run.start(Request(run, copy, scene.chance).attempt("transact_write", copy.table.cold[:8]))
        await run.moments.next("commit", 0, seconds=1)
    return copy.table.name, partial(asyncio.sleep, scene.one_of((0, 0, 0.5)))


MISSED = {
    "missed job": _end_of_a_job,
    "missed backfill": _end_of_a_backfill,
    "missed time to live": _end_of_time_to_live,
    "missed undeletion": _end_of_a_kept_table,
    "missed commit": _end_of_a_commit,
}
