"""What disasters mean for global tables, whose clients go on in every Region that is not hit.

A Region that is lost or given up has a procedure whose every answer is known, in `lost_regions.py`.
Once a second disaster begins, nobody knows what a Region has missed. The operator then drops that
procedure wherever it is, and does what each status advises, as also at the end of a recovery.
Afterwards each table is replicated again, or a status says why not.
"""

import asyncio
import contextlib
import re
from collections import defaultdict
from functools import partial
from math import inf

from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product.client import Refused
from simulation.product.ledger import CLOCK_SECONDS, Copy
from simulation.product.steps import lost_regions, strong_tables, tables
from simulation.product.steps.regions import is_deleted, replication_of
from simulation.promise import PromiseBroken

OF_REPLICAS = {"add_replica", "remove_replica", "compare_regions", "pause_replication"}
OF_REPLICAS |= {"add_two_replicas", "switch_time_to_live_apart"}
EXCHANGE_SECONDS = 5.0  # for the few messages by which Regions find a difference
PATIENCE_SECONDS = 10.0  # with a Region that has a disaster of its own
WHY_APART = "GivenUp|NotDeleted|Incomplete"
AFTER_GIVING_UP = "OnlyFullCopy|has given up all Regions"


@contextlib.asynccontextmanager
async def _until_superseded(owner):
    """End the block quietly when somebody makes `owner.limit` expire."""
    try:
        async with asyncio.timeout(None) as limit:
            owner.limit = limit
            yield
    except TimeoutError:
        if not limit.expired():
            raise
    finally:
        if owner.limit is limit:
            owner.limit = None


