"""Lambda's event source mappings: from the members of a request to a `Trigger`, and back.

What refuses raises Lambda's error, as a DynamoDBError. `Trigger.shown` gets the members of
`_SHOWN`, under Lambda's names.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from dataclasses import replace
from typing import Final

from stator_core.clock import last_stamp_at, stamp_at
from stator_core.errors import ValidationException
from stator_core.features.triggers import filters, members
from stator_core.features.triggers.members import EXISTING_ITEMS, invalid
from stator_core.features.triggers.progress import DELIVERED, Progress
from stator_core.features.triggers.trigger import ENDLESS, Settings, Target, Trigger
from stator_core.json_types import Json
from stator_core.model.feeds.stream import horizon_at
from stator_core.model.tables.arn import ResourceArn, parse_resource_arn, stream_arn
from stator_core.model.tables.table import Table, TableTrigger
from stator_core.requests.members.constraints import Violations
from stator_core.requests.tables.tags import tags_of
from stator_core.services import ServiceError

PATTERNS_MAX: Final = 10  # what Lambda grants on request
STRICT_PATTERNS_MAX: Final = 5
RECORD_AGE_SECONDS_MIN: Final = 60

_SETTINGS: Final = {
    "BatchSize": "batch_size",
    "MaximumBatchingWindowInSeconds": "batching_window_seconds",
    "MaximumRetryAttempts": "retries",
    "MaximumRecordAgeInSeconds": "record_age_seconds",
    "BisectBatchOnFunctionError": "bisects",
    "TumblingWindowInSeconds": "tumbling_window_seconds",
}
_START: Final = ("EventSourceArn", "StartingPosition", "StartingPositionTimestamp")
_SHOWN: Final = (*_START, "DestinationConfig", "MetricsConfig")
_OF_OTHER_SOURCES: Final = """
    AmazonManagedKafkaEventSourceConfig DocumentDBEventSourceConfig LoggingConfig
    ProvisionedPollerConfig Queues ScalingConfig SelfManagedEventSource
    SelfManagedKafkaEventSourceConfig SourceAccessConfigurations Topics
"""


def created(
    body: Json, tables: Mapping[str, Table], uuid: str, now: float, *, is_strict: bool = False
) -> Trigger:
    """Return the trigger that a CreateEventSourceMapping makes.

    The caller must still call `check_function` and `check_unique`.
    """
    asked = members.checked(members.CREATE, body)
    source = source_of(asked)
    start = _start(asked, now, is_strict=is_strict)
    table = tables.get(source.table_name)
    if table is None or source.text != stream_arn(table.arn, table.latest_stream_label or ""):
        raise invalid(f"Stream not found: {source.text}")
    has_items = asked["StartingPosition"] == EXISTING_ITEMS
    is_disabled = table.stream_view is None
    if why := why_refused(table, source.text, has_items=has_items, is_disabled=is_disabled):
        raise invalid(why)
    feed = TableTrigger(uuid, source.stream_label, start, has_items=has_items)
    shown: Json = {name: asked[name] for name in _START if name in asked}
    new = Trigger(feed, table.name, table.table_id, "", now, shown=shown)
    return tagged(_changed(new, body, asked, is_strict=is_strict), asked.get("Tags", {}))


def why_refused(table: Table, stream: str, *, has_items: bool, is_disabled: bool) -> str | None:
    """Return why the table takes no new mapping now for the stream with this ARN, or None."""
    if table.fill is not None and table.replication is None:
        # A gateway may not know the policy of a restored table's stream yet.
        return f"Stream not found: {stream}"
    if is_disabled or table.status == "DELETING":
        return f"Stream {stream} is Disabled. Choose a stream that is enabled."
    if has_items and table.is_being_filled:  # A replica's copy leaves no records in its stream.
        return (
            f"Table {table.name} is still being filled, so {EXISTING_ITEMS} would miss items. "
            "Create the mapping when the table is ACTIVE."
        )
    return None


def updated(trigger: Trigger, body: Json, now: float, *, is_strict: bool = False) -> Trigger:
    """Apply an UpdateEventSourceMapping, which needs no UUID here. What it does not name stays."""
    asked = members.checked(members.UPDATE, body | {"UUID": trigger.uuid})
    return _changed(replace(trigger, modified=now), body, asked, is_strict=is_strict)


def restored(trigger: Trigger, table: Table, now: float) -> Trigger:
    """Return a lost pool's trigger for the restored `table`: disabled, at its stream's start."""
    start = horizon_at(int(now * 1000))
    feed = TableTrigger(trigger.uuid, table.latest_stream_label or "", start, trigger.feed.groups)
    moved = replace(trigger, feed=feed, table_id=table.table_id, modified=now, ended=None)
    moved = replace(with_latest_stream(moved, table), is_enabled=False)
    return _showing(moved, {"StartingPosition": "TRIM_HORIZON", "StartingPositionTimestamp": None})


def with_latest_stream(trigger: Trigger, table: Table) -> Trigger:
    """Return a trigger that is shown as a mapping of the table's latest stream."""
    source = stream_arn(table.arn, table.latest_stream_label or "")
    return _showing(trigger, {"EventSourceArn": source})


