"""Remembers the Regions whose tables have stopped being replicas, although nobody here asked.

    separated:KEY   this member has given up all others
    forgotten:KEY   its table does not remember being a member

Such a table may go on taking writes that reach no other Region. The facts tell every replica, and
each keeps a mark, because an agreement ends with its last peer. A Region stays in the mark until it
has a replica again, or a person has said that it needs none.
"""

from __future__ import annotations

from collections.abc import Collection, Container
from typing import Final

from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import FORGOTTEN, SEPARATED, marked
from stator_core.model.tables.replication import Mark, MarkKind
from stator_core.model.tables.table import Table

_FACTS: Final[dict[MarkKind, str]] = {SEPARATED: "separated", FORGOTTEN: "forgotten"}


def note(agreement: Agreement, member: Member, kind: MarkKind, now: float) -> None:
    """Record why a member is gone. `kind` is SEPARATED or FORGOTTEN."""
    agreement.put(f"{_FACTS[kind]}:{member.key}", True, now)


def noted(table: Table, agreement: Agreement, now: float) -> Table:
    """Return the table with the marks that follow from this change of its agreement."""
    if agreement.me.state > State.ACTIVE:
        return limited_to(table, ())
    before, present = Agreement.of(table), {each.region for each in agreement.partners()}
    members = before.others() if before else ()
    for kind, fact in _FACTS.items():
        gone = {each.region for each in members if agreement.get(f"{fact}:{each.key}")}
        table = _with_regions(table, kind, (_regions(table, kind) | gone) - present, now)
    return table


def limited_to(table: Table, wanted: Container[str]) -> Table:
    """Return the table whose marks name only those Regions that should have a replica."""
    for kind in _FACTS:
        if mark := table.marks.get(kind):
            regions = [each for each in _regions(table, kind) if each in wanted]
            table = _with_regions(table, kind, regions, mark.since)
    return table


def _regions(table: Table, kind: MarkKind) -> set[str]:
    return set(mark.regions.split(" and ")) if (mark := table.marks.get(kind)) else set()


def _with_regions(table: Table, kind: MarkKind, regions: Collection[str], since: float) -> Table:
    if set(regions) == _regions(table, kind):
        return table
    mark = Mark(" and ".join(sorted(regions)), since) if regions else None
    return marked(marked(table, kind, None), kind, mark)
