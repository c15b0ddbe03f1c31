"""Remembers that a table may lack items, because its source was lost before it was filled.

    incomplete     a fact of the agreement: the Region whose items all replicas may lack
    unfilled:KEY   this member began to leave before it was filled, so it cannot fill another

An agreement ends with its last peer, so each replica also keeps a mark. INCOMPLETE stays until a
person dismisses it, or the missing items are merged in. A source that learns that it was given up
during the fill gets the mark ONLY_FULL_COPY, so that nobody is advised to delete it.

A replica is marked even if every item had arrived, because it cannot know that.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from stator_core.model.replicas import lacking
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import INCOMPLETE, ONLY_FULL_COPY, marked
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import Table

_FACT: Final = "incomplete"


def is_full(agreement: Agreement, member: Member) -> bool:
    return member.state >= State.FILLED and not agreement.get(f"unfilled:{member.key}")


def full_others(agreement: Agreement) -> list[Member]:
    """Return the other members that were filled."""
    return [each for each in agreement.others() if is_full(agreement, each)]


def loses_items(agreement: Agreement, given_up: Collection[str]) -> bool:
    """Return whether giving up these Regions would leave no replica that was filled."""
    full = full_others(agreement) if agreement.me.state is State.FILLING else []
    return bool(full) and all(each.region in given_up for each in full)


def noted(table: Table, agreement: Agreement, was: State, now: float) -> Table:
    """Record a loss in the agreement, and return the table with the marks that follow from it.

    `was` is this member's stored state. A loss is derived from the states, and not recorded by the
    request that accepts it, because that request may have gone to another Region.
    """
    me = agreement.me
    _note_dropped_backlogs(agreement, now)
    if was is State.FILLING and me.state not in (State.FILLED, State.ACTIVE):
        source = agreement.member(me.source).region
        if me.state > State.ACTIVE:
            agreement.put(f"unfilled:{me.key}", True, now)
        elif full_others(agreement):
            return table
        elif not agreement.get(_FACT):
            agreement.put(_FACT, source, now)
        return marked(table, INCOMPLETE, Mark(source, now))
    if me.state not in (State.FILLED, State.ACTIVE):
        return table
    mark = table.marks.get(INCOMPLETE)
    if mark and not me.source and _FACT not in agreement.facts:  # Its new replicas inherit it.
        agreement.put(_FACT, mark.regions, mark.since)
    if table.marks.get(ONLY_FULL_COPY) and agreement.partners():
        if me.source and not mark:  # It has been merged into the replicas that lacked its items.
            agreement.put(_FACT, None, now)
        table = marked(table, ONLY_FULL_COPY, None)
    lost = agreement.get(_FACT)
    return marked(table, INCOMPLETE, Mark(lost, agreement.version(_FACT) / 1000) if lost else None)


def _note_dropped_backlogs(agreement: Agreement, now: float) -> None:
    """Pass a source's lack on to its new replica, and make one that nobody can end a loss."""
    me = agreement.me
    if me.state is State.FILLING and me.source:
        lacking.inherit(agreement, agreement.member(me.source), now)
    full = [member for member in (me, *agreement.others()) if is_full(agreement, member)]
    for sender in agreement.everyone():
        if sender.state is not State.GONE or not lacking.dropped(agreement, me, sender):
            continue
        if all(lacking.dropped(agreement, member, sender) for member in full):
            agreement.put(_FACT, agreement.get(_FACT) or sender.region, now)
            for member in (me, *agreement.others()):
                lacking.put_dropped(agreement, member, sender, None, now)


def given_up(table: Table, before: Agreement, after: Agreement, now: float) -> Table:
    """Return the table of a member that learns that it was given up."""
    unfilled = [each.region for each in before.others() if each.state < State.FILLED]
    is_loss = not full_others(before) or (after.get(_FACT) and not before.get(_FACT))
    if is_full(before, before.me) and unfilled and is_loss:
        return marked(table, ONLY_FULL_COPY, Mark(" and ".join(unfilled), now))
    return table


def dismissed(table: Table, agreement: Agreement | None, now: float) -> Table:
    """Forget the loss in the agreement, and return the table without its mark."""
    if agreement is not None:
        agreement.put(_FACT, None, now)
    return lacking.noted(table, marked(table, INCOMPLETE, None), now)
