"""Steps with eventually consistent global tables."""

import asyncio
import contextlib
import itertools
import re
from functools import partial

from simulation.product.client import Failed, Refused
from simulation.product.deployment import ALONE
from simulation.product.ledger import Copy, Kept, Trigger
from simulation.product.outside import FUNCTIONS
from simulation.product.steps import tables
from simulation.product.steps.kinds import fault, operation
from simulation.product.workload import Request, insist
from simulation.promise import PromiseBroken

TABLES_MAX = 3
NO_MEMBER = ("PLAIN", "ABSENT")
ALONE_SECONDS = 8
HELD_FILL_SECONDS = (0.2, 3, 8, 1)
APART_SECONDS = (1, 13, 13)  # In the longer time items fall due, and a sweep finds them.


def updates(verb, *regions):
    return [{verb: {"RegionName": each.name}} for each in regions]


async def replication_of(copy):
    return (await copy.call("StatorDescribeReplication"))["Tables"][0]


async def until_state(copy, state):
    while (shown := await replication_of(copy))["State"] != state:
        await copy.region.run.client.wait(f"a replica does not become {state}: {copy}: {shown}")
    return shown


class KeyIsDisabled(Refused):
    """A Region has refused a new replica for this reason."""


def _refusal(run, copy, reason):
    """Return the line of the log by which a Region has refused this new replica, if any."""
    region = r"\S+" if copy.table.is_strong else copy.region.name
    said = f"table {copy.table.name} gets no replica in {region}: {reason}"
    lines = (each for each in run.journal if re.search(said, each))
    return next((each for each in lines if float(each.split()[0]) > copy.asked_at), None)


async def until_joined(scene, copy, meanwhile=None):
    """Wait until a new replica serves. Its Region may not have heard of it yet."""
    while copy in copy.table.copies:
        shown = await replication_of(copy)
        if shown["State"] == "PLAIN" and _refusal(scene.run, copy, ".* already existed"):
            copy.table.copies = [each for each in copy.table.copies if each is not copy]
            raise Refused("a pool's restore has made a table of its name first")
        if shown["State"] in ("ACTIVE", "PLAIN"):
            if "feed_batch_entries" in scene.run.plan.limits:
                scene.run.allow_time()  # Such a fill takes half a minute, and others wait for it.
            scene.run.disasters.note_end_of_fill(copy, shown)
            await tables.open_to_clients(copy)
            return
        if shown["State"] == "ABSENT" and (line := _refusal(scene.run, copy, "KMS")):
            raise KeyIsDisabled(line)
        if shown["State"] == "JOINING" and copy.source and not copy.source.is_lost:
            scene.run.moments.announce("fill", scene.one_of(copy.source.processes()))
        if shown["State"] == "JOINING" and meanwhile:
            await meanwhile(copy)
        await scene.client.wait(f"a replica does not join: {copy}: {shown}")


async def replicate(scene, source, region, meanwhile=None):
    table = source.table
    table.copies.append(copy := Copy(table, region, source.region, scene.run.now))
    try:
        body = {"ReplicaUpdates": updates("Create", region)}
        await tables.when_free(source, "UpdateTable", about=copy, done_if="already", **body)
    except Refused:
        if copy in table.copies and not source.is_lost:
            table.copies.remove(copy)
        raise
    await _until_filled(scene, source, copy, meanwhile)


async def _until_filled(scene, source, copy, meanwhile=None):
    table, region = copy.table, copy.region
    try:
        await until_joined(scene, copy, meanwhile)
    except KeyIsDisabled as error:
        await scene.client.wait(error)
        if copy in table.copies:
            table.copies.remove(copy)
            await replicate(scene, source, region)


def _without_replica(scene, table):
    run = scene.run
    taken = [it.region.name for it in table.copies] + run.disasters.lost_replicas(table)
    return [each for each in run.regions if each.name not in taken and not each.is_lost]


async def _map_early(scene, mapped, copy):
    """Ask for the existing items of a replica that is being filled. That may be refused."""
    with contextlib.suppress(Refused):
        if not mapped and (arn := (await copy.describe()).get("LatestStreamArn")):
            body = {"FunctionName": FUNCTIONS[0], "StartingPosition": "EXISTING_ITEMS"}
            made = await scene.client.call(copy.region, "lambda:POST", EventSourceArn=arn, **body)
            mapped.append((copy, arn, made["UUID"]))


