"""DescribeTableReplicaAutoScaling and UpdateTableReplicaAutoScaling, on a global table's agreement.

AWS: DynamoDB API reference; Developer Guide, "Best practices for global tables".
"""

from __future__ import annotations

from collections.abc import Iterator

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.features.capacity.scaling import replicas, settings
from stator_core.features.capacity.scaling.members import (
    TRACKING,
    TRACKING_MEMBERS,
    collect,
    tracking_members,
    tracking_of,
)
from stator_core.features.capacity.scaling.settings import Setting
from stator_core.features.capacity.scaling.targets import DIRECTIONS, Key, role_arn
from stator_core.features.global_tables.membership.membership import replica_status
from stator_core.json_types import Members
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.tables.table import Table
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, LONG, STRING, List, Structure, check
from stator_core.requests.tables.members import read_table_name

WRITES = "ProvisionedWriteCapacityAutoScalingUpdate"
READS = "ProvisionedReadCapacityAutoScalingUpdate"
INDEXES = "GlobalSecondaryIndexUpdates"

_POLICY = Structure(
    "AutoScalingPolicyUpdate",
    {"PolicyName": STRING, TRACKING: Structure(TRACKING, TRACKING_MEMBERS)},
)
_UPDATE = Structure(
    "AutoScalingSettingsUpdate",
    {
        "MinimumUnits": LONG,
        "MaximumUnits": LONG,
        "AutoScalingDisabled": BOOLEAN,
        "AutoScalingRoleArn": STRING,
        "ScalingPolicyUpdate": _POLICY,
    },
)


def _indexes(member: str) -> List:
    name = "GlobalSecondaryIndexAutoScalingUpdate"
    return List(Structure(name, {"IndexName": STRING, member: _UPDATE}))


_REPLICA = Structure(
    "ReplicaAutoScalingUpdate",
    {"RegionName": STRING, f"Replica{READS}": _UPDATE, f"Replica{INDEXES}": _indexes(READS)},
)
DESCRIBE = Structure("DescribeTableReplicaAutoScalingInput", {"TableName": STRING})
UPDATE = Structure(
    "UpdateTableReplicaAutoScalingInput",
    {
        "TableName": STRING,
        WRITES: _UPDATE,
        INDEXES: _indexes(WRITES),
        "ReplicaUpdates": List(_REPLICA),
    },
)
_REQUIRED = ("RegionName", "IndexName", TRACKING, "TargetValue")


def table_name(body: Members, shape: Structure) -> str:
    """Check all members. Raises SerializationException or ValidationException."""
    check(body, shape)
    name, violations = read_table_name(body), Violations()
    collect(violations, "", body, shape, _REQUIRED)
    violations.raise_any()
    return name


def global_table(name: str, table: Table | None) -> tuple[Table, Agreement]:
    agreement = Agreement.of(table)
    if table is None or agreement is None:
        raise ResourceNotFoundException(f"Global table with name: '{name}' does not exist.")
    return table, agreement


def updates(
    body: Members, table: Table, agreement: Agreement, caller: str
) -> dict[tuple[Key, str], Setting | None]:
    """Return the new settings, by target and member. Raises ValidationException."""
    members = {each.region: each.key for each in replicas.members_of(agreement)}
    for replica in body.get("ReplicaUpdates", ()):
        if replica["RegionName"] not in members:
            raise ValidationException(
                f"{INVALID}Table {table.name} has no replica in Region {replica['RegionName']}"
            )
    asked = [
        (key, members[region] if region else agreement.own, update)
        for key, region, update in asked_updates(body, table.name)
    ]
    if not asked:
        raise ValidationException(
            f"At least one of {WRITES}, {INDEXES} or ReplicaUpdates is required"
        )
    own_role = role_arn(table.arn.split(":")[4])
    for _, _, update in asked:
        if (role := update.get("AutoScalingRoleArn", own_role)) != own_role:
            raise ValidationException(
                f"User: {caller} is not authorized to perform: iam:PassRole on resource: {role} "
                "because no identity-based policy allows the iam:PassRole action"
            )
    return {
        (key, member): _updated(key, table, replicas.said(agreement, key, member), update)
        for key, member, update in asked
    }


def described(table: Table, agreement: Agreement) -> Members:
    role = role_arn(table.arn.split(":")[4])

    def both(prefix: str, index: str, member: str) -> Members:
        return {
            f"{prefix}Provisioned{each.title()}CapacityAutoScalingSettings": _shown(
                replicas.said(agreement, Key(table.name, index, each), member), role
            )
            for each in DIRECTIONS
        }

    shown = [
        {
            "RegionName": member.region,
            "ReplicaStatus": replica_status(agreement, member),
            "GlobalSecondaryIndexes": [
                {"IndexName": it.name, "IndexStatus": it.status, **both("", it.name, member.key)}
                for it in table.global_secondary_indexes
            ],
            **both("Replica", "", member.key),
        }
        for member in replicas.members_of(agreement)
    ]
    status = {"TableName": table.name, "TableStatus": table.shown_status}
    return {"TableAutoScalingDescription": {**status, "Replicas": shown}}


def asked_updates(body: Members, name: str) -> Iterator[tuple[Key, str, Members]]:
    """Yield each target with its Region and its update. Writes are shared, and have no Region."""
    yield from _asked(body, name, "write", "", WRITES, INDEXES)
    for replica in body.get("ReplicaUpdates", ()):
        region = replica["RegionName"]
        yield from _asked(replica, name, "read", region, f"Replica{READS}", f"Replica{INDEXES}")


def _asked(
    body: Members, name: str, direction: str, region: str, own: str, indexes: str
) -> Iterator[tuple[Key, str, Members]]:
    if own in body:
        yield Key(name, "", direction), region, body[own]
    for index in body.get(indexes, ()):
        if (update := index.get(READS if direction == "read" else WRITES)) is not None:
            yield Key(name, index["IndexName"], direction), region, update


def _updated(key: Key, table: Table, before: Setting | None, update: Members) -> Setting | None:
    """Return the setting after an update. What the update does not give stays as it was."""
    if update.get("AutoScalingDisabled"):
        if update.keys() & {"MinimumUnits", "MaximumUnits", "ScalingPolicyUpdate"}:
            raise ValidationException(
                f"{INVALID}Units and a policy cannot be given with AutoScalingDisabled"
            )
        return None
    settings.check_scalable(key, table)
    minimum = update.get("MinimumUnits", before and before.minimum)
    maximum = update.get("MaximumUnits", before and before.maximum)
    if minimum is None or maximum is None:
        raise ValidationException(f"{INVALID}MinimumUnits and MaximumUnits must be specified")
    tracking = before.tracking if before else None
    if policy := update.get("ScalingPolicyUpdate"):
        name = policy.get("PolicyName", tracking.name if tracking else key.usual_policy_name)
        tracking = tracking_of(name, policy[TRACKING])
    setting = Setting(minimum, maximum, tracking)
    setting.check(key)
    return setting


def _shown(setting: Setting | None, role: str) -> Members:
    if setting is None:
        return {"AutoScalingDisabled": True, "ScalingPolicies": []}
    policies = [setting.tracking] if setting.tracking else []
    return {
        "MinimumUnits": setting.minimum,
        "MaximumUnits": setting.maximum,
        "AutoScalingDisabled": False,
        "AutoScalingRoleArn": role,
        "ScalingPolicies": [
            {"PolicyName": each.name, TRACKING: tracking_members(each)} for each in policies
        ],
    }
