"""Steps that delete tables and their keys. `judge/deleted.py` looks at what outlives them."""

import asyncio
import contextlib

from simulation.product.client import Failed, Refused
from simulation.product.judge import active_indexes
from simulation.product.judge.availability import OF_ONE_ZONE, OF_THE_STORE
from simulation.product.ledger import Copy, Kept
from simulation.product.steps import access, backups, tables
from simulation.product.steps.kinds import fault, operation
from simulation.product.steps.regions import updates
from simulation.product.workload import Request, kinds_of
from simulation.promise import PromiseBroken

WRAPPING_SECONDS = 2.5  # until a new table's data keys depend on its own key
CLOSING_SECONDS = 12  # for a table to be closed once its key is gone
STALL_SECONDS = 10  # longer than a restart and the end of a stream take
FIRST_PAUSE_SECONDS = 0.005  # between the requests to a table that is being deleted
FROZEN_SECONDS_MAX = 15
LAST_BACKUP_SECONDS = 30
# The steps that can go on while a name passes to another table: their own requests would follow it.
BESIDE_A_NEW_NAMESAKE = {*OF_ONE_ZONE, *OF_THE_STORE, "burst", "scan_slowly", "lossy_network"}
BESIDE_A_NEW_NAMESAKE |= {"crash_everything", "lose_majority", "cut_regions", "function_outage"}
BESIDE_A_NEW_NAMESAKE |= {"end_stream_amid_locks", "delete_primary_amid_locks", "rotate_keys"}
BESIDE_A_NEW_NAMESAKE -= {"damage_item", "delay_a_decision", "failing_sync"}


async def delete(copy):
    now, copy.serves = copy.region.run.now, False
    try:
        await tables.when_free(copy, "DeleteTable", done_if="ResourceNotFound")
        await tables.until_gone(copy)
    finally:  # Another step may have begun a stream meanwhile.
        for stream in copy.streams.values():
            stream.period.ended = min(stream.period.ended, now)
    copy.deleted_at, copy.gone_at = now, copy.region.run.now


async def _until_backed_up(run, copy):
    """A restore waits only three seconds for the SYSTEM backup, which a slow store may outlast."""
    asked = {"TableName": copy.table.name, "BackupType": "SYSTEM"}
    while not copy.is_hit and run.now < copy.gone_at + LAST_BACKUP_SECONDS:
        listed = (await run.client.call(copy.region, "ListBackups", **asked))["BackupSummaries"]
        if copy.table_id in (it["TableId"] for it in listed if it["BackupStatus"] == "AVAILABLE"):
            return
        await asyncio.sleep(0.5)


def _is_name_reused(run, copy):
    later = run.tables[run.tables.index(copy.table) + 1 :]
    return any(each.name == copy.table.name for each in later)


async def restored_by_name(scene, source):
    """Return a deleted table's latest items. A refusal must offer that table as a choice."""
    if "store_seconds" in scene.run.plan.limits:
        await _until_backed_up(scene.run, source)
    name = f"table{next(scene.run.numbers)}"
    body = {"SourceTableName": source.table.name, "UseLatestRestorableTime": True}
    body |= {"TargetTableName": name, "ClientToken": name}
    if _is_name_reused(scene.run, source):
        body["SourceTableId"] = source.table_id
    try:
        await scene.client.call(source.region, "StatorRestore", **body)
    except Refused as error:
        if source.table_id not in str(error):
            raise
        body["SourceTableId"] = source.table_id
        await scene.client.call(source.region, "StatorRestore", **body)
    return (await backups.filled(scene, source.table, source.region, name))[1]


async def restore_last_state(scene, copy):
    try:
        found = await restored_by_name(scene, copy)
    except Refused as error:
        if not copy.is_hit:
            raise PromiseBroken(f"a deleted table is not restored: {error}") from None
        raise
    if not copy.is_hit:
        backups.saw_state("a deleted table", copy, found, copy.deleted_at, copy.gone_at)


@contextlib.asynccontextmanager
async def _clients_stay(scene, copy):
    """Requests go on while a table is being deleted. The last ones may meet its successor."""
    run, chance, is_over = scene.run, scene.chance, False

    async def keep_asking():
        pause = FIRST_PAUSE_SECONDS
        while not is_over:
            run.start(Request(run, copy, chance).attempt(chance.choice(kinds_of(run))))
            await asyncio.sleep(pause := min(2.0, 1.3 * pause))

    run.start(keep_asking())
    try:
        yield
    finally:
        is_over = True


