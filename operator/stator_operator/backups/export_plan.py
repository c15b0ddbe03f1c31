"""Plans a ScheduledExport: the export to start, and the status from what its pool says. Pure.

The promise: the full export of `status.chain` and the incremental ones after it, applied in order,
give the table as it was just before `exportedUntil`.

It holds because only a completed export moves `exportedUntil`, and the next one begins there. An
export's token follows from `status.endedExports`, which changes in the same write. So an operator
that is killed after its request finds that export by its token, and one that is killed before
finds none and asks. Counting an export before its outcome is in the status would skip its period.
"""

from __future__ import annotations

import math
import uuid
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from stator_core.clock import stamp_at
from stator_core.features.backups.archive.unsure_times import Unsure, span_around
from stator_core.features.backups.transfers.export_table import (
    PERIOD,
    PERIOD_MILLISECONDS_MAX,
    PERIOD_MILLISECONDS_MIN,
)
from stator_core.times import epoch_seconds, time_text
from stator_operator.backups.outcome import UNDER_WAY_SECONDS, Blocked, Outcome, completed
from stator_operator.backups.schedule import (
    CLOCK_DIFFERENCE_SECONDS_MAX,
    Runs,
    check_not_in_future,
    not_running,
    overdue,
    running,
    runs,
)
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object

PERIOD_SECONDS_MIN: Final = PERIOD_MILLISECONDS_MIN // 1000
PERIOD_SECONDS_MAX: Final = PERIOD_MILLISECONDS_MAX // 1000
PAUSE_SECONDS_MIN: Final = 60  # before a failed export is repeated; it doubles
PAUSE_SECONDS_MAX: Final = 3_600
# A full export has the writes of its own millisecond, and so has a period that begins there. An
# item that was written then and later changed back would be in no incremental export, so a full
# export is of the millisecond before.
MILLISECOND: Final = 0.001
# What all exports of a chain share, by its names in the spec and in DynamoDB's API.
_DESTINATION: Final = {
    "s3Bucket": "S3Bucket",
    "s3Prefix": "S3Prefix",
    "exportFormat": "ExportFormat",
}


@dataclass(frozen=True, slots=True)
class ExportPlan:
    """A ScheduledExport's plan. `start` is the body of an ExportTableToPointInTime to be sent."""

    outcome: Outcome
    start: Object | None = None


def token(body: Object) -> str:
    """Return the ClientToken of the export that is under way, or else of the next."""
    number = body.get("status", {}).get("endedExports", 0)
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{body['metadata']['uid']}/{number}"))


def plan(body: Object, facts: Object, now: datetime) -> ExportPlan:
    """Plan the next step.

    `facts` is the answer to GET /v1/exports/TABLE with `token`. Raises Blocked.
    """
    times = runs(body, now)
    run = times.due or body.get("status", {}).get("lastScheduleTime")
    _check_clocks(facts["now"], now.timestamp())
    check_not_in_future(run, now)
    if facts["export"] is None:
        made = _next_export(body, facts, run, times)
    else:
        made = ExportPlan(_followed(body, facts, run, times))
    fields = made.outcome.fields | {"lastScheduleTime": run, "nextScheduleTime": times.following}
    return replace(made, outcome=replace(made.outcome, fields=fields))


def _check_clocks(of_pool: float, own: float) -> None:
    """Raise Blocked if the clocks of the pool and the operator differ too much.

    A run from the future must not get into the status, because no other would be due until then.
    """
    if abs(of_pool - own) > CLOCK_DIFFERENCE_SECONDS_MAX:
        text = "the clocks of the operator and of the pool's supervisor differ by over a minute"
        raise Blocked("ClockWrong", f"{text}: set the wrong one right")


def _next_export(body: Object, facts: Object, run: str | None, times: Runs) -> ExportPlan:
    spec, chain = body["spec"], body.get("status", {}).get("chain")
    if facts["earliest"] is None:
        text = f"table {spec['tableName']} has no recovery: set its spec.pointInTimeRecovery"
        raise Blocked("RecoveryOff", text)
    start = None if chain is None else _seconds(chain["exportedUntil"])
    if run is None or spec["suspend"] or (start and _seconds(run) - start < PERIOD_SECONDS_MIN):
        return ExportPlan(Outcome((not_running(times),), again=times.seconds))
    end = _seconds(run)
    if start is None and end <= facts["earliest"]:
        end = math.floor(facts["now"])
    if _is_unsure(facts, end):
        text = f"a clock of the pool was wrong, so the table as of the run of {run} is not known"
        raise Blocked("ClockWrong", f"{text}: once the clocks are right, the next run goes on")
    if end > facts["now"] or (start is None and end <= facts["earliest"]):
        return ExportPlan(_under_way("it begins"))
    if start is None:
        return _starting(body, facts, {"ExportTime": end - MILLISECOND})
    if end - start > PERIOD_SECONDS_MAX:  # What is left must be long enough for an export.
        end = min(start + PERIOD_SECONDS_MAX, end - PERIOD_SECONDS_MIN)
    if cause := _why_broken(spec, chain, facts, end):
        text = f"the exports end at {chain['exportedUntil']}, and begin again with a full one"
        broken = Condition("Continuous", False, "ChainBroken", f"{text}: {cause}")
        return ExportPlan(Outcome((broken,), {"chain": None}, UNDER_WAY_SECONDS))
    period = {
        "ExportFromTime": start,
        "ExportToTime": end,
        "ExportViewType": spec["exportViewType"],
    }
    return _starting(body, facts, {"ExportType": "INCREMENTAL_EXPORT", PERIOD: period})


