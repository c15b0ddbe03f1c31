"""Decides when, and on which empty nodes, the successor of a sealed pool is born."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Final

from stator_core.engine.system_partition.birth import REPLICAS
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, furthest, plan_id_of
from stator_core.features.quorum_recovery.survey import Survey

# It can begin on fewer nodes than the pool had, but later ones would have to be copied to.
SETTLED_SECONDS: Final = 30.0
OUTDATED: Final = (
    "another pool has replaced its sources, and may have later writes. Cancel, which loses nothing,"
    " and plan again if the quorum is still lost"
)


def served_after(incarnation: str, surveys: Iterable[Survey]) -> set[str]:
    """Return the later incarnations that have served, as far as their nodes answer."""
    served = {survey.incarnation for survey in surveys if not survey.is_provisional}
    return {later for later in served if later > incarnation}


def is_outdated(sealed: Recovery, surveys: Sequence[Survey]) -> bool:
    """Return whether its pool was replaced by one that the person has not given up.

    A successor is neither born for such a recovery, nor does it begin to serve.
    """
    if sealed.scope is not Scope.POOL:
        return False
    if later := served_after(sealed.incarnation, surveys):
        return sealed.plan_id not in map(plan_id_of, later)
    own = (survey for survey in surveys if survey.incarnation == sealed.incarnation)
    known = furthest(stored for survey in own for stored in survey.recoveries).values()
    replacing = {stored.plan_id for stored in known if stored.replaces_pool}
    return not replacing <= {sealed.plan_id, *sealed.given_up}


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
