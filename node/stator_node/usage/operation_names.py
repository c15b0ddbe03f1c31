"""The operations of `commands/oversight.py` by name, which gateways pass to their supervisor.

Names alone, so that a gateway imports nothing of what answers them.
"""

from __future__ import annotations

from typing import Final

from stator_core.services import MONITORING, named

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

OPERATIONS: Final = (
    *INSIGHTS,
    *FIGURES,
    *ALARMS,
)  # fmt: skip
