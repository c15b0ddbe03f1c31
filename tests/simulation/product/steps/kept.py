"""Steps that undelete and purge kept tables. An undeleted table gets clients, and a new history."""

import asyncio
import contextlib
import re
from functools import partial

from simulation.product.client import Refused
from simulation.product.judge import availability
from simulation.product.judge import kept as clauses
from simulation.product.ledger import Copy, Kept, Period, Table, Write
from simulation.product.steps import access, backups, deleted, regions, tables
from simulation.product.steps.kinds import operation
from simulation.promise import PromiseBroken

REQUEST_SECONDS = 15.0  # for which a request without an answer may still arrive
NAME_SECONDS = 4.0  # for which a step waits until a table's own name is safe to use
# These steps send no request to a table.
OF_MACHINES = {*availability.OF_ONE_ZONE, *availability.OF_ONE_REGION, *availability.OF_THE_STORE}
OF_MACHINES |= {"split", "drain", "transfer_leader", "rotate_keys", "hurry_maintenance"}


def _available(run):
    return [it for it in run.kept if not (it.is_taken or it.purge or it.copy.is_hit)]


async def _cancel_import(scene):
    """Its table may have any of the file's items. One without partitions yet is not kept."""
    run, (table, arn, made) = scene.run, await backups.begin_import(scene)
    call = partial(scene.client.call, table.home, ImportArn=arn)
    for key, value, _ in map(table.schema.read, made):
        table.writes[key].append(Write(value, table.home, run.now))
    moment = "election" if table.home.size > 1 and scene.maybe(0.8) else "record"
    await run.moments.next(moment, scene.chance.randrange(100), seconds=1)
    await asyncio.sleep(scene.one_of((0, 0.02, 0.1, 0.4)))
    kept = Kept.of(copy := Copy(table, table.home))
    await call("StatorCancelImport")
    while (shown := (await call("DescribeImport"))["ImportTableDescription"])[
        "ImportStatus"
    ] == "CANCELLING":
        await scene.client.wait(f"an import is not cancelled: {shown}")
    if shown.get("TableId") in await table.home.kept_tables():
        copy.table_id = shown["TableId"]
        kept.may_lack_partitions = not run.is_calm_since(
            kept.deletion.began - availability.RETURN_SECONDS
        )
        kept.note_gone()
        run.counts["unfinished table kept"] += 1


@contextlib.asynccontextmanager
async def _chosen(scene):
    """Yield a deleted table that no other step gets meanwhile. Delete one if that is needed."""
    run = scene.run
    if not _available(run):
        ways = [deleted.delete_one] * 3 + [_cancel_import]
        ways += [regions.remove_replica] * 3 * (len(run.regions) > 1)
        if (way := scene.one_of(ways)) is regions.remove_replica:  # Disasters know it by its name.
            await asyncio.wait([run.begin_step("remove_replica", scene.chance.randrange(10_000))])
        else:
            with contextlib.suppress(Refused):
                await way(scene)
        if not _available(run):
            await deleted.delete_one(scene)
        if scene.maybe():
            await scene.a_while()
    kept = scene.one_of(_available(run))
    kept.is_taken = True
    run.allow_time()
    try:
        await clauses.the_list_is_right(run, kept.copy.region)
        yield kept
    finally:
        kept.is_taken = kept.became is not None
        if run.has_clients and not run.copies():
            run.begin_step("create_table", scene.chance.randrange(10_000))


def _ask(kept, name, **body):
    region = kept.copy.region
    body = {"TableName": kept.copy.table.name, "TableId": kept.copy.table_id} | body
    return region.run.client.call(region, name, **body)


def _announce(scene, moment, region):
    scene.run.moments.announce(moment, scene.one_of(region.processes()))


def _is_name_safe(run, name):
    """Whether no table of the ledger has it, and no request for an earlier one can arrive."""
    steps = [each for each in run.under_way if each not in OF_MACHINES]
    if run.plan.has(("no missed job", "no missed backfill", "no missed time to live")):
        steps = [each for each in steps if each != "lose_two_copies"]
    unknown = [it for it in run.client.unserved if name in it.tables and it.status in (None, 500)]
    return not (
        len(steps) > 1
        or any(each.name == name and each.copies for each in run.tables)
        or any(each.target == name and not each.became for each in run.kept)
        or any(name.encode() in each for each in run.client.unanswered)
        or any(each.ended > run.now - REQUEST_SECONDS for each in unknown)
    )


async def _new_name(scene, kept):
    run, old = scene.run, kept.copy
    if not old.table.copies and not old.table.is_strong and scene.maybe(0.7):
        await scene.until(is_safe := partial(_is_name_safe, run, old.table.name), NAME_SECONDS)
        names = (await scene.client.call(old.region, "ListTables"))["TableNames"]
        if is_safe() and old.table.name not in names:
            return old.table.name
    return f"table{next(run.numbers)}"


