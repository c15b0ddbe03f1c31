"""The filters of DescribeAlarms and DescribeAlarmsForMetric, except that by state."""

from __future__ import annotations

from collections.abc import Callable

from stator_core.errors import ValidationException
from stator_core.features.monitoring.cloudwatch.members import ACTIONS, Members
from stator_core.features.monitoring.cloudwatch.statistics import Metric


def of_names(body: Members) -> Callable[[Members], bool]:
    """Raises ValidationException. There are metric alarms alone, so none has a parent or child."""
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


def of_metric(body: Members) -> Callable[[Members], bool]:
    """Alarms on an expression are not found."""
    metric = Metric.of(body, None)
    given = [name for name in ("Statistic", "ExtendedStatistic", "Period", "Unit") if name in body]
    return lambda alarm: (
        alarm.get("MetricName") == body["MetricName"]
        and Metric.of(alarm, None) == metric
        and all(alarm.get(name) == body[name] for name in given)
    )
