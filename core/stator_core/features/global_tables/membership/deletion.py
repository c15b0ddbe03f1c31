"""Decides whether a replica that was to be deleted really loses its data when it leaves.

    missed:KEY   the Regions that were given up, or left, while this member was DELETING

Whoever deletes a replica counts on the others. So it goes only if it has delivered all its items to
a full replica that stays, or if every replica was asked to go. Otherwise it becomes a plain table.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from stator_core.features.global_tables.membership.incomplete import full_others
from stator_core.model.evidence.tables import DropEvidence
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import NOT_DELETED, marked
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import Table


def note_missed(agreement: Agreement, members: Iterable[Member], now: float) -> None:
    """Remember that these members are gone, if this one is being deleted."""
    if agreement.me.state is State.DELETING:
        regions = {*_missed(agreement), *(it.region for it in members if it.state > State.INVITED)}
        agreement.put(f"missed:{agreement.own}", sorted(regions) or None, now)


def note_departures(before: Agreement, after: Agreement, now: float) -> None:
    """Remember the members that have gone since `before`, unless they were being deleted too."""
    staying = (each for each in before.others() if each.state < State.DELETING)
    note_missed(after, (each for each in staying if after.is_gone(each.key)), now)


def may_delete(agreement: Agreement, *, has_delivered: bool) -> bool:
    """Return whether this replica may lose its data.

    `has_delivered` says that every remaining partner has confirmed that it has this replica's
    items.
    """
    if agreement.me.state is State.GONE and not has_delivered:
        return False
    if any(each.state < State.DELETING for each in full_others(agreement)):
        return True
    return not _missed(agreement) and all(it.state is State.DELETING for it in agreement.partners())


@dataclass(frozen=True, slots=True)
class ReplicaDelivered(DropEvidence):
    cause = "REPLICA_LEFT"
    regions: tuple[str, ...]  # whose full replicas stay

    @property
    def reason(self) -> str:
        if not self.regions:
            return "the deletion of every replica was asked for"
        return f"its deletion was asked for, and its items are in {' and '.join(self.regions)}"


@dataclass(frozen=True, slots=True)
class StrongTableEnded(DropEvidence):
    cause = "REPLICA_LEFT"

    @property
    def reason(self) -> str:
        return "its strong global table has ended, or never began"


def replica_left(table: Table, agreement: Agreement, *, has_delivered: bool) -> DropEvidence | None:
    """Return the evidence for dropping this Region's replica or witness, if there is any."""
    states = {each.me.state for each in (Agreement.of(table), agreement) if each}
    if State.DELETING not in states:
        return None
    if agreement.is_strong:
        return StrongTableEnded(table.table_id)
    if table.deletion_protection or not may_delete(agreement, has_delivered=has_delivered):
        return None
    staying = (each.region for each in full_others(agreement) if each.state < State.DELETING)
    return ReplicaDelivered(table.table_id, tuple(staying))


def cancelled(table: Table, agreement: Agreement, now: float) -> Table:
    regions = _missed(agreement) or [each.region for each in agreement.partners()]
    return marked(table, NOT_DELETED, Mark(" and ".join(regions) or "the other Regions", now))


def _missed(agreement: Agreement) -> list[str]:
    return agreement.get(f"missed:{agreement.own}") or []
