"""Deletes and purges everything at the end of a run. The data must leave disks and archive."""

import asyncio
import contextlib
from functools import partial

from simulation.product.client import Refused
from simulation.product.judge import endings
from simulation.product.judge.copies import NotYet
from simulation.product.judge.windows import STEP_SECONDS
from simulation.product.steps.cluster import HOUR, skip_time

PAST_WINDOW_SECONDS = 36 * 24 * HOUR


async def _backups(run, region, kind):
    return (await run.client.call(region, "ListBackups", BackupType=kind))["BackupSummaries"]


async def everything_is_deleted(run, regions):
    """A source can be deleted only after its replicas, so each round tries all Regions."""
    if left := [(each, it) for each in regions for it in await _delete_all(run, each)]:
        raise NotYet(f"something is not deleted: {left}")


async def _delete_all(run, region):
    """Return what was still there. Strong tables stay, because DeleteTable refuses them."""
    call, off = partial(run.client.call, region), {"PointInTimeRecoveryEnabled": False}
    strong = [each.name for each in run.strong_tables]
    names, backups = (await call("ListTables"))["TableNames"], await _backups(run, region, "USER")
    for name in names:
        with contextlib.suppress(Refused):
            await call(
                "UpdateContinuousBackups", TableName=name, PointInTimeRecoverySpecification=off
            )
            await call("DeleteTable", TableName=name)
    for each in backups:
        with contextlib.suppress(Refused):
            await call("DeleteBackup", BackupArn=each["BackupArn"])
    kept = list((await region.kept_tables()).values())
    for each in kept:
        with contextlib.suppress(Refused):
            await call("StatorPurgeTable", TableName=each["TableName"], TableId=each["TableId"])
    return backups + kept + [name for name in names if name not in strong]


async def the_archive_is_emptied(run, region):
    """Each SYSTEM backup keeps a timeline. A lost pool's stay too, as do a replaced table's."""
    if _is_searched(run, region):
        backups = await _backups(run, region, "SYSTEM")
        await _only_so_many_stay(run, (region, len(backups), _bare_windows(run, region, backups)))


async def windows_without_backups_end(run, eventually):
    """This moves all clocks past the longest window, so it is last."""
    waiting = []
    for region in [each for each in run.regions if each.keyless and _is_searched(run, each)]:
        backups = await _backups(run, region, "SYSTEM")
        if _bare_windows(run, region, backups):
            waiting.append((region, len(backups), 0))
    if not waiting:
        return
    run.allow_time()
    for node in run.world.nodes.values():
        node.clock.jump(PAST_WINDOW_SECONDS)
    await asyncio.sleep(STEP_SECONDS)  # A pool's time follows its clocks a little later.
    for allowed in waiting:
        run.allow_time()
        skip_time(allowed[0], PAST_WINDOW_SECONDS)
        await eventually(run, _only_so_many_stay, allowed)
        run.counts["window without a backup ended"] += 1


def _is_searched(run, region):
    return not region.generation and not any(
        it.pool is region and it.listed for it in run.recoveries
    )


def _bare_windows(run, region, backups):
    """Count the tables that lost their keys before they had a restorable time."""
    keyless = {each.table_id for each in region.keyless if "recovery" in run.plan.features}
    return len(keyless - {each["TableId"] for each in backups})


async def _only_so_many_stay(_, allowed):
    region, backups, windows = allowed
    names = [name.split("/") for name in sorted(region.outside.store.archive.objects)]
    limits = {("data", "lines"): backups + windows, ("pins",): backups, ("bundles",): 0}
    for kinds, most in limits.items():
        left = [name for name in names if name[0] in kinds]
        if len({name[2] for name in left}) > most:
            skip_time(region, HOUR)
            raise NotYet(f"objects are left over: {region}: {len(left)}, {left[:5]}")


CLAUSES = (
    the_archive_is_emptied,
    endings.replicas_are_the_members,
    endings.nothing_is_left_over,
    endings.nothing_is_left_in_one_process,
)
