"""A recovery from a survivor that has missed the beginning of a global table."""

import asyncio

import pytest

from simulation.product.client import Failed
from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.steps.regions import cut_off, updates
from simulation.quorum_recovery.recovery_world import item_of
from simulation.quorum_recovery.test_reconciliation import DEFINITION, SYSTEM, Pool

pytestmark = pytest.mark.long

MUSIC = {"TableName": "Music"}
# What still knows of the replicas. With five nodes, only that partition loses its majority.
REMEMBERING = {
    "a peer": (3, SYSTEM),
    "the supervisor": (3, SYSTEM),
    "the partition": (5, SYSTEM),
    "the catalog": (5, "Music"),
}
CASES = [pytest.param(it, marks=[pytest.mark.thorough] * (it != "a peer")) for it in REMEMBERING]


def follow(directory, remembering, others, change, check, recover=Pool.recover):
    nodes, lost = REMEMBERING[remembering]

    async def story(pool):
        await pool.ask("CreateTable", "Music", **DEFINITION)
        await pool.active("Music")
        await asyncio.sleep(2)
        with pool.missed_by_the_survivor_of(lost):
            await pool.ask("UpdateTable", "Music", **change(*pool.regions[1:]))
            await pool.active("Music")
            await pool.ask("PutItem", "Music", Item=item_of("before"))
            await asyncio.sleep(1)
        if remembering != "the supervisor":
            pool.region.processes("supervisor")[0].lose_disk()
        assert await recover(pool) == ({lost} if nodes > 3 else {SYSTEM, "Music"})
        await pool.until("ACTIVE", "StatorDescribeReplication", "Music")
        await pool.client.call(pool.regions[1], "PutItem", **MUSIC, Item=item_of("there"))
        await check(pool)

    with undisturbed():
        pool = Pool(Plan(1, (nodes, *[1] * others)), directory, False)
        pool.story = story
        outcome = outcome_of(pool)
    assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])


async def is_replicated(pool):
    await pool.ask("PutItem", "Music", Item=item_of("here"))
    for region in pool.regions[:2]:
        while (found := await pool.client.call(region, "Scan", **MUSIC))["Count"] != 3:
            await pool.client.wait(f"{region} has {found}")


async def is_refused(pool):
    await pool.until("LogLost", "StatorDescribeReplication", "Music")
    with pytest.raises(Failed, match="quorum recovery"):
        await pool.client.once(pool.region, "PutItem", MUSIC | {"Item": item_of("here")})


async def recover_apart(pool):
    """No request that a global table would answer differently passes, from the first moment."""
    key, causes = {"Key": {"pk": {"S": "before"}}}, set()

    async def keep_asking(operation, body):
        while True:
            try:
                await pool.client.once(pool.region, operation, MUSIC | key | body)
                causes.add(f"{operation} has passed")
            except Failed as error:
                causes.add("named" if "stator regions status" in str(error) else "")
            await asyncio.sleep(0.05)

    requests = {"DeleteItem": {}, "GetItem": {"ConsistentRead": True}}
    with cut_off(pool, pool.region):
        asking = [asyncio.create_task(keep_asking(*each)) for each in requests.items()]
        recovered = await pool.recover()
        await asyncio.sleep(10)
        for each in asking:
            each.cancel()
        assert causes - {""} == {"named"}
        await pool.until("Unconfirmed", "StatorDescribeReplication", "Music")
        await asyncio.sleep(9)  # The gateway still retries the last requests.
    return recovered


def test_a_table_that_may_have_missed_its_joining_waits_for_the_other_regions(tmp_path):
    change = lambda other: {"ReplicaUpdates": updates("Create", other)}

    follow(tmp_path, "a peer", 1, change, is_replicated, recover_apart)


@pytest.mark.parametrize("remembering", CASES)
def test_an_eventual_table_is_replicated_again(tmp_path, remembering):
    change = lambda other: {"ReplicaUpdates": updates("Create", other)}

    follow(tmp_path, remembering, 1, change, is_replicated)


@pytest.mark.parametrize("remembering", CASES)
def test_a_strong_table_serves_only_if_its_partition_is_intact(tmp_path, remembering):
    def change(other, witness):
        return {
            "MultiRegionConsistency": "STRONG",
            "ReplicaUpdates": updates("Create", other),
            "GlobalTableWitnessUpdates": updates("Create", witness),
        }

    check = is_replicated if remembering == "the partition" else is_refused
    follow(tmp_path, remembering, 2, change, check)
