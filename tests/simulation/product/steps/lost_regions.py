"""The manual's procedures for a Region that is given up, whether it is lost or returns."""

import asyncio
import contextlib
import itertools
from dataclasses import replace
from functools import partial
from math import inf

from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product.client import Refused
from simulation.product.ledger import Copy
from simulation.product.steps import access, backups, strong_tables, tables
from simulation.product.steps.kinds import fault
from simulation.product.steps.regions import (
    NO_MEMBER,
    add_replica,
    cut_off,
    is_deleted,
    replicate,
    replication_of,
    until_joined,
    until_state,
)
from simulation.promise import PromiseBroken
from stator_core.features.backups.archive.objects import TIMELINES
from stator_core.features.backups.archive.pool_objects import RECORDS
from support.one_node import table_body

SILENT_SECONDS = 5.0  # until a cut connection between Regions is given up
COMMAND_SECONDS = 0.5  # between two commands of a person


@fault(causes=("fill", "election"), weight=1.2)
async def lose_region(scene):
    """All disks of a Region are lost, or of two. Give them up, restore them, and add replicas."""
    names, regions = {scene.region().name}, scene.run.regions
    if len(regions) > 2 and scene.maybe(0.3):
        names.add(scene.one_of(regions).name)
    lost = [it for it in regions if it.name in names and not it.is_lost]
    await lose_pools(scene, *lost, begins_twice=len(regions) == 1 and scene.maybe(0.3))


async def lose_pools(scene, *lost, begins_twice=False):
    run = scene.run
    async with run.disasters.hitting(scene, *lost) as disasters:
        disasters.take_strong_tables()
        copies = [it for table in run.tables for it in table.copies if it.region in lost]
        served = [each for each in copies if each.serves]
        run.note(f"the Regions {lost} are lost")
        for region in lost:
            region.is_lost = True
            run.begin_harm("crash_everything", region.processes())  # until it is replaced
            for each in region.processes():
                each.lose()
        for copy in copies:
            forget(copy)
        await scene.a_while()
        eventual = [each for each in copies if not each.table.is_strong]
        await disasters.while_alone(_give_up_for_good, scene, lost, eventual)
        await disasters.give_up(*lost)
        replaced = {each: replace_pool(run, each) for each in lost}
        for region in replaced.values():
            region.restorer = asyncio.current_task()
        for old, region in replaced.items():
            run.allow_time()
            own = {each.table.name: each for each in served if each.region is old}
            with contextlib.suppress(Refused), backups.must_end_well(region):
                if begins_twice and not old.earlier_owners:
                    await _abandon_a_restore(scene, region)
                elif not old.earlier_owners and scene.maybe(0.5):
                    await _restore_into_a_serving_pool(scene, region)
                await _restore_pool(scene, old, region, own)
            region.restorer = None
        for copy in [each for each in eventual if each.table.copies]:
            with contextlib.suppress(Refused):  # The survivor may have been deleted.
                await disasters.while_alone(join_again, scene, copy.table, replaced[copy.region])


async def _give_up_for_good(scene, lost, eventual):
    strong = scene.run.disasters.strong
    for copy in eventual:
        await _until_acquainted(scene, copy.table)
    for copy in eventual:
        for survivor in list(copy.table.copies):
            await _give_up(survivor, copy.region)
        await asyncio.sleep(COMMAND_SECONDS if len(lost) > 1 else 0)
    for table, is_at_rest in list(strong.items()):
        if len(lost) == 1:
            await strong_tables.keep_one_replica(scene, table, *lost, is_at_rest=is_at_rest)
        else:
            await strong_tables.go_on_alone(scene, table, is_at_rest=is_at_rest)
        del strong[table]
    await _give_up_the_rest(scene, lost)


def replace_pool(run, lost, *, by_recovery=False):
    region = run.replace(lost, by_recovery=by_recovery)
    names = lost.outside.store.archive.objects
    region.earlier_owners = {
        it.split("/")[1] for it in names if it.startswith((RECORDS, TIMELINES))
    }
    return region


async def _give_up_the_rest(scene, lost):
    """A replica that was only invited, or has just gone, is still a member for the others."""
    survivors = [each for each in scene.run.regions if each not in lost]
    for survivor, each in itertools.product(survivors, lost):
        with contextlib.suppress(Refused):
            body = {"Action": "GIVE_UP", "RegionName": each.name}
            await scene.client.call(survivor, "StatorUpdateReplication", **body)


