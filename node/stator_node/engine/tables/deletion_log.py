"""Says what is dropped and why: in the log, and in the audit where there is one."""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Literal

from stator_core.evidence import Evidence
from stator_core.json_types import Members
from stator_core.model.tables.table import Table

logger = logging.getLogger(__name__)

Event = Literal["TableDropped", "TablePurged", "IndexDropped", "BackupDropped", "VolumeDropped"]


class DeletionLog:
    """Call it just before a deletion is stored, so that a crash cannot hide one."""

    def __init__(self) -> None:
        self.audit: Callable[[str, Members], None] = lambda _name, _members: None

    def of_table(self, event: Event, table: Table, evidence: Evidence, **part: str) -> None:
        """`part` names an index or a backup of the table. Raises StorageFailed."""
        names = {"TableName": table.name, "TableId": table.table_id, **part}
        self.note(event, names, type(evidence).__name__, evidence.reason)

    def note(self, event: Event, names: dict[str, str], evidence: str, reason: str) -> None:
        """Raises StorageFailed."""
        self.audit(f"Stator{event}", {**names, "Evidence": evidence, "Reason": reason})
        logger.info("%s %s: %s (%s)", event, " ".join(names.values()), reason, evidence)