def tagged(trigger: Trigger, added: Mapping[str, str], removed: Container[str] = ()) -> Trigger:
    tags = {key: it for key, it in {**trigger.tags, **added}.items() if key not in removed}
    try:
        tags_of([{"Key": key, "Value": value} for key, value in tags.items()])
    except ValidationException as error:
        raise invalid(str(error.message)) from None
    return replace(trigger, tags=tags)


def source_of(asked: Json) -> ResourceArn:
    """Return the stream that the checked members name."""
    try:
        source = parse_resource_arn(asked.get("EventSourceArn", ""))
    except ValidationException:
        source = None
    if source is None or source.stream_label is None:
        raise invalid("Unrecognized event source.")
    return source


def destination_of(asked: Json) -> str:
    """Return the ARN of OnFailure in checked members or `Trigger.shown`, or "" if there is none."""
    return str(asked.get("DestinationConfig", {}).get("OnFailure", {}).get("Destination", ""))


def check_function(trigger: Trigger, functions: Container[str]) -> None:
    if trigger.function not in functions:
        raise invalid("Function does not exist")


def check_move(old: Trigger, new: Trigger, functions: Mapping[str, Target]) -> None:
    """Refuse to move a mapping that has sent the existing items to or from an index or bucket.

    One that got only later changes would look like a copy of the table.
    """
    targets = [functions.get(each.function) for each in (old, new)]
    is_copy = any(it and it.protocol in ("opensearch", "s3") for it in targets)
    if old.feed.has_items and is_copy and len({it and it.place for it in targets}) > 1:
        raise invalid(
            f"The function {new.function} would lack the existing items, which a mapping sends "
            f"once. Create a mapping to it with {EXISTING_ITEMS}, and delete this one."
        )


def check_unique(trigger: Trigger, others: Iterable[Trigger]) -> None:
    own = trigger.table_id, trigger.feed.stream_label, version_called(trigger)
    for it in others:
        its = it.table_id, it.feed.stream_label, version_called(it)
        if it.uuid != trigger.uuid and its == own:
            said = (
                f'The event source arn (" {source_arn(trigger)} ") and function '
                f'(" {qualified_name(trigger)} ") provided mapping already exists. Please update '
                f"or delete the existing mapping with UUID {it.uuid}"
            )
            raise ServiceError("ResourceConflictException", said, status=409)


def qualified_name(trigger: Trigger) -> str:
    """Return the function's name, with the version or alias if the mapping names one."""
    return ":".join(filter(None, (trigger.function, trigger.qualifier)))


