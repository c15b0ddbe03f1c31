"""A table's desired state: the body of CreateTable, and its time to live beside it.

In: such a body, as the operator makes it of a `Table` object; or a table that there is. Out: a
`DesiredTable` for `table_steps.py`; or the body that says of a table all that a body can.
Invariants: what CreateTable refuses is refused, with its messages; a table and what `body_of` says
of it agree, so no step follows.
"""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass, field, replace
from typing import Any

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling import specs
from stator_core.features.capacity.scaling.targets import DIRECTIONS, Key
from stator_core.features.operator_api.specs import settings
from stator_core.json_types import Members
from stator_core.model.tables.description import (
    definition_members,
    index_members,
    key_schema_members,
)
from stator_core.model.tables.table import Index, Table, Throughput
from stator_core.requests.tables import create_table
from stator_core.requests.tables.create_table import CreateTable
from stator_core.requests.tables.throughput import Units
from stator_core.requests.tables.time_to_live import parse_update_time_to_live

TIME_TO_LIVE = "TimeToLiveSpecification"
RECOVERY = "PointInTimeRecovery"
# What is compared with the table that there is, and changed.
MEMBERS = frozenset(
    {
        "TableName",
        "AttributeDefinitions",
        "KeySchema",
        "LocalSecondaryIndexes",
        "GlobalSecondaryIndexes",
        "VectorIndexes",
        "BillingMode",
        "ProvisionedThroughput",
        "StreamSpecification",
        "DeletionProtectionEnabled",
        "Tags",
        TIME_TO_LIVE,
        RECOVERY,
        specs.MEMBER,
        *settings.MEMBERS,
    }
)


@dataclass(frozen=True, slots=True)
class DesiredTable:
    """A table's desired state.

    `body` is its CreateTable request. If `expires_by` is None, nothing expires.
    """

    body: Members
    create: CreateTable
    expires_by: str | None
    recovery_days: int | None = None  # 0: off; None: as clients set it
    scaling: specs.ScalingSpecs = field(default_factory=dict)
    policy: str | None = None  # empty: none; None: as clients set it
    capacity: dict[str, settings.Capacity] = field(default_factory=dict)  # by index; "": the table

    @property
    def name(self) -> str:
        return self.create.table_name


def parse(members: Members) -> DesiredTable:
    """Parse a table's desired state.

    Raises the SerializationException or ValidationException that CreateTable or UpdateTimeToLive
    would.
    """
    unknown = sorted(set(members) - MEMBERS)
    if unknown:
        raise ValidationException(f"A table cannot be wanted with {', '.join(unknown)}")
    body = {
        name: member for name, member in members.items() if name not in (TIME_TO_LIVE, RECOVERY)
    }
    scaling: specs.ScalingSpecs = {}
    body = _without_scaling(body, body, scaling)
    if isinstance(indexes := body.get("GlobalSecondaryIndexes"), list):
        body["GlobalSecondaryIndexes"] = [_without_scaling(it, body, scaling) for it in indexes]
    policy, capacity = settings.take_policy(body), {"": settings.take_capacity(body)}
    for index in body["GlobalSecondaryIndexes"] if isinstance(indexes, list) else ():
        if isinstance(index, dict):
            capacity[str(index.get("IndexName"))] = settings.take_capacity(index)
    create = create_table.parse(body)
    expires_by = None
    if TIME_TO_LIVE in members:
        asked = {"TableName": create.table_name, TIME_TO_LIVE: members[TIME_TO_LIVE]}
        setting = parse_update_time_to_live(asked)
        expires_by = setting.attribute_name if setting.enabled else None
    if policy:  # The table must never exist without its policy.
        body[settings.POLICY] = policy
    days = _recovery_days(members.get(RECOVERY))
    return DesiredTable(body, create, expires_by, days, scaling, policy, capacity)


