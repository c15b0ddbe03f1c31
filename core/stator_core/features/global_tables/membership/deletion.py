"""Decides whether a table that was to be deleted really loses its data.

Whoever deletes a replica counts on the others. So it goes only if it has delivered all its items to
a full replica that stays, or if every replica was asked to go. Otherwise it becomes a plain table.

The mark LOST_COPY says when the table last lost a copy that somebody may have counted on. A
deletion drops an earlier one as it begins, so a member in DELETING has it only for a later loss.

A deletion carries the time at which it was asked for, so a deleted Table object is judged by what
its deleter could see, however late its operator is. The last round is repeated if a Region is given
up or restarts meanwhile, because this replica may then be the last to have some writes.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from stator_core.features.global_tables.membership.incomplete import full_others
from stator_core.model.evidence.tables import DropEvidence
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import LOST_COPY, NOT_DELETED, marked
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import Table
from stator_core.times import time_text


def why_kept(table: Table, asked_at: float) -> str | None:
    """Say why a wish from `asked_at` may not delete this table, or return None if it may.

    The answer completes "table X stays, because ...". An eventual replica is never kept here,
    since `may_delete` judges it when it has handed its items over.
    """
    if table.strong:
        return "it is a strong table, which only keepOnly ends"
    if table.replication is None and (loss := _loss_since(table, asked_at)):
        return (
            f"it was separated from {loss.regions} at {time_text(loss.since)}, after its deletion "
            "was asked for, and may have the last copy of its items"
        )
    return None


def begun(table: Table, agreement: Agreement, asked_at: float) -> Table:
    """Make the deletion of this eventual replica a fact, whatever its state. Return the table."""
    if agreement.me.state >= State.DELETING:
        return table
    agreement.move(agreement.own, State.DELETING)
    return marked(table, LOST_COPY, _loss_since(table, asked_at))


def without_copies(table: Table, lost: Iterable[Member], now: float) -> Table:
    """Return the table with the mark that says that it has lost these members, if there are any."""
    regions = _names(lost)
    return _with_loss(table, regions, now) if regions else table


def without_departed(table: Table, before: Agreement, after: Agreement, now: float) -> Table:
    """Mark the loss of the members that have gone since `before`, unless they were deleted."""
    staying = (member for member in before.others() if member.state < State.DELETING)
    return without_copies(table, (member for member in staying if after.is_gone(member.key)), now)


def may_delete(table: Table, agreement: Agreement, *, has_delivered: bool) -> bool:
    """Return whether this replica may lose its data.

    `has_delivered` says that every remaining partner has confirmed that it has this replica's
    items.
    """
    if agreement.me.state is State.GONE and not has_delivered:
        return False
    if any(member.state < State.DELETING for member in full_others(agreement)):
        return True
    all_go = all(member.state is State.DELETING for member in agreement.partners())
    return all_go and LOST_COPY not in table.marks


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
    if table.deletion_protection or not may_delete(table, agreement, has_delivered=has_delivered):
        return None
    staying = (each.region for each in full_others(agreement) if each.state < State.DELETING)
    return ReplicaDelivered(table.table_id, tuple(staying))


def cancelled(table: Table, agreement: Agreement, now: float) -> Table:
    """Return the table of a member that was in DELETING, and goes on as a plain one."""
    loss = table.marks.get(LOST_COPY)
    regions = loss.regions if loss else _names(agreement.partners()) or "the other Regions"
    return marked(_with_loss(table, regions, now), NOT_DELETED, Mark(regions, now))


def _names(members: Iterable[Member]) -> str:
    return " and ".join(sorted({member.region for member in members}))


def _with_loss(table: Table, regions: str, now: float) -> Table:
    earlier = table.marks.get(LOST_COPY)
    loss = Mark(regions, max(now, earlier.since) if earlier else now)
    return marked(marked(table, LOST_COPY, None), LOST_COPY, loss)


def _loss_since(table: Table, asked_at: float) -> Mark | None:
    loss = table.marks.get(LOST_COPY)
    return loss if loss and loss.since >= asked_at else None