def version_called(trigger: Trigger) -> tuple[str, str]:
    """Return the function's name and qualifier. Each version and alias has mappings of its own."""
    return trigger.function, trigger.qualifier or members.LATEST


def function_arn(trigger: Trigger) -> str:
    return members.function_arn(source_arn(trigger), qualified_name(trigger))


def is_listed_for(trigger: Trigger, function_name: str) -> bool:
    """Return whether a checked FunctionName selects the mapping.

    A name without a version or alias selects the mappings of all of them.
    """
    name, qualifier = members.function_of(function_name)
    return version_called(trigger) == (name, qualifier) if qualifier else trigger.function == name


def with_limit(trigger: Trigger, target: Target) -> Target:
    """Return the target with the mapping's MaximumConcurrency, if any.

    One process may make all of these calls, so that is its bound too.
    """
    limit = trigger.limit
    return target if limit is None else replace(target, concurrency=limit, limit=limit)


def check_changeable(trigger: Trigger) -> None:
    if trigger.owner:
        raise invalid(
            f"This mapping belongs to the Trigger object {trigger.owner}. Change or delete that."
        )


def is_mapping(trigger: Trigger) -> bool:
    """Return whether a trigger is an event source mapping, and not a Kinesis destination."""
    return trigger.feed.stream_label is not None


def source_arn(trigger: Trigger) -> str:
    return str(trigger.shown["EventSourceArn"])


def arn_of(trigger: Trigger) -> str:
    return members.mapping_arn(source_arn(trigger), trigger.uuid)


def state_of(trigger: Trigger, *, is_settled: bool, under_way: str = "Updating") -> str:
    return under_way if not is_settled else "Enabled" if trigger.is_enabled else "Disabled"


def transition(old: Trigger, new: Trigger) -> str:
    if old.is_enabled == new.is_enabled:
        return "Updating"
    return "Enabling" if new.is_enabled else "Disabling"


def last_result(progress: Progress, counts: Mapping[str, int]) -> str:
    if progress.failed_at and (progress.problem or progress.failed_at >= progress.called_at):
        return "PROBLEM: Function call failed"
    if progress.problem:
        return f"PROBLEM: {progress.problem}"
    return "OK" if progress.called_at or counts.get(DELIVERED) else "No records processed"


def answer(trigger: Trigger, state: str, result: str) -> Json:
    """Return a trigger as Lambda's EventSourceMappingConfiguration."""
    settings, shown = trigger.settings, trigger.shown
    patterns = [{"Pattern": each} for each in settings.patterns]
    return {
        "UUID": trigger.uuid,
        "EventSourceMappingArn": arn_of(trigger),
        "FunctionArn": function_arn(trigger),
        "DestinationConfig": {"OnFailure": {}},
        **{name: shown[name] for name in _SHOWN if name in shown},
        **{name: getattr(settings, field) for name, field in _SETTINGS.items()},
        "ParallelizationFactor": trigger.feed.groups,
        "FunctionResponseTypes": [members.REPORTS_FAILURES] if settings.reports_failures else [],
        **({"FilterCriteria": {"Filters": patterns}} if patterns else {}),
        "LastModified": round(trigger.modified, 3),
        "LastProcessingResult": result,
        "State": state,
        "StateTransitionReason": "User action",
    }


def _start(asked: Json, now: float, *, is_strict: bool) -> int:
    """Return the timestamp after which a new mapping begins."""
    position, at = asked.get("StartingPosition"), asked.get("StartingPositionTimestamp")
    violations, milliseconds = Violations(), int(now * 1000)
    if position is None:
        raise invalid(
            "1 validation error detected: Value null at 'startingPosition' failed to satisfy "
            "constraint: Member must not be null."
        )
    known = members.POSITIONS if is_strict else (*members.POSITIONS, EXISTING_ITEMS)
    violations.enum("startingPosition", position, known)
    violations.raise_any()
    if position == "AT_TIMESTAMP" and is_strict:
        raise invalid(f"Unsupported starting position for arn type: {asked['EventSourceArn']}")
    if (position == "AT_TIMESTAMP") != (at is not None):
        raise invalid("StartingPositionTimestamp goes with the StartingPosition AT_TIMESTAMP.")
    horizon = horizon_at(milliseconds)
    if at is None:
        return horizon if position == "TRIM_HORIZON" else last_stamp_at(milliseconds)
    if not 0 <= at <= now:
        raise invalid("StartingPositionTimestamp must be a time in the past.")
    return max(horizon, stamp_at(round(at * 1000)) - 1)


