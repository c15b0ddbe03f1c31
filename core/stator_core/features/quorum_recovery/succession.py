"""Decides when, and on which empty nodes, the successor of a sealed pool is born."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final

from stator_core.engine.system_partition.birth import REPLICAS
from stator_core.features.quorum_recovery.recovery import Recovery
from stator_core.features.quorum_recovery.survey import Survey

# It can begin on fewer nodes than the pool had, but later ones would have to be copied to.
SETTLED_SECONDS: Final = 30.0


def why_not_born(sealed: Recovery, empty: Sequence[Survey], unchanged_seconds: float) -> str | None:
    """`unchanged_seconds` is for how long these, and no others, have been the empty nodes."""
    wanted = f"{sealed.nodes_needed} empty storage nodes, with {sealed.bytes_needed:,} bytes a zone"
    if not empty:
        return f"it needs new nodes: start {wanted}, and the same --cluster-id and --seeds"
    room = Counter[str]()
    for node in empty:
        room[node.zone] += node.room_bytes
    if short := sorted(zone for zone, free in room.items() if free < sealed.bytes_needed):
        return f"it needs {wanted}, and {short[0]} has too little room: add nodes, or grow them"
    is_complete = len(room) >= REPLICAS and len(empty) >= sealed.nodes_needed
    if not is_complete and unchanged_seconds < SETTLED_SECONDS:
        return f"it has {len(empty)} of {wanted}, and begins with those unless more come soon"
    return None
