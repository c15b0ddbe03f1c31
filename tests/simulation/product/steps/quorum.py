"""The manual's procedure for a lost quorum. All other steps go on before, during and after it.

A recovery is a restore. Each table that it copies is lost to the ledger, and another takes its
place. If it copies the whole pool, that is lost, and another Region object takes its place.
"""

import asyncio
import contextlib
import itertools
from collections import defaultdict
from functools import partial
from math import inf

from simulation.product.client import Refused
from simulation.product.deployment import DAY
from simulation.product.judge import recovered
from simulation.product.judge.kept import must_be_kept
from simulation.product.ledger import Copy, Kept, Recovery, Table
from simulation.product.steps import access, backups, faults, lost_regions
from simulation.product.steps.kinds import fault
from simulation.product.steps.missed import MISSED
from simulation.product.workload import Request
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_PARTITION

BEHIND_SECONDS = (0, 0.5, 3, 6, 12, 25)
SNAPSHOT_WRITES = 10  # between the snapshots of two zones, so that they do not fit together
CALM_SECONDS = 3.0
CANCEL_SHARE, CANCEL_SECONDS = 0.3, (0, 0.3, 1, 10)
WRITE_SECONDS = 0.3


@fault("pool", causes=("election", "record", "description", "snapshot"), weight=2.5)
async def lose_two_copies(scene):
    """Two nodes of a partition are lost, or all volumes are put back from copies."""
    run, name = scene.run, scene.pool().name
    async with run.recovering[name]:
        pool = scene.region(lambda it: it.name == name)
        is_copied = run.plan.has(("copied volumes", "no regions")) and scene.maybe(0.7)
        recovery = await (_put_volumes_back if is_copied else _lose_nodes)(scene, pool)
        run.recoveries.append(recovery)
        async with run.disasters.hitting(scene, pool):
            await _Person(scene, recovery).recover()


def _about_to_miss(pool, survivors):
    """Return a recovery whose survivors miss what happens from now on."""
    run, committed = pool.run, defaultdict(int)
    for each in (it for node in pool.processes("node") for it in node.replicas):
        committed[each.partition_id] = max(committed[each.partition_id], each.raft.commit_index)
    held = [it for node in survivors for it in node.replicas]
    is_level = all(it.raft.state.log.persisted >= committed[it.partition_id] for it in held)
    if not (is_level and all(each.engine for each in pool.processes("node"))):
        return Recovery(pool, -inf, {})
    known = [*map(Kept.of, run.copies()), *run.kept]
    return Recovery(pool, run.now, {each.copy: each for each in known}, len(survivors) == 1)


async def _lose_nodes(scene, pool):
    """The third copy is down for a while before, and misses the steps of that time."""
    run = scene.run
    name, meanwhile = None, partial(asyncio.sleep, scene.one_of(BEHIND_SECONDS))
    if not scene.target and (missed := [it for it in MISSED if it in run.plan.features]):
        name, meanwhile = await MISSED[scene.one_of(missed)](scene, pool)
    pool.has_lost_a_copy = True
    behind, *lost = _holders(scene, pool, name)
    if "damaged survivor" in run.plan.features:
        faults.damage_if_spare(scene, behind)
    recovery = _about_to_miss(pool, [it for it in pool.processes("node") if it not in lost])
    with run.harm("crash", [behind]), behind.down(power=scene.maybe()):
        await meanwhile()
        if pool.is_lost:
            raise Refused("the Region is lost")
        with run.harm("lose_node", lost):
            for each in lost:
                each.lose()
    run.note(f"{lost} are lost, and {behind} has all until {recovery.whole_until:.3f}")
    recovery.lost_at, recovery.lost = run.now, lost
    return recovery


def _holders(scene, pool, name):
    """Choose the three nodes of a partition, if possible one of the named table or index.

    Mostly the last two do not both hold the control store, where the pool is large enough for that.
    """
    nodes, groups = pool.processes("node"), {}
    for each in nodes:
        for it in each.replicas:
            if it.state and name in (None, it.state.descriptor.table_name):
                groups.setdefault(it.partition_id, []).append(each)
    held = [each for each in groups.values() if len(each) > 2] or [nodes]
    choices = [order for each in held for order in itertools.permutations(each, 3)]
    sparing = [order for order in choices if not all(map(_has_control_store, order[1:]))]
    return scene.one_of(sparing if sparing and scene.maybe(0.7) else choices)


