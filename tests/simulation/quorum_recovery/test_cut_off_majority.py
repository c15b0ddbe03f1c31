"""Two excluded nodes go on behind a network partition, and still reach the object store."""

import asyncio

import pytest

from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.quorum_recovery.recovery_world import item_of
from simulation.quorum_recovery.test_reconciliation import KEYS, Pool

pytestmark = [pytest.mark.long, pytest.mark.thorough]


async def put_through(pool, gateway, key):
    body = {"TableName": "Music", "Item": item_of(key)}
    await pool.client.once(pool.region, "PutItem", body, gateway=gateway)
    await asyncio.sleep(6)


async def restored_keys(pool, name, **source):
    body = {"SourceTableName": "Music", "TargetTableName": name, "ClientToken": name}
    await pool.ask("StatorRestore", **body, **source)
    await pool.active(name)
    return (await pool.keys(name))[len(KEYS) :]


async def story(pool):
    region, found = pool.region, {}
    await pool.create()
    wanted = {"PointInTimeRecoveryEnabled": True}
    await pool.ask("UpdateContinuousBackups", "Music", PointInTimeRecoverySpecification=wanted)
    await pool.until("LatestRestorable", "DescribeContinuousBackups", "Music")
    near, far = region.gateways
    cut_off = [far, *region.processes("node")[:2]]
    for each in cut_off[1:]:
        region.add("node", each.zone)  # It joins later, because the survivor has no majority.
    others = [each.name for each in region.processes() if each not in cut_off]
    pool.world.network.partition([each.name for each in cut_off], others)
    for each in cut_off:
        each.is_lost = True  # It still runs, but the operator's client no longer asks it.
    await asyncio.sleep(6)
    await pool.recover()
    await pool.notes()
    await asyncio.sleep(6)
    await put_through(pool, far, "of the excluded")
    await put_through(pool, near, "of the survivor")
    await put_through(pool, far, "of the excluded, later")
    found["running"] = await restored_keys(pool, "Running", UseLatestRestorableTime=True)
    for each in region.processes():
        each.lose()
    await put_through(pool, far, "of the excluded, last")
    for each in cut_off:
        each.lose()
    region.is_lost = True
    pool.region = pool.replace(region)
    pool.allow_time()

    found["lost"] = await restored_keys(pool, "Lost", UseLatestRestorableTime=True)
    shown = await pool.until("'COMPLETED', 'StartTime'", "StatorRestoreAll", ClientToken="all")
    found["pool"] = (await pool.keys())[len(KEYS) :]
    instant = shown["Restore"]["RestoreDateTime"]
    found["instant"] = await restored_keys(pool, "Instant", RestoreDateTime=instant)

    assert found == {name: ["of the survivor"] for name in found}, str(found)


def test_no_restore_takes_the_history_of_the_excluded_nodes(tmp_path):
    with undisturbed():
        pool = Pool(Plan(2, (3,), ("second gateway",)), tmp_path, False)
        pool.story = story
        outcome = outcome_of(pool)

    assert not outcome.failure, "\n".join([*outcome.journal[-12:], outcome.failure])
