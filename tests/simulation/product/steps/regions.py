"""Steps with global tables."""

import re

from simulation.product.client import Refused
from simulation.product.ledger import Copy
from simulation.product.steps import tables
from simulation.product.steps.kinds import operation

TABLES_MAX = 3


def _updates(verb, *regions):
    return [{verb: {"RegionName": each.name}} for each in regions]


async def replication_of(copy):
    return (await copy.call("StatorDescribeReplication"))["Tables"][0]


class KeyIsDisabled(Refused):
    """A Region has refused a new replica for this reason."""


def _check_key(run, copy):
    region = r"\S+" if copy.table.is_strong else copy.region.name
    for line in run.journal:
        is_refusal = re.search(f"table {copy.table.name} gets no replica in {region}: KMS", line)
        if is_refusal and float(line.split()[0]) > copy.asked_at:
            raise KeyIsDisabled(line)


async def until_joined(scene, copy):
    """Wait until a new replica serves. Its Region may not have heard of it yet."""
    while copy in copy.table.copies:
        shown = await replication_of(copy)
        if shown["State"] in ("ACTIVE", "PLAIN"):
            if "feed_batch_entries" in scene.run.plan.limits:
                scene.run.allow_time()  # Such a fill takes half a minute, and others wait for it.
            await tables.open_to_clients(copy)
            return
        if shown["State"] == "ABSENT":
            _check_key(scene.run, copy)
        if shown["State"] == "JOINING" and copy.source and not copy.source.is_lost:
            scene.run.moments.announce("fill", scene.one_of(copy.source.processes()))
        await scene.client.wait(f"a replica does not join: {copy}: {shown}")


async def replicate(scene, source, region):
    table = source.table
    table.copies.append(copy := Copy(table, region, source.region, scene.run.now))
    try:
        body = {"ReplicaUpdates": _updates("Create", region)}
        await tables.when_free(source, "UpdateTable", about=copy, done_if="already", **body)
    except Refused:
        if copy in table.copies and not source.is_lost:
            table.copies.remove(copy)
        raise
    try:
        await until_joined(scene, copy)
    except KeyIsDisabled as error:
        await scene.client.wait(error)
        if copy in table.copies:
            table.copies.remove(copy)
            await replicate(scene, source, region)


def _without_replica(scene, table):
    taken = [each.region for each in table.copies]
    return [each for each in scene.run.regions if each not in taken and each.is_open]


@operation("regions", causes=("fill", "fill", "fill", "record", "backfill", "files"), weight=4)
async def add_replica(scene):
    def fits(copy):
        return _without_replica(scene, copy.table) and not copy.table.is_strong

    if not scene.run.copies(fits) and len(scene.run.tables) < TABLES_MAX:
        await tables.create_table(scene)
    source = scene.copy(fits)
    await replicate(scene, source, scene.one_of(_without_replica(scene, source.table)))


async def _replicated(scene):
    """Choose two replicas of an eventually consistent table. Add one if that is needed."""

    def fits(copy):
        return len(copy.table.copies) > 1 and not copy.table.is_strong

    if not scene.run.copies(fits):
        await add_replica(scene)
    copy = scene.copy(fits)
    return copy, scene.one_of(each for each in copy.table.copies if each is not copy)


@operation("regions", causes=tables.CHANGE, weight=2)
async def remove_replica(scene):
    asked, leaving = sorted(await _replicated(scene), key=lambda it: it.asked_at)
    await scene.until(lambda: leaving.serves)
    if not (asked.serves and leaving.serves):
        raise Refused("a replica is joining or leaving")
    leaving.serves, leaving.is_leaving = False, True
    try:
        body = {"ReplicaUpdates": _updates("Delete", leaving.region)}
        if not await tables.when_free(asked, "UpdateTable", about=leaving, done_if="", **body):
            for each in (await replication_of(asked))["Regions"]:
                if each["Name"] == leaving.region.name and each["State"] != "LEAVING":
                    raise Refused("the first request was lost, and the second refused")
    except Refused:
        leaving.serves, leaving.is_leaving = not (leaving.is_lost or asked.is_lost), False
        raise
    await tables.until_gone(leaving)


@operation("regions")
async def pause_replication(scene):
    copy, other = await _replicated(scene)
    await copy.call("StatorUpdateReplication", Action="PAUSE", RegionName=other.region.name)
    await scene.a_while()
    await copy.call("StatorUpdateReplication", Action="RESUME", RegionName=other.region.name)


@operation("regions", causes=("backfill",), weight=0.5)
async def compare_regions(scene):
    copy, _ = await _replicated(scene)
    await copy.call("StatorUpdateReplication", Action="COMPARE")


@operation("three regions", causes=tables.CHANGE, weight=2)
async def create_strong_table(scene):
    run = scene.run
    if not all(each.is_open for each in run.regions):
        raise Refused("a Region is being replaced")
    home, *others = scene.chance.sample(run.regions, 3)
    table = tables.new_table(scene, home)
    table.is_strong, table.cold, first = True, table.cold[:10], Copy(table, home)
    run.strong_tables.append(table)
    body = tables.definition(scene, table, may_have_local_index=False)
    await first.call("CreateTable", done_if="ResourceInUse", **body)
    await tables.until_active(first)
    body = {"GlobalTableWitnessUpdates": _updates("Create", others.pop())} if scene.maybe() else {}
    body |= {"ReplicaUpdates": _updates("Create", *others), "MultiRegionConsistency": "STRONG"}
    await first.call("UpdateTable", **body)
    table.copies = [*(Copy(table, each) for each in others), first]
    for copy in table.copies:
        await until_joined(scene, copy)
    run.focus = first
    if scene.maybe():
        await scene.a_while()
        if table in run.strong_tables:
            await _end_strong_table(scene, table)
            run.strong_tables.remove(table)


async def _end_strong_table(scene, table):
    """The replica that remains must have every write."""
    kept, *leaving = scene.chance.sample(table.copies, len(table.copies))
    body = {"ReplicaUpdates": _updates("Delete", *(each.region for each in leaving))}
    if witnesses := _without_replica(scene, table):
        body["GlobalTableWitnessUpdates"] = _updates("Delete", *witnesses)
    for each in table.copies:
        each.serves = False
    await tables.when_free(kept, "UpdateTable", done_if="", **body)
    for each in leaving:
        await tables.until_gone(each)
    await until_joined(scene, kept)