class Disasters:
    """Those under way. The last one to end puts the global tables in order."""

    def __init__(self, run):
        self._run = run
        self._scenes = []
        self.limit = None  # by which the next disaster ends the operator's present work
        self._reset()

    def _reset(self):
        self.follows_statuses = False
        self.strong = {}  # the strong tables that are to end, each with whether it was at rest
        self._regions = []
        self._shared = defaultdict(list)  # by table: the Regions in which a replica was hit
        self.unreachable = []  # the Regions that are given up although they live
        self._given_up = set()  # a table's name, the Region that was asked, and the other one

    @contextlib.asynccontextmanager
    async def hitting(self, scene, *regions):
        run = self._run
        if self.limit or any(each is not scene for each in self._scenes):
            run.note("disasters overlap")
            run.counts["overlapping disasters"] += 1
            self.follows_statuses = True
        if self.limit and not self.limit.expired():
            self.limit.reschedule(0)
        self._scenes.append(scene)
        self._regions += [each for each in regions if each not in self._regions]
        self._note_shared(*regions)
        run.allow_time()
        try:
            yield self
        except Refused as error:
            run.note(f"the procedure ends early: {error}")
        finally:
            self._scenes.remove(scene)
        if not self._scenes:
            async with _until_superseded(self):
                await self._put_in_order(scene)

    async def while_alone(self, procedure, *arguments):
        """Take a part of the procedure for a single disaster, for as long as there is no other."""
        if not self.follows_statuses:
            async with _until_superseded(self):
                await procedure(*arguments)

    def lost_replicas(self, table):
        """Return the names of the Regions in which the operator is about to add it again."""
        return [each.name for each in self._shared.get(table, ())]

    def note_end_of_fill(self, copy, shown):
        """A replica that a disaster has parted from its source serves what it has, and says so."""
        trouble = shown.get("Trouble", {})
        if self._regions and copy.source and trouble.get("Reason") == "Incomplete":
            if copy.source.name in trouble["Message"]:
                copy.part_from_source()

    def note_loss(self, copy):
        if len(copy.table.copies) > 1 and not copy.table.is_strong:
            self._shared[copy.table].append(copy.region)

    def _note_shared(self, *hit):
        for table in self._run.tables:
            if table in self._shared or (len(table.copies) > 1 and not table.is_strong):
                self._shared[table] += [it.region for it in table.copies if it.region in hit]

    def take_strong_tables(self):
        self.strong |= strong_tables.take_over(self._run)

    async def give_up(self, *lost):
        """Ask each other Region that answers in time, unless `while_alone` has done so."""
        for region in list(self._run.regions) if self.follows_statuses else ():
            with contextlib.suppress(Refused, TimeoutError):
                async with asyncio.timeout(PATIENCE_SECONDS):
                    for shown in () if region in lost else await self._statuses(region):
                        for each in lost if shown.get("Consistency") != "STRONG" else ():
                            await self._steer(region, shown, "GIVE_UP", each.name)

    async def _statuses(self, region):
        if len(self._run.regions) == 1:  # Its refusal would end the step before anything is judged.
            return []
        return (await self._run.client.call(region, "StatorDescribeReplication"))["Tables"]

    async def _steer(self, region, shown, action, other):
        body = {"TableName": shown["TableName"], "RegionName": other, "Action": action}
        self._run.note(f"{region} is asked {body}")
        if action == "GIVE_UP":
            self._given_up.add((shown["TableName"], region.name, other))
        send = partial(self._run.client.call, region, "StatorUpdateReplication", **body)
        try:
            await send()
        except Refused as error:
            if "--accept-loss" in str(error):
                self._accept_loss(shown["TableName"])
                with contextlib.suppress(Refused):
                    await send(AcceptLoss=True)

    def _accept_loss(self, name):
        """The replicas that are being filled need not get their source's items."""
        for copy in [it for table in self._run.tables for it in table.copies]:
            if copy.table.name == name and not copy.serves:
                self._shared[copy.table].append(copy.region)
                copy.part_from_source()
                sound = [each.region for each in copy.table.copies if each.serves]
                for write in (each for writes in copy.table.writes.values() for each in writes):
                    write.may_be_lost |= write.region not in sound

    async def _put_in_order(self, scene):
        if self.follows_statuses:
            for table in list(self.strong):
                self._run.allow_time()
                await self._end_strong_table(scene, table)
                del self.strong[table]
            self._run.allow_time()
            found = await self._read_at_rest()
            members = [it for table, shown in found.items() for it in self._judge(table, shown)]
            for each in members:
                if not each.serves:
                    with contextlib.suppress(Refused):  # A new step may have removed it.
                        await tables.open_to_clients(each)
            await self._add_replicas_again(scene)
        self._reset()

    async def _end_strong_table(self, scene, table):
        run, (pool, *others) = self._run, self._regions
        if not others:
            await strong_tables.keep_one_replica(scene, table, pool, is_at_rest=False)
            if not pool.is_lost:  # Its replacement has been freed with the other Regions.
                await strong_tables.until_freed(Copy(table, pool), is_at_rest=False)
            return
        served = [each for each in table.copies if each.serves]
        for each in served:
            each.serves = False
        table.copies = []
        await asyncio.sleep(strong_tables.REQUEST_SECONDS)
        for region in (*(each.region for each in served[:1]), *run.regions):
            await strong_tables.until_freed(Copy(table, region), is_at_rest=False)
        if served and await is_deleted(served[0]):
            raise PromiseBroken(f"the last copy is deleted: {served[0]}")

    async def _read_at_rest(self):
        """Return the status of each global table in each Region, while no step changes one.

        Steps go on until the statuses are calm. One that still waits then has lost its subject.
        """
        run = self._run
        while True:
            await self._until_settled()
            self._note_shared()
            before = self._ledger()
            found = {table: await self._read(table) for table in list(self._shared)}
            if OF_REPLICAS.isdisjoint(run.under_way) and before == self._ledger():
                return found
            self._note_shared()
            run.interrupt(OF_REPLICAS)

    def _ledger(self):
        return [(it, it.serves) for table in self._shared for it in table.copies]

    async def _read(self, table):
        found = {}
        for region in self._run.regions:
            if not await is_deleted(copy := Copy(table, region, asked_at=self._run.now)):
                found[region] = copy, await replication_of(copy)
        return found

    async def _until_settled(self):
        """Follow the manual in every Region, until no status has changed for a while."""
        run, calm_since = self._run, self._run.now
        while run.now < calm_since + EXCHANGE_SECONDS:
            for region in run.regions:
                for shown in await self._statuses(region):
                    await self._follow(region, shown)
                    if not _is_settled(shown):
                        await run.client.wait(f"a global table does not settle: {region}: {shown}")
                        calm_since = run.now
            await asyncio.sleep(1)

    async def _follow(self, region, shown):
        for each in shown["Regions"]:
            if each.get("Trouble", {}).get("Reason") == "ReplicaMissing":
                await self._steer(region, shown, "GIVE_UP", each["Name"])
            elif each["Paused"]:
                await self._steer(region, shown, "RESUME", each["Name"])
        copies = [it for table in self._shared for it in table.copies if it.region is region]
        for copy in filter(_is_being_deleted, copies) if "NotDeleted" in str(shown) else ():
            if copy.table.name == shown["TableName"]:
                await tables.when_free(copy, "DeleteTable", done_if="NotFound")

    def _judge(self, table, found):
        """Return the replicas with which the table's history goes on, and drop all others."""
        for each in table.copies:
            if each.serves and each.region not in found:
                raise PromiseBroken(f"a disaster has deleted a sound replica: {each}")
        if any(map(_is_being_deleted, table.copies)):
            return []
        old = {each.region: each for each in table.copies if _is_there(each, found)}

        def merit(region):
            return old[region].serves, len(found[region][1]["Regions"]), region not in self._regions

        first = max(old, key=merit, default=None)
        names = [first.name, *(it["Name"] for it in found[first][1]["Regions"])] if first else []
        members = []
        for region, (copy, _) in found.items():
            if region.name in names:
                members.append(old[region] if region in old and not old[region].is_lost else copy)
            elif (
                region in old
                and old[region].table_id
                and not self._may_part(table, (first, region), found, names)
            ):
                raise PromiseBroken(f"Regions are apart after a disaster: {found}")
        for each in members:
            each.is_leaving = False
            if "Incomplete" in str(found[each.region][1]):
                each.part_from_source()
        dropped = [each for each in table.copies if each not in members]
        if dropped or self._shared[table]:
            self._excuse_losses(table, members)
        for each in dropped:
            each.serves, each.is_lost = False, True
            table.doubt_switches_of(each.region)
        table.copies = members
        return members

    def _has_hit_one_for_good(self):
        """Whether one Region has lost disks, and none was given up while it lived."""
        return len(self._regions) == 1 and not self.unreachable

    def _may_part(self, table, regions, found, members):
        """Two Regions that were told to give each other up have nothing to report.

        Nor has a table that was given up, once a person has added a replica to it.
        """
        if self._has_hit_one_for_good():
            return re.search(WHY_APART, str(found[regions[-1]]))
        name, parted = table.name, regions[-1].name
        return (
            any({(name, parted, it), (name, it, parted)} <= self._given_up for it in members)
            or re.search(f"{WHY_APART}|{AFTER_GIVING_UP}", str([found[each] for each in regions]))
            or (
                regions[-1] in self.unreachable
                and any(it.name in members for it in self.unreachable)
            )
            or any(_is_made_from_given_up(it, found) for it in table.copies if it.region in found)
        )

    def _excuse_losses(self, table, members):
        """A write must survive if a sound replica has taken it, or was filled with it."""
        sound = [each for each in members if each.serves]
        for write, of_key in ((it, writes) for writes in table.writes.values() for it in writes):
            is_taken = any(it.region is write.region and it.asked_at < write.began for it in sound)
            gone_at = min((it.began for it in of_key if _may_delete(it, write)), default=inf)
            filled = (each for each in sound if each.source is write.region)
            is_copied = any(write.ended < it.asked_at and _made_at(it) < gone_at for it in filled)
            # A deletion in a plain table leaves no tombstone, so its item may come back.
            write.may_be_lost |= not (is_taken or (is_copied and write.value))
        for each in members:
            each.source = None
        if all(each.region is not table.home for each in sound):
            table.home = None  # Its hot keys' history cannot go on without the lost writes.

    async def _add_replicas_again(self, scene):
        for table, hit in list(self._shared.items()):
            lacking = {each.name for each in hit} - {each.region.name for each in table.copies}
            for region in (each for each in self._run.regions if each.name in lacking):
                self._run.allow_time()
                with contextlib.suppress(Refused):  # The survivor may have been deleted.
                    if not (await replication_of(Copy(table, region)))["Regions"]:
                        await lost_regions.join_again(scene, table, region)