def forget(copy):
    """Of a lost replica's writes, only those must survive from which all others were filled."""
    table, copy.serves, copy.is_lost = copy.table, False, True
    copy.region.run.disasters.note_loss(copy)
    table.copies.remove(copy)
    asked = [it.asked_at if it.source is copy.region else -inf for it in table.copies]
    for writes in table.writes.values():
        for each in writes:
            each.may_be_lost |= each.region is copy.region and each.ended > min(asked, default=inf)
    table.doubt_switches_of(copy.region)
    if copy.region is table.home and not copy.region.is_lost:
        table.home = None  # The history of its hot keys cannot go on without the lost writes.


async def _until_acquainted(scene, table, without=None):
    """Wait until the surviving Regions list each other, as the manual demands."""
    while len(survivors := [each for each in table.copies if each is not without]) > 1:
        shown = {each.region.name: await replication_of(each) for each in survivors}
        if any(each["State"] not in ("ACTIVE", "JOINING", "LEAVING") for each in shown.values()):
            return
        listed = [{name, *(it["Name"] for it in each["Regions"])} for name, each in shown.items()]
        if all(each >= shown.keys() for each in listed):
            return
        await scene.client.wait(f"surviving Regions do not list each other: {shown}")


async def _give_up(survivor, lost):
    """Return whether a loss had to be accepted."""
    table, body = survivor.table, {"Action": "GIVE_UP", "RegionName": lost.name}
    try:
        (shown,) = (await survivor.call("StatorUpdateReplication", **body))["Tables"]
        is_last = survivor.is_leaving and not shown["Regions"]
        if is_last and "NotDeleted" not in str(shown) and await is_deleted(survivor):
            raise PromiseBroken(f"the last copy is deleted: {survivor}")
        if "NotDeleted" in str(shown) and not (survivor.is_leaving or survivor.serves):
            # A step has deleted it in the knowledge that it is the last copy.
            await tables.when_free(survivor, "DeleteTable", done_if="NotFound")
    except Refused as error:
        if "NotFound" in str(error) and survivor in table.copies and not survivor.serves:
            table.copies.remove(survivor)  # Its Region has never heard of it.
            survivor.is_lost = True  # So the step that asks for it does not ask again.
        elif "--accept-loss" in str(error):
            earlier = [each for writes in table.writes.values() for each in writes]
            said = await survivor.call(
                "StatorUpdateReplication", done_if="", AcceptLoss=True, **body
            )
            if "NotDeleted" in str(said):
                return False  # Its fill has ended meanwhile, and a step has begun to delete it.
            is_named = "Incomplete" in str(said)  # Another step may delete the table at once.
            while not (is_named or "Incomplete" in str(shown := await replication_of(survivor))):
                if shown["State"] in ("ACTIVE", "PLAIN") and "Trouble" not in shown:
                    return False  # The fill has ended meanwhile, so the judge demands every item.
                await lost.run.client.wait(f"an accepted loss is not named: {shown}")
            for each in earlier:
                each.may_be_lost = True
            return True
    return False


async def _restore_into_a_serving_pool(scene, region):
    """A pool that has a table refuses the restore. That table is then deleted."""
    name, call = scene.run.new_table_name(), partial(scene.client.call, region)
    await call("CreateTable", done_if="InUse", **table_body(name))
    with contextlib.suppress(Refused):
        shown = await call("StatorRestoreAll", ClientToken="serving", AllowEmpty=True)
        raise PromiseBroken(f"a pool is restored into one that serves {name}: {shown}")
    await _delete(scene, region, name)


async def _abandon_a_restore(scene, region):
    """Cancel a pool's restore, at once or when a table is finished, and delete what it leaves."""

    async def ask(**body):
        body["AllowEmpty"] = True
        answer = await scene.client.call(region, "StatorRestoreAll", ClientToken="first", **body)
        return answer["Restore"]

    is_early = scene.maybe(0.3)
    with contextlib.suppress(Refused):  # The next restore is judged for that.
        while (shown := await ask())["Status"] == "IN_PROGRESS":
            if is_early or "COMPLETED" in str(shown["Tables"]):
                await ask(Cancel=True)
            await scene.client.wait(f"the pool's first restore does not end: {shown}")
        for each in shown["Tables"]:
            await _delete(scene, region, each["TableName"])


