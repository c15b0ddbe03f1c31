"""How a strong table begins and ends, and the descriptor that follows from its agreement.

    strong       the group, its Regions and the witness
    ends:KEY     this member wants to remain alone, and does not wait for these Regions
    orphan:KEY   this FILLED member has found that the founder is no member any more
    sealed       the key of the member that has sealed the log first, and has applied all of it

A member is FILLING until it is known to be empty, and then FILLED. The founder is ACTIVE when all
are FILLED, and the others follow. Invariants: only an ACTIVE member has peers, so a beginning that
fails has taken no write; only who sealed the log first, and has all of it, has others deleted; a
FILLED member other than the founder withdraws only when the others have answered that the table has
not begun, because it may be the only one that can apply their log.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from stator_core.clock import stamp_at
from stator_core.features.global_tables.membership import deletion, membership
from stator_core.features.global_tables.membership.repair_rounds import TOMBSTONE_DAYS
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.replicas.marks import INCOMPLETE, marked
from stator_core.model.tables.description import DAY_SECONDS
from stator_core.model.tables.replication import Mark, Replication, Strong
from stator_core.model.tables.table import Table


def group_of(agreement: Agreement) -> Strong:
    fact = agreement.get("strong")
    return Strong(fact["group"], tuple(fact["regions"]), fact["witness"])


def is_witness(agreement: Agreement) -> bool:
    return agreement.is_strong and group_of(agreement).witness == agreement.me.region


def found(agreement: Agreement, witness: str | None, now: float) -> None:
    regions = sorted(each.region for each in agreement.everyone())
    agreement.put("strong", {"group": agreement.own, "regions": regions, "witness": witness}, now)


def may_begin(agreement: Agreement) -> bool:
    states = {each.state for each in agreement.others()}
    return State.ACTIVE in states if agreement.me.source else states == {State.FILLED}


def withdraw(agreement: Agreement) -> None:
    """Withdraw this member, which has no items. A table that was made for it is deleted again."""
    agreement.move(agreement.own, State.DELETING if agreement.me.is_made else State.GONE)


def may_have_begun(agreement: Agreement) -> bool:
    """Return whether the table may have taken writes, with or without this member's knowledge."""
    me = agreement.me
    return me.state > State.FILLED or (me.state is State.FILLED and bool(me.source))


def note_founder_missing(agreement: Agreement, now: float) -> None:
    """Record that as a fact, so that no member counts as agreed by an earlier answer."""
    agreement.put(f"orphan:{agreement.own}", True, now)


def wants_to_withdraw(agreement: Agreement) -> bool:
    """Return whether this member only waits to hear that the table has not begun."""
    has_cause = given_up(agreement) is not None or agreement.get(f"orphan:{agreement.own}")
    return agreement.me.state is State.FILLED and bool(has_cause)


def given_up(agreement: Agreement) -> list[str] | None:
    """Return the Regions that this member gives up as it ends the table, or None if it does not."""
    regions: list[str] | None = agreement.get(f"ends:{agreement.own}")
    return regions


def lost_with(agreement: Agreement, regions: Collection[str]) -> list[str]:
    named = {*regions, *(given_up(agreement) or ())}
    return [each.region for each in agreement.others() if each.region in named]


def end(agreement: Agreement, lost: Collection[str], now: float) -> None:
    """Have this member begin to end the table, or withdraw it if the table has not begun.

    A witness stays while there is a replica that may need its vote. A FILLED member stays until it
    knows that the other two have not begun without it.
    """
    lost = lost_with(agreement, lost)
    if not may_have_begun(agreement) or (is_witness(agreement) and len(lost) > 1):
        withdraw(agreement)
    else:
        agreement.put(f"ends:{agreement.own}", lost, now)


def is_last(agreement: Agreement, lost: Collection[str]) -> bool:
    """Return whether this replica awaits its deletion, and the one that was to remain is lost."""
    lost, witness = lost_with(agreement, lost), group_of(agreement).witness
    staying = {each.region for each in agreement.others() if each.state <= State.ACTIVE}
    return agreement.me.state is State.DELETING and staying <= {*lost, witness}


def alone(table: Table, agreement: Agreement, lost: Collection[str], now: float) -> Table:
    """Leave the table without the end of its log, and return it marked as incomplete."""
    agreement.move(agreement.own, State.GONE)
    return marked(table, INCOMPLETE, Mark(" and ".join(lost), now))


def kept(agreement: Agreement) -> str:
    """Return `Table.parted` for the replica that has remained with every write of this group."""
    return f"Kept {group_of(agreement).group}"


def described(
    table: Table, agreement: Agreement, endpoints: Mapping[str, str], now: float, why: str
) -> Table:
    me, group, before = agreement.me, group_of(agreement), Agreement.of(table)
    was = before.me.state if before else State.INVITED
    if me.state is State.GONE:
        parted = why if was >= State.ACTIVE else table.parted
        others = (member for member in agreement.everyone() if member.key != me.key)
        table = deletion.without_copies(table, others, now)
        return membership.announced(table.changed(replication=None, parted=parted))
    if me.state is State.DELETING:
        # Until DeleteTable is taken it has no status of its own, so its protection can be lifted.
        goes = is_witness(agreement) or table.status == "DELETING"
        agreed = {} if goes else agreement.stored()
        closed = Replication(me.region, agreed=agreed, is_closed=True, strong=group)
        return table.changed(replication=closed, status="DELETING" if goes else table.status)
    if was < State.FILLED <= me.state and not is_witness(agreement):
        table = membership.with_stream(table, now)
    if was < me.state:
        table = membership.announced(table)
    partners = agreement.partners() if me.state is State.ACTIVE else ()
    replication = Replication(
        me.region,
        tuple(membership.as_peer(table, it, endpoints, now) for it in partners),
        stamp_at((int(now // DAY_SECONDS) - TOMBSTONE_DAYS) * DAY_SECONDS * 1000),
        agreement.stored(),
        status=membership.table_status(agreement) if given_up(agreement) is None else "UPDATING",
        is_closed=is_witness(agreement) or (me.is_made and me.state < State.FILLED),
        shown=_shown(agreement, group.witness),
        strong=group,
    )
    return table.changed(replication=replication)


def _shown(agreement: Agreement, witness: str | None) -> dict[str, Any]:
    shown = membership.shown_members(agreement)
    shown["MultiRegionConsistency"] = "STRONG"
    if member := agreement.in_region(witness or ""):
        status = membership.replica_status(agreement, member)
        shown["GlobalTableWitnesses"] = [{"RegionName": witness, "WitnessStatus": status}]
        shown["Replicas"] = [each for each in shown["Replicas"] if each["RegionName"] != witness]
    return shown