def _made_at(copy):
    """The request for a replica may take long, and its source is a plain table until then."""
    return max(copy.asked_at, copy.described["CreationDateTime"] - EPOCH_SECONDS)


def _may_delete(later, write):
    return not later.value and later is not write and later.ended > write.began


def _is_made_from_given_up(copy, found):
    created_at = found[copy.region][0].described["CreationDateTime"] - EPOCH_SECONDS
    said = rf" {copy.source}-\w+: table {copy.table.name} is a plain table again \(GivenUp\)"
    lines = [each for each in copy.region.run.journal if re.search(said, each)]
    return any(float(each.split()[0]) < created_at + CLOCK_SECONDS for each in lines)


def _is_there(copy, found):
    """A replica that was only asked for is not another table that has its name."""
    if copy.region not in found:
        return False
    table_id = found[copy.region][0].described["TableId"]
    known = [it.table_id for table in copy.region.run.tables for it in table.copies]
    return table_id == copy.table_id if copy.table_id else table_id not in known


def _is_being_deleted(copy):
    """Whether a step deletes it in the knowledge that it is the last copy."""
    return bool(copy.table_id) and not (copy.serves or copy.is_leaving or copy.is_lost)


def _is_settled(shown):
    return shown["State"] not in ("JOINING", "LEAVING") and all(
        each["State"] == "ACTIVE"
        and each["LinkUp"]
        and not each["Comparing"]
        and each.get("Trouble", {}).get("Reason") in (None, "ClockSkew")
        for each in shown["Regions"]
    )
