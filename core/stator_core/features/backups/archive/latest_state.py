"""Chooses among the archived states of the tables that have had one name.

A pool's restore leaves the lost pool's timelines in the store, and a table that was replaced or
had a gap leaves its earlier one. Their windows stay restorable, but are not its latest state.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from stator_core.features.backups.archive.timelines import Window
from stator_core.features.backups.requests.backup import Backup
from stator_core.model.tables.table import Table


def later_backups(
    windows: Sequence[tuple[Table, Window]], backups: Iterable[Backup]
) -> dict[str, Backup]:
    """Return by TableId the newest backup of each table, if no window has a later state."""
    ordered = sorted(backups, key=lambda each: (each.pin.moment.stamp, each.is_system))
    return {
        each.pin.table.table_id: each
        for each in ordered
        if not any(_supersedes(table, window, each) for table, window in windows)
    }


def _supersedes(table: Table, window: Window, backup: Backup) -> bool:
    if table.table_id != backup.pin.table.table_id:
        return bool(table.created >= backup["BackupCreationDateTime"])
    timeline, stamp = backup.pin.moment
    if backup.is_system:  # Nothing is written after a deletion, unless an old copy went on.
        return window.timeline != timeline and window.earliest > stamp
    return window.timeline == timeline or window.latest >= stamp
