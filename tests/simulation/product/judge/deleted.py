"""The clauses about what outlives a table: its streams, their policies, and its last backup.

Those hold also beside a new table of its name. Once the name is free, only a transaction's lock
that a fault has held may add a record. If the table's key is destroyed, its recovery window stays,
nodes become ready, and a day later nothing of it is left. Nor is anything then left of a purged
table's stream that has lost its majority.
"""

import asyncio
import contextlib
from collections import Counter

from simulation.product.client import Refused
from simulation.product.hardware import KMS_SPEED
from simulation.product.judge import copies, kept
from simulation.product.judge.copies import NotYet
from simulation.product.ledger import Copy
from simulation.product.steps import access, backups, deleted, tables
from simulation.product.steps.cluster import skip_time
from simulation.promise import PromiseBroken
from stator_core.engine.partitions.catch_up import UNREPORTED_SECONDS_MAX
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_node.health import Phase

READY_SECONDS = 30  # A node waits twice as long for a partition without a leader.
KMS_SECONDS = 210 / KMS_SPEED  # until a disabled key is told from a throttled one, says the manual
STEP_SECONDS = 8  # until all processes agree on the time again


async def streams_outlive_their_tables(scene, eventually):
    run = scene.run
    for copy in [each for table in run.tables for each in table.deleted if each.streams]:
        if copy.is_hit:
            continue
        await access.try_everywhere(run, copy)
        with contextlib.suppress(Refused):  # A step may have used the name again already.
            await copy.call("CreateTable", **tables.definition(scene, copy.table))
            await tables.until_active(Copy(copy.table, copy.region))
        await access.try_everywhere(run, copy)
        await eventually(run, _streams_are_whole, copy)
        run.counts["deleted table judged"] += 1


async def _streams_are_whole(run, copy):
    await copies.streams_are_equal(run, copy, [])


async def lost_keys_do_no_harm(run, eventually):
    """Afterwards a day has passed, so the later clauses demand that nothing of them is left."""
    if not (regions := [each for each in run.regions if each.keyless]):
        return
    if "kms" in run.plan.features:
        await asyncio.sleep(KMS_SECONDS)
    for region in regions:
        began = run.now
        while unready := _unready(region):
            if any(run.now > began + _seconds_until_ready(each) for each in unready):
                raise PromiseBroken(f"a deleted table keeps nodes unready: {unready}")
            run.allow_time()
            await asyncio.sleep(1)
        await kept.none_returns_without_its_key(run, region)
        await _purge_what_waits_for_its_key(run, region)
    await _let_a_day_pass(run)
    for region in regions:
        # A step of the clocks alone purges nothing, and one process believes it a day later.
        skip_time(region, max(region.kept_seconds, STREAM_RETENTION_SECONDS))
        await eventually(run, _keyless_tables_are_gone, region)
        run.counts["keyless table removed"] += 1


async def streams_without_a_majority_expire(run, eventually):
    """No recovery copies a purged table's stream. It stays for its day, as its nodes may return."""
    if regions := [each for each in run.regions if await _streams_without_majority(run, each)]:
        await _let_a_day_pass(run)
    for region in regions:
        skip_time(region, STREAM_RETENTION_SECONDS)
        await eventually(run, _such_streams_are_gone, region)
        run.counts["stream without a majority expired"] += 1


async def _streams_without_majority(run, region):
    """Return their partitions' ids. A survivor may have missed the purge, so it is not asked."""
    if not (region.has_lost_a_copy and region.size > 1):
        return []
    purged = {each.copy.table_id for each in run.kept} - (await region.kept_tables()).keys()
    replicas = [it for each in region.processes("node") for it in each.replicas if it.state]
    holders = Counter(each.partition_id for each in replicas)
    return [
        each.partition_id
        for each in replicas
        if each.state.table.table_id in purged
        if each.state.table.latest_stream_label and not each.state.is_of_index
        if 2 * holders[each.partition_id] <= len(each.state.descriptor.voters)
    ]


async def _such_streams_are_gone(run, region):
    if left := await _streams_without_majority(run, region):
        raise NotYet(f"a stream without a majority outlasts its day: {left} in {region}")


async def _let_a_day_pass(run):
    for copy in run.copies():
        copy.export = None  # An incremental export spans at most a day.
    for node in run.world.nodes.values():
        node.clock.jump(STREAM_RETENTION_SECONDS + 60)
    await asyncio.sleep(STEP_SECONDS)
    run.allow_time()


async def _purge_what_waits_for_its_key(run, region):
    """Only a person gives up the last transactions or the last backup of a table."""
    ids = {each.table_id for each in region.keyless}
    for each in (await region.kept_tables()).values():
        if each["TableId"] in ids and "stator purge" in each.get("WaitsFor", ""):
            named = {"TableName": each["TableName"], "TableId": each["TableId"]}
            await run.client.call(region, "StatorPurgeTable", done_if="NotFound", **named)
            run.counts["keyless table purged"] += 1


def _unready(region):
    return [each for each in region.processes("node") if each.health.phase != Phase.SERVING]


def _seconds_until_ready(node):
    """A node waits its minute for a replica of which no other node can tell it anything."""
    nodes = [each for each in node.region.processes("node") if each is not node]
    known = {it.partition_id for each in nodes for it in each.replicas if it.state}
    is_known = all(each.partition_id in known for each in node.replicas)
    return READY_SECONDS if is_known else UNREPORTED_SECONDS_MAX + 2


async def _keyless_tables_are_gone(run, region):
    names = {each.table.name for each in region.keyless}
    ids = {each.table_id for each in region.keyless}
    if not ids.isdisjoint(await region.kept_tables()):
        raise NotYet(f"a table without its key is not purged: {names} in {region}")
    for process in region.processes("node"):
        if any(it.state and it.state.table.table_id in ids for it in process.replicas):
            raise NotYet(f"a table without its key is not removed: {names} on {process}")


async def the_latest_state_is_restored(scene):
    """Delete a table and restore it by name, where the archive may have earlier states of it."""
    run = scene.run
    for copy in run.copies(lambda it: it.region.generation or run.recoveries):
        if len(copy.table.copies) == 1 and not copy.table.is_strong:
            run.allow_time()
            async with backups.with_recovery(scene, copy):
                items = await copy.scan(ConsistentRead=True)
            await deleted.delete(copy)
            if wrong := copies.difference(items, await deleted.restored_by_name(scene, copy)):
                raise PromiseBroken(f"a restore by name gives an old state: {copy}: {wrong}")
            run.counts["latest state restored"] += 1
            return
