"""Orders the agreements that one table has been a member of, one after the other.

A table that is not in an agreement may have left it, or may have forgotten it in a recovery. The
mark PARTED tells which. Its time grows whenever the table leaves an agreement, and is at least the
time at which it was added to that one. So no wrong clock makes a table return to one that it left.
"""

from __future__ import annotations

from stator_core.model.replicas.agreement import Agreement, Member
from stator_core.model.replicas.marks import PARTED, marked
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import Table


def left(table: Table, me: Member) -> Table:
    """Return the table with the mark that says that it is this member no more."""
    since = max(_parted_at(table) + 0.001, me.added / 1000)
    return marked(marked(table, PARTED, None), PARTED, Mark(me.region, since))


def has_forgotten(table: Table, added: float) -> bool:
    """Return whether a membership from this epoch millisecond is later than all that it knows."""
    agreement = Agreement.of(table)
    known_until = max(_parted_at(table), agreement.me.added / 1000 if agreement else 0)
    return added / 1000 > known_until and not _left_unmarked(table)


def with_newer_replicas(table: Table, other: Table) -> Table:
    """Take the replicas of another description of this table, if they are provably newer."""
    if not _is_newer(other, table):
        return table
    if other.replication and other.stream_view != table.stream_view:
        table = table.changed(stream=other.stream, latest_stream_label=other.latest_stream_label)
    return table.changed(
        replication=other.replication,
        parted=other.parted,
        marks=other.marks,
        has_guard=table.has_guard or other.has_guard,
    )


def _is_newer(table: Table, than: Table) -> bool:
    if _parted_at(table) != _parted_at(than):
        return _parted_at(table) > _parted_at(than)
    newer, older = Agreement.of(table), Agreement.of(than)
    if newer is None or older is None:
        return newer is not None and not _left_unmarked(than)
    if newer.own != older.own or newer.facts == older.facts:
        return False
    older.merge(newer.facts)
    return older.facts == newer.facts


def _parted_at(table: Table) -> float:
    return mark.since if (mark := table.marks.get(PARTED)) else 0.0


def _left_unmarked(table: Table) -> bool:
    """Return whether a table left an agreement without a mark that says which one."""
    return table.replication is None and table.parted is not None and not _parted_at(table)
