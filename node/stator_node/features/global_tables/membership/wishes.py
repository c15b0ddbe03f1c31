"""Carries out a GlobalTable's spec, which the operator repeats. It is for the operator alone.

    {TableName, Regions: [{Name, Endpoint, Paused}], MergeTableIds, DryRun,
     GivenUp: [{Name, TableId, AcceptLoss}], Consistency, Witness, KeepOnly: {Name, TableId},
     ObjectUid, Ending, OfTeam}

The answer comes at once, and is one table of StatorDescribeReplication. Where Regions lack the own
one, the replica leaves in order and keeps its data. Another Region that they lack stays a member.
MergeTableIds names the tables that may join with their items. DryRun only answers.
With Ending the object is deleted, and its spec lets no table join. For OfTeam see `endpoints.py`.

GivenUp and KeepOnly remove members only where their TableId is a member's; see the core's
`membership/removal.py`. Any other table of a Region in GivenUp joins if Regions list that too, but
nobody waits for it. The last full replica is given up during a fill only with AcceptLoss.

With Consistency "STRONG" there are three Regions, and Witness may name one. All three get the same
spec. The replicas' Regions need equal, empty tables; the witness's has none, and is ABSENT until it
is invited. The replica that KeepOnly names ends the table and keeps it, and the others are deleted.
With both others in GivenUp it does not wait for them, so answered writes may be missing. A spec
that lacks the own Region, or gives it up, leaves a running strong table as it is.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.errors import ValidationException
from stator_core.features.global_tables.membership import membership, removal, separation, strong
from stator_core.json_types import Members
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, STRING_LIST, List, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_core.requests.tables.replica_updates import NOT_THREE
from stator_node.features.global_tables.membership import advice
from stator_node.features.global_tables.membership.context import RegionsContext, with_pause
from stator_node.features.global_tables.membership.endpoints import Endpoints, Offer, Rank
from stator_node.features.global_tables.membership.specs import GlobalTableSpecs
from stator_node.features.global_tables.membership.status import ReplicationStatus
from stator_node.features.global_tables.membership.strong_changes import StrongChanges

SHAPE = Structure(
    "Wish",
    {
        "TableName": STRING,
        "Regions": List(
            Structure("Region", {"Name": STRING, "Endpoint": STRING, "Paused": BOOLEAN})
        ),
        "GivenUp": List(
            Structure("Loss", {"Name": STRING, "TableId": STRING, "AcceptLoss": BOOLEAN})
        ),
        "Consistency": STRING,
        "Witness": STRING,
        "KeepOnly": Structure("Kept", {"Name": STRING, "TableId": STRING}),
        "DryRun": BOOLEAN,
        "ObjectUid": STRING,
        "Ending": BOOLEAN,
        "OfTeam": BOOLEAN,
        "MergeTableIds": STRING_LIST,
    },
)


@dataclass(frozen=True, slots=True)
class Wish:
    """A checked spec. `given_up`, `accepted` and `kept` have TableIds, or None, by Region."""

    regions: dict[str, Members]
    given_up: dict[str, str | None]
    accepted: dict[str, str | None]
    kept: dict[str, str | None]
    is_strong: bool
    witness: str | None
    merged: list[str]
    object_uid: str | None
    is_of_team: bool
    may_join: bool


class Wishes:
    def __init__(
        self,
        context: RegionsContext,
        specs: GlobalTableSpecs,
        changes: StrongChanges,
        status: ReplicationStatus,
    ) -> None:
        self._context = context
        self._specs = specs
        self._strong = changes
        self._status = status
        self._endpoints = Endpoints(context)

    def want(self, body: Members) -> Members:
        """Take a spec, and return the table's state. Raises DynamoDBError, StorageFailed."""
        check(body, SHAPE)
        context = self._context
        name, wish = read_table_name(body), _wish_of(body, context.region)
        if not body.get("DryRun"):
            table = context.tables.get(name)
            self._endpoints.put(name, self._offers(wish, Agreement.of(table)), wish.object_uid)
            may_begin = wish.is_strong and not wish.kept and not wish.given_up
            regions = list(wish.regions) if may_begin and wish.may_join else []
            self._strong.put(name, regions, wish.witness, wish.object_uid)
            if table is not None:
                self._carry_out(wish, table)
        return self._status.of_table(name)

    def retract(self, name: str, object_uid: str) -> None:
        """Forget what this object has asked for. Members stay as they are."""
        self._specs.retract(name, object_uid)
        self._strong.specs.retract(name, object_uid)
        self._endpoints.retract(name, object_uid)

    def _offers(self, wish: Wish, agreement: Agreement | None) -> dict[str, Offer]:
        """Endpoints hold for all tables, so a lost Region's old one does not replace one in use."""
        offers = {}
        for region, entry in wish.regions.items():
            is_lost = region in wish.given_up and not (agreement and agreement.in_region(region))
            if entry.get("Endpoint") and not (is_lost and region in self._specs.needed_regions()):
                offers[region] = Offer(entry["Endpoint"], Rank(is_lost, wish.is_of_team))
        return offers

    def _carry_out(self, wish: Wish, stored: Table) -> None:
        context, own = self._context, self._context.region
        table = separation.limited_to(stored, wish.regions.keys() - wish.given_up.keys())
        if table != stored:
            context.life.save(table)
        context.dropped.pop(table.table_id, None)  # Each Region of a spec has its own reason.
        agreement, refusal = Agreement.of(table), None
        lost = removal.named(agreement, wish.given_up) if agreement else []
        stays, is_lost = own in wish.regions, any(member.region == own for member in lost)
        if agreement and is_lost:
            lost = [agreement.me] if removal.may_give_itself_up(agreement, lost) else []
        elif agreement:
            accepted = removal.named(agreement, wish.accepted)
            if removal.refuses(agreement, lost, accepted, context.clock.now()):
                refusal = advice.spared(table.name)
                lost = []
        joins = wish.may_join and not wish.is_strong
        others = [region for region in wish.regions if joins and region != own]
        self._specs.put(table, others, wish.merged, wish.given_up, refusal, wish.object_uid)
        if agreement is None:
            return
        paused = [region for region, entry in wish.regions.items() if entry.get("Paused")]
        for peer in table.replication.peers if table.replication else ():
            is_paused = stays and (peer.region in paused or own in paused)
            table = with_pause(table, peer.region, is_paused)
        if table.strong:
            table = _ended(
                wish, table, agreement, lost, context.clock.now(), stays=stays and not is_lost
            )
        else:
            if not stays:
                agreement.move(agreement.own, State.LEAVING)
            table = removal.give_up(table, agreement, lost, context.clock.now())
        context.save(table, agreement)


