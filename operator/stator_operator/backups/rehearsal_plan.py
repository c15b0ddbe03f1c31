"""Plans a Rehearsal: the request to the supervisor, and the status from its answer. Pure.

A run stands in the status before it is asked for, so the next operator asks about the same one.
"""

from __future__ import annotations

import math
import uuid
from datetime import datetime

from stator_core.times import time_text
from stator_operator.backups.outcome import UNDER_WAY_SECONDS, Outcome
from stator_operator.backups.schedule import (
    check_not_in_future,
    not_running,
    overdue,
    running,
    runs,
)
from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.kinds import Object


def request(body: Object) -> Object | None:
    """Return the body of StatorRehearse, or None if no run is under way."""
    status = body.get("status", {})
    if not status.get("running"):
        return None
    token = uuid.uuid5(uuid.NAMESPACE_OID, body["metadata"]["uid"] + status["lastScheduleTime"])
    return {"TableName": body["spec"]["tableName"], "ClientToken": str(token)}


def outcome(body: Object, answer: Object | None, now: datetime) -> Outcome:
    """Return the outcome. `answer` is that to `request`, if there was one. Raises Blocked."""
    times = runs(body, now)
    check_not_in_future(body.get("status", {}).get("lastScheduleTime"), now)
    fields: Object = {"nextScheduleTime": times.following}
    if answer is None:
        if times.due is None:
            return Outcome((not_running(times),), fields, times.seconds)
        fields |= {"running": True, "lastScheduleTime": times.due}
        return Outcome((running("it begins"),), fields, UNDER_WAY_SECONDS)
    if answer["Status"] == "IN_PROGRESS":
        cause = answer.get("Message") or "it is under way"
        late = () if times.due is None else (overdue(cause),)
        return Outcome((running(cause), *late), fields, UNDER_WAY_SECONDS)
    passed = answer["Status"] == "PASSED"
    fields |= {
        "running": False,
        "seconds": math.ceil(answer.get("Seconds") or 0),
        "items": answer.get("Items"),
        "sourceDigest": answer.get("SourceDigest"),
        "restoredDigest": answer.get("RestoredDigest"),
    }
    if passed:
        fields["lastSuccessfulTime"] = time_text(now)
    reason = "Passed" if passed else "Failed"
    ended = Condition("Succeeded", passed, reason, answer.get("Message") or "")
    return Outcome((ended, not_running(times)), fields, times.seconds)