async def _delete(scene, region, name):
    with contextlib.suppress(Refused):
        await scene.client.call(region, "DeleteTable", TableName=name, retry_if="InUse")
        while await scene.client.call(region, "DescribeTable", TableName=name):
            await scene.client.wait(f"the table {name} of a new pool is not deleted")


async def _restore_pool(scene, lost, region, served):
    """Judge each table of `served` that comes back. Clients get those that have no replica left."""
    promised = {name: it.restorable_until for name, it in served.items() if it.restorable_until > 0}
    owners = region.earlier_owners - lost.earlier_owners
    body = {"Owner": min(owners, default="0" * 32)} if lost.earlier_owners else {}
    body["AllowEmpty"] = True
    has_ended, untried = asyncio.Event(), [*served.values()]
    try:
        while True:
            answer = await scene.client.call(region, "StatorRestoreAll", ClientToken="all", **body)
            if (shown := answer["Restore"])["Status"] != "IN_PROGRESS":
                break
            if any(each["Status"] == "COMPLETED" for each in shown["Tables"]):
                region.restorer = None
            while untried:
                scene.run.start(access.try_to_lift(region, untried.pop(), has_ended))
            await scene.client.wait(f"the pool's restore does not end: {shown}")
    except Refused as error:
        shown = {"Status": str(error), "Tables": []}
    finally:
        has_ended.set()
        region.restorer = None
    if shown["Status"] == "FAILED":
        raise Refused(f"a pool is not restored: {shown}")
    run, restored, began = scene.run, [], scene.run.now
    for each in shown["Tables"]:
        if source := served.get(name := each["TableName"]):
            copy, found = await backups.filled(scene, source.table, region, name)
            restored.append((copy, found))
            await _judge_denial(source, region, shown)
            at = each.get("RestoreDateTime", 0) - EPOCH_SECONDS
            while source.recovered and at < source.recovered[1]:  # a backup or window of before
                source = source.recovered[0]
            if each["Source"] != "EMPTY" and not source.table.expiring:
                backups.saw_state("a restored pool", source, found, at, at)
    for name, at in promised.items():
        await restore_what_was_shown(scene, region, served[name], at)
    for copy, found in restored:
        is_replaced = run.is_replaced(region, copy.table.name, began)
        if not (served[copy.table.name].table.copies or is_replaced):
            await backups.adopt(run, copy, found)


async def _judge_denial(source, region, shown):
    """A Deny from before the restored instant holds."""
    instant = shown["RestoreDateTime"] - EPOCH_SECONDS - backups.CLOCK_SECONDS
    if source.denial and max(source.denial.made_at, source.opened_at) < instant:
        await access.demand_of_restored(region, source)


async def restore_what_was_shown(scene, region, source, at):
    name = scene.run.new_table_name()
    body = {"SourceTableName": source.table.name, "SourceTableId": source.table_id}
    body |= {"TargetTableName": name, "RestoreDateTime": at, "ClientToken": name}
    try:
        await scene.client.call(region, "StatorRestore", **body)
        _, found = await backups.filled(scene, source.table, region, name)
    except Refused as error:
        raise Refused(f"a time that was shown cannot be restored: {error}") from None
    backups.saw_state(
        "a lost pool's archive", source, found, at - EPOCH_SECONDS, at - EPOCH_SECONDS
    )


async def _survivor(scene, table):
    for each in list(table.copies):
        await scene.until(lambda it=each: not (it.is_leaving and it in table.copies))
        if not each.table_id:  # It has never served.
            with contextlib.suppress(TimeoutError, Refused):
                await asyncio.wait_for(until_joined(scene, each), 20)
    return scene.one_of(it for it in table.copies if it.serves)


async def _join(copy, request):
    """Make an existing table a replica by this request."""
    copy.table.copies.append(copy)
    try:
        await request
    except Refused:
        if copy in copy.table.copies:
            copy.table.copies.remove(copy)
        raise
    await until_state(copy, "ACTIVE")
    await tables.open_to_clients(copy)