def _changed(trigger: Trigger, body: Json, asked: Json, *, is_strict: bool) -> Trigger:
    for name in _OF_OTHER_SOURCES.split():
        if body.get(name):
            raise _unsupported(name)
    settings = _settings(trigger.settings, asked, is_strict=is_strict)
    if settings.tumbling_window_seconds and trigger.feed.has_items:
        raise invalid(f"A mapping that starts with {EXISTING_ITEMS} has no tumbling window.")
    shown, function, qualifier = _only_shown(asked), trigger.function, trigger.qualifier
    if "FunctionName" in asked:
        function, qualifier = members.function_of(asked["FunctionName"])
    return replace(
        _showing(trigger, shown),
        feed=replace(trigger.feed, groups=asked.get("ParallelizationFactor", trigger.feed.groups)),
        function=function,
        qualifier=qualifier or None,
        settings=settings,
        is_enabled=asked.get("Enabled", trigger.is_enabled),
    )


def _settings(old: Settings, asked: Json, *, is_strict: bool) -> Settings:
    changes = {field: asked[name] for name, field in _SETTINGS.items() if name in asked}
    if ENDLESS < changes.get("record_age_seconds", ENDLESS) < RECORD_AGE_SECONDS_MIN:
        raise invalid(f"MaximumRecordAgeInSeconds is -1, or at least {RECORD_AGE_SECONDS_MIN}.")
    if "FunctionResponseTypes" in asked:
        changes["reports_failures"] = bool(asked["FunctionResponseTypes"])
    if "FilterCriteria" in asked:
        most = STRICT_PATTERNS_MAX if is_strict else PATTERNS_MAX
        changes["patterns"] = _patterns(asked["FilterCriteria"].get("Filters", ()), most)
    return replace(old, **changes)


def _patterns(given: Iterable[Json], most: int) -> tuple[str, ...]:
    patterns = tuple(each.get("Pattern", "") for each in given)
    if len(patterns) > most:
        raise invalid(f"The maximum number of filters is {most}.")
    try:
        filters.matcher(patterns)
    except filters.InvalidPattern as error:
        raise invalid("Invalid filter pattern definition.") from error
    return patterns


def _only_shown(asked: Json) -> Json:
    """Return the request's members for `Trigger.shown`. An empty value removes the member."""
    if asked.get("KMSKeyArn"):
        raise invalid(
            "KMSKeyArn cannot be used: Stator encrypts a mapping's filters with no key of their "
            "own. Leave it out."
        )
    shown: Json = {}
    if "MetricsConfig" in asked:
        metrics = sorted({*asked["MetricsConfig"].get("Metrics", ())})
        shown["MetricsConfig"] = metrics and {"Metrics": metrics}
    if (config := asked.get("DestinationConfig")) is not None:
        if config.get("OnSuccess", {}).get("Destination"):
            raise _unsupported("DestinationConfig")
        arn = destination_of(asked)
        shown["DestinationConfig"] = arn and {"OnFailure": {"Destination": arn}}
    return shown


def _showing(trigger: Trigger, changes: Json) -> Trigger:
    kept = {name: it for name, it in trigger.shown.items() if name not in changes}
    return replace(trigger, shown=kept | {name: it for name, it in changes.items() if it})


def _unsupported(name: str) -> ServiceError:
    return invalid(f"Unsupported {name} parameter for given event source mapping type.")
