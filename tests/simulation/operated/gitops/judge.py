"""Waits until the Regions are at rest, and compares them with the ledger, by public APIs only.

What can never be made good raises PromiseBroken at once. Anything else is a flaw, which must end.

- A setting changes only for an edit or a request, and once for each, also across a restart.
- A table with items goes only by a person's word about it. A deletion stops counting when the other
  replicas are lost.
- No replica is given up unless a person has meant that table.
- A replica that stays gets every acknowledged write. So does one that leaves while it knows that
  none stays.
- A Backup that has succeeded restores to all items of its table, and to those that its source had,
  unless it says `Incomplete`.
- Every object comes to say that it is done, or a condition names what a person must do.
"""

import asyncio
import itertools
from typing import Any, NamedTuple

from simulation.operated.gitops import settings
from simulation.operated.gitops.cluster import TABLE
from simulation.operated.gitops.ledger import SERVING, Copy
from simulation.operated.judge import ids_of, is_done, require, summary_of
from simulation.product.client import Refused
from simulation.promise import PromiseBroken
from stator_operator.kubernetes.conditions import condition_of, conditions_of, is_true
from stator_operator.kubernetes.kinds import is_ending

LOOK_SECONDS = 0.5
AGAIN_SECONDS = 2  # between two comparisons
SETTLE_SECONDS = 120  # Three Regions leave one after the other, each by a round over slow links.
QUIET_SECONDS = 4  # for which an object that is not done must have said the same
ENDED = ("Alone", "Dissolved")  # reasons of a GlobalTable with nothing to replicate
OF_A_SOUND_LINK = ("Unreachable", "Lagging", "Stalled")  # These must end, unless a Region is lost.
UNSENT = "a write does not reach a replica that stays"
STRANDED = "a write stays in a Region that has left"


class Flaw(NamedTuple):
    promise: str
    details: object


class AskedBackup(NamedTuple):
    """A Backup, and what was known when it was created."""

    cluster: Any
    name: str
    copy: Copy
    is_of_replica: bool
    items: set[str]
    shown: dict[Copy, set[str]]