@operation("regions", causes=("fill", "fill", "fill", "record", "backfill", "files"), weight=4)
async def add_replica(scene):
    def fits(copy):
        return _without_replica(scene, copy.table) and not copy.table.is_strong

    if not scene.run.copies(fits) and len(scene.run.tables) < TABLES_MAX:
        await tables.create_table(scene)
    source, mapped = scene.copy(fits), []
    meanwhile = partial(_map_early, scene, mapped) if "trigger" in scene.run.plan.features else None
    await replicate(scene, source, scene.one_of(_without_replica(scene, source.table)), meanwhile)
    for copy, arn, uuid in mapped:
        with contextlib.suppress(Refused):  # A disaster may have taken it since.
            await scene.client.call(copy.region, f"lambda:PUT {uuid}", Enabled=True)
            if stream := copy.streams.get(arn):
                stream.triggers.append(Trigger(uuid, "EXISTING_ITEMS", scene.run.now))


@operation("three regions", causes=("fill",), weight=0.5)
async def add_two_replicas(scene):
    """Both are asked for at once. They lose contact, and one is full long before the other."""

    def fits(copy):
        return len(_without_replica(scene, copy.table)) == 2 and not copy.table.is_strong

    run, source = scene.run, scene.copy(fits)
    table, regions = source.table, scene.chance.sample(_without_replica(scene, source.table), 2)
    table.copies += (copies := [Copy(table, each, source.region, run.now) for each in regions])
    group = [{"RegionName": each.name} for each in (source.region, *regions)]
    try:
        body = {"GlobalTableName": table.name, "ReplicationGroup": group}
        await tables.when_free(source, "CreateGlobalTable", done_if="Already", **body)
    except Refused:
        table.copies = [it for it in table.copies if source.is_lost or it not in copies]
        raise
    run.start(_hold_fills(scene, source, *regions))
    await asyncio.sleep(sum(HELD_FILL_SECONDS))
    for copy in copies:
        with contextlib.suppress(Refused):  # The other may still be filled.
            await _until_filled(scene, source, copy)


async def _hold_fills(scene, source, early, late):
    async def steer(action, region):
        with contextlib.suppress(Refused):  # It has not joined yet, or one of them is lost.
            body = {"TableName": source.table.name, "Action": action, "RegionName": region.name}
            await scene.client.call(source.region, "StatorUpdateReplication", **body)

    run, (to_join, together, apart, at_risk) = scene.run, HELD_FILL_SECONDS
    await asyncio.sleep(to_join)
    for region in (early, late):
        await steer("PAUSE", region)
    await asyncio.sleep(together)
    with cut_off(run, early, late):
        run.start(steer("RESUME", early))  # The cut must end, even if the source is down.
        await asyncio.sleep(apart)
        for each in source.region.processes()[:1]:
            run.moments.announce("fill", each)
        await asyncio.sleep(at_risk)
    await steer("RESUME", late)


async def _replicated(scene):
    """Choose two replicas of an eventually consistent table. Add one if that is needed."""

    def fits(copy):
        return len(copy.table.copies) > 1 and not copy.table.is_strong

    if not scene.run.copies(fits):
        await add_replica(scene)
    copy = scene.copy(fits)
    return copy, scene.one_of(each for each in copy.table.copies if each is not copy)


@operation("regions", causes=(*tables.CHANGE, "leaving", "leaving"), weight=3)
async def remove_replica(scene):
    """It takes writes until it closes, and must deliver all that it has acknowledged.

    Mostly the newer of two goes, because a source may not. The other may be in any state.
    """
    asked, leaving = sorted(await _replicated(scene), key=lambda it: it.asked_at)
    is_direct = scene.maybe(0.3)
    if is_patient := scene.maybe(0.8):
        await scene.until(lambda: leaving.serves)
    if not (is_patient and leaving.serves):
        asked, leaving = leaving, asked
    if not leaving.serves:  # The product deletes only a replica that is ACTIVE.
        asked, leaving = leaving, tables.any_replica(scene, leaving.table)
    leaving.serves, leaving.is_leaving = False, True
    kept = Kept.of(leaving)
    scene.run.start(_write_until_closed(scene, leaving))
    is_promised = False
    with contextlib.suppress(Refused):  # The replica's state says what has come of it.
        if is_direct or not asked.serves:
            is_promised = bool(await tables.when_free(leaving, "DeleteTable"))
        else:
            body = {"ReplicaUpdates": updates("Delete", leaving.region)}
            await tables.when_free(asked, "UpdateTable", about=leaving, **body)
        scene.run.moments.announce("leaving", scene.one_of(asked.region.processes()))
    await _until_left(scene, leaving, asked, is_promised)
    kept.note_gone()


