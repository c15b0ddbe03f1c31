"""The desired Regions of `GlobalTable` objects. Two tables join when each spec names the other.

They hold as long as `repeated_specs.py` says. None makes or deletes a table.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from stator_core.errors import DynamoDBError
from stator_core.features.global_tables.membership.membership import ALONE
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.marks import may_be_outdated
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.membership import advice, joining
from stator_node.features.global_tables.membership.context import Problem, RegionsContext
from stator_node.features.global_tables.membership.joining import HasItems, TableSummary
from stator_node.features.global_tables.membership.repeated_specs import RepeatedSpecs


@dataclass(slots=True)
class GlobalTableSpec:
    """The spec of one `GlobalTable`. `looks` has None for a Region that cannot take part now."""

    regions: list[str]
    merged: Collection[str] = ()  # the TableIds of the tables that may join with their items
    given_up: Mapping[str, str | None] = field(default_factory=dict)  # TableIds by Region
    refusal: Problem | None = None  # of a Region that it gives up
    looks: dict[str, TableSummary | None] = field(default_factory=dict)
    problems: dict[str, Problem | None] = field(default_factory=dict)
    # By Region: how often it was invited with no obstacle in between, and when last (monotonic).
    invited: dict[str, tuple[int, float]] = field(default_factory=dict)


class GlobalTableSpecs:
    def __init__(self, context: RegionsContext) -> None:
        self._context = context
        self._specs = RepeatedSpecs[GlobalTableSpec](context.tables)
        self.retract = self._specs.retract

    def put(
        self,
        table: Table,
        regions: list[str],
        merged: Collection[str],
        given_up: Mapping[str, str | None],
        refusal: Problem | None,
        object_uid: str | None,
    ) -> None:
        """Take the operator's spec for a table. `regions` are the other Regions that it lists."""
        spec = self._specs.get(table.name)
        if spec is None or spec.regions != regions:
            spec = GlobalTableSpec(regions)
            self._context.wake()
        self._specs.put(table.name, spec, object_uid)
        spec.merged, spec.given_up, spec.refusal = merged, given_up, refusal

    def merged(self, name: str) -> Collection[str]:
        return self._specs[name].merged if self.regions(name) else ()

    def refusal(self, table: Table) -> Problem | None:
        spec = self._specs.get(table.name)
        return spec.refusal if spec else None

    def regions(self, name: str) -> list[str]:
        spec = self._specs.get(name)
        return spec.regions if spec else []

    def missing(self, name: str) -> list[str]:
        """Return the desired Regions that are not members."""
        agreement = Agreement.of(self._context.tables.get(name))
        return [it for it in self.regions(name) if not (agreement and agreement.in_region(it))]

    def awaited(self, name: str) -> list[str]:
        """Return the missing Regions, except those that were given up and may never come."""
        return [region for region in self.missing(name) if region not in self._specs[name].given_up]

    def needed_regions(self) -> set[str]:
        """Return the other Regions that any table has as a member, or waits for."""
        agreements = (agreement for _, agreement in self._context.replicas())
        members = {member.region for agreement in agreements for member in agreement.others()}
        return members.union(*map(self.awaited, self._specs))

    def wants(self, name: str, region: str, table_id: str) -> bool:
        """Return whether the table's spec lists a Region, and has not given up this table there."""
        return region in self.regions(name) and self._specs[name].given_up.get(region) != table_id

    def open(self) -> list[tuple[str, str]]:
        """Return a pair of a table's name and a Region for each Region that a table misses."""
        return [(name, region) for name in self._specs for region in self.missing(name)]

    def trouble(self, name: str, region: str) -> Problem | None:
        return self._specs[name].problems.get(region)

    def seen(
        self,
        name: str,
        region: str,
        there: TableSummary | None,
        found: HasItems,
        merged: list[str] | None,
    ) -> None:
        """Note what a Region has said of its table, and invite it if it can join.

        `there` is None if it is unavailable or has no table. `merged` has the TableIds that its
        spec lets join with their items, and is None unless that spec names this Region.
        """
        if region not in self.missing(name):
            return
        spec, wants = self._specs[name], merged is not None
        if there is not None and not self.wants(name, region, there.revocable_id):
            there = None
        # A table that has, or has outlived, other replicas goes first even before its spec arrives.
        is_survivor = there is not None and (bool(there.members) or there.parted == ALONE)
        spec.looks[region] = there if wants or is_survivor else None
        if there is None or merged is None:
            spec.invited.pop(region, None)
            message = f"No GlobalTable of this table in {region} names {self._context.region} yet"
            spec.problems[region] = Problem("NotWanted", message)
            return
        try:
            table = self._context.tables[name]
            agreed = [table_id for table_id in merged if table_id in spec.merged]
            spec.problems[region] = self._approach(table, region, there, found, agreed)
        except DynamoDBError as error:
            spec.problems[region] = Problem("Refused", str(error))

    def _approach(
        self, table: Table, region: str, there: TableSummary, found: HasItems, merged: list[str]
    ) -> Problem | None:
        spec, own = self._specs[table.name], self._context.region
        here = joining.summary_with_items(table, found)
        if own in there.members and there.members[own] != table.table_id:
            return Problem(
                "RegionNameInUse",
                f"{region} knows another table as the replica in {own}. Give that Region up there, "
                "or give this cluster another name",
            )
        if here.members.items() & there.members.items():
            return None  # One global table, and the update is on its way.
        if not _goes_first(own, here, region, there):
            return _obstacle(there, here, own, merged)
        if problem := _obstacle(here, there, region, merged):
            spec.invited.pop(region, None)
            return problem
        silent = [name for name in self.awaited(table.name) if spec.looks.get(name) is None]
        if silent and not here.members and may_be_outdated(table):
            return advice.may_be_outdated(own, silent[0])
        # Only the first of all invites, lest two global tables arise.
        is_first = len(spec.looks) == len(spec.regions) and all(
            _goes_first(own, here, name, look) for name, look in spec.looks.items() if look
        )
        if here.is_ready and (here.members or is_first):
            return self._invite(table, region, there)
        return None

    def _invite(self, table: Table, region: str, there: TableSummary) -> Problem | None:
        """Each refused invitation stays in the agreement, so the pauses between them double."""
        context, invited = self._context, self._specs[table.name].invited
        (count, last), now = invited.get(region, (0, -math.inf)), context.clock.monotonic()
        if now - last < 2**count:
            return advice.refused(region, "its log says why")
        invited[region] = count + 1, now
        agreement = context.agreement(table)
        member = joining.invite(context, table, agreement, region, there)
        joining.note_listed(agreement, member, context.clock.now())
        context.save(table, agreement)
        return None


def _obstacle(
    inviter: TableSummary, joiner: TableSummary, region: str, merged: list[str]
) -> Problem | None:
    problem = joining.obstacle(inviter.likeness, joiner, region)
    return problem or joining.items_obstacle(joiner, region, merged)


def _goes_first(own: str, here: TableSummary, region: str, there: TableSummary) -> bool:
    """Return whether this Region invites the other, and not the other way round.

    A global table goes first, then a table that its replicas have left, then one that has items.
    """
    by_items = None not in (here.has_items, there.has_items)  # Both Regions must rank alike.

    def rank(name: str, look: TableSummary) -> tuple[bool, bool, bool, bool, str]:
        is_empty = by_items and not look.has_items
        return not look.members, look.parted != ALONE, not look.parted, is_empty, name

    return rank(own, here) < rank(region, there)
