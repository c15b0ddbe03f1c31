"""The manual's procedure for a lost quorum. All other steps go on before, during and after it.

A recovery is a restore. Each table that it copies is lost to the ledger, and another takes its
place. If it copies the whole pool, that is lost, and another Region object takes its place.
"""

import asyncio
import contextlib
import itertools
from collections import defaultdict
from dataclasses import replace
from functools import partial
from math import inf

from simulation.product.client import Refused
from simulation.product.deployment import DAY
from simulation.product.judge import recovered
from simulation.product.judge.kept import must_be_kept, settings_are_right
from simulation.product.ledger import Copy, Kept, Period, Recovery, Table
from simulation.product.steps import access, backups, faults, lost_regions, tables
from simulation.product.steps.kinds import fault
from simulation.product.steps.missed import MISSED
from simulation.product.workload import Request
from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_NAME, SYSTEM_PARTITION

BEHIND_SECONDS = (0, 0.5, 3, 6, 12, 25)
SNAPSHOT_SECONDS = 3.0  # between those of two zones, so that they do not pass for one instant
CANCEL_SECONDS = (0, 0.3, 1, 3)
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
    return Recovery(pool, run.now, {each.copy: each for each in known})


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
    run.note(f"{lost} are lost, and {behind} was behind")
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
        await asyncio.sleep(SNAPSHOT_SECONDS)
        recovery = _about_to_miss(pool, own := [each for each in nodes if each.zone == zone])
        snapshots |= {each: each.node.disk.snapshot() for each in own}
    is_calm = run.is_calm_since(began - SNAPSHOT_SECONDS, but=("lose_two_copies",))
    await asyncio.sleep(scene.one_of(BEHIND_SECONDS))
    if not is_calm or pool.has_lost_a_copy or nodes != pool.processes("node"):
        raise Refused("a fault may have made the snapshots fit together")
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
        self._served = []  # the copies that it has taken from clients
        self._shared = []  # those that have replicas elsewhere, whether or not they served
        self._owed = []  # the copies that the result must have

    async def recover(self):
        run, recovery = self._run, self._recovery
        if not recovery.lost:  # Clients must not see the older volumes.
            self._replace_pool()
        try:
            with run.harm("lose_majority", recovery.pool.processes()):
                while plan := await self._plan():
                    await self._carry_out(plan)
                    run.allow_time()
        finally:
            recovery.ended = run.now
            self._remove(self._pool.sources)
        await self._replace_lost_nodes()
        for table in dict.fromkeys(each.table for each in self._shared if each.table.copies):
            with contextlib.suppress(Refused):  # A step may have deleted the other replicas.
                await run.disasters.while_alone(lost_regions.refill, self._scene, table, self._pool)
        run.disasters.follows_statuses |= len(run.regions) > 1

    def _ask(self, operation, **body):
        return self._run.client.call(self._pool, operation, AcceptEmpty=True, **body)

    async def _plan(self):
        """Return a plan without obstacles, once all nodes answer that have their data."""
        while True:
            nodes = self._pool.sources + self._pool.processes("node")
            alive = {each.engine.host.node_id for each in nodes if each.engine}
            plan = await self._ask("StatorDescribeQuorumLoss")
            if len(alive) == len(nodes) and alive.isdisjoint(_ids_of(plan["LostNodes"])):
                self._run.note(f"the plan is {plan}")
                if plan["Scope"] == "NONE":
                    return None
                if not plan["Obstacles"]:
                    return plan
                if not any(_has_control_store(each) for each in nodes):
                    return await lost_regions.lose_pools(self._scene, self._pool)
            await self._run.client.wait(f"a recovery cannot begin: {plan['Obstacles']}")

    async def _carry_out(self, plan):
        run, recovery = self._run, self._recovery
        if plan["Scope"] == "TABLES":
            self._take_tables(plan)
        elif self._pool is recovery.pool:
            self._replace_pool()
        ask = partial(self._ask, "StatorRecoverQuorum", PlanId=plan["PlanId"])
        try:
            await ask()
        except Refused as error:  # A survivor may have applied more of its log since.
            return await run.client.wait(f"a plan is refused: {error}")
        recovery.sealed_at = run.now
        heirs = self._heirs(plan)
        with contextlib.ExitStack() as meanwhile:
            for old, new in heirs.items():
                meanwhile.enter_context(access.denied_from_the_start(old, new))
                run.start(_keep_writing(self._scene, new))
            status = await self._follow(plan, ask)
        if status["State"] == "CANCELLED":
            run.counts["recovery cancelled"] += 1
            return self._remove(self._pool.processes("node") * (plan["Scope"] == "POOL"))
        run.counts[f"recovery of {plan['Scope']}"] += 1
        await self._judge(plan, status, heirs)
        while (status := await ask(Action="ACCEPT"))["State"] != "ACCEPTED":
            await run.client.wait(f"a recovery is not accepted: {status}")
        return self._remove(self._pool.sources)

    async def _follow(self, plan, ask):
        """Start the nodes that it needs. Sources may restart, and the person may cancel."""
        scene = self._scene
        if scene.maybe(0.3):
            await self._restart_sources(plan["PlanId"])
        for number in range(plan["Needs"]["Nodes"]):
            self._pool.add("node", f"z{number % 3 + 1}")
        if scene.maybe(0.3):
            await asyncio.sleep(scene.one_of(CANCEL_SECONDS))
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
        with self._run.harm("crash_everything", sources + self._pool.gateways):
            for each in sources:
                each.crash(power=True)
            while not all(each.engine for each in sources if not each.is_lost):
                await self._run.client.wait("a source does not start")
            shown = await self._ask("StatorDescribeQuorumLoss")
        if plan_id not in _ids_of(shown["Recoveries"], "PlanId"):
            raise PromiseBroken(f"a restart has lifted a seal: {shown}")

    def _remove(self, nodes):
        for each in nodes:
            each.lose()

    async def _replace_lost_nodes(self):
        for each in self._recovery.lost if self._pool is self._recovery.pool else ():
            self._pool.add("node", each.zone)

    def _replace_pool(self):
        run, old = self._run, self._pool
        hit = self._ledger()
        self._owed += [each for each in hit if each in self._recovery.settings and _is_owed(each)]
        old.is_lost = True
        self._pool = lost_regions.replace_pool(run, old, by_recovery=True)
        self._take(hit)

    def _take_tables(self, plan):
        """An undeleted table holds the streams that it had before."""
        ids, names = _ids_of(plan["Tables"], "TableId"), _ids_of(plan["Tables"], "Name")
        self._recovery.listed |= names
        ids |= {each.copy.table_id for each in self._run.kept if each.target in names}
        unopened = [each for each in self._ledger() if not each.table_id]
        hit = [each for each in self._ledger() if each.table_id in ids]
        self._owed += filter(_is_owed, hit)
        self._take(hit + [each for each in unopened if each.table.name in names])

    def _ledger(self):
        run = self._run
        known = [it for table in run.tables for it in table.copies + table.deleted]
        known = dict.fromkeys(known + [each.copy for each in run.kept])
        return [each for each in known if each.region is self._pool and not each.is_lost]

    def _take(self, copies):
        self._run.disasters.take_strong_tables()
        for copy in copies:
            table, has_served = copy.table, copy.serves
            self._served += [copy] * has_served
            if copy in table.copies and not table.is_strong:
                lost_regions.forget(copy)
                self._shared += [copy] * bool(table.copies)
                if has_served and not table.copies:
                    table.succeeded_in(self._pool)
            copy.serves, copy.is_lost = False, True

    def _heirs(self, plan):
        """Return the copy that each served one becomes, without the Denies that may be too new."""
        planned, heirs = {each["TableId"]: each for each in plan["Tables"]}, {}
        of_records = [each for each in plan["Partitions"] if each["Name"] == SYSTEM_NAME]
        until = min((recovered.kept_until(self._recovery, it) for it in of_records), default=inf)
        for old in self._served:
            entry, table = planned.get(old.table_id), old.table
            if old.denial and old.denial.made_at > until:
                old.denial = None
            old.stream_denials = {
                a: it for a, it in old.stream_denials.items() if it.made_at < until
            }
            if entry is None or entry["Outcome"] != "COPIED":
                continue
            if entry["Becomes"] != table.name:
                table = Table(entry["Becomes"], table.schema, self._pool, table.cold)
                heirs[old] = Copy(table, self._pool)
            elif table.successor:  # Otherwise the survivors have missed that it became global.
                heirs[old] = Copy(table.successor, self._pool)
        return heirs

    async def _judge(self, plan, status, heirs):
        run, recovery = self._run, self._recovery
        planned = {each["TableId"]: each for each in plan["Tables"]}
        if lacking := [each for each in self._owed if each.table_id not in planned]:
            raise PromiseBroken(f"a recovery has lost a table: {lacking}")
        recovered.doubt_listed_items(run, recovery, status, {*self._served, *self._owed})
        for old, new in heirs.items():
            run.allow_time()
            await tables.until_active(new)
            began, found = run.now, await new.scan(ConsistentRead=True)
            recovered.items_are_back(recovery, status, planned[old.table_id], old, new, found)
            new.table.saw_all("a recovered table", new, found, began, run.now)
            await self._give_to_clients(old, new, found)
        for kept in [each for each in run.kept if each.copy in self._owed and self._scene.maybe()]:
            await self._undelete(kept, planned[kept.copy.table_id], status)
        for old in [each for each in self._owed if each.restorable_until > 0]:
            run.allow_time()
            with backups.must_end_well(self._pool):
                await lost_regions.restore_what_was_shown(
                    self._scene, self._pool, old, old.restorable_until
                )
        self._served, self._owed = [], []

    async def _give_to_clients(self, old, new, found):
        before = Kept.of(old)
        if old.region.is_lost:  # The survivors may have missed later changes.
            blank = Kept(old, Period(inf), set(), [], has_recovery=False)
            earlier = self._recovery.settings.get(old, blank)
            before = replace(
                earlier, streams=[it for it in earlier.streams if it in before.streams]
            )
        await settings_are_right(before, new, "a recovered table")
        await access.deny_new_stream(self._scene, before, new)
        await backups.adopt(self._run, new, found)

    async def _undelete(self, kept, entry, status):
        """A kept table is copied too, and is kept again."""
        run, old = self._run, kept.copy
        if entry["Outcome"] != "KEPT":
            return
        new = Copy(Table(run.new_table_name(), old.table.schema, self._pool, []), self._pool)
        run.allow_time()
        (shown,) = (each for each in status["Tables"] if each["TableId"] == old.table_id)
        named = {"TableName": entry["Becomes"], "TableId": shown["NewTableId"]}
        with backups.must_end_well(self._pool):
            await self._ask("StatorUndeleteTable", TargetTableName=new.table.name, **named)
            await tables.until_active(new)
        found = await new.scan(ConsistentRead=True)
        recovered.items_are_back(self._recovery, status, entry, old, new, found)
        run.counts["kept table recovered"] += 1


def _ids_of(entries, member="NodeId"):
    return {each[member] for each in entries}


def _is_owed(copy):
    kept = (each for each in copy.region.run.kept if each.copy is copy and not each.undeletion)
    return copy.serves or (copy.region.kept_seconds == DAY and any(map(must_be_kept, kept)))


def _has_control_store(node):
    held = (each for each in node.replicas if each.state and not each.rebuilding)
    return any(each.partition_id == SYSTEM_PARTITION for each in held)


async def _keep_writing(scene, new):
    """Whichever table answers, the result must have each write that is acknowledged."""
    while new.is_returning:
        await Request(scene.run, new, scene.chance).attempt(
            "put", scene.one_of(new.table.cold[-3:])
        )
        await asyncio.sleep(WRITE_SECONDS)
