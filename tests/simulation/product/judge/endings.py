"""The clauses that say that all work of a Region has ended. Each raises `NotYet` until it has.

No API shows a leftover, so some of them look at the disks.

All operations have 75 seconds from the last fault or step, and these clauses 75 more. That time
begins again after a replica's fill in tiny batches, an export of tiny objects, the minute for which
damage stays reported, and the judge's own writes to a strong table. It is up to a minute longer
with a slow object store.
"""

import asyncio
import contextlib
from collections import defaultdict

from simulation.cluster_observer import owned_content
from simulation.product import moments
from simulation.product.client import Refused
from simulation.product.judge.copies import NotYet
from simulation.product.steps.tables import unfinished
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_PARTITION
from stator_core.model.formats import transaction_format
from stator_core.model.keys.key_format import identifier_of
from stator_node.engine.local.streams import STREAM_END, STREAM_PREFIX
from stator_node.engine.storage.staged_files.kept_files import MemoryKeptFiles
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions.one_process import PRIMARY

QUIET_SECONDS = 3.0
OWNED = ("items", "indexes", "changes", "expiries", "transactions")


def _replicas(region):
    found = defaultdict(list)
    for process in region.processes("node"):
        for each in process.replicas:
            found[each.partition_id].append((process, each))
    return found


async def resume_forgotten_triggers(run, region):
    """A refused or interrupted step may leave its trigger paused, which holds its fill back."""
    streams = [it for copy in run.copies() for it in copy.streams.values()]
    judged = {each.uuid for stream in streams for each in stream.triggers}
    for each in (await run.client.call(region, "lambda:GET"))["EventSourceMappings"]:
        if each["State"] == "Disabled" and each["UUID"] not in judged:
            with contextlib.suppress(Refused):  # Its stream may have ended.
                await run.client.call(region, f"lambda:PUT {each['UUID']}", Enabled=True)


async def tables_are_active(run, region):
    for name in (await run.client.call(region, "ListTables"))["TableNames"]:
        try:
            shown = await run.client.call(region, "DescribeTable", TableName=name)
        except Refused as error:
            raise NotYet(f"a listed table is not described: {error}") from None
        if statuses := unfinished(shown["Table"]):
            raise NotYet(f"a table is not ACTIVE: {name} in {region}: {statuses}")


async def no_problem_is_reported(run, region):
    if jobs := (await run.client.call(region, "StatorDescribeArchive")).get("Jobs"):
        raise NotYet(f"a job goes on: {jobs}")
    if region.size > 1:
        status = await run.client.command(region, "status")
        if wrong := run.large_collections.fault_of(str(status["problems"])):
            raise PromiseBroken(wrong)
        # A resignation stays reported for minutes, so that somebody sees it.
        # With tiny partitions, a collection may rightly be too large for one.
        lasting = "SupervisorResigned", "CollectionTooLarge"
        problems = [each for each in status["problems"] if each["cause"] not in lasting]
        if problems or status["moves"]:
            raise NotYet(f"the status is not clean: {problems} {status['moves']}")
        draining = [it for it in status["nodes"] if it["state"] == "DRAINING" and it["replicas"]]
        if draining and not region.has_lost_a_copy:
            raise NotYet(f"a drain goes on: {draining}, {status['reasons']}")


async def nothing_is_under_way(run, region):
    for process in region.processes():
        if not process.node.running:
            raise NotYet(f"a process does not run: {process}")
        if found := moments.under_way([process]):
            raise NotYet(f"{found} goes on: {process}")


async def replicas_are_the_members(run, region):
    if region.size == 1:
        return
    status = await run.client.command(region, "status")
    tables = (await run.client.call(region, "ListTables"))["TableNames"]
    kept = await region.kept_tables()
    zones = {each["zone"] for each in status["nodes"] if each["state"] == "ALIVE"}
    nodes = [each for each in region.processes("node") if each.engine]
    alive = {each.engine.host.node_id for each in nodes}
    was_large = region.count_ever("node") + region.lost_identities >= 9
    for partition_id, replicas in _replicas(region).items():
        holders = {it.engine.host.node_id: it for it, _ in replicas}
        where = f"partition {partition_id} on {list(holders.values())}"
        if not (leader := next((it for _, it in replicas if it.may_write), None)):
            raise NotYet(f"replicas have no leader: {where}")
        members = {each.node_id for each in leader.state.descriptor.replicas} & alive
        most = 5 if leader.state.table.identifier == SYSTEM_IDENTIFIER and was_large else 3
        if members != holders.keys() or not len(zones) <= len(members) <= most:
            raise NotYet(f"a replica is missing or left over: {where}: {leader.state.descriptor}")
        if not _is_needed(leader.state, tables, kept):
            raise NotYet(f"a deleted table has replicas: {where}: {leader.state.table.name}")


