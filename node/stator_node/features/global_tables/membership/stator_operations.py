"""Stator's own operations on global tables. docs/global-tables/reference.md has their members.

`want` is for the operator alone: {TableName, Regions: [{Name, Endpoint, Paused}], GivenUp: [NAME]}.
It answers at once, with one table of StatorDescribeReplication. Where Regions lack the own one, the
replica leaves in order and keeps its data. Another Region that they lack stays a member.
MergeTableIds names the tables that may join with their items. While this replica is being filled,
the last full one is given up only if AcceptLossOf names it too.

With Consistency "STRONG" there are three Regions, and Witness may name one. All three get the same
spec. The replicas' Regions need equal, empty tables; the witness's has none, and is ABSENT until it
is invited. A replica that gives a Region up ends the table and keeps it, and the others are
deleted. With both others in GivenUp it does not wait for them, so answered writes may be missing.
A spec that lacks the own Region, or gives it up, leaves a running strong table as it is.
Ends: true ends it with nobody given up. DryRun: true only answers.
The answer gains Consistency, Witness, Leader and KeptEntries.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from stator_core.errors import ValidationException
from stator_core.features.global_tables import region_health
from stator_core.features.global_tables.membership import incomplete, membership, separation, strong
from stator_core.json_types import Members
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.replicas.marks import INCOMPLETE, NOT_DELETED, marked
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, STRING_LIST, List, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_core.requests.tables.replica_updates import NOT_THREE
from stator_node.features.global_tables.membership import advice
from stator_node.features.global_tables.membership.context import (
    Operation,
    RegionsContext,
    new_key,
    peer_of,
    with_peers,
)
from stator_node.features.global_tables.membership.replica_changes import ReplicaChanges
from stator_node.features.global_tables.membership.specs import GlobalTableSpecs
from stator_node.features.global_tables.membership.status import ReplicationStatus
from stator_node.features.global_tables.membership.strong_changes import StrongChanges

SHAPE = Structure(
    "Replication",
    {"TableName": STRING, "Action": STRING, "RegionName": STRING, "AcceptLoss": BOOLEAN},
)
REGIONS = List(Structure("Region", {"Name": STRING, "Endpoint": STRING, "Paused": BOOLEAN}))
SPEC = Structure(
    "Wish",
    {
        "TableName": STRING,
        "Regions": REGIONS,
        "GivenUp": STRING_LIST,
        "Consistency": STRING,
        "Witness": STRING,
        "Ends": BOOLEAN,
        "DryRun": BOOLEAN,
        "MergeTableIds": STRING_LIST,
        "AcceptLossOf": STRING_LIST,
    },
)
ACTIONS = ("PAUSE", "RESUME", "GIVE_UP", "COMPARE", "EVACUATE", "READMIT", "MERGE", "DISMISS_LOSS")


class StatorOperations:
    def __init__(
        self,
        context: RegionsContext,
        specs: GlobalTableSpecs,
        replicas: ReplicaChanges,
        changes: StrongChanges,
        status: ReplicationStatus,
    ) -> None:
        self._replicas = replicas
        self._strong = changes
        self._context = context
        self._specs = specs
        self._status = status

    def operations(self) -> dict[str, Operation]:
        return {
            "StatorDescribeReplication": self._describe,
            "StatorListConflicts": self._conflicts,
            "StatorUpdateReplication": self._update,
        }

    def want(self, body: Members) -> Members:
        """Take the operator's spec, and return the table's state.

        Raises DynamoDBError, StorageFailed.
        """
        check(body, SPEC)
        context, name, listed = self._context, read_table_name(body), body.get("Regions", [])
        regions = {each["Name"]: each for each in listed if each and "Name" in each}
        if len(regions) != len(listed) or len(listed) > membership.REGIONS_MAX:
            most = membership.REGIONS_MAX
            raise ValidationException(f"Regions are at most {most}, each with a Name of its own")
        is_strong = _is_strong(body, regions, context.region)
        if body.get("DryRun"):
            return self._status.of_table(name)
        context.endpoints |= {it["Name"]: it["Endpoint"] for it in listed if it.get("Endpoint")}
        given_up, ends = body.get("GivenUp", ()), body.get("Ends")
        desired = [each for each in regions if each not in given_up]
        stays = context.region in desired
        is_whole = is_strong and stays and len(desired) == 3 and not ends
        self._strong.put(name, desired if is_whole else [], body.get("Witness"))
        if name not in context.tables:
            return self._status.of_table(name)
        if (table := separation.limited_to(context.tables[name], desired)) != context.tables[name]:
            context.life.save(table)
        joins = stays and not is_strong
        context.dropped.pop(table.table_id, None)  # Each Region of a spec has its own reason.
        agreement, refusal = Agreement.of(table), None
        accepted = body.get("AcceptLossOf", ())
        if stays and agreement and _needs_acceptance(agreement, given_up, accepted):
            refusal = advice.loss(name, context.region, "set acceptLoss next to each givenUp")
            given_up = ()
        others = [each for each in desired if joins and each != context.region]
        self._specs.put(table, others, body.get("MergeTableIds", ()), refusal)
        if agreement:
            paused = [each for each in regions if regions[each].get("Paused")]
            for each in table.replication.peers if table.replication else ():
                is_paused = stays and (each.region in paused or context.region in paused)
                table = _paused(table, each.region, is_paused)
            if not table.strong:
                if not stays:
                    agreement.move(agreement.own, State.LEAVING)
                table = membership.give_up(table, agreement, given_up, context.clock.now())
            elif accepted and strong.is_last(agreement, {*given_up} & {*accepted}):
                table = strong.alone(table, agreement, given_up, context.clock.now())
            elif is_strong and stays and (ends or strong.lost_with(agreement, given_up)):
                strong.end(agreement, given_up, context.clock.now())
            elif not stays and agreement.me.state < State.ACTIVE and not agreement.me.source:
                strong.withdraw(agreement)
            context.save(table, agreement)
        return self._status.of_table(name)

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
                table = _give_up(table, agreement, region, context.clock.now())
            elif peer_of(table, region):
                table = _paused(table, region, action == "PAUSE")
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


def _is_strong(spec: Members, regions: Collection[str], own: str) -> bool:
    violations, is_strong = Violations(), spec.get("Consistency") == "STRONG"
    violations.enum("consistency", spec.get("Consistency"), ("EVENTUAL", "STRONG"))
    violations.raise_any()
    named = {*regions, *spec.get("GivenUp", ())}
    if own in regions and is_strong and not len(regions) <= 3 <= len(named):
        raise ValidationException(NOT_THREE)
    if own in regions and "Witness" in spec and not (is_strong and spec["Witness"] in named):
        raise ValidationException("Witness needs Consistency STRONG, and is one of Regions")
    return is_strong


def _needs_acceptance(
    agreement: Agreement, given_up: Collection[str], accepted: Collection[str]
) -> bool:
    """Return whether giving these Regions up loses items, and nobody has accepted that loss.

    A strong table that is being filled has no items to lose.
    """
    is_loss = not agreement.is_strong and incomplete.loses_items(agreement, given_up)
    return is_loss and not incomplete.loses_items(agreement, accepted)


def _check_giving_up(table: Table, agreement: Agreement, body: Members) -> None:
    given_up = [body["RegionName"]]
    if _needs_acceptance(agreement, given_up, given_up if body.get("AcceptLoss") else ()):
        refusal = advice.loss(table.name, agreement.me.region, "add --accept-loss.")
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


def _paused(table: Table, region: str, is_paused: bool) -> Table:
    peer = peer_of(table, region)
    assert peer is not None
    return with_peers(table, [replace(peer, is_paused=is_paused)])


def _give_up(table: Table, agreement: Agreement, region: str, now: float) -> Table:
    if not table.strong:
        return membership.give_up(table, agreement, [region], now)
    if strong.is_last(agreement, [region]):
        return strong.alone(table, agreement, [region], now)
    strong.end(agreement, [region], now)
    return table
