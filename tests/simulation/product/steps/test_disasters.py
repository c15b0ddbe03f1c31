"""The simulated operator and the ledger keep up with disasters that overlap."""

import pytest

from simulation.product.ledger import Copy
from simulation.product.plan import Plan, Step
from simulation.product.run import simulate
from simulation.product.steps.kinds import KINDS, Kind
from simulation.product.steps.lost_regions import lose_pools
from simulation.product.steps.regions import cut_off, replicate, until_state


@pytest.mark.long
def test_a_strong_table_is_ended_although_its_pool_was_replaced_amid_a_recovery():
    losses = Step("lose_two_copies", 1, pause=1), Step("lose_region", 1, aim="restart")
    outcome = simulate(Plan(1, (3, 1, 1), (), {}, (Step("create_strong_table", 1), *losses)))

    assert outcome.failure == ""
    assert "the Regions (eu,) are lost" in str(outcome.journal)
    assert outcome.counts["overlapping disasters"] and outcome.counts["step lose_region"]


async def give_up_a_new_replica(scene):
    """Its own Region accepts no loss, and only hears afterwards that it was given up."""
    run, source = scene.run, scene.copy()
    (region,) = (each for each in run.regions if each is not source.region)
    filled = run.start(replicate(scene, source, region))
    await until_state(Copy(source.table, region), "JOINING")
    async with run.disasters.hitting(scene, region) as disasters:
        disasters.unreachable.append(region)
        disasters.follows_statuses = True
        with cut_off(run, region):
            await disasters.give_up(region)
        await filled
        await scene.a_while()


@pytest.mark.long
def test_a_replica_that_is_given_up_amid_its_fill_need_not_have_its_sources_items(monkeypatch):
    monkeypatch.setitem(KINDS, "give_up", Kind(give_up_a_new_replica, True, (), (), 0))
    limits = {"feed_batch_entries": 3, "region_seconds": 0.2}
    outcome = simulate(Plan(1, (1, 1), ("index",), limits, (Step("give_up", 1),)))

    assert outcome.failure == ""
    assert "is incomplete" in str(outcome.journal) and outcome.counts["step give_up"]


AMID_A_RESTORE = "create_table", "import_table", "race_on_one_name", "reuse_a_token"


async def take_steps_amid_a_restore(scene):
    run = scene.run
    run.start(lose_pools(scene, *run.regions))
    await scene.until(lambda: "is restored from" in str(run.journal), seconds=60)
    for each in AMID_A_RESTORE:
        run.begin_step(each, 1)


@pytest.mark.long
def test_steps_wait_until_a_restore_has_opened_the_new_pool(monkeypatch):
    monkeypatch.setitem(KINDS, "restore", Kind(take_steps_amid_a_restore, True, (), (), 0))
    steps = (Step("restore", 1, pause=3),)
    outcome = simulate(Plan(1, (1,), ("recovery",), {"store_seconds": 0.2}, steps))

    assert outcome.failure == ""
    assert all(outcome.counts[f"step {each}"] for each in AMID_A_RESTORE)


@pytest.mark.long
def test_a_lost_disks_node_counts_among_the_nine_that_give_the_control_store_five_voters():
    outcome = simulate(Plan(1, (8,), (), {}, (Step("lose_disk", 1),)))

    assert outcome.failure == ""
    assert "of partition 0 gets a vote" in str(outcome.journal)
