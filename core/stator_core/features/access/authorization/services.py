"""The permissions of the operations of CloudWatch, auto scaling and KMS.

A gateway does not know alarms and scalable targets, so their ARNs and tags are looked up.
AWS: Service Authorization Reference, for each of the two services.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from stator_core.features.access.authorization import kms_keys
from stator_core.features.access.authorization.required import (
    ALARM,
    TARGET,
    Keys,
    Permission,
    Reader,
    TableLookup,
    tagging_keys,
)
from stator_core.features.capacity.scaling import members as scaling
from stator_core.features.monitoring.cloudwatch import members as monitoring
from stator_core.json_types import Body
from stator_core.model.policies.context import ALARM_ACTIONS, SCALABLE_DIMENSION, SERVICE_NAMESPACE
from stator_core.model.tables import encryption
from stator_core.services import KMS, MONITORING, SCALING


def _monitoring(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    known = monitoring.checked(operation, body)
    action, keys = f"cloudwatch:{operation}", tagging_keys(known)
    if actions := tuple(each for name in monitoring.ACTIONS for each in known.get(name, ())):
        keys[ALARM_ACTIONS] = actions
    partition = table_lookup.arn("*").split(":")[1]
    head = f"arn:{partition}:cloudwatch:{table_lookup.region}:{table_lookup.account}:"
    alarms, rules = (_names(known, member) for member in ("AlarmName", "RuleName"))
    if "ResourceARN" in known:
        alarms.append(known["ResourceARN"].partition(":alarm:")[2])
    needs = [
        *(
            table_lookup.looked_up(Permission(action, f"{head}alarm:{it}", keys), ALARM, it)
            for it in alarms
        ),
        *(Permission(action, f"{head}insight-rule/{each}", keys) for each in rules),
    ]
    return _with_tagging(needs, "cloudwatch", known, table_lookup) or [Permission(action, "*")]


def _scaling(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions of an auto scaling operation.

    Whoever sets how a table's units change must be allowed UpdateTable.
    """
    scaling.check_members(operation, body)
    action, members = f"{SCALING}:{operation}", scaling.MEMBERS[operation]
    known = {name: body[name] for name in members if name in body}
    keys = tagging_keys(known)
    if "ServiceNamespace" in known:
        keys[SERVICE_NAMESPACE] = known["ServiceNamespace"]
    if "ScalableDimension" in known:
        keys[SCALABLE_DIMENSION] = known["ScalableDimension"]
    if operation.startswith("Describe"):
        return [Permission(action, "*", keys)]
    if "ResourceARN" in known:
        return [on_target(action, known["ResourceARN"], keys, table_lookup)]
    key = scaling.key_of(body)
    own = on_target(action, key.text, keys, table_lookup)
    shared = table_lookup.on_peers("UpdateTable", key.table) if key.direction == "write" else []
    needs = _with_tagging([own], SCALING, known, table_lookup)
    return [*needs, table_lookup.on_table("UpdateTable", key.table), *shared]


def on_target(
    action: str, name: str, keys: Keys, table_lookup: TableLookup, region: str | None = None
) -> Permission:
    """Return the permission on a scalable target. `name` is its ARN, or the text of its key."""
    place = f"{region or table_lookup.region}:{table_lookup.account}"
    new = Permission(action, f"arn:aws:{SCALING}:{place}:scalable-target/*", keys)
    return table_lookup.looked_up(new, TARGET, name, region)


def _describe_key(body: Body, table_lookup: TableLookup) -> list[Permission]:
    resource = kms_keys.resource_of(table_lookup.arn("*"), encryption.asked_key(body))
    return [Permission(f"{KMS}:DescribeKey", resource)]


def _names(known: Body, member: str) -> list[str]:
    return [known[member]] if member in known else list(known.get(f"{member}s", ()))


def _with_tagging(
    needs: list[Permission], service: str, known: Body, table_lookup: TableLookup
) -> list[Permission]:
    """Add the permission TagResource if the new resource comes with tags."""
    tagging = (need.of_action(f"{service}:TagResource") for need in needs)
    return needs + table_lookup.for_tags(*tagging) if known.get("Tags") else needs


READERS: Final[dict[str, Reader]] = {
    **{f"{MONITORING}:{name}": partial(_monitoring, name) for name in monitoring.OPERATIONS},
    **{f"{SCALING}:{name}": partial(_scaling, name) for name in scaling.MEMBERS},
    f"{KMS}:DescribeKey": _describe_key,
}
