"""The manual's procedure for two lost copies. All other steps go on before, during and after it.

Only the tables that the plan lists begin new histories. Every other is judged as if nothing had
happened, apart from the records that the control store may have lost.
"""

import asyncio
import contextlib
from functools import partial
from math import inf

import orjson

from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product import items
from simulation.product.client import Refused
from simulation.product.judge import active_indexes, history, rewound
from simulation.product.judge.rewound import DOUBTFUL_SECONDS
from simulation.product.ledger import Copy, Recovery
from simulation.product.steps import backups, damage, faults, lost_regions
from simulation.product.steps.disasters import until_superseded
from simulation.product.steps.kinds import fault
from simulation.product.steps.missed import MISSED
from simulation.promise import PromiseBroken
from stator_core.engine.quorum_recovery.fills import NO_PARTITIONS
from stator_core.engine.quorum_recovery.record import OF_DELETED
from stator_core.engine.system_partition.records import SYSTEM_NAME, SYSTEM_PARTITION
from stator_core.model.keys.keys import hash_place
from stator_node.engine.cluster_client.view import SUPERVISORS

REQUEST_SECONDS = 10.0  # until requests from before the recovery have ended
BEHIND_SECONDS = (0, 0.5, 3, 6, 12, 25)
UNSUPERVISED_SECONDS = 10.0
# These steps wait for a record, which the control store may have lost.
OF_RECORDS = (
    "scale_automatically",
    "scale_by_policy",
    "raise_alarm",
    "use_session",
    "change_destination",
    "change_trigger",
    "regroup_amid_a_call",
    "split_after_a_streams_end",
    "deny",
    "deny_stream",
    "destroy_key",
    "delete_table",
    "end_stream_amid_locks",
    "delete_primary_amid_locks",
    "undelete_table",
    "purge_table",
    "race_on_one_name",
)


@fault("pool", causes=("election", "record", "description", "snapshot"), weight=2.5)
async def lose_two_copies(scene):
    """The third copy is down for a while before, and misses the steps of that time.

    Half of the further losses in a pool come amid its recovery. The others come after it, because
    the pool seldom survives the first kind.
    """
    run, pool = scene.run, scene.pool()
    is_amid = pool.recovering.locked() and scene.maybe()
    async with contextlib.nullcontext() if is_amid else pool.recovering:
        name, meanwhile = None, partial(asyncio.sleep, scene.one_of(BEHIND_SECONDS))
        if not scene.target and (missed := [it for it in MISSED if it in run.plan.features]):
            name, meanwhile = await MISSED[scene.one_of(missed)](scene, pool)
        pool.has_lost_a_copy = True
        behind, *lost = _holders(scene, pool, name)
        if "damaged survivor" in run.plan.features:
            faults.damage_if_spare(scene, behind)
        with run.harm("crash", [behind]), behind.down(power=scene.maybe()):
            await meanwhile()
            _lose(scene, pool, lost)
        run.note(f"{lost} are lost, and {behind} was behind")
        async with _taking_charge(run, pool) as recovery:
            async with run.disasters.hitting(scene, pool):
                await _recover(scene, recovery)
            if recovery.since and not pool.is_lost:
                run.allow_time()
                await _take_stock(scene, recovery)


@contextlib.asynccontextmanager
async def _taking_charge(run, pool):
    """Yield a new recovery, or the one under way, whose procedure then begins again."""
    if recovery := next((it for it in run.recoveries if it.pool is pool and it.limit), None):
        run.counts["loss amid a recovery"] += 1
        recovery.losses += 1
        recovery.limit.reschedule(0)
    else:
        run.recoveries.append(recovery := Recovery(pool, run.now))
    async with until_superseded(recovery):
        yield recovery


def _holders(scene, pool, name):
    """Choose the three nodes of a partition, if possible one of the named table or index."""
    nodes, groups = pool.processes("node"), {}
    for each in nodes:
        for it in each.replicas:
            if it.state and name in (None, it.state.descriptor.table_name):
                groups.setdefault(it.partition_id, []).append(each)
    choices = [each for each in groups.values() if len(each) > 2] or [nodes] * (len(nodes) > 2)
    return scene.chance.sample(scene.one_of(choices), 3)


def _lose(scene, pool, lost):
    if pool.is_lost:
        raise Refused("the Region is lost")
    if observer := pool.observer:  # A recovery forks logs on purpose.
        observer.saw = observer.begun = observer.merged = lambda *_, **__: None
    with scene.run.harm("lose_node", lost):
        for each in [it for it in lost if not it.is_lost]:
            each.lose()
            pool.add("node", each.zone)


