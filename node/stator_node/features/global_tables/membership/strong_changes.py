"""Creates and ends strongly consistent global tables, for UpdateTable and `GlobalTable` objects.

Both first ask the other two Regions, with {"strong": NAME}, for a `RegionStatus`. Of three equal
specs the replica with the least name founds the table. They hold as long as `repeated_specs.py`
says.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.features.global_tables.membership import membership, strong
from stator_core.json_types import Members
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.tables.table import Table
from stator_core.requests.tables import replica_updates
from stator_core.requests.tables.replica_updates import ReplicaUpdate
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.membership import joining
from stator_node.features.global_tables.membership.context import (
    UNREADABLE,
    Problem,
    RegionsContext,
    answering,
    bad_answer,
    new_key,
)
from stator_node.features.global_tables.membership.joining import TableSummary
from stator_node.features.global_tables.membership.repeated_specs import RepeatedSpecs
from stator_node.features.global_tables.membership.strong_tables import NOT_EMPTY
from stator_node.pending import Tasks

CHECK_SECONDS = 5.0  # After that UpdateTable answers, and the check goes on.
POLL_SECONDS = 0.02
REFUSED_SECONDS = 30.0


class RegionStatus(NamedTuple):
    look: TableSummary | None
    is_protected: bool
    terms: Members | None  # of its spec
    trouble: Problem | None


@dataclass(slots=True)
class StrongTableSpec:
    terms: Members
    problems: dict[str, Problem | None] = field(default_factory=dict)  # by Region
    is_busy: bool = False


class StrongChanges:
    def __init__(self, context: RegionsContext, tasks: Tasks) -> None:
        self.specs = RepeatedSpecs[StrongTableSpec](context.tables)
        self._context = context
        self._tasks = tasks

    async def create(self, name: str, asked: ReplicaUpdate) -> None:
        context, began = self._context, self._context.clock.monotonic()
        stands = await asyncio.gather(*(self._ask(each, name) for each in asked.everywhere))
        table = context.table(name)
        asked.check(table, context.region, context.endpoints)
        if any(each.look for each in stands):
            raise replica_updates.exists_already(name)
        key = self._found(table, dict.fromkeys(asked.everywhere), asked)
        while (found := context.replica(name, key)) and found[1].me.state is State.FILLING:
            if context.clock.monotonic() - began > CHECK_SECONDS:
                return
            await asyncio.sleep(POLL_SECONDS)
        if failure := context.failures.pop(table.table_id, None):
            raise ValidationException(failure.message)

    async def end(self, name: str, asked: ReplicaUpdate) -> None:
        context = self._context
        stands = await asyncio.gather(*(self._ask(each, name) for each in asked.everywhere))
        for region, stand in zip(asked.everywhere, stands, strict=True):
            if stand.is_protected:
                raise replica_updates.protected(name, region)
        table = context.table(name)
        asked.check(table, context.region, context.endpoints)
        agreement = context.agreement(table)
        strong.end(agreement, (), context.clock.now())
        context.save(table, agreement)

    def receive(self, name: str) -> Members:
        self._context.replicating.check_able()
        table, spec = self._context.tables.get(name), self.specs.get(name)
        problem = table and self._own_problem(table)
        stand = {
            "look": table and joining.summary_of(table)._asdict(),
            "is_protected": table is not None and table.deletion_protection,
            "terms": spec and spec.terms,
            "trouble": problem and list(problem),
        }
        return {"stand": stand}

    def put(self, name: str, regions: list[str], witness: str | None, uid: str | None) -> None:
        """Take the operator's spec for a strong table, or forget it if `regions` is empty."""
        terms = {"regions": sorted(regions), "witness": witness}
        before = self.specs.get(name)
        spec = before if before and before.terms == terms else StrongTableSpec(terms)
        if regions:
            self.specs.put(name, spec, uid)
        else:
            self.specs.forget(name)
        if self.specs.get(name) is before:
            return
        if table := self._context.tables.get(name):
            self._context.failures.pop(table.table_id, None)
        self._context.wake()

    def missing(self, name: str) -> list[str]:
        """Return the other Regions of a spec whose table has not been founded or joined yet."""
        if name not in self.specs or Agreement.of(self._context.tables.get(name)):
            return []
        return [each for each in self.specs[name].terms["regions"] if each != self._context.region]

    def trouble(self, name: str, region: str) -> Problem | None:
        spec, table = self.specs.get(name), self._context.tables.get(name)
        if spec is None or self.missing(name):
            return spec.problems.get(region) if spec else None
        group = table.strong if table else None
        if group and spec.terms == {"regions": list(group.regions), "witness": group.witness}:
            return None
        message = "The consistency of a global table, and the Regions of a strong one, never change"
        return Problem("AnotherGlobalTable", message)

    def look(self) -> None:
        for name, spec in self.specs.items():
            if not spec.is_busy and self.missing(name):
                spec.is_busy = True
                self._tasks.start(self._pursue(name, spec))

    async def _pursue(self, name: str, spec: StrongTableSpec) -> None:
        try:
            with answering():
                await self._approach(name, spec)
        except DynamoDBError as error:
            spec.problems[self._context.region] = Problem("Refused", str(error))
        finally:
            spec.is_busy = False

    async def _approach(self, name: str, spec: StrongTableSpec) -> None:
        context, witness, stands = self._context, spec.terms["witness"], {}
        for region in self.missing(name):
            try:
                stands[region] = await self._ask(region, name)
            except DynamoDBError as error:
                reason = error.reason if isinstance(error, RegionUnreachable) else "Refused"
                spec.problems[region] = Problem(reason, str(error))
        if self.specs.get(name) is not spec or not self.missing(name):
            return
        table = context.tables.get(name)
        spec.problems[context.region] = self._own_problem(table) if table else None
        spec.problems |= {it: _obstacle(table, spec, it, stand) for it, stand in stands.items()}
        founder = min(each for each in spec.terms["regions"] if each != witness)
        if table is None or founder != context.region or any(spec.problems.values()):
            return
        if table.table_id in context.failures:
            await asyncio.sleep(REFUSED_SECONDS)
            context.failures.pop(table.table_id, None)
        elif table.status == "ACTIVE" and len(stands) == 2:
            looks = {region: stand.look for region, stand in stands.items()}
            self._found(table, looks, ReplicaUpdate("Create", witness=witness))

    def _own_problem(self, table: Table) -> Problem | None:
        """Return what keeps this Region's table from becoming strong, or None.

        A table that had items is not checked again, since it takes no writes during a check.
        """
        context, spec = self._context, self.specs.get(table.name)
        if spec and spec.terms["witness"] == context.region and not table.is_witness:
            message = f"The witness {context.region} must have no table of this name. Delete it"
            return Problem("TablesDiffer", message)
        if table.parted:
            message = f"The table in {context.region} was a replica before. Use a new table"
            return Problem("Diverged", message)
        try:
            replica_updates.check_may_be_strong(table)
        except ValidationException as error:
            return Problem("Refused", str(error))
        failure = context.failures.get(table.table_id)
        return failure if failure and failure.reason == NOT_EMPTY else None

    def _found(
        self, table: Table, looks: Mapping[str, TableSummary | None], asked: ReplicaUpdate
    ) -> str:
        context, now = self._context, self._context.clock.now()
        context.replicating.check_able()
        own = new_key(), context.region, context.endpoints.get(context.region, "")
        agreement = membership.founded(table, *own, now, State.FILLING)
        for region, there in looks.items():
            member = joining.invite(context, table, agreement, region, there)
            settings.override(agreement, member.key, asked.regions.get(region, {}), now)
        strong.found(agreement, asked.witness, now)
        context.failures.pop(table.table_id, None)
        context.save(table, agreement)
        return agreement.own

    async def _ask(self, region: str, name: str) -> RegionStatus:
        answer = await self._context.ask(region, {"strong": name})
        try:
            look, is_protected, terms, reported = (
                answer["stand"][each] for each in RegionStatus._fields
            )
            problem = Problem._make(map(str, reported)) if reported else None
            return RegionStatus(joining.read_summary(look), is_protected, terms, problem)
        except UNREADABLE:
            raise bad_answer(region) from None


def _obstacle(
    table: Table | None, spec: StrongTableSpec, region: str, stand: RegionStatus
) -> Problem | None:
    if stand.terms != spec.terms:
        message = f"No GlobalTable in {region} is STRONG with the same Regions and witness yet"
        return Problem("NotWanted", message)
    if stand.look is None:
        is_witness = region == spec.terms["witness"]
        return None if is_witness else Problem("NotReady", f"{region} has no such table yet")
    if stand.look.members.keys() == set(spec.terms["regions"]) and not stand.look.is_ready:
        return Problem("NotReady", f"The table in {region} is joining")
    likeness = settings.likeness_of(table) if table else {}
    return stand.trouble or joining.obstacle(likeness, stand.look, region)
