"""Finds what a spec would destroy of a table, or make easier to destroy or to read.

A spec that Kubernetes has restored may be older than its table. Nobody has then asked to delete
what the table gained in between.
"""

from __future__ import annotations

from typing import Final

from stator_core.features.operator_api.specs import parts
from stator_core.features.operator_api.specs.desired_table import DesiredTable, body_of, parse
from stator_core.features.operator_api.specs.table_steps import differences, dropped_indexes
from stator_core.model.replicas.time_to_live import setting_version
from stator_core.model.tables.table import Table

# These texts are stored, and each completes "the spec would".
_INDEX: Final = "delete index "
STREAM: Final = "end the stream"
HISTORY: Final = "drop history of point-in-time recovery"
EXPIRY: Final = "expire items by a time to live that is off"
PROTECTION: Final = "end the deletion protection"
POLICY: Final = "change the resource policy"
KEY: Final = "change the encryption"
DELETION: Final = "change deletionPolicy or backupsDeletionPolicy to Delete"
_PARTS: Final = {
    STREAM: parts.STREAM,
    HISTORY: parts.RECOVERY,
    EXPIRY: parts.TIME_TO_LIVE,
    PROTECTION: parts.PROTECTION,
    POLICY: parts.POLICY,
    KEY: parts.KEY,
    DELETION: "deletionPolicy:",  # No step changes it.
}


def part_of(loss: str) -> str:
    return _PARTS.get(loss) or f"{parts.INDEX}:{loss.removeprefix(_INDEX)}"


def losses(desired: DesiredTable, table: Table, *, is_restored: bool = False) -> list[str]:
    """Return what the desired state would destroy of a table.

    A table's first time to live is no loss. A restored pool cannot tell whether it is the first.
    """
    found = [_INDEX + name for name in dropped_indexes(desired, parse(body_of(table)))]
    view = None if desired.create.stream is None else desired.create.stream.view_type
    if table.replication is None and table.stream_view not in (None, view):
        found.append(STREAM)
    if desired.recovery_days is not None and desired.recovery_days < table.recovery_days:
        found.append(HISTORY)
    had_one = is_restored or table.time_to_live is not None or setting_version(table)
    if had_one and desired.expires_by not in (None, table.expires_by):
        found.append(EXPIRY)
    return found


def lost_safeguards(desired: DesiredTable, table: Table) -> list[str]:
    """Return what the desired state would change of the things that guard a table."""
    differing = differences(desired, table)
    guards = (PROTECTION, POLICY, KEY) if table.deletion_protection else (POLICY, KEY)
    return [guard for guard in guards if part_of(guard) in differing]