def _is_needed(state, names, kept_ids):
    table = state.table
    if table.identifier == SYSTEM_IDENTIFIER:
        return True
    if state.is_purged:  # Its own partitions keep its streams for a day.
        return table.latest_stream_label and not state.is_of_index
    if state.is_of_deleted:
        return table.table_id in kept_ids
    return table.name in names or table.strong


async def replicas_are_equal(run, region):
    for partition_id, replicas in _replicas(region).items():
        held = [it.state and (it.state, owned_content(on.store, it.state)) for on, it in replicas]
        if any(each != held[0] for each in held):
            raise NotYet(f"replicas differ: partition {partition_id} in {region}")


async def nothing_is_left_over(run, region):
    for process in region.processes("node"):
        if process.store is None:
            raise NotYet(f"a node has not opened its store: {process}")
        if files := MemoryKeptFiles(process.store).names:
            raise NotYet(f"files are left over: {process}: {sorted(files)}")
        states = [each.state for each in process.replicas if each.state]
        owned = {it[:2] for state in states for it in owned_content(process.store, state)}
        # A transaction that is cancelled after a purge leaves its memo beside the stream.
        purged = [it for each in states if each.is_purged for it in each.owned_ranges()]
        for family, start, end in (
            it for it in purged if it[1].startswith(transaction_format.MEMO)
        ):
            owned |= {(family, key) for key, _ in process.store.cursor(family, start, end)}
        for family in OWNED:
            stored = _stored_keys(run, process, family)
            if left := [key for key in stored if (family, key) not in owned]:
                raise NotYet(f"{family} are left over: {process}: {len(left)}, {left[0][:60]}")


async def nothing_is_left_in_one_process(run, region):
    """Every key names its table or index. Streams and tokens stay until their time is up."""
    for process in region.processes("local"):
        kept, catalog = await region.kept_tables(), Catalog(process.store)
        tables = [*catalog.tables.values(), *(it for it in catalog.kept() if it.table_id in kept)]
        live = {it.identifier for each in tables for it in (each, *each.indexes)}
        records = process.store.cursor("meta", STREAM_PREFIX, STREAM_END)
        feeds = {int(key.removeprefix(STREAM_PREFIX)) for key, _ in records}
        for family in OWNED:
            owners = feeds if family == "changes" else live
            stored = [
                it
                for it in _stored_keys(run, process, family)
                if not it.startswith(transaction_format.MEMO + PRIMARY)
            ]
            if left := [key for key in stored if _owner_of(family, key) not in owners]:
                raise NotYet(f"{family} are left over: {process}: {len(left)}, {left[0][:60]}")


def _stored_keys(run, process, family):
    """In RocksDB, transactions share their column family with other records."""
    is_shared = family == "transactions" and "rocksdb" in run.plan.features
    prefixes = transaction_format.KINDS if is_shared else [b""]
    return [key for it in prefixes for key, _ in process.store.cursor(family, it, it + b"\xff" * 8)]


def _owner_of(family, key):
    if family in ("changes", "expiries"):
        return int.from_bytes(key[:8])
    return identifier_of(key.partition(b"/")[2] if family == "transactions" else key)


async def the_pool_is_quiet(run, region):
    """No term and no log grows, but for the supervisor's lease and a strong table's own log."""

    def positions():
        return {
            (on.name, number): (it.raft.term, number != SYSTEM_PARTITION and it.log.applied)
            for number, replicas in _replicas(region).items()
            for on, it in replicas
        }

    if before := positions():
        await asyncio.sleep(QUIET_SECONDS)
        if changed := sorted(positions().items() ^ before.items()):
            raise NotYet(f"the pool does not fall quiet: {changed}")


CLAUSES = (
    tables_are_active,
    no_problem_is_reported,
    nothing_is_under_way,
    replicas_are_the_members,
    replicas_are_equal,
    nothing_is_left_over,
    nothing_is_left_in_one_process,
    the_pool_is_quiet,
)
