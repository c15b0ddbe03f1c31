"""Steps with strongly consistent global tables, and how one ends when a Region is given up."""

import asyncio
import contextlib
from math import inf

from simulation.product.client import Refused
from simulation.product.ledger import Copy, Kept
from simulation.product.steps import tables
from simulation.product.steps.kinds import operation
from simulation.product.steps.regions import (
    NO_MEMBER,
    cut_off,
    replication_of,
    until_joined,
    updates,
)
from simulation.product.workload import Request
from simulation.promise import PromiseBroken

REQUEST_SECONDS = 10.0  # until an UpdateTable whose step was interrupted has ended
READY_SECONDS = 4.0  # for a new member to be made, or for a log to elect its leader
ABSENT_SECONDS = 24.0


@operation("three regions", causes=(*tables.CHANGE, "joining", "leaving"), weight=2)
async def create_strong_table(scene):
    run, is_apart = scene.run, scene.maybe(0.25)
    home, *others = scene.chance.sample(run.regions, 3)
    table = tables.new_table(scene, home)
    table.is_strong, table.cold, first = True, table.cold[:10], Copy(table, home)
    run.strong_tables.append(table)
    body = tables.definition(scene, table, may_have_local_index=False)
    await first.call("CreateTable", done_if="ResourceInUse", **body)
    await tables.until_active(first)
    body = {"GlobalTableWitnessUpdates": updates("Create", others.pop())} if scene.maybe() else {}
    body |= {"ReplicaUpdates": updates("Create", *others), "MultiRegionConsistency": "STRONG"}
    await first.call("UpdateTable", **body)
    names = [each.name for each in others]  # A lost Region may have been replaced meanwhile.
    table.copies = [*(Copy(table, each) for each in run.regions if each.name in names), first]
    if is_apart:
        await _begin_without_a_replica(scene, first)
    run.moments.announce("joining", scene.one_of(scene.one_of(run.regions).processes()))
    for copy in table.copies:
        await until_joined(scene, copy)
    run.focus = first
    if scene.maybe():
        await scene.a_while()
        await _end(scene, table)
        run.strong_tables.remove(table)


async def _begin_without_a_replica(scene, first):
    """One replica is ready, and is cut off before it hears that the third member has joined."""
    run, absent = scene.run, first.table.copies[0].region
    (third,) = (it for it in run.regions if it.name not in (absent.name, first.region.name))
    with cut_off(run, third):
        await asyncio.sleep(READY_SECONDS)
    run.start(_stay_apart(run, absent, third))
    await asyncio.sleep(2 * READY_SECONDS)
    await Request(run, first, scene.chance).attempt("put", first.table.cold[0])
    run.moments.announce("joining", scene.one_of(first.region.processes()))


async def _stay_apart(run, absent, third):
    """It outlasts its step. The absent Region's own calls are the first to pass again."""
    with cut_off(run, absent):
        await asyncio.sleep(ABSENT_SECONDS)
    pairs = [(it, each) for it in third.processes() for each in absent.processes()]
    with run.harm("cut_regions"), run.cutting(pairs, run.world.network.block_calls):
        await asyncio.sleep(READY_SECONDS)
    run.allow_time()


async def _end(scene, table):
    """The replica that remains must have every write."""
    run, replicas = scene.run, [each.region for each in table.copies]
    kept, *leaving = scene.chance.sample(table.copies, len(table.copies))
    body = {"ReplicaUpdates": updates("Delete", *(each.region for each in leaving))}
    if witnesses := [each for each in run.regions if each not in replicas]:
        body["GlobalTableWitnessUpdates"] = updates("Delete", *witnesses)
    for each in table.copies:
        each.serves, each.is_leaving = False, each is not kept
    deleted = [*map(Kept.of, leaving)]
    await tables.when_free(kept, "UpdateTable", done_if="", **body)
    run.moments.announce("leaving", scene.one_of(scene.one_of(run.regions).processes()))
    for each in deleted:
        await tables.until_gone(each.copy)
        each.note_gone()
    await until_joined(scene, kept)


def take_over(run):
    """Stop the steps of all strong tables. Return the tables, each with whether it was at rest."""
    run.interrupt(("create_strong_table",))
    taken, run.strong_tables = run.strong_tables, []
    return {it: bool(it.copies) and all(each.serves for each in it.copies) for it in taken}


async def keep_one_replica(scene, table, lost, *, is_at_rest):
    """End a strong table. The replica that gives the Region up must keep every write."""
    survivors = [each for each in table.copies if each.region is not lost]
    staying = [each for each in survivors if not each.is_leaving]
    for each in table.copies:
        each.serves = False
    table.copies, kept = [], scene.one_of(staying or survivors or [None])
    await asyncio.sleep(0 if is_at_rest else REQUEST_SECONDS)
    while kept and (shown := await replication_of(kept))["State"] not in NO_MEMBER:
        with contextlib.suppress(Refused):
            await kept.call("StatorUpdateReplication", Action="GIVE_UP", RegionName=lost.name)
        await scene.client.wait(f"a strong table does not end: {kept}: {shown}")
    for region in scene.run.regions:
        if region is not lost and not (kept and region is kept.region):
            await until_freed(Copy(table, region), is_at_rest=is_at_rest)
    if kept and shown["State"] == "PLAIN":
        kept.is_leaving = False
        await tables.open_to_clients(kept)
    elif staying and any(it.ended < inf for writes in table.writes.values() for it in writes):
        raise PromiseBroken(f"the last copy is deleted: {kept}")


async def go_on_alone(scene, table, *, is_at_rest):
    """Two Regions are lost. Writes may be missing, which the table must say. Its history ends."""
    (region,) = (each for each in scene.run.regions if not each.is_lost)
    is_replica = any(each.region is region for each in table.copies)
    for each in table.copies:
        each.serves = False
    table.copies = []
    await asyncio.sleep(REQUEST_SECONDS)
    await until_freed(copy := Copy(table, region), is_at_rest=False)
    if is_at_rest and is_replica and "Incomplete" not in str(shown := await replication_of(copy)):
        raise PromiseBroken(f"an accepted loss is not named: {shown}")


async def until_freed(copy, *, is_at_rest):
    """A member of a table at rest goes by itself, while the kept replica is there to tell it.

    Any other may have to give up both Regions.
    """
    while is_at_rest and not copy.table.deleted:
        if (shown := await replication_of(copy))["State"] == "ABSENT":
            break
        await copy.region.run.client.wait(f"a replica does not become ABSENT: {copy}: {shown}")
    while (shown := await replication_of(copy))["State"] not in NO_MEMBER:
        for each in shown["Regions"]:
            with contextlib.suppress(Refused):
                body = {"Action": "GIVE_UP", "RegionName": each["Name"], "AcceptLoss": True}
                await copy.call("StatorUpdateReplication", **body)
        await copy.region.run.client.wait(f"a strong table's member is left over: {copy}: {shown}")
