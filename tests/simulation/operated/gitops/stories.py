"""Days that once lost data, each as one step after the installation. No seed draws them."""

import asyncio

from simulation.operated.gitops import clients, settings
from simulation.operated.gitops.cluster import TABLE
from simulation.operated.gitops.steps import BACKLOG, LOSS_SECONDS, create_backup, until
from simulation.operated.steps import Kind

AT_ONCE = (0,)
KINDS = {}


def story(act):
    return KINDS.setdefault(act.__name__, Kind(act, 0)).act


def _spare_cluster(run):
    return next(each for each in run.clusters() if not run.ledger.copy_in(each))


def _add_region(run, cluster):
    run.people.add_table(cluster.name, "Retain")
    run.people.add_region(cluster.name)
    run.people.commit(f"{cluster} is added", AT_ONCE)


async def _prune_with_items(run, copy):
    run.people.tables[copy.cluster.name]["deletionPolicy"] = "Delete"
    run.people.commit("the policy is Delete", AT_ONCE)
    await asyncio.sleep(1)
    del run.people.tables[copy.cluster.name]
    run.people.commit(f"no Table for {copy}", AT_ONCE)
    await asyncio.sleep(5)
    await run.ledger.look()


async def _give_up(run, copy):
    await asyncio.sleep(LOSS_SECONDS)
    await run.ledger.look()
    run.people.give_up(copy.cluster.name, copy)
    run.people.commit(f"{copy} is given up", AT_ONCE)
    await until(run, lambda: not any(each.lists(copy) for each in run.ledger.copies()), 40)


@story
async def requests_beside_a_refused_tag(run, _chance):
    copy = run.ledger.copies()[0]
    for is_spoilt in (True, False):
        settings.set_tag(run.people.tables[copy.cluster.name], settings.REFUSED_TAG, is_spoilt)
        run.people.commit(f"the refused tag is {is_spoilt}", AT_ONCE)
        await asyncio.sleep(1)
        if is_spoilt:
            await clients.change(run, copy, settings.TIME_TO_LIVE, True)
            await clients.delete_table(run, copy)


@story
async def time_to_live_goes_on_and_off_past_a_late_operator(run, _chance):
    copy, other = run.ledger.copies()
    other.cluster.operator.kill_after(1, [10])
    for is_on in (True, False):
        await clients.change(run, copy, settings.TIME_TO_LIVE, is_on)
        await asyncio.sleep(4)
        await run.ledger.look()


@story
async def table_is_pruned_while_it_leaves_a_lost_region(run, _chance):
    copy, other = run.ledger.copies()
    other.cluster.lose()
    run.people.global_table["regions"].remove(run.people.entry(copy.cluster.name))
    await _prune_with_items(run, copy)
    await _give_up(run, other)


@story
async def table_is_pruned_while_it_fills_a_region_that_is_then_lost(run, _chance):
    copy, other = run.ledger.copies()
    run.people.global_table["regions"].remove(run.people.entry(other.cluster.name))
    run.people.commit(f"{other} is removed", AT_ONCE)
    await run.judge.rest()
    _add_region(run, new := _spare_cluster(run))
    await until(run, lambda: copy.replicas.get(new.name) == "CREATING")
    new.lose()
    await _prune_with_items(run, copy)
    await _give_up(run, run.ledger.copy_in(new))


@story
async def table_is_pruned_while_it_is_strong_and_then_kept(run, _chance):
    copy = run.ledger.copies()[0]
    await _prune_with_items(run, copy)
    run.people.keep_only(copy)
    run.people.commit(f"only {copy} is kept", AT_ONCE)


@story
async def both_regions_leave_amid_a_backlog(run, _chance):
    copy, other = run.ledger.copies()
    run.cut_off(copy.cluster, 6)
    for _ in range(3):
        await clients.write(run, other, BACKLOG)
    run.people.with_global_table.clear()
    run.people.commit("no GlobalTable", AT_ONCE)


@story
async def lost_region_is_replaced_while_a_cluster_is_late(run, _chance):
    lost, late, _ = run.ledger.copies()
    lost.cluster.lose()
    await _give_up(run, lost)
    run.hold_commits(late.cluster, 25)
    late.cluster.operator.restart(15)
    new = run.replace_cluster(lost.cluster)
    run.people.forget_giving_up(new.name)
    _add_region(run, new)
    await until(run, lambda: (copy := run.ledger.copy_in(new)) and copy.partners, 14)
    await clients.write_everywhere(run)


@story
async def other_region_is_removed(run, _chance):
    """Each run ends with a restart of all supervisors."""
    run.people.global_table["regions"].pop()
    run.people.commit("a Region is removed", AT_ONCE)


@story
async def backup_during_a_fill(run, _chance):
    _add_region(run, new := _spare_cluster(run))
    await until(run, lambda: (copy := run.ledger.copy_in(new)) and copy.replicas)
    run.cut_off(new, 6)
    create_backup(run, run.ledger.copy_in(new))


@story
async def backup_of_a_region_that_is_over_a_day_behind(run, _chance):
    """It is asked for when the first of the dropped changes have arrived after all."""
    copy, other = run.ledger.copies()
    run.cut_off(copy.cluster, 2 * run.plan.limits["backlog_seconds"])
    for _ in range(4):
        await clients.write(run, other, BACKLOG)
    await run.outlast_faults()
    had = await _count(copy)
    while await _count(copy) == had:  # noqa: ASYNC110  # Only a request can tell.
        await asyncio.sleep(0.5)
    create_backup(run, copy, other.items)


async def _count(copy):
    return (await copy.cluster.call("Scan", TableName=TABLE, Select="COUNT"))["Count"]
