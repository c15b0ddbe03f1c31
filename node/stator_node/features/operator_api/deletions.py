"""Takes the operator's word of a volume that it has deleted, for the log and the audit."""

from __future__ import annotations

from typing import Final

from stator_core.json_types import Members
from stator_node.engine.tables.deletion_log import DeletionLog
from stator_node.features.operator_api.http_messages import OperatorRequest, check_members

_MEMBERS: Final = {"volume": str, "uid": str, "evidence": str, "reason": str}
CHARACTERS_MAX: Final = 400


async def note_volume(deletions: DeletionLog, request: OperatorRequest) -> Members:
    """Log and audit the deletion of a volume. Raises Refused and StorageFailed."""
    members = check_members(request.members, _MEMBERS, frozenset(_MEMBERS))
    volume, uid, evidence, reason = (members[name][:CHARACTERS_MAX] for name in _MEMBERS)
    deletions.note("VolumeDropped", {"VolumeName": volume, "VolumeId": uid}, evidence, reason)
    return {}