async def delete_one(scene):
    """Delete a table of one Region, and return it."""
    if scene.maybe():
        await access.deny_stream(scene, await tables.without_replicas(scene))
    await active_indexes.read_all(scene.run, await tables.without_replicas(scene))
    return await _delete_amid_clients(scene, await tables.without_replicas(scene))


async def _delete_amid_clients(scene, copy):
    table, copy.serves = copy.table, False
    had_recovery, kept = copy.has_recovery, Kept.of(copy)
    async with _clients_stay(scene, copy):
        await delete(copy)
    table.deleted.append(copy)
    if had_recovery and copy.has_recovery and scene.maybe():
        await restore_last_state(scene, copy)
        await _check_last_backup(scene.run, copy)
    kept.note_gone()
    return table


async def _check_last_backup(run, copy):
    """The restore has waited for it, and no step has purged or undeleted the table yet."""
    asked = {"TableName": copy.table.name, "BackupType": "SYSTEM"}
    listed = (await run.client.call(copy.region, "ListBackups", **asked))["BackupSummaries"]
    if not copy.is_hit and all(each["TableId"] != copy.table_id for each in listed):
        raise PromiseBroken(f"a deleted table has no SYSTEM backup: {copy}")


@operation(causes=tables.CHANGE)
async def delete_table(scene):
    await _create_next(scene, await delete_one(scene))


async def _create_next(scene, table):
    """It takes the deleted table's name at once, unless another step may still use that."""
    run, region = scene.run, table.deleted[-1].region
    if region.is_lost or sum(it not in BESIDE_A_NEW_NAMESAKE for it in run.under_way) > 1:
        return await tables.create_table(scene)
    run.counts["name used again"] += 1
    return await tables.create_table(scene, table=table.succeeded_in(region))


@fault("pool", "second gateway", causes=tables.CHANGE, weight=2)
async def miss_new_tables(scene):
    """A gateway is frozen while a table is replaced and another made. Requests for all await it."""
    run, chance = scene.run, scene.chance
    old = scene.copy(lambda it: it.region.size > 1 and len(it.table.copies) == 1)
    scene.victims.append(gateway := scene.one_of(old.region.gateways))

    def ask_there(copy):
        kinds = (*["put"] * 4, "get", *chance.choices(kinds_of(run), k=3))
        for kind in kinds * (copy.serves and copy.region is gateway.region):
            run.start(Request(run, copy, chance, gateway=gateway).attempt(kind))

    with contextlib.ExitStack() as stack:
        stack.enter_context(run.harm("freeze", [gateway]))
        run.client.avoided.append(gateway)
        stack.callback(run.client.avoided.remove, gateway)
        gateway.node.freeze()
        stack.callback(gateway.node.thaw)
        stack.callback(
            asyncio.get_running_loop().call_later(FROZEN_SECONDS_MAX, stack.close).cancel
        )
        ask_there(old)
        ask_there(await _create_next(scene, await _delete_amid_clients(scene, old)))
        ask_there(await tables.create_table(scene, old.region))
        await asyncio.sleep(0.1)
        run.stretch(gateway)


@contextlib.asynccontextmanager
async def _locks_left_standing(scene):
    """Answer a transaction on two tables, keep its locks from ending, and yield both tables.

    The older table decides the transaction. Its partitions stall, and all that could end the locks
    at once is killed.
    """
    run, older = scene.run, scene.copy(lambda it: it.region.size > 1 and not it.table.is_strong)
    await tables.create_table(scene, pool := older.region)
    alone = run.copies(lambda it: it.region is pool and it.table.copies == [it])
    newer = scene.one_of(it for it in alone[-1:] if it is not older and not it.table.is_strong)
    await tables.with_stream(scene, newer)
    if not (older.serves and newer.serves):
        raise Refused("another step has taken one of the tables")
    await Request(run, newer, scene.chance).attempt("transact_in_two_tables", older)
    replicas = [it for each in pool.processes("node") for it in each.replicas if it.state]
    stalled = {it.partition_id for it in replicas if it.state.table.name == older.table.name}
    scene.victims += pool.processes()
    with contextlib.ExitStack() as stack:
        for number in sorted(stalled):
            pool.stalled.append(number)
            stack.callback(pool.stalled.remove, number)
        for each in pool.processes("gateway", "node"):
            each.crash()
        yield older, newer


@fault("pool", causes=tables.CHANGE, weight=0.7)
async def end_stream_amid_locks(scene):
    """A transaction is answered, but its locks still stand when their table's stream is to end."""
    run = scene.run
    async with _locks_left_standing(scene) as (_, run.focus):
        run.begin_step(scene.one_of(("switch_stream", "delete_table")), scene.chance.randrange(999))
        await asyncio.sleep(STALL_SECONDS)


