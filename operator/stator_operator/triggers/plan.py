"""Plans a Trigger: the request to the supervisor, and the status from its answer. Pure.

Both are those of the node's `operator_api/triggers.py`. Invariant: while the object stays as it is,
figures that change cause one write in `FIGURES_SECONDS`, and one for each first loss.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Final

from stator_core.features.operator_api.object_records import ANY_IDENTITY
from stator_core.features.triggers import progress
from stator_core.times import epoch_seconds, time_text
from stator_operator.backups.outcome import HELD_SECONDS, Blocked, Outcome
from stator_operator.kubernetes.applied import digest
from stator_operator.kubernetes.conditions import (
    Condition,
    condition_of,
    lag_step,
)
from stator_operator.kubernetes.kinds import Object
from stator_operator.object_records import ObjectRecord, claimed_identity
from stator_operator.resources.trigger_resource import ERROR_CHARACTERS_MAX

AT_REST_SECONDS: Final = 5.0
FIGURES_SECONDS: Final = 30.0
STALLED_SECONDS: Final = 15
LAGGING_SECONDS: Final = 60
HAS_MAPPING: Final = "has_mapping"  # the fact in its record
NOT_ACCEPTED: Final = "NotAccepted"
PAUSED: Final = (
    "its table was replaced by a copy, which may lack changes that were sent. Records wait for 24"
    " hours: to go on, edit the spec, or set spec.suspend to true and back"
)
_COUNTS: Final = {
    "deadLetters": progress.DEAD_LETTERS,
    "droppedRecords": progress.DROPPED,
    "missedRecords": progress.MISSED,
}
_SETTINGS: Final = (
    "batchSize",
    "maximumBatchingWindowInSeconds",
    "parallelizationFactor",
    "maximumRetryAttempts",
    "maximumRecordAgeInSeconds",
    "bisectBatchOnFunctionError",
    "tumblingWindowInSeconds",
)
_REASONS: Final = frozenset({"TableUnknown", "NoStream", "InvalidSpec"})  # of the supervisor


def subject(spec: Object) -> str:
    """Return the fields that identify a Trigger. One that differs in them continues no position."""
    fields = "tableName", "startingPosition", "startingPositionTimestamp"
    return " ".join(spec.get(each, "") for each in fields)


def as_first_created(body: Object, record: ObjectRecord) -> Object:
    """Return the object with its first UID and creation time.

    Where the pool has no room for its record, the object's annotation must do.
    """
    uid, claimed = record.identity, claimed_identity(body)
    if record.state is None and claimed not in ("", ANY_IDENTITY):
        uid = claimed
    return body | {"metadata": body["metadata"] | {"uid": uid, "creationTimestamp": record.created}}


def continues(record: ObjectRecord) -> bool:
    """Return whether the supervisor is to continue an existing mapping.

    A Trigger keeps the mapping of its name, unless it follows a Trigger that was deleted.
    """
    is_first = record.state is not None and record.earlier is None
    return is_first or record.is_copy or HAS_MAPPING in record.facts


def past(body: Object, record: ObjectRecord) -> Object:
    """Return what the supervisor needs to pause a Trigger on a replaced table until an edit."""
    had_mapping = HAS_MAPPING in record.facts or "uuid" in body.get("status", {})
    return {"spec": digest(body["spec"]).hex(), "had_mapping": had_mapping}


def request(body: Object, targets: Object) -> Object:
    """Return the request to the supervisor. Without `targets` nothing is called; records wait."""
    spec = body["spec"]
    mapping = {
        **{name[0].upper() + name[1:]: spec[name] for name in _SETTINGS},
        "Enabled": not spec["suspend"],
        "FunctionResponseTypes": ["ReportBatchItemFailures"] * spec["reportBatchItemFailures"],
        "FilterCriteria": {
            "Filters": [{"Pattern": it["pattern"]} for it in spec.get("filters", ())]
        },
        **_start(body),
    }
    asked = {"uid": body["metadata"]["uid"], "table": spec["tableName"], "mapping": mapping}
    if "maximumConcurrency" in spec:
        asked["limit"] = spec["maximumConcurrency"]
    return asked | targets


def _start(body: Object) -> Object:
    """Return the mapping's starting position.

    Latest is sent as a time too, so nothing is lost while the mapping does not exist.
    """
    spec = body["spec"]
    if spec["startingPosition"] == "TrimHorizon":
        return {"StartingPosition": "TRIM_HORIZON"}
    if spec["startingPosition"] == "ExistingItems":
        return {"StartingPosition": "EXISTING_ITEMS"}
    time = spec.get("startingPositionTimestamp", body["metadata"]["creationTimestamp"])
    seconds = epoch_seconds(time)
    return {"StartingPosition": "AT_TIMESTAMP", "StartingPositionTimestamp": seconds}


def refusal(held: Blocked) -> Blocked:
    """Return what it means for the Trigger that the supervisor has refused its request."""
    if held.error in _REASONS:
        return Blocked(held.error, held.message.removeprefix(f"{held.error}: "))
    return held


def blocked(held: Blocked, outcome: Outcome | None = None) -> Outcome:
    """Return the outcome of a blocked Trigger.

    An earlier mapping may go on, so the figures stay.
    """
    ready = replace(held.condition("Ready"), reason=NOT_ACCEPTED)
    fields = (outcome.fields if outcome else {}) | {"state": held.reason}
    return Outcome((held.condition("Accepted"), ready), fields, HELD_SECONDS)


def outcome(body: Object, pool: str, said: Object, flaw: Blocked | None, now: datetime) -> Outcome:
    """Return a Trigger's outcome from the supervisor's answer, `said`.

    `flaw` is why the request had no target.
    """
    before, ready = body.get("status", {}), _ready(body["spec"], said)
    counts = {field: said["counts"].get(count, 0) for field, count in _COUNTS.items()}
    fields = {"pool": pool, "uuid": said["uuid"], "lagSeconds": lag_step(said["lag_seconds"])}
    fields |= counts
    if said["last_error"] is not None:
        fields["lastError"] = said["last_error"][:ERROR_CHARACTERS_MAX]
        fields["lastErrorTime"] = time_text(said["failed_at"])
    made = Outcome((ready,), fields | {"state": ready.reason}, AT_REST_SECONDS)
    if flaw is not None:
        made = blocked(flaw, made)
    old = condition_of(body, "Ready")
    if made.fields.items() <= before.items() and old.get("message") == made.conditions[-1].message:
        return made
    is_news = (
        before.get("observedGeneration") != body["metadata"]["generation"]
        or before.get("uuid") != said["uuid"]
        or (flaw is not None or old["reason"] == NOT_ACCEPTED)
        or any(count and not before.get(field) for field, count in counts.items())
    )
    if is_news or _seconds_since(before.get("updateTime"), now) >= FIGURES_SECONDS:
        return replace(made, fields=made.fields | {"updateTime": time_text(now)})
    return Outcome(again=AT_REST_SECONDS)


def _ready(spec: Object, said: Object) -> Condition:
    lag = said["lag_seconds"] - spec["maximumBatchingWindowInSeconds"]
    if spec["suspend"]:
        return Condition("Ready", False, "Suspended", "records wait for 24 hours")
    if said.get("is_paused"):
        return Condition("Ready", False, "Suspended", PAUSED)
    if said["problem"] is not None and lag >= STALLED_SECONDS:
        return Condition("Ready", False, "Stalled", said["problem"][:ERROR_CHARACTERS_MAX])
    if lag - spec["tumblingWindowInSeconds"] >= LAGGING_SECONDS and not said["sends_items"]:
        text = "it is over a minute behind: raise batchSize or parallelizationFactor"
        if "maximumConcurrency" in spec:
            text = "it is over a minute behind: raise batchSize or maximumConcurrency"
        return Condition("Ready", False, "Lagging", text)
    return Condition("Ready", True, "Active", "it sends the items" if said["sends_items"] else "")


def _seconds_since(time: str | None, now: datetime) -> float:
    """Return the seconds since `time`. A clock that was set back counts as one that went on."""
    if time is None:
        return FIGURES_SECONDS
    return abs((now - datetime.fromisoformat(time)).total_seconds())