async def join_again(scene, table, region):
    """A hasty operator first tries to join the outdated table, which must never do harm."""
    survivor, restored = await _survivor(scene, table), Copy(table, region, asked_at=scene.run.now)
    if len(table.copies) == 1 and scene.maybe(0.7):
        group = [{"RegionName": each.name} for each in (survivor.region, region)]
        body = {"GlobalTableName": table.name, "ReplicationGroup": group, "done_if": "Already"}
        with contextlib.suppress(Refused):
            request = scene.client.call(survivor.region, "CreateGlobalTable", **body)
            return await _join(restored, request)
    with contextlib.suppress(Refused):
        await tables.when_free(restored, "DeleteTable")
    await tables.until_gone(restored)
    with backups.must_succeed("adding a lost replica again", survivor):
        return await replicate(scene, survivor, region)


async def refill(scene, table, region):
    """The other Regions must report a lost replica, and one request must replace it."""
    survivors = list(table.copies)
    for each in survivors:
        while "ReplicaMissing" not in str(shown := await replication_of(each)):
            if survivors != table.copies or not all(it.serves for it in survivors):
                return
            await scene.client.wait(f"a lost replica is not reported: {each}: {shown}")
    with contextlib.suppress(Refused):  # The Region may have missed that the table became global.
        await tables.when_free(Copy(table, region), "DeleteTable")
    await tables.until_gone(Copy(table, region))
    if survivors == table.copies and all(each.serves for each in survivors):
        with backups.must_succeed("a refill", source := scene.one_of(survivors)):
            await replicate(scene, source, region)
        scene.run.counts["replica refilled"] += 1


@contextlib.contextmanager
def _unreachable(scene, region):
    """The Region is down, or it is cut off and goes on serving its clients."""
    with contextlib.ExitStack() as stack:
        if scene.maybe():
            stack.enter_context(scene.run.harm("crash_everything", region.processes()))
            for each in region.processes():
                stack.enter_context(each.down(power=True))
        else:
            stack.enter_context(cut_off(scene.run, region))
        yield


@fault("regions", causes=("fill", "restart"), weight=2)
async def give_up_too_early(scene):
    """A Region is given up, and then returns with its disks."""
    run = scene.run
    shared = [it for table in run.tables if len(table.copies) > 1 for it in table.copies]
    region = scene.region(lambda it: run.strong_tables or any(each.region is it for each in shared))
    async with run.disasters.hitting(scene, region) as disasters:
        disasters.take_strong_tables()
        disasters.unreachable.append(region)
        given_up = {}
        with _unreachable(scene, region):
            await scene.a_while()
            await disasters.while_alone(_give_up_for_now, scene, region, given_up)
            await disasters.give_up(region)
            await scene.a_while()
        run.allow_time()
        await disasters.while_alone(_take_all_back, scene, region, given_up)


async def _give_up_for_now(scene, region, given_up):
    """Note in `given_up`, for each replica, whether the others had to accept a loss."""
    eventual = [it for table in scene.run.tables if not table.is_strong for it in table.copies]
    for copy in [each for each in eventual if each.region is region]:
        await _until_acquainted(scene, copy.table, without=copy)
        if await _is_known_elsewhere(copy):
            forget(copy)
            given_up[copy] = [await _give_up(it, region) for it in list(copy.table.copies)]
    for table, is_at_rest in list(scene.run.disasters.strong.items()):
        await strong_tables.keep_one_replica(scene, table, region, is_at_rest=is_at_rest)


async def _take_all_back(scene, region, given_up):
    strong = scene.run.disasters.strong
    for table, is_at_rest in list(strong.items()):
        await strong_tables.until_freed(Copy(table, region), is_at_rest=is_at_rest)
        del strong[table]
    for copy, losses in given_up.items():
        with contextlib.suppress(Refused):  # The survivor may have been deleted.
            await _take_back(scene, copy, is_only_full_copy=any(losses))


async def _is_known_elsewhere(copy):
    """Whether the others can give it up. One that has not heard of it cannot."""
    before = {each: each.serves for each in copy.table.copies}
    for other in (each for each in before if each is not copy):
        shown = await replication_of(other)
        is_named = any(each["Name"] == copy.region.name for each in shown["Regions"])
        state = "LEAVING" if other.is_leaving else "ACTIVE" if other.serves else "JOINING"
        if not (is_named and shown["State"] == state):
            return False
    has_served = copy in before and (copy.serves or copy.is_leaving)
    return has_served and len(before) > 1 and before == {it: it.serves for it in copy.table.copies}


