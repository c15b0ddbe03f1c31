"""Validates PutMetricAlarm, and computes an alarm's state from its data points.

An alarm is kept as DescribeAlarms shows it, with its `Tags`, and is replaced rather than changed.
"""

from __future__ import annotations

import operator
import re
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Final

import orjson

from stator_core.errors import ValidationException
from stator_core.features.monitoring.cloudwatch import members
from stator_core.features.monitoring.cloudwatch.computing import DAY, Computing, Work
from stator_core.features.monitoring.cloudwatch.members import ACTIONS, invalid_value
from stator_core.features.monitoring.cloudwatch.queries import Found, Queries
from stator_core.features.monitoring.cloudwatch.statistics import (
    MINUTE,
    NAMESPACE,
    Metric,
    check_percentile,
)
from stator_core.json_types import Members
from stator_core.model.tables.arn import table_arn
from stator_core.services import ServiceError

Alarm = Members

ALARMS_MAX: Final = 5_000
SETTINGS_BYTES_MAX: Final = 16 * 1024
TAGS_MAX: Final = 50
QUERIES_MAX: Final = 20
# Where points are missing, so many periods before the alarm's own are looked at too.
EARLIER_PERIODS: Final = 2
POINTS_SHOWN_MAX: Final = 5
STATE: Final = (
    *("StateValue", "StateReason", "StateReasonData"),
    *("StateUpdatedTimestamp", "StateTransitionedTimestamp"),
)
_COMPARISONS: Final[dict[str, tuple[Callable[[float, float], bool], str]]] = {
    "GreaterThanOrEqualToThreshold": (operator.ge, "greater than or equal to"),
    "GreaterThanThreshold": (operator.gt, "greater than"),
    "LessThanThreshold": (operator.lt, "less than"),
    "LessThanOrEqualToThreshold": (operator.le, "less than or equal to"),
}
_OF_ONE_METRIC: Final = (
    *("MetricName", "Namespace", "Dimensions", "Period", "Unit", "Statistic", "ExtendedStatistic"),
)
_NOT_SERVED: Final = (
    *("ThresholdMetricId", "EvaluationCriteria", "EvaluationInterval", "EvaluationWindow"),
    *("WarmUpConfiguration", "ActionConfiguration"),
)
_WITHOUT_POINTS: Final = {
    "breaching": "ALARM",
    "notBreaching": "OK",
    "missing": "INSUFFICIENT_DATA",
}


def settings_of(body: Members) -> Members:
    """Check a PutMetricAlarm request, and return its known members. Raises DynamoDBError."""
    for name in _NOT_SERVED:
        if body.get(name) is not None:
            raise ValidationException(f"Stator has no alarms with {name}.")
    settings = members.checked("PutMetricAlarm", body)
    if re.search(r"[\x00-\x1f\x7f]", settings["AlarmName"]):
        raise ValidationException("AlarmName must not contain ASCII control characters")
    _check_what_is_watched(settings)
    for name in ("EvaluationPeriods", "Threshold", "ComparisonOperator"):
        if name not in settings:
            raise ValidationException(f"{name} must not be null")
    if settings["ComparisonOperator"] not in _COMPARISONS:
        raise ValidationException("Stator has no alarms on anomaly detection.")
    if settings.get("DatapointsToAlarm", 1) > settings["EvaluationPeriods"]:
        raise ValidationException(
            "DatapointsToAlarm must be less than or equal to EvaluationPeriods"
        )
    for action in (each for name in ACTIONS for each in settings.get(name, ())):
        if not action.startswith("arn:") or action.count(":") < 5:
            raise ValidationException(f"Invalid arn syntax: {action}")
    if len(orjson.dumps(settings)) > SETTINGS_BYTES_MAX:
        raise ValidationException(f"An alarm has at most {SETTINGS_BYTES_MAX} bytes of JSON.")
    _check_queries(settings)
    return settings


