"""What people have asked for, and what the pools have shown. Each look judges what has changed.

A *word* is a person's permission for one table to go, or to part from the others. A *wish* is an
edit or a request for one value of a setting, and changes each table at most once.
"""

import asyncio
import contextlib
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from simulation.operated.gitops import settings
from simulation.operated.gitops.cluster import TABLE
from simulation.operated.judge import is_done, require
from simulation.product.client import Refused
from stator_operator.kubernetes.conditions import is_true
from stator_operator.kubernetes.kinds import is_ending

SERVING = ("ACTIVE", "UPDATING")


@dataclass(eq=False)
class Copy:
    """The table of one TableId."""

    cluster: Any
    table_id: str
    arn: str
    status: str = ""
    is_strong: bool = False
    settings: dict[str, bool] = field(default_factory=dict)
    replicas: dict[str, str] = field(default_factory=dict)  # the statuses of the other Regions
    met: list[Copy] = field(default_factory=list)  # the other replicas since the last rest
    partners: list[Copy] = field(default_factory=list)  # those of them that were full, like itself
    heir_of: list[Copy] = field(default_factory=list)  # those that it saw going, while none stayed
    items: set[str] = field(default_factory=set)  # that it has acknowledged or shown
    shown: set[str] = field(default_factory=set)  # at the last rest
    is_gone: bool = False
    may_go: bool = False
    needs_heir: bool = False  # It may go once it has another replica again.
    may_leave: bool = False
    is_given_up: bool = False

    def __repr__(self):
        return f"{self.cluster}:{self.table_id[:8]}"

    @property
    def exists(self):
        return not (self.is_gone or self.cluster.is_lost)

    @property
    def is_deleted(self):
        return self.may_go or self.needs_heir

    @property
    def must_stay(self):
        return self.exists and not (self.is_deleted or self.may_leave or self.is_given_up)

    def is_owed_writes_of(self, other):
        is_heir = other in self.heir_of and self.exists and not (self.may_go or self.is_given_up)
        return is_heir or self.must_stay

    def lists(self, other):
        return other.cluster.name in self.replicas

    def lists_as_full(self, other):
        return self.status in SERVING and self.replicas.get(other.cluster.name) in SERVING


@dataclass(eq=False)
class Wish:
    cluster: Any
    setting: str
    is_on: bool
    changed: list[Copy] = field(default_factory=list)


class Write(NamedTuple):
    """Items that `origin` has acknowledged while it replicated with `partners`."""

    items: frozenset[str]
    origin: Copy
    partners: tuple[Copy, ...]
    is_strong: bool


