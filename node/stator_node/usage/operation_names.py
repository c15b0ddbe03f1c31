"""The names of the monitoring and capacity operations, which gateways pass to their supervisor.

Names alone, so that a gateway imports nothing of what answers them.
"""

from __future__ import annotations

from typing import Final

from stator_core.services import KMS, MONITORING, SCALING, named

FIGURES: Final = named(MONITORING, "GetMetricData", "GetMetricStatistics", "ListMetrics")
ALARMS: Final = named(
    MONITORING,
    *("PutMetricAlarm", "DescribeAlarms", "DescribeAlarmsForMetric", "DeleteAlarms"),
    *("SetAlarmState", "EnableAlarmActions", "DisableAlarmActions"),
    *("TagResource", "UntagResource", "ListTagsForResource"),
)
INSIGHTS: Final = (
    *("DescribeContributorInsights", "ListContributorInsights", "UpdateContributorInsights"),
    *named(MONITORING, "PutInsightRule", "DescribeInsightRules", "GetInsightRuleReport"),
    *named(MONITORING, "DeleteInsightRules", "EnableInsightRules", "DisableInsightRules"),
    *("StatorListHotKeys", "StatorEstimateCost"),
)
AUTO_SCALING: Final = (
    *named(
        SCALING, "RegisterScalableTarget", "DeregisterScalableTarget", "DescribeScalableTargets"
    ),
    *named(SCALING, "PutScalingPolicy", "DeleteScalingPolicy", "DescribeScalingPolicies"),
    *named(SCALING, "PutScheduledAction", "DeleteScheduledAction", "DescribeScheduledActions"),
    *named(SCALING, "DescribeScalingActivities"),
    *named(SCALING, "TagResource", "UntagResource", "ListTagsForResource"),
    *("DescribeTableReplicaAutoScaling", "UpdateTableReplicaAutoScaling"),
)
DESCRIBE_KEY: Final = f"{KMS}:DescribeKey"

OPERATIONS: Final = (
    DESCRIBE_KEY,
    *AUTO_SCALING,
    *INSIGHTS,
    *FIGURES,
    *ALARMS,
)  # fmt: skip
