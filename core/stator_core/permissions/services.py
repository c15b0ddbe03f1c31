"""What the operations of CloudWatch and auto scaling need.

Alarms and rules are found by name from any Region, so their ARNs here have the server's own.
Conditions see none of their tags.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from stator_core.monitoring import members as monitoring
from stator_core.permissions.needs import Body, Ground, Need, Reader
from stator_core.scaling import members as scaling
from stator_core.services import MONITORING, SCALING
from stator_core.tables.arn import table_arn

_LIKE_DELETION: Final = ("EnableInsightRules", "DisableInsightRules")  # in their members
# Who sets how units change must be allowed to change them.
_CHANGE_UNITS: Final = (
    *("RegisterScalableTarget", "DeregisterScalableTarget", "PutScalingPolicy"),
    *("DeleteScalingPolicy", "PutScheduledAction", "DeleteScheduledAction"),
)


def _monitoring(operation: str, body: Body, ground: Ground) -> list[Need]:
    action, resources = f"cloudwatch:{operation}", []
    known = monitoring.checked(
        "DeleteInsightRules" if operation in _LIKE_DELETION else operation, body
    )
    _, partition, _, region, account, _ = table_arn(ground.home, ground.account, "").split(":")
    head = f"arn:{partition}:cloudwatch:{region}:{account}:"
    for member, kind in (("AlarmName", "alarm:"), ("RuleName", "insight-rule/")):
        names = [known[member]] if member in known else known.get(f"{member}s", ())
        resources += [head + kind + name for name in names]
    if "ResourceARN" in known:
        resources.append(head + "alarm:" + known["ResourceARN"].partition(":alarm:")[2])
    return [Need(action, resource) for resource in resources or ["*"]]


def _scaling(operation: str, body: Body, ground: Ground) -> list[Need]:
    scaling.check_members(operation, body)
    needs = [Need(f"{SCALING}:{operation}", "*")]
    if operation in _CHANGE_UNITS:
        needs.append(ground.on_table("UpdateTable", scaling.key_of(body).table))
    return needs


READERS: Final[dict[str, Reader]] = {
    **{
        f"{MONITORING}:{name}": partial(_monitoring, name)
        for name in (*monitoring.OPERATIONS, *_LIKE_DELETION)
    },
    **{f"{SCALING}:{name}": partial(_scaling, name) for name in scaling.MEMBERS},
}