async def _put_volumes_back(scene, pool):
    """Each zone's volumes are copied at another moment. The newest must be the one that counts."""
    run, nodes, snapshots = scene.run, pool.processes("node"), {}
    began, zones = run.now, sorted({each.zone for each in nodes})
    for zone in scene.chance.sample(zones, len(zones)):
        for copy in run.copies()[:1] * SNAPSHOT_WRITES:
            run.start(Request(run, copy, scene.chance).attempt("put"))
            await asyncio.sleep(WRITE_SECONDS)
        recovery = _about_to_miss(pool, own := [each for each in nodes if each.zone == zone])
        snapshots |= {each: each.node.disk.snapshot() for each in own}
    await asyncio.sleep(scene.one_of(BEHIND_SECONDS))
    is_calm = run.is_calm_since(began - CALM_SECONDS, but=("lose_two_copies",))
    if not is_calm or pool.has_lost_a_copy or nodes != pool.processes("node"):
        return await _lose_nodes(scene, pool)
    pool.observer = None  # Terms and logs go back with their volumes.
    with run.harm("crash_everything", pool.processes()):
        for each in pool.processes("gateway", "supervisor"):
            each.lose_disk()  # They would remember the newer volumes.
        for each, snapshot in snapshots.items():
            each.put_back(snapshot)
    run.note(f"the volumes of {pool} are put back")
    recovery.lost_at = run.now
    return recovery