def _why_broken(spec: Object, chain: Object, facts: Object, end: int) -> str | None:
    start = _seconds(chain["exportedUntil"])
    if chain["tableId"] != facts["table_id"]:
        return "the table was recreated"
    if changed := [name for name in _DESTINATION if spec.get(name) != chain.get(name)]:
        return f"spec.{changed[0]} was changed"
    if start <= facts["earliest"]:  # That is rounded down.
        return (
            f"recovery reaches back only to {time_text(facts['earliest'])}. It was off, or"
            " recoveryPeriodInDays is less than the time between two exports"
        )
    if _is_unsure(facts, start) or _is_unsure(facts, end):
        return "a clock of the pool was wrong, so the times of some writes are not known"
    return None


def _starting(body: Object, facts: Object, members: Object) -> ExportPlan:
    spec = body["spec"]
    request = {member: spec[name] for name, member in _DESTINATION.items() if name in spec}
    if "s3SseKmsKeyId" in spec:
        request |= {"S3SseAlgorithm": "KMS", "S3SseKmsKeyId": spec["s3SseKmsKeyId"]}
    request |= {"TableArn": facts["table_arn"], "ClientToken": token(body), **members}
    return ExportPlan(_under_way(f"{_named(request)} is under way"), request)


def _followed(body: Object, facts: Object, run: str | None, times: Runs) -> Outcome:
    """Return the outcome of the export that the token has found.

    It may be of an earlier spec or run, so everything is read from its description.
    """
    export, status = facts["export"], body.get("status", {})
    if export["ExportStatus"] == "IN_PROGRESS":
        cause = f"{_named(export)} is under way. {export.get('FailureMessage', '')}".rstrip(". ")
        is_late = run is not None and _seconds(run) > export["StartTime"]
        return _under_way(cause, *([overdue(cause)] if is_late else []))
    fields: Object = {"endedExports": status.get("endedExports", 0) + 1}
    until = status.get("chain", {}).get("exportedUntil")
    if PERIOD in export and time_text(export[PERIOD]["ExportFromTime"]) != until:
        return Outcome((), fields, UNDER_WAY_SECONDS)  # Its request arrived after the chain broke.
    if export["ExportStatus"] == "COMPLETED":
        chain, continuous = _extended(body, export)
        fields |= {"chain": chain, "failures": None, "lastExportArn": export["ExportArn"]}
        fields["lastSuccessfulTime"] = time_text(export["EndTime"])
        ended = completed(export, _named(export))
        return Outcome((ended, continuous, not_running(times)), fields, UNDER_WAY_SECONDS)
    cause = f"{_named(export)}: {export['FailureCode']}: {export['FailureMessage']}"
    failed, failures = (
        Condition("Succeeded", False, "ExportFailed", cause),
        status.get("failures", 0),
    )
    repeat_at = export["EndTime"] + min(PAUSE_SECONDS_MIN << failures, PAUSE_SECONDS_MAX)
    is_edited = status.get("observedGeneration") != body["metadata"]["generation"]
    if facts["now"] < repeat_at and not is_edited:
        waiting = running(f"the failed export is repeated at {time_text(repeat_at)}")
        return Outcome((failed, waiting), again=repeat_at - facts["now"])
    return Outcome((failed,), fields | {"failures": failures + 1}, UNDER_WAY_SECONDS)


def _extended(body: Object, export: Object) -> tuple[Object, Condition]:
    """Return the chain with a completed export, and the condition Continuous.

    After a break, that is false for one more run.
    """
    continuous, before = Condition("Continuous", True, "NoGap"), condition_of(body, "Continuous")
    until = {"exportedUntil": time_text(_end_of(export))}
    if PERIOD in export:
        return body["status"]["chain"] | until, continuous
    if before.get("reason") == "ChainBroken":
        continuous = Condition("Continuous", False, "BegunAgain", before["message"])
    chain = {name: export[member] for name, member in _DESTINATION.items() if member in export}
    chain |= {"tableId": export["TableId"], "fullExportManifest": export["ExportManifest"]}
    return chain | until, continuous


def _under_way(cause: str, *more: Condition) -> Outcome:
    return Outcome((running(cause), *more), again=UNDER_WAY_SECONDS)


def _named(export: Object) -> str:
    if PERIOD not in export:
        return f"the full export of {time_text(_end_of(export))}"
    start = export[PERIOD]["ExportFromTime"]
    return f"the export from {time_text(start)} to {time_text(_end_of(export))}"


def _end_of(export: Object) -> int:
    """Return the second before which the export has all writes."""
    period = export.get(PERIOD)
    return round(float(period["ExportToTime"] if period else export["ExportTime"] + MILLISECOND))


def _is_unsure(facts: Object, seconds: int) -> bool:
    """Return whether a wrong clock has hidden which writes came before this second."""
    spans = (Unsure(*each) for each in facts["unsure"])
    return span_around(spans, stamp_at(seconds * 1000) - 1) is not None


def _seconds(time: str) -> int:
    return int(epoch_seconds(time))
