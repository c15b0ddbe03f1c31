"""The result of a pool's recovery loses its quorum too, before it is accepted."""

import asyncio

import pytest

from simulation.product.client import Refused
from simulation.product.stories import KEYS, item_of
from simulation.quorum_recovery import losing
from simulation.quorum_recovery.losing import POOL

pytestmark = pytest.mark.long
follow, lone_survivor = losing.follow, losing.lone_survivor


async def recover_and_write(pool):
    """Return the recovery's id, and the nodes of its result."""
    plan_id = (await pool.recover())["PlanId"]
    await pool.ask("PutItem", "Music", Item=item_of("later"))
    await asyncio.sleep(2)
    return plan_id, pool.region.processes("node")[1:]


def is_released(node):
    return b'"FINAL"' not in node.store.get_from("meta", b"sources")


def test_outdated_sources_are_not_copied_in_place_of_a_survivor_that_restarts(lone_survivor):
    async def story(pool):
        first, (survivor, *lost) = await recover_and_write(pool)
        pool.lose(lost)
        with survivor.down():
            with pytest.raises(Refused, match=f"{first} has replaced.*--accept-outdated"):
                await pool.confirm(zones=())
            hasty = await pool.confirm(zones=(), AcceptOutdated=True)

        await pool.recover()

        assert await pool.keys() == [*KEYS, "later"]
        await pool.until_state(hasty, "COPYING", "later writes")
        assert (await pool.wish(hasty, "CANCEL"))["State"] == "CANCELLED"

    lone_survivor(story, POOL)


def test_the_sources_of_a_result_that_is_given_up_are_copied_again(lone_survivor):
    async def story(pool):
        first, nodes = await recover_and_write(pool)
        pool.lose(nodes)
        for process in pool.region.processes("gateway", "supervisor"):
            process.crash()

        second = (await pool.recover(AcceptOutdated=True))["PlanId"]

        assert await pool.keys() == KEYS
        with pytest.raises(Refused, match=f"--accept {second}"):
            await pool.wish(first, "ACCEPT")
        await pool.wish(second, "ACCEPT")
        await asyncio.sleep(2)
        assert is_released(pool.survivor)

    lone_survivor(story, POOL)


@pytest.mark.parametrize("answers", [True, False], ids=["with the second", "by itself"])
def test_the_first_recovery_can_be_accepted(lone_survivor, answers):
    async def story(pool):
        first, (_, *lost) = await recover_and_write(pool)
        pool.lose(lost)
        second = (await pool.recover())["PlanId"]

        if answers:
            await pool.wish(second, "ACCEPT")
        else:
            with pool.survivor.down():
                await pool.wish(second, "ACCEPT")
            shown = {each["PlanId"]: each["State"] for each in (await pool.planned())["Recoveries"]}
            assert shown[first] == "RECOVERED"
            assert (await pool.wish(first, "ACCEPT"))["State"] == "ACCEPTED"

        assert is_released(pool.survivor) and await pool.keys() == [*KEYS, "later"]

    lone_survivor(story, POOL)


def test_sources_stay_that_have_a_table_which_the_first_recovery_had_yet_to_copy(follow):
    async def story(pool):
        await pool.create("Former")
        await pool.ask("DeleteTable", "Former")
        await pool.until("Former", "StatorListDeletedTables")
        await pool.create()
        await asyncio.sleep(2)
        source, *lost = pool.holders("Music")
        pool.lose(lost)
        first = await pool.confirm()
        for process in pool.region.processes("gateway", "supervisor"):
            process.may_end = True
        await pool.until_held(f"stator-recovery.{first}.1")
        with source.down():
            await pool.until_joined()
            pool.lose(pool.region.processes("node")[-2:])
        second = (await pool.recover())["PlanId"]

        for plan_id in (first, second):
            with pytest.raises(Refused, match=r"Former \(deleted\).*--accept-empty"):
                await pool.wish(plan_id, "ACCEPT")
        assert not is_released(source)
        await pool.ask("StatorRecoverQuorum", PlanId=second, Action="ACCEPT", AcceptEmpty=True)
        assert is_released(source)

    follow(story, POOL)


def test_sources_stay_whose_table_has_only_a_namesake_in_the_pool(lone_survivor):
    async def story(pool):
        _, (_, *lost) = await recover_and_write(pool)
        pool.lose(lost)
        second = (await pool.recover())["PlanId"]
        await pool.ask("DeleteTable", "Music")
        await pool.until("Music", "StatorListDeletedTables")
        await pool.create()
        await asyncio.sleep(3)

        with pytest.raises(Refused, match=r"Music.*--accept-empty"):
            await pool.wish(second, "ACCEPT")
        assert not is_released(pool.survivor)

    lone_survivor(story, POOL)
