"""Plans the next request that brings a table towards its desired state.

In: a `DesiredTable` and the table that there is, or None. Out: a `Step`, which is a request of
DynamoDB's own; `Waiting`, while DynamoDB would refuse it because of what is under way; None, where
nothing is left to do. Whoever carries the steps out may stop after any of them: the next is found
from the table alone. Invariants: the core's own checks take each step; from any table to any other
of the same key the steps come to an end; an index whose definition changes is deleted and made
again, since DynamoDB changes none.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from stator_core.features.operator_api.specs import settings
from stator_core.features.operator_api.specs.desired_table import DesiredTable
from stator_core.json_types import Members
from stator_core.model.policies.normal_form import are_equivalent
from stator_core.model.tables.description import definition_members
from stator_core.model.tables.table import Index, IndexProjection, Table, Throughput
from stator_core.requests.tables.index_definition import IndexDefinition
from stator_core.requests.tables.throughput import Units


@dataclass(frozen=True, slots=True)
class Step:
    """A request: its operation by DynamoDB's name, and its body."""

    operation: str
    body: Members


@dataclass(frozen=True, slots=True)
class Waiting:
    """Nothing can be done now; `text` says what is under way."""

    text: str


def contradiction(desired: DesiredTable, present: Table) -> str | None:
    """Return what the spec wants changed that cannot be changed, as text, or None."""
    wanted = desired.create
    if wanted.key_schema != present.key_schema:
        return "the key of a table cannot be changed: it is " + _spoken(present)
    if {_shape(each) for each in wanted.local_indexes} != {
        _shape(each) for each in present.local_indexes
    }:
        names = ", ".join(each.name for each in present.local_indexes) or "none"
        return f"local secondary indexes cannot be changed: there is {names}"
    return None


def dropped_indexes(desired: DesiredTable, present: DesiredTable) -> list[str]:
    """Name the indexes that would be deleted. An index of another shape counts too."""
    shapes = set(map(_shape, desired.create.global_indexes))
    return [each.name for each in present.create.global_indexes if _shape(each) not in shapes]


def dropped_parts(desired: DesiredTable, present: DesiredTable) -> list[str]:
    """Name the indexes and tags that would be deleted."""
    tags = dict(desired.create.tags)
    return [
        *(f"index {name}" for name in dropped_indexes(desired, present)),
        *(f"tag {key}" for key, _ in present.create.tags if key not in tags),
    ]


def next_step(desired: DesiredTable, present: Table | None) -> Step | Waiting | None:
    """Return the next request, or why to wait, or None. `contradiction` must have found nothing."""
    if present is None:
        return Step("CreateTable", desired.body)
    if present.shown_status in ("CREATING", "DELETING"):
        return Waiting(f"the table is {present.shown_status}")
    for at_once in (_policy, _protection, _tags, _time_to_live):
        step = at_once(desired, present)
        if step is not None:
            return step
    steps: tuple[Callable[[DesiredTable, Table], Step | None], ...] = (
        _stream,
        _deleted_index,
        _billing_mode,
        _throughput,
        _index_throughput,
        _capacity,
        _created_index,
        _class_and_key,
    )
    for taking_time in steps:
        step = taking_time(desired, present)
        if step is not None:
            return _under_way(present) or step
    return _recovery(desired, present) or _under_way(present)


# Each of these returns the request that brings the table one step nearer in one respect.


def _recovery(desired: DesiredTable, present: Table) -> Step | None:
    """Return the step for recovery.

    It comes last, since a pool without an archive refuses it for good.
    """
    wanted = desired.recovery_days
    if wanted in (None, present.recovery_days):
        return None
    specification: Members = {"PointInTimeRecoveryEnabled": bool(wanted)}
    if wanted:
        specification["RecoveryPeriodInDays"] = wanted
    body = {"TableName": present.name, "PointInTimeRecoverySpecification": specification}
    return Step("UpdateContinuousBackups", body)


def _policy(desired: DesiredTable, present: Table) -> Step | None:
    """Return the step for the policy.

    It comes first, so that a Deny does not wait for an index to be filled.
    """
    wanted = desired.policy
    if wanted is None or are_equivalent(wanted, present.policy_text(None) or ""):
        return None
    if not wanted:
        return Step("DeleteResourcePolicy", {"ResourceArn": present.arn})
    return Step("PutResourcePolicy", {"ResourceArn": present.arn, "Policy": wanted})


def _protection(desired: DesiredTable, present: Table) -> Step | None:
    wanted = desired.create.deletion_protection
    if wanted == present.deletion_protection:
        return None
    return _update(present, {"DeletionProtectionEnabled": wanted})


def _tags(desired: DesiredTable, present: Table) -> Step | None:
    wanted, there = dict(desired.create.tags), dict(present.tags)
    gone = sorted(set(there) - set(wanted))
    if gone:  # First, so that there are never too many.
        return Step("UntagResource", {"ResourceArn": present.arn, "TagKeys": gone})
    changed = [
        {"Key": key, "Value": value} for key, value in wanted.items() if there.get(key) != value
    ]
    if changed:
        return Step("TagResource", {"ResourceArn": present.arn, "Tags": changed})
    return None


