"""Deletes and purges everything at the end of a run. The data must leave disks and archive."""

import contextlib
from functools import partial

from simulation.product.client import Refused
from simulation.product.judge import endings
from simulation.product.judge.copies import NotYet
from simulation.product.steps.cluster import HOUR, skip_time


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
    """Each SYSTEM backup keeps a timeline. A lost pool's stay too, as do those of a lost quorum."""
    if region.generation or any(each.pool is region for each in run.recoveries):
        return
    kept = len(await _backups(run, region, "SYSTEM"))
    names = [name.split("/") for name in sorted(region.outside.store.archive.objects)]
    for kinds, most in ((("data", "lines"), kept), (("pins",), kept), (("bundles",), 0)):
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