@fault("pool", causes=tables.CHANGE, weight=0.7)
async def delete_primary_amid_locks(scene):
    """The table that has decided a transaction is deleted while it has no leader."""
    run = scene.run
    async with _locks_left_standing(scene) as (run.focus, _):
        run.begin_step("delete_table", scene.chance.randrange(999))
        await asyncio.sleep(2 * STALL_SECONDS)


async def _create_under(scene, region, key):
    """No other step gets this table, because its restores and replicas would need the key too."""
    copy = Copy(table := tables.new_table(scene, region), region)
    body = tables.definition(scene, table)
    body["SSESpecification"] = tables.OWN_KEY | {"KMSMasterKeyId": key}
    body["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    await copy.call("CreateTable", done_if="ResourceInUse", **body)
    await tables.until_active(copy)
    await copy.call("PutItem", Item=table.schema.key("cold0"))
    if "recovery" in scene.run.plan.features:
        wanted = {"PointInTimeRecoveryEnabled": True}
        await copy.call("UpdateContinuousBackups", PointInTimeRecoverySpecification=wanted)
    await asyncio.sleep(WRAPPING_SECONDS)
    return copy


async def _ask_for_copies(run, copy):
    """A holder of a closed table may still have its data keys, but must begin no copy of it."""
    region, named, began = copy.region, {"TableName": copy.table.name}, run.now
    others = [each for each in run.regions if each is not region]
    asked = {"UpdateTable": {"ReplicaUpdates": updates("Create", *others[:1])}}
    if "recovery" not in run.plan.features:
        wanted = {"PointInTimeRecoveryEnabled": True}
        asked["UpdateContinuousBackups"] = {"PointInTimeRecoverySpecification": wanted}
    while asked and run.now < began + CLOSING_SECONDS:
        await asyncio.sleep(1)
        with contextlib.suppress(Failed):
            shown = await run.client.once(region, "DescribeTable", named)
            if not run.is_calm_since(began, but=("destroy_key",)):
                return
            if "INACCESSIBLE" in shown["Table"]["TableStatus"]:
                name, body = asked.popitem()
                run.counts["copy asked for without a key"] += 1
                await run.client.once(region, name, named | body)
                raise PromiseBroken(f"{name} begins a copy of a table without its key: {copy}")


@fault("encryption", causes=("restart", "description"), weight=1.5)
async def destroy_key(scene):
    """A table is deleted before or after its key. Some of its holders start without that key."""
    region, key = scene.region(), f"doomed{next(scene.run.numbers)}"
    region.outside.make_key(key)
    copy, is_table_first = await _create_under(scene, region, key), scene.maybe(0.7)
    holders, began = region.processes("node", "local"), scene.run.now
    is_archived = "recovery" in scene.run.plan.features and "LatestRestorable" in str(
        await copy.call("DescribeContinuousBackups")
    )
    if is_archived:  # No segment has this change, so a last backup would have to read the feed.
        await copy.call("PutItem", Item=copy.table.schema.key("cold1"))
    with contextlib.ExitStack() as stack:
        if len(holders) > 1 and not region.has_lost_a_copy and scene.maybe(0.3):
            absent = scene.one_of(holders)  # It misses the deletion.
            stack.enter_context(scene.run.harm("crash", [absent]))
            stack.enter_context(absent.down())
            timer = asyncio.get_running_loop().call_later(15, stack.close)
            stack.callback(timer.cancel)
        if is_table_first:
            await delete(copy)
        if region.is_lost:
            raise Refused("the Region is lost")
        region.outside.destroy_key(key)
        region.keyless.append(copy)
        scene.run.begin_harm("destroyed key", table=copy.table.name)
    for each in holders if scene.maybe(0.6) else [scene.one_of(holders)]:
        with scene.run.harm("crash", [each]):
            each.crash()
    if not is_table_first:
        if len(scene.run.regions) > 1:
            await _ask_for_copies(scene.run, copy)
        scene.run.allow_time()
        await delete(copy)
        if is_archived:
            await _check_archived(scene.run, copy, began)


async def _check_archived(run, copy, began):
    """A table that had a restorable time stays in the archive, also without its key."""
    listed = await run.client.call(copy.region, "StatorListArchive", TableName=copy.table.name)
    if run.is_calm_since(began, but=("destroy_key",)):
        run.counts["keyless table archived"] += 1
        if not any(each["TableId"] == copy.table_id for each in listed["Tables"]):
            raise PromiseBroken(f"a table without its key leaves no recovery window: {copy}")