class Ledger:
    def __init__(self, run):
        self._run = run
        self._newest = {}  # by cluster
        self._looking = defaultdict(asyncio.Lock)
        self.wishes, self.writes = [], []
        self.unasked = []  # These fail the run at its end, so that they hide no loss of items.
        self.has_ended_strong_table = False

    def copy_in(self, cluster):
        copy = self._newest.get(cluster)
        return None if copy is None or copy.is_gone else copy

    def copies(self):
        return [each for each in self._newest.values() if each.exists]

    def partners_of(self, copy):
        return [it for it in self.copies() if it.lists_as_full(copy) and copy.lists_as_full(it)]

    # Looks.

    async def look(self):
        for cluster in self._run.clusters():
            await self.look_at(cluster)
        for copy in self.copies():
            self._see_members(copy)

    def _see_members(self, copy):
        for each in copy.met if copy.must_stay else ():
            promise = "a replica is given up without a word about it"
            require(copy.lists(each) or not each.must_stay, promise, f"{each} by {copy}")
        listed = [each for each in self.copies() if each.lists(copy) and copy.lists(each)]
        for joined in [each for each in listed if each not in copy.met]:
            copy.met.append(joined)
            copy.may_go |= copy.needs_heir
            self.note_write(copy, copy.items, [joined])
        copy.partners += [each for each in self.partners_of(copy) if each not in copy.partners]
        if set(copy.replicas.values()) == {"DELETING"}:
            copy.heir_of += [each for each in listed if each not in copy.heir_of]

    async def look_at(self, cluster):
        async with self._looking[cluster]:
            try:
                table = (await cluster.call("DescribeTable", TableName=TABLE))["Table"]
            except Refused:
                table = None
            if not cluster.is_lost and (copy := self._see_table(cluster, table)):
                with contextlib.suppress(Refused):  # It is being created or deleted.
                    await self._see_settings(copy, table)

    def _see_table(self, cluster, table):
        copy = self.copy_in(cluster)
        if copy and (table is None or table["TableId"] != copy.table_id):
            self._run.note(f"{copy} is gone")
            require(copy.may_go or not copy.items, "a table is gone without a word about it", copy)
            copy.is_gone, copy = True, None
        if table is None:
            return None
        if copy is None:
            copy = self._newest[cluster] = Copy(cluster, table["TableId"], table["TableArn"])
            for body in filter(None, map(cluster.found, ("Table", "GlobalTable"))):
                self._note_words(copy, body, is_deleted=is_ending(body))
        replicas = {it["RegionName"]: it["ReplicaStatus"] for it in table.get("Replicas", ())}
        replicas.pop(cluster.name, None)
        if (copy.status, copy.replicas) != (table["TableStatus"], replicas):
            self._run.note(f"{copy} is {table['TableStatus']} with {replicas}")
        copy.status, copy.replicas = table["TableStatus"], replicas
        copy.is_strong = table.get("MultiRegionConsistency") == "STRONG"
        return copy

    async def _see_settings(self, copy, table):
        if copy.status not in SERVING:
            return
        expiry = await copy.cluster.call("DescribeTimeToLive", TableName=TABLE)
        tags = await copy.cluster.call("ListTagsOfResource", ResourceArn=copy.arn)
        shown = settings.of_answers(table, expiry["TimeToLiveDescription"], tags.get("Tags", ()))
        for setting, was_on in copy.settings.items():
            if shown[setting] != was_on:
                self._run.note(f"{copy} has its {setting} {'on' if shown[setting] else 'off'}")
                self._spend_wish(copy, setting, shown[setting])
        copy.settings = shown

    def _spend_wish(self, copy, setting, is_on):
        if setting == settings.A_STREAM and is_on and copy.cluster.has_had_global_table:
            return  # Joining switches it on.
        wishes = [
            it for it in self.wishes_for(copy.cluster, setting, is_on) if copy not in it.changed
        ]
        if wishes:
            wishes[0].changed.append(copy)
        else:
            what = f"its {setting} goes {'on' if is_on else 'off'}"
            self.unasked.append(f"a table changes unasked, {what}: {copy} at {self._run.now:.3f}")

    # What people and clients ask for.

    def wishes_for(self, cluster, setting, is_on):
        return [
            each
            for each in self.wishes
            if (each.setting, each.is_on) == (setting, is_on)
            and (each.cluster is cluster or setting in settings.SHARED)
        ]

    def note_wish(self, cluster, setting, is_on):
        self.wishes.append(wish := Wish(cluster, setting, is_on))
        return wish

    def note_applied(self, cluster, before, after):
        if after["kind"] == "Table":
            for setting, is_on in settings.of_spec(after["spec"]).items():
                member = settings.MEMBERS[setting]
                if not before or before["spec"].get(member) != after["spec"].get(member):
                    self.note_wish(cluster, setting, is_on)
        else:
            cluster.has_had_global_table = True
        if copy := self.copy_in(cluster):
            self._note_words(copy, after, is_deleted=False)

    def note_pruned(self, cluster, body):
        if copy := self.copy_in(cluster):
            self._note_words(copy, body, is_deleted=True)

    def _note_words(self, copy, body, *, is_deleted):
        if body["kind"] == "GlobalTable":
            copy.may_leave |= is_deleted or not _lists_region(body, copy.cluster.name)
        elif is_deleted and body["spec"]["deletionPolicy"] == "Delete":
            # A strong table's replica goes only by keepOnly, which may have made it a plain one.
            is_running = copy.is_strong and copy.partners and not self.has_ended_strong_table
            copy.may_go |= not is_running

    def note_given_up(self, copy):
        """Whoever has deleted a replica has counted on the others. If all are lost, it stays."""
        copy.is_given_up = True
        if copy.cluster.is_lost and not copy.may_go:
            for each in self.copies():
                if each.may_go and list(each.replicas) == [copy.cluster.name]:
                    each.may_go, each.needs_heir = False, True

    def note_kept_only(self, kept):
        self.has_ended_strong_table = True
        for each in self.copies():
            each.may_go |= each is not kept and each.is_strong

    def note_write(self, copy, items, partners):
        """The manual has clients move before their Region leaves an eventual table."""
        copy.items |= items
        if items and partners and (copy.is_strong or not copy.may_leave):
            self.writes.append(Write(frozenset(items), copy, tuple(partners), copy.is_strong))

    # A rest.

    def note_rest(self):
        """Forget the words and wishes that have had their effect, or can have none any more."""
        copies = self.copies()
        self.wishes = [each for each in self.wishes if _is_pending(each.cluster)]
        for copy in copies:
            for setting in settings.SHARED if copy.settings else ():
                is_on = copy.settings[setting]  # A table that joins may yet get this value.
                alike = [each for each in copies if each.settings.get(setting) == is_on]
                self.note_wish(copy.cluster, setting, is_on).changed = alike
            table, global_table = map(copy.cluster.found, ("Table", "GlobalTable"))
            if not (copy.replicas or copy.status == "DELETING" or (table and is_ending(table))):
                copy.may_go = copy.needs_heir = False
            if global_table and is_done(global_table) and is_true(global_table, "Replicating"):
                copy.may_leave = False
            copy.heir_of = [each for each in copy.heir_of if copy.lists(each)]
            copy.met = [each for each in copy.met if copy.lists(each)]
            copy.partners = [each for each in copy.partners if copy.lists(each)]


def _lists_region(global_table, name):
    return any(each["name"] == name for each in global_table["spec"]["regions"])


def _is_pending(cluster):
    table = cluster.found("Table")
    return table is not None and not cluster.is_lost and not is_done(table)