async def _plan(scene, pool):
    """Wait until all nodes that have their data answer, as the manual demands."""
    while True:
        nodes = pool.processes("node")
        held = [it for each in nodes for it in each.replicas if it.state and not it.rebuilding]
        if all(each.engine for each in nodes):
            epochs = [each.engine.requests.reported[SUPERVISORS]()["epoch"] for each in nodes]
            if not any(epochs) or all(it.partition_id != SYSTEM_PARTITION for it in held):
                return None  # No survivor has the control store, or has ever heard a supervisor.
            alive = {each.engine.host.node_id for each in nodes}
            plan = await scene.client.call(pool, "StatorDescribeQuorumLoss", AcceptEmpty=True)
            stopped = [
                it["Name"] for it in plan["Partitions"] if it["Outcome"] == "SURVIVOR_STOPPED"
            ]
            keyless = [each.table.name for each in pool.keyless]
            of_tables = (name.removesuffix(OF_DELETED).partition("/")[0] for name in stopped)
            is_stopped = any(name not in keyless for name in of_tables)
            is_absent = not alive.isdisjoint(each["NodeId"] for each in plan["LostNodes"])
            if not (is_absent or is_stopped or "No node that answers" in str(plan["Obstacles"])):
                return plan
        await scene.client.wait("a surviving node takes no part in the recovery")


async def _recover(scene, recovery):
    """A pool with nothing to recover from is restored instead."""
    run, pool = scene.run, recovery.pool
    for each in pool.processes("supervisor") if len(run.regions) > 1 and scene.maybe() else ():
        each.lose_disk()  # Otherwise its copy of the catalog remembers the replicas.
    with run.harm("lose_majority", pool.processes()), contextlib.ExitStack() as unsupervised:
        was_empty = False
        while plan := await _plan(scene, pool):
            if not plan["Partitions"] and "INTERRUPTED" not in str(plan):
                if was_empty:
                    break
                was_empty = True  # The control store may have gone on, and created a partition.
                continue
            if _accept(run, recovery, plan["Partitions"]):
                await asyncio.sleep(REQUEST_SECONDS)
                continue
            is_refused = "has a replica that could serve" in str(plan["Obstacles"])
            if is_refused and all(it["Name"].endswith(OF_DELETED) for it in plan["Partitions"]):
                break  # Only deleted tables are lost, and wholly.
            absent = pool.processes("supervisor") if scene.maybe(0.4) else ()
            for each in absent:
                unsupervised.enter_context(each.down())
            body = {"PlanId": plan["PlanId"], "AcceptEmpty": True}
            try:
                result = await scene.client.call(pool, "StatorRecoverQuorum", **body)
            except Refused as error:
                await scene.client.wait(f"a recovery is refused: {error}")
                continue
            recovery.is_confirmed, at = True, EPOCH_SECONDS + recovery.began
            doubted = [
                {"Name": it["TableName"], "MissingSince": at} for it in result["DoubtfulItems"]
            ]
            _accept(run, recovery, doubted)
            _excuse_rollbacks(run, pool, result["DoubtfulItems"])
            await asyncio.sleep(UNSUPERVISED_SECONDS if absent else 0)
            # The survivor of the control store may have had a table's activation only in its log.
            left = {it["Name"] for it in result["Partitions"] if it["Outcome"] == "NO_SURVIVOR"}
            if left <= recovery.since.keys():
                break
            unsupervised.close()
        else:
            if not pool.is_lost:
                await lost_regions.lose_pools(scene, pool)


def _accept(run, recovery, losses):
    """Take from the ledger what these losses excuse. Return whether clients have lost a table."""
    pool, since = recovery.pool, recovery.since
    for each in losses:
        at = (each["MissingSince"] or -inf) - EPOCH_SECONDS
        since[each["Name"]] = min(at, since.get(each["Name"], inf))
    run.note(f"writes may be missing since {since}")
    damage.excuse_unreadable(run, recovery)
    states = [it.state for each in pool.processes("node") for it in each.replicas if it.state]
    held = {each.table.table_id for each in states}
    doubtful = {name: at - DOUBTFUL_SECONDS for name, at in since.items()}
    is_any_lost = run.disasters.rewind(pool, doubtful, with_records=SYSTEM_NAME in since)
    copies = [it for table in run.tables for it in table.copies if it.region is pool]
    for copy in [each for each in copies if not each.is_lost]:
        # No plan can name a table of which no survivor has heard.
        if copy.table.name in since or (SYSTEM_NAME in since and copy.table_id not in held):
            recovery.copies += [copy] * copy.serves
            recovery.still_led |= {(copy, key) for key in _keys_with_a_leader(copy)}
            copy.serves, copy.has_recovery, copy.is_lost = False, False, True
            copy.table.copies.remove(copy)
            is_any_lost = True  # Requests may be under way even if a step is deleting it.
    rewound.accept(run, recovery)
    if SYSTEM_NAME in since:
        run.interrupt(OF_RECORDS)
    return is_any_lost


