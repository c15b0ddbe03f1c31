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

OPERATIONS: Final = (
    *FIGURES,
    *ALARMS,
)  # fmt: skip
