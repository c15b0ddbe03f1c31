"""Marks: what a table remembers of its other Regions after their agreement has ended."""

from __future__ import annotations

from typing import Final

from stator_core.model.tables.replication import PARTED_ALONE, Mark, MarkKind
from stator_core.model.tables.table import Table

INCOMPLETE: Final = "Incomplete"  # It may lack items that these Regions had.
ONLY_FULL_COPY: Final = "OnlyFullCopy"  # These Regions lack its items.
LOST_COPY: Final = "LostCopy"  # When it last lost another copy; see `membership/deletion.py`.
NOT_DELETED: Final = "NotDeleted"  # Its deletion was cancelled, because it lost these Regions.
SEPARATED: Final = "Separated"  # These Regions have given up all others, and gone on alone.
FORGOTTEN: Final = "Forgotten"  # The tables of these Regions do not remember being its replicas.
PARTED: Final = "Parted"  # It has left an agreement; see `memberships.py`.
RETURNED: Final = "Returned"  # It was merged back, so no GlobalTable gives it up (again).
RESTORED: Final = "Restored"  # A pool's restore has made it from a replica of this Region.


def marked(table: Table, kind: MarkKind, mark: Mark | None) -> Table:
    """Return the table with this mark, or without one of this kind. An earlier mark is kept."""
    if (kind in table.marks) == (mark is not None):
        return table
    marks = dict(table.marks)
    if mark is None:
        del marks[kind]
    else:
        marks[kind] = mark
    return table.changed(marks=marks)


def may_be_outdated(table: Table) -> bool:
    """Return whether other replicas of this table, or of its source, may have gone on."""
    is_copy = RESTORED in table.marks or table.replaces is not None
    return table.parted != PARTED_ALONE and (bool(table.parted) or is_copy)