def _excuse_rollbacks(run, pool, doubtful):
    """A listed item's last transaction may be undone, though it is much older than the loss."""
    listed = [(each["TableName"], orjson.loads(each["Key"] or "{}")) for each in doubtful]
    for table in run.tables:
        for key, writes in table.writes.items():
            answered = [it for it in writes if it.region is pool and it.has_lock and it.ended < inf]
            if answered and (table.name, table.schema.key(key)) in listed:
                max(answered, key=lambda it: it.ended).ended = inf


def _keys_with_a_leader(copy):
    replicas = [it for each in copy.region.processes("node") for it in each.replicas]
    for state in (each.state for each in replicas if each.may_write):
        if state.table.table_id == copy.table_id and not state.is_of_index:
            for key in copy.table.keys:
                if hash_place(state.table, copy.table.schema.key(key)) in state.descriptor.range:
                    yield key


async def _take_stock(scene, recovery):
    run, pool = scene.run, recovery.pool
    with run.harm("no supervisor yet", pool.processes("supervisor")):
        run.note(f"the notes are {(notes := await recovery.notes())}")
    # The plan sees no gap beside a survivor that was still being filled, which has no time.
    if any(NO_PARTITIONS in it and recovery.since.get(name) == -inf for name, it in notes.items()):
        await _recover(scene, recovery)
    for old in recovery.copies[recovery.judged :]:
        await _go_on_with(scene, recovery, old)
        recovery.judged += 1
    for copy in run.copies(lambda it: it.region is pool):
        for name, since in recovery.since.items():
            table, _, index = name.partition("/")
            if table == copy.table.name and index and since == -inf:
                await active_indexes.watch_new_index(run, copy, index, recovery.began)
    while shown := await _checks_under_way(scene, pool):
        await scene.client.wait(f"the checks after a recovery go on: {shown}")
    recovery.ended = run.now


async def _checks_under_way(scene, pool):
    """A table that has come back without its key cannot be checked. The judge deletes it."""
    shown = (await scene.client.call(pool, "StatorDescribeChecks"))["Tables"]
    keyless = [each.table.name for each in pool.keyless]
    return [each for each in shown if "CurrentCheck" in each and each["TableName"] not in keyless]


async def _go_on_with(scene, recovery, old):
    """Judge what a listed table has kept, and give it to clients with a new history."""
    run, pool, table = scene.run, recovery.pool, old.table
    try:
        is_there = (await Copy(table, pool).describe())["TableId"] == old.table_id
    except Refused:
        is_there = False
    if not is_there:
        created_at = old.described["CreationDateTime"] - EPOCH_SECONDS
        if (
            not pool.is_lost
            and created_at < recovery.since.get(SYSTEM_NAME, inf) - DOUBTFUL_SECONDS
        ):
            raise PromiseBroken(f"a recovery has lost a table: {old}")
        for kept in [each for each in run.kept if each.became is old]:  # It must be kept again.
            kept.became, kept.is_taken = None, False
        return
    since = min(run.now, recovery.since.get(table.name, -inf) - DOUBTFUL_SECONDS)
    copy, found = await backups.when_active(scene, table, pool, table.name)
    # The ledger of an undeleted table does not know when its first items were written.
    if not any(each.became is old and since < each.deletion.ended for each in run.kept):
        _judge_items(recovery, old, found, since)
    was_on = any(each.ended == inf for each in table.expiring)
    while await copy.expires_by() and not was_on:  # Without a supervisor, pods describe it.
        await scene.client.wait(f"a recovery has switched time to live on: {old}")
    copy.table.known_since = run.now
    await backups.adopt(run, copy, found)
    rewound.carry_over(old, copy)


def _judge_items(recovery, old, found, since):
    run, table = recovery.pool.run, old.table
    if since == -inf:  # Its restore may have begun again.
        found = [each for each in found if not _expired_unseen(table, each, run.now)]
    values = table.saw_all("a recovered table", old, found, since, run.now)
    # Faults may keep a new time to live from a partition. This one excuses no recovered partition.
    others = [each for each in run.faults if each[0] != "lose_two_copies"]
    for key, value in values.items():
        excuses = run.faults if (old, key) in recovery.still_led else others
        if not history.could_show(table.sightings[-1], value, table.writes[key], excuses):
            raise PromiseBroken(f"a recovered table has a wrong item: {key} of {old} is {value!r}")


def _expired_unseen(table, item, now):
    """Whether a restored table may have had this item only until the ledger first read it."""
    key, value, _ = table.schema.read(item)
    began_expiring = any(each.began == -inf for each in table.expiring)
    has_expired = 0 < (items.expiry_of(item) or 0) - EPOCH_SECONDS < now
    return began_expiring and has_expired and all(it.value != value for it in table.writes[key])
