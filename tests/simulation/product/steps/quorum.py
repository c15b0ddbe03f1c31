"""The playbook's procedure for two lost copies."""

import asyncio
from math import inf

from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product.client import Refused
from simulation.product.steps import backups
from simulation.product.steps.kinds import fault

DOUBTFUL_SECONDS = 5.0  # before the time that is shown, from when on a transaction may be lost
REQUEST_SECONDS = 10.0  # until requests from before the recovery have ended


@fault("pool", weight=1.5)
async def lose_two_copies(scene):
    """Writes are lost, so its tables begin new histories. No other step may overlap with that."""
    run, pool = scene.run, scene.pool()
    run.is_recovering = True
    try:
        while len(run.under_way) > 1:  # noqa: ASYNC110  # Steps tell nobody.
            await asyncio.sleep(0.5)
        await asyncio.sleep(2)
        copies = run.copies(lambda it: it.region is pool)
        is_shared = any(len(each.table.copies) > 1 for each in copies)
        if pool.is_lost or pool.has_lost_a_copy or pool.observer or is_shared:
            raise Refused("the judge could not tell what may be lost")
        run.allow_time()
        await _lose_and_recover(scene, pool, copies)
    finally:
        run.is_recovering = False


async def _lose_and_recover(scene, pool, copies):
    run, pool.has_lost_a_copy = scene.run, True
    *lost, behind = scene.chance.sample(pool.processes("node"), 3)
    behind.node.freeze()
    await asyncio.sleep(scene.one_of((0, 0.5, 3)))
    for each in lost:
        each.lose()
        pool.add("node", each.zone)
    behind.node.thaw()
    for each in copies:
        each.serves = each.has_recovery = False
        each.table.copies.clear()
    await asyncio.sleep(REQUEST_SECONDS)
    idle_since = run.now
    while (plan := await scene.client.call(pool, "StatorDescribeQuorumLoss"))["Partitions"]:
        try:
            run.has_recovered = True
            await scene.client.call(pool, "StatorRecoverQuorum", PlanId=plan["PlanId"])
            break
        except Refused as error:
            await scene.client.wait(f"a recovery is refused: {error}")
    missing = min((it["MissingSince"] or -inf for it in plan["Partitions"]), default=inf)
    since = min(run.now, missing - EPOCH_SECONDS - DOUBTFUL_SECONDS)
    for old in copies:
        copy, found = await backups.filled(scene, old.table, pool, old.table.name)
        old.table.saw_all("a recovered table", old, found, since, run.now)
        copy.table.known_since = idle_since
        await backups.adopt(run, copy, found)