def _check_what_is_watched(settings: Members) -> None:
    if settings.get("Metrics"):
        for name in _OF_ONE_METRIC:
            if settings.get(name):
                raise ValidationException(f"{name} should not be set if list of Metrics is set.")
        if len(settings["Metrics"]) > QUERIES_MAX:
            raise ValidationException(f"The list of Metrics has at most {QUERIES_MAX} members.")
        return
    for name in ("MetricName", "Namespace", "Period"):
        if name not in settings:
            raise ValidationException(f"{name} must not be null")
    if ("Statistic" in settings) == ("ExtendedStatistic" in settings):
        raise ValidationException("Exactly one of Statistic and ExtendedStatistic must be set")
    if "ExtendedStatistic" in settings:
        check_percentile(settings["ExtendedStatistic"])


def _check_queries(settings: Members) -> None:
    queries = _queries(settings)
    if len(queries.returned()) != 1:
        raise ValidationException("Exactly one element of the metrics list should return data.")
    if any(isinstance(step, Found) for query in queries.by_id.values() for step in query.steps):
        raise ValidationException("SEARCH is not supported on Metric Alarms.")
    [watched] = queries.returned()
    period = queries.periods[watched.id]
    most, said = (DAY, "day") if period < 3_600 else (7 * DAY, "week")
    if settings["EvaluationPeriods"] * period > most:
        raise ValidationException(
            f"Metrics cannot be checked across more than a {said} "
            f"(EvaluationPeriods * Period must be <= {most})"
        )
    trial = Computing(0, 0, 0).lines(queries, watched)  # An empty span reads no data.
    try:
        while True:
            next(trial)
    except StopIteration as end:
        if len(end.value) != 1:
            raise ValidationException("An alarm's expression must give one time series.") from None


def _queries(alarm: Alarm) -> Queries:
    if alarm.get("Metrics"):
        return Queries(alarm["Metrics"])
    stat = alarm.get("Statistic") or alarm["ExtendedStatistic"]
    watched = {"Metric": alarm, "Period": alarm["Period"], "Stat": stat, "Unit": alarm.get("Unit")}
    return Queries([{"Id": "m", "MetricStat": watched}])


def arn_of(name: str, region: str, account: str) -> str:
    _, partition, _, region, *_ = table_arn(region, account, "").split(":")
    return f"arn:{partition}:cloudwatch:{region}:{account}:alarm:{name}"


def made(settings: Members, before: Alarm | None, arn: str, now: float) -> Alarm:
    """Return the alarm with these settings. If it existed `before`, it keeps its state and tags."""
    alarm: Alarm = {"ActionsEnabled": True, **dict.fromkeys((*ACTIONS, "Dimensions"), ())}
    alarm |= settings | {"AlarmArn": arn, "AlarmConfigurationUpdatedTimestamp": round(now, 3)}
    if before is not None:
        return alarm | {
            name: before[name] for name in (*STATE, "AlarmArn", "Tags") if name in before
        }
    alarm = tagged(alarm | {"Tags": {}}, settings.get("Tags", []))
    return in_state(alarm, "INSUFFICIENT_DATA", "Unchecked: Initial alarm creation", now)


def tagged(alarm: Alarm, tags: list[Members]) -> Alarm:
    if any(tag["Key"].lower().startswith("aws:") for tag in tags):
        raise invalid_value("Tag keys beginning with aws: are reserved for system use.")
    after = alarm["Tags"] | {tag["Key"]: tag["Value"] for tag in tags}
    if len(after) > TAGS_MAX:
        raise invalid_value(f"An alarm has at most {TAGS_MAX} tags.")
    return alarm | {"Tags": after}


def in_state(alarm: Alarm, state: str, reason: str, now: float, data: str | None = None) -> Alarm:
    if data:
        try:
            orjson.loads(data)
        except orjson.JSONDecodeError:
            message = "StateReasonData must be JSON."
            raise ServiceError("InvalidFormatFault", message, "InvalidFormat") from None
    after = {name: value for name, value in alarm.items() if name != "StateReasonData"}
    after |= {"StateValue": state, "StateReason": reason, "StateUpdatedTimestamp": round(now, 3)}
    if state != alarm.get("StateValue"):
        after["StateTransitionedTimestamp"] = round(now, 3)
    return after | {"StateReasonData": data} if data else after


def shown(alarm: Alarm) -> Members:
    return {name: value for name, value in alarm.items() if name != "Tags"}


