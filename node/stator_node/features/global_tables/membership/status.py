"""The answer of StatorDescribeReplication.

It has `Region` and `Tables`. A table has a `State` and `Regions`, each with its own `State`. Both
may have `TableId`, `Returned` after a merge, `WaitsFor` with a Region, and a `Trouble` with
`Reason` and `Message`.
"""

from __future__ import annotations

from stator_core.features.global_tables import region_health
from stator_core.features.global_tables.membership import membership, turns
from stator_core.json_types import Members
from stator_core.model.replicas import lacking, settings
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.encryption import without_key
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.membership import advice, strong_tables
from stator_node.features.global_tables.membership.context import (
    Contact,
    Link,
    Problem,
    RegionsContext,
    peer_of,
)
from stator_node.features.global_tables.membership.controller import Controller
from stator_node.features.global_tables.membership.specs import GlobalTableSpecs
from stator_node.features.global_tables.membership.strong_changes import StrongChanges
from stator_node.features.global_tables.replication.progress import EXPIRY_WAITS

STALLED_SECONDS = 5.0


class ReplicationStatus:
    def __init__(
        self,
        context: RegionsContext,
        specs: GlobalTableSpecs,
        changes: StrongChanges,
        controller: Controller,
    ) -> None:
        self._context = context
        self._specs = specs
        self._strong = changes
        self._controller = controller

    def of_interest(self) -> list[str]:
        return [
            name
            for name, table in self._context.tables.items()
            if table.replication
            or advice.of_table(table, self._context.region)
            or advice.separated(table)
            or self._specs.regions(name)
            or name in self._strong.specs
            or table.table_id in self._context.failures
            or table.table_id in self._context.dropped
        ]

    def of_tables(self, names: list[str]) -> Members:
        return {"Region": self._context.region, "Tables": [*map(self.of_table, sorted(names))]}

    def of_table(self, name: str) -> Members:
        table = self._context.tables.get(name)
        if table is None or (table.strong and table.status == "DELETING"):
            return {"TableName": name, "State": "ABSENT", "Regions": []}
        agreement, problem = Agreement.of(table), None
        context, more = self._context, {}
        if agreement:
            problem = self._specs.refusal(table) or self._controller.problems.get(table.table_id)
            if table.strong:
                more = strong_tables.shown(context, agreement)
                problem = strong_tables.problem_of(context, agreement) or problem
        else:
            problem = context.failures.get(table.table_id)
        problem = problem or advice.of_table(table, context.region)
        problem = problem or self._strong.trouble(name, context.region)
        if not self._specs.awaited(name):  # Each of those has its own reason.
            problem = problem or context.dropped.get(table.table_id) or advice.separated(table)
        problem = problem or _behind(table)
        others = dict.fromkeys(each.region for each in agreement.others()) if agreement else {}
        regions = [
            self._region(table, each, agreement.in_region(each) if agreement else None)
            for each in (*others, *self._specs.awaited(name), *self._strong.missing(name))
        ]
        if agreement and (evacuated := region_health.evacuated_regions(table, agreement)):
            more["EvacuatedRegions"] = evacuated
        state = _state(agreement.me) if agreement else "PLAIN"
        more |= _identity(agreement, agreement.me) if agreement else {"TableId": table.table_id}
        return {"TableName": name, "State": state, "Regions": regions, **more, **_shown(problem)}

    def _region(self, table: Table, region: str, member: Member | None) -> Members:
        context, peer = self._context, peer_of(table, region)
        contact = context.contacts.get(region) or Contact()
        link = context.links[member.key] if member else Link()
        shown: Members = {
            "Name": region,
            "Endpoint": context.endpoint(region),
            "State": _state(member) if member else "WAITING",
            "Paused": peer is not None and peer.is_paused,
            "LinkUp": contact.is_up,
            "Comparing": link.state is not None and not link.state.is_filled,
        }
        if link.state is not None and link.state.is_heard:
            shown |= {"LagSeconds": round(link.state.lag_seconds, 3), "Pending": link.state.pending}
        if contact.skew is not None:
            shown["SkewSeconds"] = round(contact.skew, 3)
        if member is None:
            specs = self._strong if table.name in self._strong.specs else self._specs
            return shown | _shown(contact.trouble or specs.trouble(table.name, region))
        agreement, plain = Agreement.of(table), None
        assert agreement is not None
        shown |= _identity(agreement, member)
        if contact.is_keyless and settings.is_encrypted(agreement, member.key):
            plain = Problem("SettingsRefused", str(without_key(f"Region {region}")))
        if table.strong and not link.is_paused_there:
            region_log = context.links[agreement.own].region_log
            why = region_log.problems.get(region) if region_log and not shown["Paused"] else None
            stalled = Problem("Stalled", why) if why else None
            return shown | _shown(contact.trouble or link.trouble or stalled or plain)
        problem = contact.trouble or link.trouble
        if problem and peer and table.expires_by:
            problem = Problem(problem.reason, f"{problem.message.rstrip('.')}. {EXPIRY_WAITS}")
        return shown | _shown(problem or _stalled(link) or _problem(member, contact, link) or plain)


def _behind(table: Table) -> Problem | None:
    if (lack := lacking.lack_of(table)) is None or lack.kind != lacking.BEHIND:
        return None
    until = "all items have been sent again" if lack.passes else "the link is resumed"
    return Problem("Lagging", f"The table is {lacking.cause(lack)}, and lacks items until {until}")


def _identity(agreement: Agreement, member: Member) -> Members:
    shown: Members = {"TableId": member.table_id}
    if membership.has_returned(agreement, member):
        shown["Returned"] = True
    first = turns.changing(agreement) or turns.owner(agreement)
    if first and turns.is_waiting(agreement, member):
        shown["WaitsFor"] = first.region
    return shown


def _stalled(link: Link) -> Problem | None:
    if link.is_paused_there or not (state := link.state) or not state.trouble:
        return None
    has_lasted = state.lag_seconds > STALLED_SECONDS or EXPIRY_WAITS in state.trouble
    return Problem("Stalled", state.trouble) if has_lasted or not state.is_filled else None


def _problem(member: Member, contact: Contact, link: Link) -> Problem | None:
    if link.is_paused_there:
        return Problem("PausedThere", f"{member.region} has paused the link")
    if contact.is_skewed:
        return Problem(
            "ClockSkew",
            f"The clock of {member.region} is more than half a second off this one, so the earlier "
            "of two concurrent writes can win",
        )
    return None


def _shown(problem: Problem | None) -> Members:
    return {"Trouble": {"Reason": problem.reason, "Message": problem.message}} if problem else {}


def _state(member: Member) -> str:
    if member.state is State.ACTIVE:
        return "ACTIVE"
    return "JOINING" if member.state < State.ACTIVE else "LEAVING"
