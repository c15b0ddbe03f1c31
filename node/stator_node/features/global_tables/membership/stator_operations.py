"""Stator's own operations on global tables. docs/global-tables/reference.md has their members."""

from __future__ import annotations

from stator_core.errors import ValidationException
from stator_core.features.global_tables import region_health
from stator_core.features.global_tables.membership import incomplete, removal, separation, strong
from stator_core.json_types import Members
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.marks import INCOMPLETE, NOT_DELETED, marked
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_node.features.global_tables.membership import advice
from stator_node.features.global_tables.membership.context import (
    Operation,
    RegionsContext,
    new_key,
    peer_of,
    with_pause,
)
from stator_node.features.global_tables.membership.replica_changes import ReplicaChanges
from stator_node.features.global_tables.membership.status import ReplicationStatus

SHAPE = Structure(
    "Replication",
    {"TableName": STRING, "Action": STRING, "RegionName": STRING, "AcceptLoss": BOOLEAN},
)
ACTIONS = ("PAUSE", "RESUME", "GIVE_UP", "COMPARE", "EVACUATE", "READMIT", "MERGE", "DISMISS_LOSS")


class StatorOperations:
    def __init__(
        self, context: RegionsContext, replicas: ReplicaChanges, status: ReplicationStatus
    ) -> None:
        self._replicas = replicas
        self._context = context
        self._status = status

    def operations(self) -> dict[str, Operation]:
        return {
            "StatorDescribeReplication": self._describe,
            "StatorListConflicts": self._conflicts,
            "StatorUpdateReplication": self._update,
        }

    async def _describe(self, body: Members) -> Members:
        check(body, SHAPE)
        names = [read_table_name(body)] if "TableName" in body else self._status.of_interest()
        return self._status.of_tables(names)

    async def _conflicts(self, body: Members) -> Members:
        check(body, SHAPE)
        table = self._context.table(read_table_name(body))
        self._context.check_key(table)  # A conflict shows its item's key.
        found = await self._context.replicating.conflicts(table)
        names = "DateTime", "Key", "LostDateTime", "WinnerDateTime", "WinnerRegion"
        return {"Conflicts": [dict(zip(names, each, strict=True)) for each in found]}

    async def _update(self, body: Members) -> Members:
        check(body, SHAPE)
        context, violations = self._context, Violations()
        action, region = body.get("Action"), body.get("RegionName", "")
        violations.require("action", action)
        violations.enum("action", action, ACTIONS)
        if action in ("MERGE", "DISMISS_LOSS"):
            violations.require("tableName", body.get("TableName"))
        if action not in ("COMPARE", "DISMISS_LOSS"):
            violations.require("regionName", body.get("RegionName"))
        violations.raise_any()
        if action in ("EVACUATE", "READMIT"):
            return self._evacuate(body, region, is_evacuated=action == "EVACUATE")
        if region == context.region:
            raise ValidationException(f"{region} is this Region. Ask one of the others.")
        if action == "DISMISS_LOSS":
            return self._dismiss_loss(context.table(read_table_name(body)))
        if action == "MERGE":
            return await self._merge(context.table(read_table_name(body)).name, region, body)
        return self._steer(body["Action"], region, body)

    def _steer(self, action: str, region: str, body: Members) -> Members:
        context, changed = self._context, []
        named = context.table(read_table_name(body)).name if "TableName" in body else None
        replicas = [each for each in context.replicas() if named in (None, each[0].name)]
        for table, agreement in replicas:
            if action == "GIVE_UP" and agreement.in_region(region):
                _check_giving_up(table, agreement, body)
        for table, agreement in replicas:
            if action == "COMPARE":
                agreement.put("compare", new_key(), context.clock.now())
            elif action == "GIVE_UP" and agreement.in_region(region):
                lost = removal.in_region(agreement, region)
                table = removal.give_up(table, agreement, lost, context.clock.now())
            elif peer_of(table, region):
                table = with_pause(table, region, action == "PAUSE")
            else:
                continue
            changed.append(context.save(table, agreement).name)
        if not changed:
            subject = f"Table {named} has no" if named else "No table has a"
            raise ValidationException(f"{subject} replica in {region or 'another Region'}")
        return self._status.of_tables(changed)

    async def _merge(self, name: str, region: str, body: Members) -> Members:
        if not body.get("AcceptLoss"):
            raise ValidationException(
                "A merge keeps whichever copy of an item was stored last. So restored, imported or "
                "copied items replace newer ones, and an item that was deleted from only one table "
                f"comes back. To merge table {name} all the same, add --accept-loss."
            )
        await self._replicas.merge(name, region)
        return self._status.of_tables([name])

    def _dismiss_loss(self, table: Table) -> Members:
        context, agreement = self._context, Agreement.of(table)
        if table.marks.get(INCOMPLETE) or table.marks.get(NOT_DELETED):
            table = marked(table, NOT_DELETED, None)
            table = incomplete.dismissed(table, agreement, context.clock.now())
        elif advice.separated(table):  # The status shows it only after those.
            table = separation.limited_to(table, ())
        else:
            raise ValidationException(f"Table {table.name} is not marked as incomplete")
        if agreement:
            context.save(table, agreement)
        else:
            context.life.save(table)
        return self._status.of_tables([table.name])

    def _evacuate(self, body: Members, region: str, *, is_evacuated: bool) -> Members:
        """Evacuate or readmit a Region.

        That is noted in each of its tables, so that it travels and is stored with them.
        """
        if "TableName" in body:
            raise ValidationException("A Region is evacuated as a whole: name no table")
        context, changed = self._context, []
        for table, agreement in context.replicas():
            if member := agreement.in_region(region):
                region_health.set_evacuated(agreement, member, is_evacuated, context.clock.now())
                if is_evacuated and not region_health.has_region_for_clients(table, agreement):
                    raise ValidationException(
                        f"Table {table.name} would have no Region left for its clients"
                    )
                changed.append((table, agreement))
        if not changed:
            raise ValidationException(f"No table has a replica in {region}")
        return self._status.of_tables([context.save(*each).name for each in changed])


def _check_giving_up(table: Table, agreement: Agreement, body: Members) -> None:
    given_up, lost = [body["RegionName"]], removal.in_region(agreement, body["RegionName"])
    if removal.needs_acceptance(agreement, lost, lost if body.get("AcceptLoss") else ()):
        refusal = advice.loss(table.name, agreement.me.region)
        raise ValidationException(refusal.message)
    if not table.strong:
        return
    if "TableName" not in body:
        raise ValidationException(
            f"Table {table.name} is strongly consistent. Giving up a Region leaves a plain table "
            "in the replica's Region that is asked, and deletes both others. Name it with --table."
        )
    is_alone = len(strong.lost_with(agreement, given_up)) > 1 or strong.is_last(agreement, given_up)
    if is_alone and not body.get("AcceptLoss"):
        raise ValidationException(
            f"Without both other Regions, table {table.name} may lack writes that were answered. "
            "If both are lost for good, add --accept-loss."
        )
