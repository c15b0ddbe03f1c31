"""Where a StoragePool's `allowedTargets` let Triggers and ScheduledExports send a table. Pure.

A `place` is a URL without a query, and without `.` or `..` in its path. A `team` has its own
list in place of the pool's, or it could write where other teams' data is.
"""

from __future__ import annotations

from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.kinds import Object
from stator_operator.teams.shares import Team


def is_allowed(place: str, pool: Object, team: Team | None) -> bool:
    allowed = (team.spec if team else pool["spec"]).get("allowedTargets", ())
    return any(f"{place}/".startswith(f"{it.rstrip('/')}/") for it in allowed)


def not_allowed(place: str, pool: Object, team: Team | None, other_remedy: str = "") -> Blocked:
    text = f"add {place} to spec.allowedTargets of StoragePool {pool['metadata']['name']}"
    if team is not None:
        text = f"have {place} added to {team.setting('allowedTargets')}"
    return Blocked("TargetNotAllowed", f"{text}, or {other_remedy}" if other_remedy else text)


def check_export(spec: Object, pool: Object, team: Team | None = None) -> None:
    """Raise Blocked or NotAllowed unless a ScheduledExport's place and key are allowed."""
    place = f"s3://{spec['s3Bucket']}/{spec.get('s3Prefix', '')}".rstrip("/")
    if not is_allowed(place, pool, team):
        raise not_allowed(place, pool, team)
    if team is not None:
        team.check_key(spec.get("s3SseKmsKeyId"))
