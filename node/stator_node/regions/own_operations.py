"""Stator's own operations on global tables. docs/reference/regions.md has their members.

`want` is for the operator alone: {TableName, Regions: [{Name, Endpoint, Paused}], GivenUp: [NAME]}.
It answers at once, with one table of StatorDescribeReplication. Where Regions lack the own one, the
replica leaves in order and keeps its data. Another Region that they lack stays a member.

With Consistency "STRONG" there are three Regions, and Witness may name one. All three get the same
wish. The replicas' Regions need equal, empty tables; the witness's has none, and is ABSENT until it
is invited. A replica that gives a Region up ends the table and keeps it, and the others are
deleted. With both others in GivenUp it does not wait for them, so answered writes may be missing.
A wish that lacks the own Region, or gives it up, leaves a running strong table as it is.
Ends: true ends it with nobody given up.
The answer gains Consistency, Witness, Leader and KeptEntries.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from stator_core.errors import ValidationException
from stator_core.regions import membership, strong
from stator_core.regions.agreement import Agreement, Member, State
from stator_core.regions.rounds import TOMBSTONE_DAYS
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, STRING_LIST, List, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_core.requests.tables.replica_updates import NOT_THREE
from stator_core.tables.table import Table
from stator_node.regions import strong_tables
from stator_node.regions.controller import Controller
from stator_node.regions.parts import (
    Contact,
    Link,
    Members,
    Operation,
    Parts,
    Trouble,
    new_key,
    peer_of,
    with_peers,
)
from stator_node.regions.strong_changes import StrongChanges
from stator_node.regions.wishes import Wishes

SHAPE = Structure(
    "Replication",
    {"TableName": STRING, "Action": STRING, "RegionName": STRING, "AcceptLoss": BOOLEAN},
)
REGIONS = List(Structure("Region", {"Name": STRING, "Endpoint": STRING, "Paused": BOOLEAN}))
WISH = Structure(
    "Wish",
    {
        "TableName": STRING,
        "Regions": REGIONS,
        "GivenUp": STRING_LIST,
        "Consistency": STRING,
        "Witness": STRING,
        "Ends": BOOLEAN,
    },
)
ACTIONS = ("PAUSE", "RESUME", "GIVE_UP", "COMPARE")
STALLED_SECONDS = 5.0
PARTINGS = {
    membership.GIVEN_UP: "This Region was given up",
    membership.TOO_OLD: f"This Region was put back by more than {TOMBSTONE_DAYS} days",
}


class OwnOperations:
    def __init__(
        self, parts: Parts, wishes: Wishes, changes: StrongChanges, controller: Controller
    ) -> None:
        self._strong = changes
        self._parts = parts
        self._wishes = wishes
        self._controller = controller

    def operations(self) -> dict[str, Operation]:
        return {
            "StatorDescribeReplication": self._describe,
            "StatorListConflicts": self._conflicts,
            "StatorUpdateReplication": self._update,
        }

    def want(self, body: Members) -> Members:
        """Raises DynamoDBError, StorageFailed."""
        check(body, WISH)
        parts, name, listed = self._parts, read_table_name(body), body.get("Regions", [])
        regions = {each["Name"]: each for each in listed if each and "Name" in each}
        if len(regions) != len(listed) or len(listed) > membership.REGIONS_MAX:
            most = membership.REGIONS_MAX
            raise ValidationException(f"Regions are at most {most}, each with a Name of its own")
        is_strong = _is_strong(body, regions, parts.region)
        parts.endpoints |= {it["Name"]: it["Endpoint"] for it in listed if it.get("Endpoint")}
        given_up, ends = body.get("GivenUp", ()), body.get("Ends")
        wanted = [each for each in regions if each not in given_up]
        stays = parts.region in wanted
        is_whole = is_strong and stays and len(wanted) == 3 and not ends
        self._strong.put(name, wanted if is_whole else [], body.get("Witness"))
        if name not in parts.tables:
            return self._table(name)
        table, joins = parts.tables[name], stays and not is_strong
        self._wishes.put(table, [each for each in wanted if joins and each != parts.region])
        if agreement := Agreement.of(table):
            paused = [each for each in regions if regions[each].get("Paused")]
            for each in table.replication.peers if table.replication else ():
                is_paused = stays and (each.region in paused or parts.region in paused)
                table = _paused(table, each.region, is_paused)
            if not table.strong:
                if not stays:
                    agreement.move(agreement.own, State.LEAVING)
                _give_up(agreement, given_up)
            elif is_strong and stays and (ends or strong.lost_with(agreement, given_up)):
                strong.end(agreement, given_up, parts.clock.now())
            elif not stays and agreement.me.state < State.ACTIVE and not agreement.me.source:
                strong.withdraw(agreement)
            parts.save(table, agreement)
        return self._table(name)

    async def _describe(self, body: Members) -> Members:
        check(body, SHAPE)
        names = [read_table_name(body)] if "TableName" in body else self._of_interest()
        return self._answer(names)

    async def _conflicts(self, body: Members) -> Members:
        check(body, SHAPE)
        found = await self._parts.replicating.conflicts(self._parts.table(read_table_name(body)))
        names = "DateTime", "Key", "LostDateTime", "WinnerDateTime", "WinnerRegion"
        return {"Conflicts": [dict(zip(names, each, strict=True)) for each in found]}

    async def _update(self, body: Members) -> Members:
        check(body, SHAPE)
        parts, violations, changed = self._parts, Violations(), []
        action, region = body.get("Action"), body.get("RegionName", "")
        violations.require("action", action)
        violations.enum("action", action, ACTIONS)
        if action != "COMPARE":
            violations.require("regionName", body.get("RegionName"))
        violations.raise_any()
        if region == parts.region:
            raise ValidationException(f"{region} is this Region. Ask one of the others.")
        named = parts.table(read_table_name(body)).name if "TableName" in body else None
        replicas = [each for each in parts.replicas() if named in (None, each[0].name)]
        for table, agreement in replicas:
            if action == "GIVE_UP" and table.strong and agreement.in_region(region):
                _check_giving_up(table, agreement, body)
        for table, agreement in replicas:
            if action == "COMPARE":
                agreement.put("compare", new_key(), parts.clock.now())
            elif action == "GIVE_UP" and agreement.in_region(region):
                if table.strong:
                    strong.end(agreement, [region], parts.clock.now())
                else:
                    _give_up(agreement, [region])
            elif peer_of(table, region):
                table = _paused(table, region, action == "PAUSE")
            else:
                continue
            changed.append(parts.save(table, agreement).name)
        if not changed:
            subject = f"Table {named} has no" if named else "No table has a"
            raise ValidationException(f"{subject} replica in {region or 'another Region'}")
        return self._answer(changed)

    def _of_interest(self) -> list[str]:
        return [
            name
            for name, table in self._parts.tables.items()
            if table.replication
            or table.parted in PARTINGS
            or self._wishes.regions(name)
            or name in self._strong.wishes
            or table.table_id in self._parts.failures
        ]

    def _answer(self, names: list[str]) -> Members:
        return {"Region": self._parts.region, "Tables": [*map(self._table, sorted(names))]}

    def _table(self, name: str) -> Members:
        table = self._parts.tables.get(name)
        if table is None or (table.strong and table.status == "DELETING"):
            return {"TableName": name, "State": "ABSENT", "Regions": []}
        agreement, trouble = Agreement.of(table), None
        parts, more = self._parts, {}
        if agreement:
            trouble = self._controller.troubles.get(table.table_id)
            if table.strong:
                more = strong_tables.shown(parts, agreement)
                trouble = strong_tables.trouble(parts, agreement) or trouble
        elif table.parted in PARTINGS:
            cure = "The table keeps its data. To be a replica again, it has to be deleted first"
            trouble = Trouble(table.parted, f"{PARTINGS[table.parted]}. {cure}")
        else:
            trouble = parts.failures.get(table.table_id)
        trouble = trouble or self._strong.trouble(name, parts.region)
        others = dict.fromkeys(each.region for each in agreement.others()) if agreement else {}
        regions = [
            self._region(table, each, agreement.in_region(each) if agreement else None)
            for each in (*others, *self._wishes.missing(name), *self._strong.missing(name))
        ]
        state = _state(agreement.me) if agreement else "PLAIN"
        return {"TableName": name, "State": state, "Regions": regions, **more, **_shown(trouble)}

    def _region(self, table: Table, region: str, member: Member | None) -> Members:
        parts, peer = self._parts, peer_of(table, region)
        contact = parts.contacts.get(region) or Contact()
        link = parts.links[member.key] if member else Link()
        shown: Members = {
            "Name": region,
            "Endpoint": parts.endpoint(region),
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
            wishes = self._strong if table.name in self._strong.wishes else self._wishes
            return shown | _shown(contact.trouble or wishes.trouble(table.name, region))
        if table.strong and (agreement := Agreement.of(table)) and not link.is_paused_there:
            journal = parts.links[agreement.own].journal
            why = journal.troubles.get(region) if journal and not shown["Paused"] else None
            stalled = Trouble("Stalled", why) if why else None
            return shown | _shown(contact.trouble or link.trouble or stalled)
        return shown | _shown(contact.trouble or link.trouble or _trouble(member, contact, link))


def _is_strong(wish: Members, regions: Collection[str], own: str) -> bool:
    violations, is_strong = Violations(), wish.get("Consistency") == "STRONG"
    violations.enum("consistency", wish.get("Consistency"), ("EVENTUAL", "STRONG"))
    violations.raise_any()
    named = {*regions, *wish.get("GivenUp", ())}
    if own in regions and is_strong and not len(regions) <= 3 <= len(named):
        raise ValidationException(NOT_THREE)
    if own in regions and "Witness" in wish and not (is_strong and wish["Witness"] in named):
        raise ValidationException("Witness needs Consistency STRONG, and is one of Regions")
    return is_strong


def _check_giving_up(table: Table, agreement: Agreement, body: Members) -> None:
    if "TableName" not in body:
        raise ValidationException(
            f"Table {table.name} is strongly consistent. Giving up a Region leaves a plain table "
            "in the replica's Region that is asked, and deletes both others. Name it with --table."
        )
    if len(strong.lost_with(agreement, [body["RegionName"]])) > 1 and not body.get("AcceptLoss"):
        raise ValidationException(
            f"Without both other Regions, table {table.name} may lack writes that were answered. "
            "If both are lost for good, add --accept-loss."
        )


def _trouble(member: Member, contact: Contact, link: Link) -> Trouble | None:
    if link.is_paused_there:
        return Trouble("PausedThere", f"{member.region} has paused the link")
    state = link.state
    if state and state.trouble and (state.lag_seconds > STALLED_SECONDS or not state.is_filled):
        return Trouble("Stalled", state.trouble)
    if contact.is_skewed:
        return Trouble(
            "ClockSkew",
            f"The clock of {member.region} is more than half a second off this one, so the earlier "
            "of two concurrent writes can win",
        )
    return None


def _shown(trouble: Trouble | None) -> Members:
    return {"Trouble": {"Reason": trouble.reason, "Message": trouble.message}} if trouble else {}


def _state(member: Member) -> str:
    if member.state is State.ACTIVE:
        return "ACTIVE"
    return "JOINING" if member.state < State.ACTIVE else "LEAVING"


def _paused(table: Table, region: str, is_paused: bool) -> Table:
    peer = peer_of(table, region)
    assert peer is not None
    return with_peers(table, [replace(peer, is_paused=is_paused)])


def _give_up(agreement: Agreement, regions: Collection[str]) -> None:
    for member in agreement.everyone():
        if member.region in regions:
            agreement.move(member.key, State.GONE)
