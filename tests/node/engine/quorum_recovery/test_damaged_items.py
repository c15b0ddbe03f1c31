"""A survivor gives up an item only if that is unreadable, its last copy, and one of few."""

import pytest

from simulation.quorum_recovery.recovery_world import TABLE, item_of, pool_of
from stator_core.engine.quorum_recovery.record import DAMAGED_ITEMS_MAX

pytestmark = pytest.mark.long


def items_of(pool):
    host = pool.node("n1").host
    return list(host.store.cursor("items", *host.partitions[1].state.item_bounds()))


def damage_and_lose_the_others(pool, count):
    pool.run(1)
    pool.lose("n2", "n3")
    wrong = [("items", key, stored + b" ") for key, stored in items_of(pool)[:count]]
    pool.node("n1").host.store.write(wrong, sync=True)


def test_an_item_goes_only_after_a_recovery_and_its_name_outlives_a_power_cut():
    with pool_of() as pool:
        pool.put("a", "b")
        damage_and_lose_the_others(pool, 1)
        assert pool.error_of("Scan", TableName=TABLE)
        assert len(items_of(pool)) == 2

        plan_id = pool.recover()["PlanId"]
        (lost,) = {"a", "b"} - set(pool.scan())
        pool.stop("n1")
        pool.start("n1")
        pool.run(3)

        (named,) = pool.ask("StatorRecoverQuorum", PlanId=plan_id)["DamagedItems"]
        assert named["Key"] == f'{{"pk":{{"S":"{lost}"}}}}'


def test_too_many_damaged_items_all_stay():
    with pool_of() as pool:
        count = DAMAGED_ITEMS_MAX + 1
        puts = [{"PutRequest": {"Item": item_of(str(each))}} for each in range(count)]
        for at in range(0, count, 25):
            pool.ask("BatchWriteItem", RequestItems={TABLE: puts[at : at + 25]})
        damage_and_lose_the_others(pool, count)

        pool.recover()

        assert pool.error_of("Scan", TableName=TABLE)
        assert len(items_of(pool)) == count
