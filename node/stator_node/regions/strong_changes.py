"""Who asks for a strong table or its end: UpdateTable, and `GlobalTable` objects.

Both first ask the other two Regions, with {"strong": NAME}, for a `Stand`. Of three equal wishes
the replica with the least name founds the table. Wishes are repeated, so they are kept in memory.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.regions import membership, settings, strong
from stator_core.regions.agreement import Agreement, State
from stator_core.requests.tables import replica_updates
from stator_core.requests.tables.replica_updates import ReplicaUpdate
from stator_core.tables.replication import STRONG_TABLES
from stator_core.tables.table import Table
from stator_node.borders.calls import RegionUnreachable
from stator_node.pending import Tasks
from stator_node.regions import joining
from stator_node.regions.joining import Look
from stator_node.regions.parts import (
    UNREADABLE,
    Members,
    Parts,
    Trouble,
    answering,
    bad_answer,
    new_key,
)
from stator_node.regions.strong_tables import NOT_EMPTY

CHECK_SECONDS = 5.0  # After that UpdateTable answers, and the check goes on.
POLL_SECONDS = 0.02
REFUSED_SECONDS = 30.0


class Stand(NamedTuple):
    look: Look | None
    is_protected: bool
    terms: Members | None  # of its wish
    trouble: Trouble | None


@dataclass(slots=True)
class Wish:
    terms: Members
    troubles: dict[str, Trouble | None] = field(default_factory=dict)  # by Region
    is_busy: bool = False


class StrongChanges:
    def __init__(self, parts: Parts, tasks: Tasks) -> None:
        self.wishes: dict[str, Wish] = {}
        self._parts = parts
        self._tasks = tasks

    async def create(self, name: str, asked: ReplicaUpdate) -> None:
        parts, began = self._parts, self._parts.clock.monotonic()
        stands = await asyncio.gather(*(self._ask(each, name) for each in asked.everywhere))
        table = parts.table(name)
        asked.check(table, parts.region, parts.endpoints)
        if any(each.look for each in stands):
            raise replica_updates.exists_already(name)
        key = self._found(table, dict.fromkeys(asked.everywhere), asked)
        while (found := parts.replica(name, key)) and found[1].me.state is State.FILLING:
            if parts.clock.monotonic() - began > CHECK_SECONDS:
                return
            await asyncio.sleep(POLL_SECONDS)
        if failure := parts.failures.pop(table.table_id, None):
            raise ValidationException(failure.message)

    async def end(self, name: str, asked: ReplicaUpdate) -> None:
        parts = self._parts
        stands = await asyncio.gather(*(self._ask(each, name) for each in asked.everywhere))
        for region, stand in zip(asked.everywhere, stands, strict=True):
            if stand.is_protected:
                raise replica_updates.protected(name, region)
        table = parts.table(name)
        asked.check(table, parts.region, parts.endpoints)
        agreement = parts.agreement(table)
        strong.end(agreement, (), parts.clock.now())
        parts.save(table, agreement)

    def hear(self, name: str) -> Members:
        self._parts.replicating.journals.check_able()
        table, wish = self._parts.tables.get(name), self.wishes.get(name)
        trouble = table and self._own_trouble(table)
        stand = {
            "look": table and joining.look_of(table)._asdict(),
            "is_protected": table is not None and table.deletion_protection,
            "terms": wish and wish.terms,
            "trouble": trouble and list(trouble),
        }
        return {"stand": stand}

    def put(self, name: str, regions: list[str], witness: str | None) -> None:
        """Without `regions` there is no wish."""
        terms = {"regions": sorted(regions), "witness": witness}
        before = self.wishes[name].terms if name in self.wishes else None
        if before == (terms if regions else None):
            return
        if regions:
            self.wishes[name] = Wish(terms)
        else:
            del self.wishes[name]
        if table := self._parts.tables.get(name):
            self._parts.failures.pop(table.table_id, None)
        self._parts.wake()

    def missing(self, name: str) -> list[str]:
        """The other Regions of a wish that is still open."""
        if name not in self.wishes or Agreement.of(self._parts.tables.get(name)):
            return []
        return [each for each in self.wishes[name].terms["regions"] if each != self._parts.region]

    def trouble(self, name: str, region: str) -> Trouble | None:
        wish, table = self.wishes.get(name), self._parts.tables.get(name)
        if wish is None or self.missing(name):
            return wish.troubles.get(region) if wish else None
        group = table.strong if table else None
        if group and wish.terms == {"regions": list(group.regions), "witness": group.witness}:
            return None
        message = "The consistency of a global table, and the Regions of a strong one, never change"
        return Trouble("AnotherGlobalTable", message)

    def look(self) -> None:
        for name, wish in self.wishes.items():
            if not wish.is_busy and self.missing(name):
                wish.is_busy = True
                self._tasks.start(self._pursue(name, wish))

    async def _pursue(self, name: str, wish: Wish) -> None:
        try:
            with answering():
                await self._approach(name, wish)
        except DynamoDBError as error:
            wish.troubles[self._parts.region] = Trouble("Refused", str(error))
        finally:
            wish.is_busy = False

    async def _approach(self, name: str, wish: Wish) -> None:
        parts, witness, stands = self._parts, wish.terms["witness"], {}
        for region in self.missing(name):
            try:
                stands[region] = await self._ask(region, name)
            except DynamoDBError as error:
                reason = error.reason if isinstance(error, RegionUnreachable) else "Refused"
                wish.troubles[region] = Trouble(reason, str(error))
        if self.wishes.get(name) is not wish or not self.missing(name):
            return
        table = parts.tables.get(name)
        wish.troubles[parts.region] = self._own_trouble(table) if table else None
        wish.troubles |= {it: _obstacle(table, wish, it, stand) for it, stand in stands.items()}
        founder = min(each for each in wish.terms["regions"] if each != witness)
        if table is None or founder != parts.region or any(wish.troubles.values()):
            return
        if table.table_id in parts.failures:
            await asyncio.sleep(REFUSED_SECONDS)
            parts.failures.pop(table.table_id, None)
        elif table.status == "ACTIVE" and len(stands) == 2:
            looks = {region: stand.look for region, stand in stands.items()}
            self._found(table, looks, ReplicaUpdate("Create", witness=witness))

    def _own_trouble(self, table: Table) -> Trouble | None:
        """A table with items is not checked again, since it takes no writes meanwhile."""
        parts, wish = self._parts, self.wishes.get(table.name)
        if wish and wish.terms["witness"] == parts.region and not table.is_witness:
            message = f"The witness {parts.region} must have no table of this name. Delete it"
            return Trouble("TablesDiffer", message)
        if table.parted:
            message = f"The table in {parts.region} was a replica before. Use a new table"
            return Trouble("Diverged", message)
        try:
            replica_updates.check_may_be_strong(table)
        except ValidationException as error:
            return Trouble("Refused", str(error))
        failure = parts.failures.get(table.table_id)
        return failure if failure and failure.reason == NOT_EMPTY else None

    def _found(self, table: Table, looks: Mapping[str, Look | None], asked: ReplicaUpdate) -> str:
        parts, now = self._parts, self._parts.clock.now()
        parts.replicating.journals.check_able()
        own = new_key(), parts.region, parts.endpoints.get(parts.region, "")
        agreement = membership.founded(table, *own, now, State.FILLING)
        for region, there in looks.items():
            member = joining.invite(parts, agreement, region, there)
            settings.override(agreement, member.key, asked.regions.get(region, {}), now)
        strong.found(agreement, asked.witness, now)
        parts.failures.pop(table.table_id, None)
        parts.save(table, agreement)
        return agreement.own

    async def _ask(self, region: str, name: str) -> Stand:
        answer = await self._parts.ask(region, {"strong": name})
        try:
            if "stand" not in answer:
                raise ValidationException(
                    f"Unsupported Region(s) specified for {STRONG_TABLES}: [{region}]."
                )
            look, is_protected, terms, told = (answer["stand"][each] for each in Stand._fields)
            trouble = Trouble._make(map(str, told)) if told else None
            return Stand(joining.read_look(look), is_protected, terms, trouble)
        except UNREADABLE:
            raise bad_answer(region) from None


def _obstacle(table: Table | None, wish: Wish, region: str, stand: Stand) -> Trouble | None:
    if stand.terms != wish.terms:
        message = f"No GlobalTable in {region} is STRONG with the same Regions and witness yet"
        return Trouble("NotWanted", message)
    if stand.look is None:
        is_witness = region == wish.terms["witness"]
        return None if is_witness else Trouble("NotReady", f"{region} has no such table yet")
    if stand.look.members.keys() == set(wish.terms["regions"]) and not stand.look.is_ready:
        return Trouble("NotReady", f"The table in {region} is joining")
    likeness = settings.likeness_of(table) if table else {}
    return stand.trouble or joining.obstacle(likeness, stand.look, region)
