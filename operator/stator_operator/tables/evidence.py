"""The evidence on which the operator has a Table's items or backups deleted. Pure.

The supervisor checks deletion protection, keeps the table for its period, and writes the audit.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.evidence import Evidence
from stator_operator.tables.object import SupervisorEntry, TableObject


@dataclass(frozen=True, slots=True)
class TableObjectDeleted(Evidence):
    name: str

    @property
    def reason(self) -> str:
        return f"Table {self.name} was deleted with the deletionPolicy Delete"


def table_object_deleted(table: TableObject, entry: SupervisorEntry) -> TableObjectDeleted | None:
    is_asked = table.is_ending and table.deletes_items and table.is_known_to_supervisor(entry)
    return TableObjectDeleted(table.name) if is_asked else None


@dataclass(frozen=True, slots=True)
class BackupsFollowTable(Evidence):
    name: str
    table_id: str

    @property
    def reason(self) -> str:
        return f"Table {self.name} was deleted with the backupsDeletionPolicy Delete"


def backups_follow_table(table: TableObject, entry: SupervisorEntry) -> BackupsFollowTable | None:
    if not (table.is_ending and table.deletes_items and table.deletes_backups and table.table_id):
        return None
    if not table.seen.backups_follow:  # The table went otherwise, so they may be all that is left.
        return None
    is_there = table.table_id in (entry.table_id, entry.replaces)
    return None if is_there else BackupsFollowTable(table.name, table.table_id)