def _time_to_live(desired: DesiredTable, present: Table) -> Step | None:
    if desired.expires_by == present.expires_by:
        return None
    enabled = present.expires_by is None
    name = desired.expires_by if enabled else present.expires_by
    specification = {"AttributeName": name, "Enabled": enabled}
    body = {"TableName": present.name, "TimeToLiveSpecification": specification}
    return Step("UpdateTimeToLive", body)


def _stream(desired: DesiredTable, present: Table) -> Step | None:
    wanted = desired.create.stream
    view = None if wanted is None else wanted.view_type
    if view == present.stream_view or (view is None and present.replication is not None):
        return None
    if present.stream_view is not None:
        return _update(present, {"StreamSpecification": {"StreamEnabled": False}})
    specification = {"StreamEnabled": True, "StreamViewType": view}
    return _update(present, {"StreamSpecification": specification})


def _deleted_index(desired: DesiredTable, present: Table) -> Step | None:
    wanted = {each.name: each for each in desired.create.global_indexes}
    for index in present.global_indexes:
        definition = wanted.get(index.name)
        if definition is None or _shape(definition) != _shape(index):
            updates = [{"Delete": {"IndexName": index.name}}]
            return _update(present, {f"{_kind(index)}IndexUpdates": updates})
    return None


def _billing_mode(desired: DesiredTable, present: Table) -> Step | None:
    wanted = desired.create
    if wanted.billing_mode == present.billing_mode:
        return None
    changes: Members = {"BillingMode": wanted.billing_mode}
    if wanted.throughput is not None:
        changes["ProvisionedThroughput"] = _units(wanted.throughput)
        updates = [
            {"Update": {"IndexName": each.name, "ProvisionedThroughput": _units(each.throughput)}}
            for each in wanted.global_indexes
            if each.throughput is not None and present.index(each.name) is not None
        ]
        if updates:
            changes["GlobalSecondaryIndexUpdates"] = updates
    return _update(present, changes)


def _throughput(desired: DesiredTable, present: Table) -> Step | None:
    wanted = desired.create.throughput
    if wanted is None or wanted == _units_of(present.throughput):
        return None
    return _update(present, {"ProvisionedThroughput": _units(wanted)})


def _index_throughput(desired: DesiredTable, present: Table) -> Step | None:
    for definition in desired.create.global_indexes:
        index, wanted = present.index(definition.name), definition.throughput
        if index is None or wanted is None or wanted == _units_of(index.throughput):
            continue
        changed = {"IndexName": index.name, "ProvisionedThroughput": _units(wanted)}
        return _update(present, {"GlobalSecondaryIndexUpdates": [{"Update": changed}]})
    return None


def _capacity(desired: DesiredTable, present: Table) -> Step | None:
    mode = present.billing_mode
    if change := settings.capacity_change(desired.capacity[""], mode, present):
        return _update(present, change)
    for index in present.global_secondary_indexes:
        if change := settings.capacity_change(desired.capacity[index.name], mode, index):
            updates = [{"Update": {"IndexName": index.name, **change}}]
            return _update(present, {"GlobalSecondaryIndexUpdates": updates})
    return None


def _class_and_key(desired: DesiredTable, present: Table) -> Step | None:
    change = settings.table_change(desired.body, present)
    return None if change is None else _update(present, change)


def _created_index(desired: DesiredTable, present: Table) -> Step | None:
    for definition in desired.create.global_indexes:
        if present.index(definition.name) is not None:
            continue
        kind = _kind(definition)
        members = next(
            each for each in desired.body[f"{kind}Indexes"] if each["IndexName"] == definition.name
        )
        attributes = definition_members(definition.defined_attributes)
        updates = [{"Create": members}]
        return _update(
            present, {"AttributeDefinitions": attributes, f"{kind}IndexUpdates": updates}
        )
    return None


def _under_way(present: Table) -> Waiting | None:
    """Return what keeps DynamoDB from taking another change of the table, or None."""
    for index in present.global_indexes:
        if index.status != "ACTIVE":
            return Waiting(f"index {index.name} is {index.status}")
    return None if present.status == "ACTIVE" else Waiting(f"the table is {present.status}")


def _update(present: Table, changes: Members) -> Step:
    return Step("UpdateTable", {"TableName": present.name, **changes})


def _units(units: Units) -> Members:
    return {"ReadCapacityUnits": units.read, "WriteCapacityUnits": units.write}


def _units_of(throughput: Throughput) -> Units:
    return Units(throughput.read_capacity_units, throughput.write_capacity_units)


def _shape(index: Index | IndexDefinition) -> tuple[object, ...]:
    """Return the parts of an index that cannot be changed."""
    return index.name, index.vector or index.key_schema, _projected(index.projection)


def _kind(index: Index | IndexDefinition) -> str:
    """Return how the names of a request's members begin for this kind of index."""
    return "GlobalSecondary" if index.vector is None else "Vector"


def _projected(projection: IndexProjection) -> tuple[str, frozenset[str]]:
    return projection.type, frozenset(projection.non_key_attributes)


def _spoken(table: Table) -> str:
    return " and ".join(
        f"{each.name} ({each.type}, {kind})"
        for kind, attributes in (("HASH", table.key_schema.hash), ("RANGE", table.key_schema.range))
        for each in attributes
    )
