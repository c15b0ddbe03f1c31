"""Orders the descriptions of a table that was deleted or undeleted, and the tables of one name.

Replicas hear of each step at different times, and a catalog may have gone back. No clock is
compared here, because each supervisor has its own.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from stator_core.model.tables.deletion_stage import stage_of
from stator_core.model.tables.table import Table


def deletion_order(table: Table) -> tuple[int, int]:
    return table.undeletions, stage_of(table)


def furthest(descriptions: Iterable[Table]) -> Table:
    """Return the first of one table's descriptions that has missed no deletion or undeletion."""
    return max(descriptions, key=deletion_order)


def name_order(table: Table) -> int:
    """Return a number that is greater for the table that took a name later."""
    return max(table.identifier, table.undeletion.name_order if table.undeletion else 0)


def with_name_order(undeleted: Table, unused_identifier: int) -> Table:
    assert undeleted.undeletion is not None
    return undeleted.changed(undeletion=replace(undeleted.undeletion, name_order=unused_identifier))
