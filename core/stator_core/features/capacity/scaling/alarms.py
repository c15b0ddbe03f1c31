"""A policy's alarms as CloudWatch shows them. They follow from the units, and decide nothing."""

from __future__ import annotations

from collections.abc import Iterator

from stator_core.features.capacity.scaling import descriptions, tracking
from stator_core.features.capacity.scaling.targets import Target
from stator_core.json_types import Members
from stator_core.model import samples

WARNING = "DO NOT EDIT OR DELETE. For TargetTrackingScaling policy"
PROVISIONED_SECONDS, PROVISIONED_PERIODS = 300, 3


def alarms_of(target: Target, units: int, reading: tracking.Reading) -> Iterator[Members]:
    """Yield a policy's alarms, each as the members of PutMetricAlarm with its ARN.

    An alarm that scaling acts on has a `StateReason`, because idle minutes count as low although
    they have no data points.
    """
    if target.policy is None:
        return
    key, policy = target.key, target.policy_arn
    high, low = tracking.thresholds(target.policy.tracking.percent, units)
    conditions = {
        "AlarmHigh": (high, tracking.HIGH_MINUTES),
        "AlarmLow": (low, tracking.LOW_MINUTES),
    }
    firing = "AlarmHigh" if reading.is_high else "AlarmLow" if reading.is_low else None
    dimensions = samples.of_table("", key.table, key.index or None).dimensions
    kinds = descriptions.alarm_kinds(target)
    for kind, named in zip(kinds, descriptions.alarm_names(target), strict=True):
        is_use = kind in conditions
        threshold, periods = conditions.get(kind, (float(units), PROVISIONED_PERIODS))
        side = "above" if kind.endswith("High") else "below"
        reason = f"Threshold Crossed: the last {periods} minutes were {side} {threshold}."
        yield {
            **({"StateReason": reason} if kind == firing else {}),
            "AlarmName": named["AlarmName"],
            "AlarmArn": named["AlarmARN"],
            "AlarmDescription": f"{WARNING} {policy}.",
            "ActionsEnabled": True,
            "AlarmActions": [f"{policy}:createdBy/{target.policy_uuid('creator')}"],
            "Namespace": "AWS/DynamoDB",
            "MetricName": ("Consumed" if is_use else "Provisioned") + key.units_member,
            "Dimensions": [{"Name": name, "Value": value} for name, value in dimensions],
            "Statistic": "Sum" if is_use else "Average",
            "Period": tracking.MINUTE if is_use else PROVISIONED_SECONDS,
            "EvaluationPeriods": periods,
            "Threshold": threshold,
            "ComparisonOperator": f"{'Greater' if kind.endswith('High') else 'Less'}ThanThreshold",
            "TreatMissingData": "missing",
        }
