"""How copies of a table's description follow its record. See docs/design/catalog.md.

Invariants: a copy is made only from a committed record; of two descriptions, the greater revision
wins, whole; a table or index serves before any client is told that it is ACTIVE.

A save replaces the whole record, so it must start from the present one. Only the simulation checks
that. One counter serves the pool, because one for each table could not order the tables of a name.
A record that only awaits its partitions is ACTIVE in the copies, which are marked *provisional*. No
gateway describes a table by such a copy, so none is ACTIVE and then CREATING.
"""

from __future__ import annotations

from collections.abc import Iterable

from stator_core.model.tables.status import index_active, table_active
from stator_core.model.tables.table import Table


def newest(descriptions: Iterable[Table]) -> Table:
    """Return the first description of the greatest revision."""
    return max(descriptions, key=lambda table: table.revision)


def in_force(record: Table) -> Table:
    """Return the description that partitions and gateways hold for a record, or for such a copy.

    It is the record itself, unless a table or an index only waits for the partitions to acknowledge
    it. That is ACTIVE in the copy, which is then *provisional*.
    """
    copy = table_active(record) if _is_ready(record) else record
    if copy.status in ("ACTIVE", "UPDATING"):
        for index in copy.global_indexes:
            if index.status == "CREATING" and index.is_filled:
                copy = index_active(copy, index.name)
    return record if copy is record else copy.changed(is_provisional=True)


def may_be_shown(copy: Table) -> bool:
    """Return whether a copy may answer a DescribeTable while the record cannot be read.

    The record of a provisional copy may still be CREATING, and that of a CREATING copy be ACTIVE.
    """
    return not copy.is_provisional and copy.shown_status != "CREATING"


def _is_ready(record: Table) -> bool:
    """An undeleted table keeps its `fill` until its partitions have filled its indexes."""
    if record.status != "CREATING":
        return False
    return record.fill is None or (record.fill.is_done and not record.undeletions)