async def _write_until_closed(scene, copy):
    for key in copy.table.cold[:10]:
        if await Request(scene.run, copy, scene.chance).attempt("put", key):
            return
        await asyncio.sleep(0.02)


async def is_deleted(copy):
    try:
        described = await copy.describe()
    except Refused as error:
        if "NotFound" not in str(error):
            raise
        return True
    return described["TableStatus"] == "DELETING" and "Replicas" not in described


async def _until_left(scene, leaving, asked, is_promised):
    """Clients get the replica back if the request has failed, or if it is kept as the last copy."""
    while not await is_deleted(leaving):
        shown = await replication_of(leaving)
        is_back = any(each.region.name == asked.region.name for each in leaving.table.copies)
        may_be_asked = asked.is_lost and asked.region.name in str(shown["Regions"]) and not is_back
        # Without a supervisor, pods describe a table that they do not know to be deleted.
        is_stale = is_promised and shown["State"] == "PLAIN" and "Trouble" not in shown
        if shown["State"] == "LEAVING" or may_be_asked or is_stale or await is_deleted(leaving):
            await scene.client.wait(f"a replica does not leave: {leaving}: {shown}")
        elif "NotDeleted" in str(shown) and any(it.serves for it in leaving.table.copies):
            if not scene.run.faults:
                raise PromiseBroken(f"a deletion is cancelled without a fault: {shown}")
            await tables.when_free(leaving, "DeleteTable", done_if="NotFound")
        else:
            await tables.open_to_clients(leaving, stays=True)
            raise Refused(f"the replica stays: {shown}")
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


@fault("regions", "expiring items", causes=tables.CHANGE, weight=2)
async def switch_time_to_live_apart(scene):
    """A Region misses several changes, and expires items by the first setting, or by its own."""
    run, (copy, _) = scene.run, await _replicated(scene)
    table, is_contested = copy.table, scene.maybe()
    if not await copy.expires_by():
        await tables.toggle_time_to_live(scene, copy)
    await insist(run, copy, scene.chance, "batch_write", table.cold[:25])
    await asyncio.sleep(1)
    with cut_off(run, scene.one_of(each.region for each in table.copies)):
        for _ in range(scene.one_of((2, 3))):
            async with scene.within(ALONE_SECONDS):  # A disaster's procedure may need these links.
                await tables.toggle_time_to_live(scene, copy)
            await asyncio.sleep(scene.one_of(APART_SECONDS))
            copy = tables.any_replica(scene, table) if is_contested else copy


class _CopyAlone(Copy):
    """A replica whose process runs without its Regions."""

    async def call(self, operation, retry_if=None, done_if=None, **body):
        client, body = self.region.run.client, {"TableName": self.table.name, **body}
        while True:
            try:
                return await client.once(self.region, operation, body, port=ALONE["port"])
            except Refused:
                raise
            except Failed as error:
                await client.wait(error)


@fault("regions", "expiring items", causes=("restart",), weight=0.5)
async def start_without_regions(scene):
    """What is changed meanwhile must hold afterwards, and no replica may go with its writes."""

    def fits(copy):
        return copy.region.size == 1 and len(copy.table.copies) > 1 and not copy.table.is_strong

    await _replicated(scene)
    copy = scene.copy(fits)
    if not await copy.expires_by():
        await tables.toggle_time_to_live(scene, copy)
    process, alone = scene.one_of(copy.region.processes()), _CopyAlone(copy.table, copy.region)
    harm = scene.run.harm("crash_everything", [process])
    with harm, process.without_regions(), contextlib.suppress(Refused):
        async with scene.within(ALONE_SECONDS):
            await tables.toggle_time_to_live(scene, alone)
            if copy.is_lost:  # It was given up meanwhile.
                copy.table.doubt_switches_of(copy.region)
            if (await alone.describe()).get("Replicas"):
                await alone.call("DeleteTable")
                raise PromiseBroken(f"a replica is deleted with its unsent writes: {copy}")


@contextlib.contextmanager
def cut_off(run, region, *from_regions):
    """Cut the Region off from these, or from all."""
    regions = from_regions or run.regions
    others = [it for each in regions if each is not region for it in each.processes()]
    pairs = itertools.product(region.processes(), others)
    with run.harm("cut_regions"), run.cutting(pairs, run.world.network.cut):
        yield