class Judge:
    def __init__(self, run):
        self._run, self._ledger = run, run.ledger
        self._backups = []

    def note_backup(self, copy, name, also_owed):
        shown = {each: set(each.shown) for each in self._ledger.copies()}
        known = bool(copy.replicas), {*copy.items, *also_owed}, shown
        self._backups.append(AskedBackup(copy.cluster, name, copy, *known))

    async def rest(self):
        """After the faults, wait until each object is done or says why not, and that is true."""
        run = self._run
        await run.outlast_faults()
        deadline = run.now + SETTLE_SECONDS
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            await run.follow()
            if any(it.needs_heir or (it.may_leave and it.replicas) for it in self._ledger.copies()):
                await self._ledger.look()
            if not (flaws := list(self._unfinished())):
                await self._ledger.look()
                found = await self._items()
                flaws = [*self._writes(found), *self._replicas(found), *self._specs()]
                if not flaws and not any(self._unfinished()):
                    break
                await asyncio.sleep(AGAIN_SECONDS)
            if flaws and run.now > deadline:
                raise PromiseBroken(f"{flaws[0].promise}: {[each.details for each in flaws]}")
        await self._check_backups()
        self._ledger.writes = [it for it in self._ledger.writes if _is_under_way(it, found)]
        for copy, items in found.items():
            copy.shown = items
        self._ledger.note_rest()
        run.note("all is at rest")

    def _unfinished(self):
        run, clusters = self._run, self._run.clusters()
        bodies = [(cluster, body) for cluster in clusters for body in cluster.objects()]
        blocked = [body for _, body in bodies if self._says_why(body)]
        waiting = [(cluster, body) for cluster, body in bodies if not _is_done(body)]
        is_quiet = all(it.operator.last_write[0] + QUIET_SECONDS < run.now for it in clusters)
        for cluster, body in waiting:
            if not (is_quiet and any(_explains(each, body) for each in blocked)):
                details = f"the {body['kind']} of {cluster} says {summary_of(body)}"
                yield Flaw("it does not converge", details)
        for cluster in clusters:
            if cluster.lacking_kinds() or not cluster.operator.node.running:
                yield Flaw("it does not converge", f"{cluster} is late")

    def _says_why(self, body):
        """Whether its present status names what a person must do."""
        if body.get("status", {}).get("observedGeneration") != body["metadata"]["generation"]:
            return False
        passing = () if self._run.has_lost_region() else OF_A_SOUND_LINK
        return is_true(body, "Stalled") or any(
            each["type"] in ("Accepted", "Replicating")
            and each["status"] == "False"
            and each["reason"] not in passing
            for each in conditions_of(body)
        )

    async def _items(self):
        found = {}
        for copy in self._ledger.copies():
            try:
                page = await copy.cluster.call("Scan", TableName=TABLE, ConsistentRead=True)
            except Refused:
                continue  # It is closed, as while it is filled.
            found[copy] = items = ids_of(page)
            require(copy.items <= items, "items are gone", f"{copy} lacks {copy.items - items}")
            copy.items = set(items)
        return found

    def _writes(self, found):
        """A replica that stays gets every write, and so does one that knows that none stays.

        However they leave, one of them has all writes.
        """
        by_circle = {}
        for write in self._ledger.writes:
            origin = write.origin
            if not write.is_strong and (origin.cluster.is_lost or origin.is_given_up):
                continue
            for each in write.partners:
                lacking = write.items - found.get(each, set())
                if lacking and each.is_owed_writes_of(origin):
                    details = f"{each} lacks {len(lacking)} items of {origin}"
                    yield Flaw(UNSENT if each.must_stay else STRANDED, details)
            by_circle.setdefault(_circle_of(write), set()).update(write.items)
        for circle, items in by_circle.items():
            is_whole = all(each.exists and not each.is_given_up for each in circle)
            if is_whole and not any(items <= each for each in found.values()):
                details = {each: len(items - found.get(each, set())) for each in circle}
                yield Flaw(STRANDED, f"so many lack: {details}")

    def _replicas(self, found):
        for copy, other in itertools.permutations(self._ledger.copies(), 2):
            if other in self._ledger.partners_of(copy) and found.get(copy) != found.get(other):
                yield Flaw("replicas differ", (copy, other))

    def _specs(self):
        for cluster in self._run.clusters():
            table, copy = cluster.found("Table"), self._ledger.copy_in(cluster)
            if not (table and is_done(table)):
                continue
            wanted = settings.of_spec(table["spec"])
            if copy and copy.replicas:
                wanted[settings.A_STREAM] = True
            elif copy and "streamSpecification" not in table["spec"]:
                wanted[settings.A_STREAM] = copy.settings.get(settings.A_STREAM)
            if copy is None or copy.status not in SERVING or copy.settings != wanted:
                has = copy and (copy.status, copy.settings)
                yield Flaw("Ready is not true", f"{cluster} wants {wanted}, and has {has}")

    async def _check_backups(self):
        for backup in list(self._backups):
            body = None if backup.cluster.is_lost else backup.cluster.found("Backup", backup.name)
            if body is None or is_true(body, "Succeeded"):
                self._backups.remove(backup)
                if body:
                    await self._check_backup(backup, body)

    async def _check_backup(self, backup, body):
        """It has what its table had. That of a replica has what the others had, or says so."""
        cluster, arn = backup.cluster, body["status"]["backupArn"]
        described = (await cluster.call("DescribeBackup", BackupArn=arn))["BackupDescription"]
        if described["SourceTableDetails"]["TableId"] != backup.copy.table_id:
            return  # The operator was so late that it has found the table's successor.
        await cluster.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName=backup.name)
        page = await cluster.call("Scan", TableName=backup.name, retry_if="ResourceNotFound")
        items, owed = ids_of(page), set(backup.items)
        sources = list(filter(None, map(backup.shown.get, backup.copy.met)))
        common = set.intersection(*sources) if sources else set()
        claims_all = condition_of(body, "Succeeded")["reason"] != "Incomplete"
        if claims_all and (backup.is_of_replica or common & items):
            owed |= common
        details = f"{backup.name} of {backup.copy} has {len(owed & items)} of {len(owed)} items"
        require(owed <= items, "a Backup that has succeeded is not whole", details)
        self._run.counts["backups checked"] += 1


def _is_done(body):
    if "status" not in body:
        return False
    if condition_of(body, "Replicating").get("reason") in ENDED:
        is_seen = body["status"].get("observedGeneration") == body["metadata"]["generation"]
        return is_seen and not is_ending(body)
    return is_done(body) and (body["kind"] != "GlobalTable" or is_true(body, "Replicating"))


def _explains(blocked, waiting):
    """Anything may wait for a GlobalTable, and that may wait for a Table."""
    kinds = blocked["kind"], waiting["kind"]
    return blocked is waiting or kinds[0] == "GlobalTable" or kinds == ("Table", "GlobalTable")


def _circle_of(write):
    """Return all tables that may have been the last replica, in a fixed order."""
    circle = [write.origin, *write.partners]
    for copy in circle:
        circle += [each for each in copy.met if each not in circle]
    return tuple(sorted(circle, key=repr))


def _is_under_way(write, found):
    lacking = [each for each in write.partners if not write.items <= found.get(each, set())]
    return any(each.exists and each.lists(write.origin) for each in lacking)
