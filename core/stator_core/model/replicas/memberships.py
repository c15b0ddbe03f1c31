"""Orders the agreements that one table has been a member of, one after the other.

A table that is not in an agreement may have left it, or may have been put back from an earlier
copy. The mark PARTED tells which. Its time grows whenever the table leaves an agreement, and is at
least the time at which it was added to that one. So a wrong clock does not confuse the two.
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


def _parted_at(table: Table) -> float:
    return mark.since if (mark := table.marks.get(PARTED)) else 0.0


def _left_unmarked(table: Table) -> bool:
    """Return whether a table left an agreement without a mark that says which one."""
    return table.replication is None and table.parted is not None and not _parted_at(table)
