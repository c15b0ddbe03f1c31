"""The clause about a recovery window that has begun to move, which takes a day."""

import asyncio
import math

from simulation.product import items
from simulation.product.client import Refused
from simulation.product.judge import copies
from simulation.product.steps import backups
from simulation.promise import PromiseBroken

DAY_SECONDS = 86_400
STEP_SECONDS = 8  # after the step of the clocks, in which earlier times may be refused
ONE_DAY = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 1}


async def the_oldest_second_is_exact(scene):
    """A time gives the same items while its second is leaving the window as it did a day before.

    This moves all clocks, so it is last. Only one process has a single clock to aim by.
    """
    run = scene.run
    if run.plan.regions != (1,) or not (found := run.copies(lambda it: it.has_recovery)):
        return
    copy = found[0]
    clock, key = run.world.nodes[copy.region.processes()[0].name].clock, copy.table.cold[0]
    run.allow_time()
    await copy.call("UpdateContinuousBackups", PointInTimeRecoverySpecification=ONE_DAY)
    await backups.until_restorable(copy)
    second = math.ceil(clock.now()) + STEP_SECONDS
    await asyncio.sleep(second + 0.1 - clock.now())
    body = items.body_of("late." + key, items.EDGES[0])
    await copy.call("PutItem", Item=copy.table.schema.item(key, "late.", body))
    before = await _exported(scene, copy, second)
    step = second + DAY_SECONDS - STEP_SECONDS - clock.now()
    for node in run.world.nodes.values():
        node.clock.jump(step)
    run.allow_time()
    await asyncio.sleep(STEP_SECONDS + 0.5)
    try:
        after = await _exported(scene, copy, second)
    except Refused as error:
        if "InvalidExportTime" in str(error):  # The request was slow, so the second had left.
            return
        raise
    if wrong := copies.difference(before, after):
        raise PromiseBroken(f"the oldest second of a window has changed: {copy}: {wrong}")
    run.counts["oldest second exported"] += 1


async def _exported(scene, copy, second):
    return [each["Item"] for each in await backups.exported(scene, copy, ExportTime=second)]