def _ended(
    wish: Wish, table: Table, agreement: Agreement, lost: list[Member], now: float, *, stays: bool
) -> Table:
    """Take a strong table's member towards the end that the wish asks for, if it does.

    Of the replicas only the one that remains asks for the end, since the first would win.
    """
    me, accepted = agreement.me, removal.named(agreement, wish.accepted)
    if accepted and strong.is_last(agreement, removal.regions_of(accepted)):
        return removal.give_up(table, agreement, accepted, now)
    kept = removal.named(agreement, wish.kept) if wish.is_strong else []
    takes_part = me in kept or (strong.is_witness(agreement) and kept and lost)
    if stays and takes_part and not strong.is_last(agreement, removal.regions_of(lost)):
        return removal.give_up(table, agreement, lost, now)
    if (not stays or kept) and me.state < State.ACTIVE and not me.source:
        strong.withdraw(agreement)
    return table


def _wish_of(body: Members, own: str) -> Wish:
    """Read a request that has the shape `SHAPE`. Raises ValidationException."""
    regions, losses = _by_name(body.get("Regions", [])), _by_name(body.get("GivenUp", []))
    kept = _by_name([body["KeepOnly"]] if "KeepOnly" in body else [])
    violations, is_strong = Violations(), body.get("Consistency") == "STRONG"
    violations.enum("consistency", body.get("Consistency"), ("EVENTUAL", "STRONG"))
    violations.raise_any()
    named = {*regions, *losses}
    if own in regions and is_strong and not len(regions) <= 3 <= len(named):
        raise ValidationException(NOT_THREE)
    if own in regions and "Witness" in body and not (is_strong and body["Witness"] in named):
        raise ValidationException("Witness needs Consistency STRONG, and is one of Regions")
    return Wish(
        regions,
        {region: loss.get("TableId") for region, loss in losses.items()},
        {region: loss.get("TableId") for region, loss in losses.items() if loss.get("AcceptLoss")},
        {region: entry.get("TableId") for region, entry in kept.items()},
        is_strong,
        body.get("Witness"),
        body.get("MergeTableIds", []),
        body.get("ObjectUid"),
        is_of_team=bool(body.get("OfTeam")),
        may_join=own in regions and not body.get("Ending"),
    )


def _by_name(entries: list[Members]) -> dict[str, Members]:
    found = {entry["Name"]: entry for entry in entries if entry and "Name" in entry}
    if len(found) != len(entries) or len(entries) > membership.REGIONS_MAX:
        most = membership.REGIONS_MAX
        raise ValidationException(f"Regions are at most {most}, each with a Name of its own")
    return found