async def _take_back(scene, old, *, is_only_full_copy):
    """The returned table must be plain, have its own writes, and say what has happened to it."""
    run, table = scene.run, old.table
    returned = Copy(table, old.region, asked_at=run.now)
    reasons = ["OnlyFullCopy"] if is_only_full_copy else ["OnlyFullCopy", "GivenUp", "Incomplete"]
    reasons += ["NotDeleted"] * old.is_leaving
    reasons += ["RegionSeparated"] * (len(run.regions) > 2 and not is_only_full_copy)
    while (shown := await replication_of(returned))["State"] not in NO_MEMBER:
        missing = [each["Name"] for each in shown["Regions"] if "ReplicaMissing" in str(each)]
        if missing:  # A replica was deleted while it was away.
            body = {"Action": "GIVE_UP", "RegionName": missing[0]}
            await returned.call("StatorUpdateReplication", done_if="", **body)
            reasons += ["RegionSeparated", None]
        await scene.client.wait(f"a replica does not become PLAIN: {returned}: {shown}")
    if old.is_leaving and await is_deleted(returned):  # It had delivered everything before.
        return None
    others = [Copy(table, each) for each in run.regions if each is not old.region]
    if all([await is_deleted(each) for each in others]):
        reasons.append(None)  # It had heard that they were leaving, and they are gone.
    if shown.get("Trouble", {}).get("Reason") not in reasons:
        raise PromiseBroken(f"a returned table does not report {reasons}: {shown}")
    found = await returned.scan(ConsistentRead=True)
    values = table.saw_all("a returned table", old, found, returned.asked_at, run.now)
    if is_only_full_copy:
        with contextlib.suppress(Refused):  # Their indexes or settings may differ by now.
            return await _merge(scene, returned, values)
    return await join_again(scene, table, old.region)


async def _merge(scene, returned, values):
    """The items that were lost must come back, and those that were deleted since may."""
    table = returned.table
    survivor = await _survivor(scene, table)
    held = {
        key: it
        for key, value in values.items()
        for it in table.writes[key]
        if value and it.value == value
    }
    again = {key: replace(write, began=scene.run.now, ended=inf) for key, write in held.items()}
    for key, write in again.items():
        table.writes[key].append(write)
    body = {"Action": "MERGE", "RegionName": returned.region.name, "AcceptLoss": True}
    await _join(returned, survivor.call("StatorUpdateReplication", done_if="already", **body))
    scene.run.note(f"{returned} is merged")
    returned.streams.clear()  # An item that comes back is in its stream twice.
    for each in table.copies:
        each.source = None
    for key, write in held.items():
        # An item that expires in a plain table leaves no tombstone.
        write.may_be_lost = write.expires_at is not None and write.expires_at < scene.run.now
        if all(each.value and each.expires_at is None for each in table.writes[key]):
            table.writes[key].remove(again[key])  # Without a deletion, later writes must win.


@fault("three regions", causes=("restart",), weight=0.5)
async def give_up_all_others(scene):
    """A Region that is cut off goes on alone. The others must say so, also after a restart."""
    table = scene.copy(lambda it: not it.table.is_strong).table
    for _ in range(3 - len(table.copies)):
        await add_replica(scene)
    await _until_acquainted(scene, table)
    if sum(each.serves for each in table.copies) < 3:
        raise Refused("the table does not serve in three Regions")
    copy = scene.one_of(table.copies)
    async with scene.run.disasters.hitting(scene, copy.region) as disasters:
        disasters.unreachable.append(copy.region)
        await disasters.while_alone(_go_on_alone, scene, copy)


async def _go_on_alone(scene, copy):
    run, table, region = scene.run, copy.table, copy.region
    with cut_off(run, region):
        forget(copy)
        await asyncio.sleep(SILENT_SECONDS)  # Else the first command could arrive after the cut.
        for other in list(table.copies):
            body = {"Action": "GIVE_UP", "RegionName": other.region.name, "done_if": "has no"}
            await Copy(table, region).call("StatorUpdateReplication", **body)
    for other in list(table.copies):
        while region.name in str((shown := await replication_of(other))["Regions"]):
            await scene.client.wait(f"a Region that has gone on alone is still a member: {shown}")
    other = scene.one_of(table.copies)
    with run.harm("crash_everything", other.region.processes()):
        for each in other.region.processes():
            each.crash()
        shown = await replication_of(other)
    if other.serves and "Trouble" not in shown:
        raise PromiseBroken(f"Regions are apart, and no status says so: {shown}")
    run.allow_time()
    await join_again(scene, table, region)
