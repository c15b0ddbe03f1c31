"""The whole product with five voters of the system partition, and with fewer than three zones."""

import asyncio
from collections import Counter
from itertools import combinations

import pytest

from simulation.product import stories
from simulation.product.stories import DEFINITION, INDEXED, KEYS, SYSTEM, also, transact
from stator_core.engine.system_partition import birth
from stator_node.engine.system_partition import giving_birth

pytestmark = pytest.mark.long
follow = stories.follow


async def until_spread(pool, is_right):
    """Wait until `is_right` accepts the zones of the voters of each partition, by its name."""
    pool.allow_time()
    while True:
        status = await pool.client.command(pool.region, "status")
        lines = [*status["partitions"], *filter(None, [status["system"]]), *status["tokens"]]
        spread = [
            (line["table"], Counter(each["zone"] for each in line["replicas"])) for line in lines
        ]
        replicas = [each for line in lines for each in line["replicas"]]
        is_whole = all(each["role"] == "VOTER" and each["lag"] == 0 for each in replicas)
        if is_whole and all(is_right(name, sorted(zones.values())) for name, zones in spread):
            return status
        await pool.client.wait(f"the partitions lie like this: {spread}")


def has_five(name, counts):
    return counts == ([1, 2, 2] if name == SYSTEM else [1, 1, 1])


def has_three(_name, counts):
    return counts == [1, 1, 1]


async def system_nodes(pool):
    status = await until_spread(pool, has_five)
    voters = {each["node_id"] for each in status["system"]["replicas"]}
    return [each for each in pool.holders(SYSTEM) if each.engine.host.node_id in voters]


async def change_a_record(pool, name):
    """It takes a leading supervisor, and a commit of the system partition."""
    pool.allow_time()
    await pool.ask("CreateTable", name, **DEFINITION)


@pytest.mark.parametrize("pairs", [slice(2), also(slice(2, 10))], ids=["some", "the others"])
def test_nine_nodes_change_records_without_any_two_voters(follow, pairs):
    async def story(pool):
        for number in range(10)[pairs]:
            first, second = list(combinations(await system_nodes(pool), 2))[number]
            with first.down(power=True), second.down(power=True):
                await change_a_record(pool, f"Table{number}")

    follow(story, 9)


def test_nine_nodes_change_records_and_take_tokens_without_any_zone(follow):
    async def story(pool):
        await pool.create()
        await system_nodes(pool)
        await pool.client.command(pool.region, "split", subject="0")
        for zone in ("z1", "z2", "z3"):
            await until_spread(pool, has_five)
            one, two, three = (each for each in pool.region.processes("node") if each.zone == zone)
            with one.down(), two.down(), three.down():
                await change_a_record(pool, f"Without-{zone}")
                await transact(pool, zone, zone)

    follow(story, 9)


def test_two_lost_voters_are_replaced_and_a_drain_below_nine_leaves_three(follow):
    async def story(pool):
        first, *_, last = await system_nodes(pool)
        for lost in (first, last):
            node_id = lost.engine.host.node_id
            lost.lose()
            await asyncio.sleep(6)
            await pool.client.command(pool.region, "remove", node=node_id)
        voter, *_ = await system_nodes(pool)

        await pool.client.command(pool.region, "drain", node=voter.engine.host.node_id)

        await until_spread(pool, has_three)
        await change_a_record(pool, "Afterwards")

    follow(story, 9)


@pytest.mark.parametrize("zones", [1, 2])
def test_a_pool_in_fewer_zones_serves_and_grows_to_three_copies(follow, monkeypatch, zones):
    def first_nodes(view, _unanswered):
        if len(view.fresh()) < zones:
            raise giving_birth.BirthRefused("not yet")
        return birth.first_nodes({node.node_id: node.zone for node in view.fresh()})

    async def story(pool):
        region = pool.region
        for unwanted in region.processes("node")[zones:]:
            unwanted.lose()
        await pool.create(**INDEXED)
        await transact(pool, KEYS[0], "token")
        await pool.ask("RestoreTableFromBackup", TargetTableName="Copy", **await pool.back_up())
        await pool.active("Copy")
        for subject in ("0", "Copy"):
            await pool.client.command(region, "split", subject=subject)
        await pool.ask("DeleteTable", "Music")
        while "Music" in (await pool.ask("ListTables"))["TableNames"]:
            await pool.client.wait("Music exists")
        status = await until_spread(pool, lambda _, counts: counts == [1] * zones)
        assert status["under_replicated_seconds"] > 0
        for each in region.processes():
            each.crash(power=True)
        await asyncio.sleep(2)
        await change_a_record(pool, "Afterwards")

        for zone in ("z1", "z2", "z3")[zones:]:
            region.add("node", zone)

        await until_spread(pool, has_three)
        with region.processes("node")[0].down():
            assert await pool.keys("Copy") == await pool.keys("Copy", IndexName="by-g") == KEYS

    monkeypatch.setattr(giving_birth, "first_nodes", first_nodes)
    follow(story, 2, files_from_bytes=0)
