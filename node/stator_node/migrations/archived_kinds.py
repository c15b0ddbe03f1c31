"""The kinds of records that only the archives of earlier releases have, for a pool's restore.

    dead-letters   up to 0.5.0: {"version": 1} by the name of each table of dead letters

It does not say which tables of one name have filled such a table, so each is `SHARED`.
"""

from __future__ import annotations

from typing import Final

from stator_core.model.tables.table import Table
from stator_node.roles.archived_records import ArchivedRecords, ByName


def _with_shared_letters(archived: ByName, table: Table) -> Table:
    from stator_core.features.triggers.dead_letters import SHARED  # A start does not load it.

    is_unmarked = table.name in archived and table.letters_of is None
    return table.changed(letters_of=SHARED) if is_unmarked else table


EARLIER_KINDS: Final = {
    "dead-letters": ArchivedRecords(
        offer=dict, restore=lambda _: None, count=lambda _: {}, completed=_with_shared_letters
    ),
}