async def _must_refuse(kept, why, wanted, is_sure, **body):
    try:
        said = str(await _ask(kept, "StatorUndeleteTable", **body))
    except Refused as error:
        said = str(error)
    if is_sure() and not re.match(wanted, said):
        raise PromiseBroken(f"an undeletion is not refused for {why}: {kept.copy}: {said}")
    kept.copy.region.run.counts[f"undeletion refused for {why}"] += 1


async def meet_namesake(scene, kept, name):
    """Another table has the wanted name, and is then deleted too. No other step gets it."""
    old, is_kept = kept.copy, partial(clauses.must_be_kept, kept)
    other = Copy(Table(name, old.table.schema, old.region, []), old.region)
    await other.call("CreateTable", done_if="InUse", **tables.definition(scene, other.table))
    await tables.until_active(other)
    await _must_refuse(kept, "its name", "ResourceInUse.*--as", is_kept, TargetTableName=name)
    await deleted.delete(other)
    if name == old.table.name and is_kept():
        body = {"TableId": None, "TargetTableName": f"table{next(scene.run.numbers)}"}
        choices = f"Validation(?=.*{old.table_id})(?=.*{other.table_id})"
        await _must_refuse(kept, "a namesake", choices, is_kept, **body)


async def _until_back(scene, kept, new):
    """Return its items. Once the request is accepted, only a disaster may keep the table away."""
    is_accepted, kept.undeletion = False, kept.undeletion or Period(scene.run.now)
    try:
        _announce(scene, "undeletion", new.region)
        passing = "Bring that key back" + ("" if kept.may_lack_partitions else "|only in part")
        await _ask(kept, "StatorUndeleteTable", TargetTableName=kept.target, retry_if=passing)
        is_accepted, kept.undeletion.ended = True, scene.run.now
        _announce(scene, "return", new.region)
        await tables.until_active(new)
        found = await new.scan(ConsistentRead=True)
        backups.check_not_replaced(new, kept.undeletion.began)
        await clauses.settings_are_right(kept, new)
    except Refused as error:
        is_owed = (is_accepted or clauses.must_be_kept(kept)) and "only in part" not in str(error)
        if is_owed and not scene.run.is_replaced(new.region, kept.target, kept.undeletion.began):
            raise PromiseBroken(f"a kept table does not come back: {kept.copy}: {error}") from None
        raise
    return found


async def bring_back(scene, kept):
    run, old = scene.run, kept.copy
    kept.target = kept.target or await _new_name(scene, kept)
    run.note(f"{old} is to be undeleted as {kept.target}")
    new = Copy(Table(kept.target, old.table.schema, old.region, old.table.cold), old.region)
    with access.denied_from_the_start(old, new):
        found = await _until_back(scene, kept, new)
    clauses.items_are_back(kept, found)
    await access.deny_new_stream(scene, kept, new)
    new.has_recovery = old.has_recovery
    await backups.adopt(run, new, found)
    run.focus = kept.became = new
    run.counts[f"undeleted under {'its' if kept.target == old.table.name else 'another'} name"] += 1
    run.start(access.try_everywhere(run, new))
    run.counts["replica undeleted"] += old.is_leaving


async def bring_back_the_rest(scene):
    """The judge ends each undeletion, and takes half of the other tables."""
    for kept in _available(scene.run):
        if kept.undeletion or scene.maybe():
            with contextlib.suppress(Refused):
                await bring_back(scene, kept)
            scene.run.allow_time()


@operation(causes=("undeletion", "return", "return", *tables.CHANGE), weight=2.5)
async def undelete_table(scene):
    async with _chosen(scene) as kept:
        if not kept.target and scene.maybe(0.3):
            await meet_namesake(scene, kept, await _new_name(scene, kept))
            scene.run.allow_time()
        await bring_back(scene, kept)


@operation(causes=("purge", "purge", *tables.CHANGE))
async def purge_table(scene):
    """The judge finds what is left on a disk of any table that is not listed."""
    async with _chosen(scene) as kept:
        run, region = scene.run, kept.copy.region
        if kept.undeletion:
            raise Refused("it may have been undeleted")
        if region.stalled:
            raise Refused("a purge would give up the decisions of a partition that will be back")
        kept.purge = purge = Period(run.now)
        _announce(scene, "purge", region)
        try:
            await _ask(kept, "StatorPurgeTable", done_if="NotFound", retry_if="purged yet")
        except Refused as error:
            kept.purge = None
            if clauses.must_be_kept(kept):
                raise PromiseBroken(f"a kept table is not purged: {kept.copy}: {error}") from None
            raise
        purge.ended = run.now
        await _must_refuse(kept, "a purge", "ResourceNotFound", lambda: not kept.copy.is_hit)