def judged(alarm: Alarm, now: float) -> Work[Alarm]:
    """Evaluate the alarm up to the last whole minute. Return the same object if its state stays."""
    queries, count = _queries(alarm), alarm["EvaluationPeriods"]
    [watched], end = queries.returned(), int(now // MINUTE) * MINUTE
    start = end - (count + EARLIER_PERIODS) * queries.periods[watched.id]
    only_sure = alarm.get("EvaluateLowSampleCountPercentile") == "ignore"
    lines = yield from Computing(start, end, now, only_sure=only_sure).lines(queries, watched)
    points = [point for line in lines for point in line.points.items()][-count:]
    is_of_tables = any(it.metric and it.metric.namespace == NAMESPACE for it in queries.metrics())
    treated = alarm.get("TreatMissingData", "ignore" if is_of_tables else "missing")
    if points:
        age = (end - points[0][0]) // queries.periods[watched.id]
        state, reason = _by_points(alarm, points, treated, age)
    else:
        state = _WITHOUT_POINTS.get(treated)
        reason = f"No datapoints were received, and missing ones are treated as [{treated}]."
    if state is None or state == alarm["StateValue"]:
        return alarm
    return in_state(alarm, state, reason, now)


def _by_points(
    alarm: Alarm, points: list[tuple[int, float]], treated: str, age: int
) -> tuple[str | None, str]:
    """Return the state and its reason. The state is None if all points breach but are too few.

    `age` is that of the oldest point, in periods.
    AWS: CloudWatch User Guide, "Configuring how CloudWatch alarms treat missing data".
    """
    breaches, words = _COMPARISONS[alarm["ComparisonOperator"]]
    threshold, count = float(alarm["Threshold"]), alarm["EvaluationPeriods"]
    needed, missing = alarm.get("DatapointsToAlarm") or count, count - len(points)
    bad = [point for point in points if breaches(point[1], threshold)]
    good = [point for point in points if not breaches(point[1], threshold)]
    is_alarm = len(bad) + (missing if treated == "breaching" else 0) >= needed
    is_alarm |= treated == "missing" and not good and age >= needed
    cited = bad if is_alarm else good
    listed = ", ".join(
        f"{value} ({datetime.fromtimestamp(at, UTC):%d/%m/%y %H:%M:%S})"
        for at, value in cited[::-1][:POINTS_SHOWN_MAX]
    )
    verb = ("was" if len(cited) == 1 else "were") + ("" if is_alarm else " not")
    reason = (
        f"Threshold Crossed: {len(cited)} out of the last {count} datapoints "
        f"[{listed}] {verb} {words} the threshold ({threshold})."
    )
    is_filled = treated in ("breaching", "notBreaching")
    if missing and is_filled:
        reason += f" {missing} missing datapoints were treated as [{treated}]."
    return "ALARM" if is_alarm else "OK" if good or is_filled else None, reason


def filter_of_names(body: Members) -> Callable[[Members], bool]:
    """Return the filter of a DescribeAlarms, without its StateValue. Raises ValidationException.

    Stator has only metric alarms, so none has a parent or child.
    """
    names, prefix = set(body.get("AlarmNames", ())), body.get("AlarmNamePrefix", "")
    if names and prefix:
        raise ValidationException("AlarmNames and AlarmNamePrefix cannot both be specified")
    is_asked = "MetricAlarm" in (body.get("AlarmTypes") or ["MetricAlarm"])
    is_asked &= not body.keys() & {"ChildrenOfAlarmName", "ParentsOfAlarmName"}
    action = body.get("ActionPrefix")

    def asks(alarm: Members) -> bool:
        name, actions = alarm["AlarmName"], (it for kind in ACTIONS for it in alarm.get(kind, ()))
        return (
            is_asked
            and (name in names if names else name.startswith(prefix))
            and (action is None or any(each.startswith(action) for each in actions))
        )

    return asks


def filter_of_metric(body: Members) -> Callable[[Members], bool]:
    """Return the filter of a DescribeAlarmsForMetric. It passes no alarm on an expression."""
    metric = Metric.of(body, None)
    given = [name for name in ("Statistic", "ExtendedStatistic", "Period", "Unit") if name in body]
    return lambda alarm: (
        alarm.get("MetricName") == body["MetricName"]
        and Metric.of(alarm, None) == metric
        and all(alarm.get(name) == body[name] for name in given)
    )