def with_scaled_units(
    desired: DesiredTable, present: Table, scaled: Container[Key]
) -> DesiredTable:
    """Return the desired state, with the present values of the units that auto scaling sets."""

    def units(index: str, wanted: Units | None) -> Units | None:
        read, write = (Key(present.name, index, each) for each in DIRECTIONS)
        there = read.throughput(present)
        if wanted is None or there is None:
            return wanted
        return Units(
            there.read_capacity_units if read in scaled else wanted.read,
            there.write_capacity_units if write in scaled else wanted.write,
        )

    create = desired.create
    indexes = (
        replace(it, throughput=units(it.name, it.throughput)) for it in create.global_indexes
    )
    create = replace(create, throughput=units("", create.throughput), global_indexes=tuple(indexes))
    return replace(desired, create=create)


def _without_scaling(part: Any, body: Members, scaling: specs.ScalingSpecs) -> Any:
    """Return a copy of a table's or index's members, with its auto scaling moved to `scaling`.

    Units that are left out begin at their minimums.
    """
    if not isinstance(part, dict):
        return part
    part = dict(part)
    if specs.MEMBER not in part:
        return part
    names = str(body.get("TableName")), str(part.get("IndexName", ""))
    found = specs.scaling_specs_of(*names, part.pop(specs.MEMBER))
    scaling.update(found)
    if body.get("BillingMode") == "PROVISIONED" and len(found) == len(DIRECTIONS):
        least = {key.units_member: target["MinCapacity"] for key, target in found.items()}
        part.setdefault("ProvisionedThroughput", least)
    return part


def _recovery_days(wanted: object) -> int | None:
    match wanted:
        case None:
            return None
        case {"Enabled": False}:
            return 0
        case {"Enabled": True, "RecoveryPeriodInDays": int(days)} if days > 0:
            return days
    raise ValidationException(f"{RECOVERY} has Enabled and RecoveryPeriodInDays")


def body_of(table: Table, *, with_warm: bool = False) -> Members:
    """Return what `parse` takes for a table like this one, without indexes that are being deleted.

    Warm units rise with provisioned ones by themselves, so they are included only on request.
    """
    indexes = [index for index in table.global_indexes if index.status != "DELETING"]
    body: Members = {
        "TableName": table.name,
        "AttributeDefinitions": _definitions(table, indexes),
        "KeySchema": key_schema_members(table.key_schema),
        "BillingMode": table.billing_mode,
    }
    if table.local_indexes:
        body["LocalSecondaryIndexes"] = [index_members(each) for each in table.local_indexes]
    if secondary := [each for each in indexes if each.vector is None]:
        body["GlobalSecondaryIndexes"] = [
            index_members(each)
            | _units(table, each.throughput)
            | settings.members_of_capacity(each, with_warm=with_warm)
            for each in secondary
        ]
    if vectors := [index_members(each) for each in indexes if each.vector is not None]:
        body["VectorIndexes"] = vectors
    body |= _units(table, table.throughput) | settings.members_of_table(table)
    body |= settings.members_of_capacity(table, with_warm=with_warm)
    if table.stream_view is not None:
        body["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": table.stream_view}
    if table.deletion_protection:
        body["DeletionProtectionEnabled"] = True
    if table.tags:
        body["Tags"] = [{"Key": key, "Value": value} for key, value in table.tags]
    if table.expires_by is not None:
        body[TIME_TO_LIVE] = {"AttributeName": table.expires_by, "Enabled": True}
    return body


def _definitions(table: Table, indexes: list[Index]) -> list[Members]:
    """Return the definitions of the key attributes that stay, since CreateTable takes no others."""
    used = {*table.key_names}
    for index in (*table.local_indexes, *indexes):
        used.update(each.name for each in index.defined_attributes)
    return definition_members(each for each in table.attribute_definitions if each.name in used)


def _units(table: Table, throughput: Throughput) -> Members:
    if table.billing_mode != "PROVISIONED":
        return {}
    units = {
        "ReadCapacityUnits": throughput.read_capacity_units,
        "WriteCapacityUnits": throughput.write_capacity_units,
    }
    return {"ProvisionedThroughput": units}