class _Person:
    """Takes one recovery to its end, and keeps the ledger."""

    def __init__(self, scene, recovery):
        self._scene, self._run, self._recovery = scene, scene.run, recovery
        self._pool = recovery.pool  # or its successor
        self._may_cancel = True
        self._taken = []  # the copies that the next result replaces
        self._served = []  # those of them that clients had
        self._owed = []  # those that the result must have
        self._shared = []  # the tables that have lost a replica

    async def recover(self):
        run, recovery = self._run, self._recovery
        try:
            with run.harm("lose_majority", recovery.pool.processes()):
                if not recovery.lost:
                    self._replace_pool()  # Clients must not see the older volumes.
                    await asyncio.sleep(CALM_SECONDS)
                while plan := await self._plan():
                    await self._carry_out(plan)
                    run.allow_time()
        except Refused as error:
            if not self._pool.is_lost:
                raise PromiseBroken(f"a recovery is refused: {error}") from None
            raise
        finally:
            recovery.ended = run.now
            _remove(self._pool.sources)
        for each in recovery.lost if self._pool is recovery.pool else ():
            self._pool.add("node", each.zone)
        for table in (each for each in self._shared if each.copies and not self._pool.is_lost):
            with contextlib.suppress(Refused):  # A step may have deleted the other replicas.
                await run.disasters.while_alone(lost_regions.refill, self._scene, table, self._pool)
        run.disasters.follows_statuses |= len(run.regions) > 1

    def _ask(self, operation, **body):
        return self._run.client.call(self._pool, operation, AcceptEmpty=True, **body)

    async def _plan(self):
        """Return a plan without obstacles, once all nodes answer that have their data.

        The archive takes over if no node has the control store, or if the copies fit together.
        """
        while True:
            nodes = self._pool.sources + self._pool.processes("node")
            alive = {each.engine.host.node_id for each in nodes if each.engine}
            plan = await self._ask("StatorDescribeQuorumLoss")
            if len(alive) == len(nodes) and alive.isdisjoint(_all(plan["LostNodes"], "NodeId")):
                self._run.note(f"the plan is {plan}")
                fit_together = self._pool.sources and plan["Scope"] != "POOL"
                if fit_together or not any(map(_has_control_store, nodes)):
                    _remove(self._pool.sources)
                    self._run.counts["archive instead of a recovery"] += 1
                    return await lost_regions.lose_pools(self._scene, self._pool)
                if plan["Scope"] == "NONE":
                    return None
                if not (plan["Obstacles"] or self._awaits_a_key(plan)):
                    return plan
                if {each["Outcome"] for each in plan["Tables"]} == {"LEFT_OUT"}:
                    await self._give_up(plan)
            await self._run.client.wait(f"a recovery cannot begin: {plan['Obstacles']}")

    def _awaits_a_key(self, plan):
        destroyed = {each.table_id for each in self._recovery.pool.keyless}
        left_out = {each["TableId"] for each in plan["Tables"] if each["Outcome"] == "LEFT_OUT"}
        return "lack their encryption key" in str(plan) and not left_out <= destroyed

    async def _give_up(self, plan):
        """Purge the deleted tables of which nothing can be read."""
        if plan["Scope"] == "TABLES" and "No partition" in str(plan["Obstacles"]):
            self._take_tables(plan)
            for each in plan["Tables"]:
                await self._purge(each["Name"], each["TableId"])

    async def _purge(self, name, table_id):
        with contextlib.suppress(Refused):
            await self._ask("StatorPurgeTable", TableName=name, TableId=table_id)

    async def _carry_out(self, plan):
        run, recovery = self._run, self._recovery
        if plan["Scope"] == "TABLES":
            self._take_tables(plan)
        elif not self._pool.sources:
            self._replace_pool()
        ask = partial(self._ask, "StatorRecoverQuorum", PlanId=plan["PlanId"])
        try:
            await ask()
        except Refused as error:  # A survivor may have applied more of its log since.
            await run.client.wait(f"a plan is refused: {error}")
            return
        recovery.sealed_at = run.now
        heirs = self._heirs(plan)
        with contextlib.ExitStack() as meanwhile:
            for old, new in heirs.items():
                meanwhile.enter_context(access.denied_from_the_start(old, new))
                run.start(_keep_writing(self._scene, new))
            status = await self._follow(plan, ask)
        run.counts[f"recovery of {plan['Scope']} {status['State']}"] += 1
        if status["State"] == "CANCELLED":
            if self._pool.sources:
                _remove(self._pool.processes("node"))
                self._pool.observe_anew()
            return
        await self._judge(plan, status, heirs)
        while (status := await ask(Action="ACCEPT"))["State"] != "ACCEPTED":
            await run.client.wait(f"a recovery is not accepted: {status}")
        for each in status["Tables"] if self._pool.kept_seconds < DAY else ():
            if each["Outcome"] == "KEPT":  # Such a copy stays for a day in any pool.
                await self._purge(each["Becomes"], each["NewTableId"])
        _remove(self._pool.sources)

    async def _follow(self, plan, ask):
        """Start the nodes that it needs. Sources may restart, and the person may cancel."""
        scene = self._scene
        if scene.maybe(0.3):
            await self._restart_sources(plan["PlanId"])
        for number in range(plan["Needs"]["Nodes"]):
            self._pool.add("node", f"z{number % 3 + 1}")
        if self._may_cancel and scene.maybe(CANCEL_SHARE):
            self._may_cancel = False
            # A supervisor restarts as it follows the new pool.
            await self._run.moments.next("restart", 0, seconds=scene.one_of(CANCEL_SECONDS))
            with contextlib.suppress(Refused):  # Its result may serve already.
                await ask(Action="CANCEL")
        while (status := await ask())["State"] == "COPYING":
            await self._run.client.wait(f"a recovery does not end: {status}")
        self._run.note(f"the result is {status}")
        if status["State"] == "FAILED":
            raise PromiseBroken(f"a recovery has failed: {status['Message']}")
        return status

    async def _restart_sources(self, plan_id):
        sources = self._pool.sources or self._pool.processes("node")
        for each in sources:
            each.crash(power=True)
        while not all(each.engine for each in sources if not each.is_lost):
            await self._run.client.wait("a source does not start")
        shown = await self._ask("StatorDescribeQuorumLoss")
        if plan_id not in _all(shown["Recoveries"], "PlanId"):
            raise PromiseBroken(f"a restart has lifted a seal: {shown}")

    # The ledger.

    def _replace_pool(self):
        old, hit = self._pool, self._known_copies()
        self._owed += [each for each in hit if each in self._recovery.settings and _is_owed(each)]
        old.is_lost = True
        self._pool = lost_regions.replace_pool(self._run, old, by_recovery=True)
        self._take(hit)

    def _take_tables(self, plan):
        """An undeleted table holds the streams that it had before."""
        ids, names = _all(plan["Tables"], "TableId"), _all(plan["Tables"], "Name")
        self._recovery.listed |= names
        self._owed += [it for it in self._known_copies() if it.table_id in ids and _is_owed(it)]
        ids |= {each.copy.table_id for each in self._run.kept if each.target in names}
        self._take([it for it in self._known_copies() if _is_among(it, ids, names)])

    def _known_copies(self):
        known = [it for table in self._run.tables for it in table.copies + table.deleted]
        known = dict.fromkeys(known + [each.copy for each in self._run.kept])
        return [each for each in known if each.region is self._pool and not each.is_lost]

    def _take(self, copies):
        self._run.disasters.take_strong_tables()
        self._taken += copies
        self._served += [each for each in copies if each.serves]
        for copy, table in ((each, each.table) for each in copies):
            if copy in table.copies and not table.is_strong:
                lost_regions.forget(copy)
                if table.copies:
                    self._shared.append(table)
                elif copy in self._served:
                    table.succeeded_in(self._pool)
            copy.serves, copy.is_lost = False, True

    def _heirs(self, plan):
        """Return the copy that each served one becomes. Denies that may be too new are dropped."""
        heirs, until = {}, recovered.records_kept_until(self._recovery, plan)
        for old, entry in recovered.entries(plan, self._served, "COPIED"):
            access.forget_later_denials(old, until)
            table = old.table
            if entry["Becomes"] != table.name:
                heirs[old] = _new_copy(old, entry["Becomes"], self._pool)
            elif table.successor:  # Otherwise the survivors have missed that it became global.
                origin = old, self._recovery.sealed_at
                heirs[old] = Copy(table.successor, self._pool, recovered=origin)
        return heirs

    async def _judge(self, plan, status, heirs):
        scene, run, pool = self._scene, self._run, self._pool
        result = recovered.Result(self._recovery, plan, status, self._taken, self._owed)
        for old, new in heirs.items():
            run.allow_time()
            await backups.adopt(run, new, await result.judge_heir(scene, old, new))
        others = [each for each in self._taken if each not in heirs]
        for old, entry in recovered.entries(plan, others if pool.sources else (), "COPIED"):
            await result.judge_items(old, _new_copy(old, entry["Becomes"], pool))
        for old, entry in recovered.entries(status, self._owed, "KEPT"):
            run.allow_time()
            new = _new_copy(old, run.new_table_name(), pool)
            named = {"TableName": entry["Becomes"], "TableId": entry["NewTableId"]}
            await self._ask("StatorUndeleteTable", TargetTableName=new.table.name, **named)
            await result.judge_items(old, new)
            run.counts["kept table recovered"] += 1
        for old in [each for each in self._owed if each.restorable_until > 0]:
            run.allow_time()
            await lost_regions.restore_what_was_shown(scene, pool, old, old.restorable_until)
        self._taken, self._served, self._owed = [], [], []


def _all(entries, member):
    return {each[member] for each in entries}


def _is_among(copy, ids, names):
    return copy.table_id in ids if copy.table_id else copy.table.name in names


def _is_owed(copy):
    kept = (each for each in copy.region.run.kept if each.copy is copy and not each.undeletion)
    return copy.serves or (copy.region.kept_seconds == DAY and any(map(must_be_kept, kept)))


def _new_copy(old, name, pool):
    return Copy(Table(name, old.table.schema, pool, old.table.cold), pool)


def _has_control_store(node):
    held = (each for each in node.replicas if each.state and not each.rebuilding)
    return any(each.partition_id == SYSTEM_PARTITION for each in held)


def _remove(nodes):
    for each in nodes:
        each.lose()


async def _keep_writing(scene, new):
    """Whichever table answers, the result must have each write that is acknowledged."""
    while new.is_returning:
        key = scene.one_of(new.table.cold[-3:])
        await Request(scene.run, new, scene.chance).attempt("put", key)
        await asyncio.sleep(WRITE_SECONDS)
