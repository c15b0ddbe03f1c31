"""Two excluded nodes go on behind a network partition, and still reach the object store."""

import asyncio

import pytest

from node.features.backups.archive.management.test_store_changes import window
from simulation.product.client import Refused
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


async def recover_beside_a_majority(pool):
    """Return the survivors' gateway, and the processes that are cut off, a gateway first."""
    region = pool.region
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
    return near, cut_off


def follow(story, folder):
    with undisturbed():
        pool = Pool(Plan(2, (3,), ("second gateway",)), folder, False)
        pool.story = story
        outcome = outcome_of(pool)

    assert not outcome.failure, "\n".join([*outcome.journal[-12:], outcome.failure])


async def story(pool):
    near, cut_off = await recover_beside_a_majority(pool)
    region, far, found = pool.region, cut_off[0], {}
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
    await pool.ask("DeleteTable", "Lost")
    await pool.until("[]", "ListTables")
    shown = await pool.until("'COMPLETED', 'StartTime'", "StatorRestoreAll", ClientToken="all")
    found["pool"] = (await pool.keys())[len(KEYS) :]
    instant = shown["Restore"]["RestoreDateTime"]
    found["instant"] = await restored_keys(pool, "Instant", RestoreDateTime=instant)

    assert found == {name: ["of the survivor"] for name in found}, str(found)


def test_no_restore_takes_the_history_of_the_excluded_nodes(tmp_path):
    follow(story, tmp_path)


@pytest.mark.parametrize("end", ["deleted", "switched off"])
def test_their_history_stays_out_when_the_new_window_is_gone(tmp_path, end):
    async def story(pool):
        near, (far, *_) = await recover_beside_a_majority(pool)
        await put_through(pool, far, "of the excluded")
        await put_through(pool, near, "of the survivor")
        begins, ends = await window(pool)
        if end == "deleted":
            await pool.ask("DeleteTable", "Music")
        else:
            off = {"PointInTimeRecoveryEnabled": False}
            await pool.ask("UpdateContinuousBackups", "Music", PointInTimeRecoverySpecification=off)
        await put_through(pool, far, "of the excluded, later")
        pool.allow_time()

        with pytest.raises(Refused, match="InvalidRestoreTime"):
            await restored_keys(pool, "After", RestoreDateTime=ends)
        assert await restored_keys(pool, "Before", RestoreDateTime=begins - 10) == []

    follow(story, tmp_path)
