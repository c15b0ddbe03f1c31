"""Plans the next request that brings a table towards its desired state.

In: a `DesiredTable` and the table that there is, or None. Out: a `Step`, which is a request of
DynamoDB's own; `Waiting`, while DynamoDB would refuse it because of what is under way; None, where
nothing is left to do. Whoever carries the steps out may stop after any of them: the next is found
from the table alone. Invariants: the core's own checks take each step; from any table to any other
of the same key the steps come to an end; an index whose definition changes is deleted and made
again, since DynamoDB changes none.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import dataclass, field

from stator_core.features.operator_api.specs import parts, settings
from stator_core.features.operator_api.specs.desired_table import DesiredTable
from stator_core.json_types import Members
from stator_core.model.policies.normal_form import are_equivalent
from stator_core.model.tables.description import definition_members
from stator_core.model.tables.table import Index, IndexProjection, Table, Throughput
from stator_core.requests.tables.index_definition import IndexDefinition
from stator_core.requests.tables.throughput import Units


@dataclass(frozen=True, slots=True)
class Step:
    """A request: its operation by DynamoDB's name, its body, and the part that it is for."""

    operation: str
    body: Members
    part: str = field(default="", compare=False)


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


def next_step(
    desired: DesiredTable, present: Table | None, only: Container[str] | None = None
) -> Step | Waiting | None:
    """Return the next request, or why to wait, or None. `contradiction` must have found nothing.

    `only` names the parts to change, if not all.
    """
    if present is None:
        return Step("CreateTable", desired.body)
    if present.shown_status in ("CREATING", "DELETING"):
        return Waiting(f"the table is {present.shown_status}")

    def first(steps: Iterator[Step]) -> Step | None:
        return next((step for step in steps if only is None or step.part in only), None)

    tags = [key for key in _changed_tags(desired, present) if only is None or _tag(key) in only]
    if step := first(_at_once(desired, present, tags)):
        return step
    if step := first(_taking_time(desired, present)):
        return _under_way(present) or step
    return first(_recovery(desired, present)) or _under_way(present)


def differences(desired: DesiredTable, present: Table) -> set[str]:
    """Name the parts that need a step, once the indexes that are being deleted are gone."""
    staying = tuple(index for index in present.global_indexes if index.status != "DELETING")
    present = present.changed(global_indexes=staying)
    steps = (
        *_at_once(desired, present, []),
        *_taking_time(desired, present),
        *_recovery(desired, present),
    )
    return {step.part for step in steps} | set(map(_tag, _changed_tags(desired, present)))


def _at_once(desired: DesiredTable, present: Table, tags: list[str]) -> Iterator[Step]:
    yield from _policy(desired, present)
    yield from _protection(desired, present)
    yield from _tags(desired, present, tags)
    yield from _time_to_live(desired, present)


def _taking_time(desired: DesiredTable, present: Table) -> Iterator[Step]:
    yield from _stream(desired, present)
    yield from _deleted_indexes(desired, present)
    if desired.create.billing_mode == present.billing_mode:
        yield from _throughput(desired, present)
    else:
        yield _billing_mode(desired, present)
    yield from _capacity(desired, present)
    yield from _created_indexes(desired, present)
    for member, value in settings.table_changes(desired.body, present):
        yield _update(present, f"{member}:", {member: value})


# Each of these yields the requests that bring the table nearer in one respect.


def _recovery(desired: DesiredTable, present: Table) -> Iterator[Step]:
    """It comes last, since a pool without an archive refuses it for good."""
    wanted = desired.recovery_days
    if wanted in (None, present.recovery_days):
        return
    specification: Members = {"PointInTimeRecoveryEnabled": bool(wanted)}
    if wanted:
        specification["RecoveryPeriodInDays"] = wanted
    body = {"TableName": present.name, "PointInTimeRecoverySpecification": specification}
    yield Step("UpdateContinuousBackups", body, parts.RECOVERY)


def _policy(desired: DesiredTable, present: Table) -> Iterator[Step]:
    """It comes first, so that a Deny does not wait for an index to be filled."""
    wanted = desired.policy
    if wanted is None or are_equivalent(wanted, present.policy_text(None) or ""):
        return
    if wanted:
        yield Step(
            "PutResourcePolicy", {"ResourceArn": present.arn, "Policy": wanted}, parts.POLICY
        )
    else:
        yield Step("DeleteResourcePolicy", {"ResourceArn": present.arn}, parts.POLICY)


def _protection(desired: DesiredTable, present: Table) -> Iterator[Step]:
    wanted = desired.create.deletion_protection
    if wanted != present.deletion_protection:
        yield _update(present, parts.PROTECTION, {"DeletionProtectionEnabled": wanted})


def _changed_tags(desired: DesiredTable, present: Table) -> list[str]:
    wanted, there = dict(desired.create.tags), dict(present.tags)
    return [key for key in wanted | there if wanted.get(key) != there.get(key)]


def _tags(desired: DesiredTable, present: Table, keys: list[str]) -> Iterator[Step]:
    wanted = dict(desired.create.tags)
    if gone := sorted(set(keys) - set(wanted)):  # First, so that there are never too many.
        yield Step("UntagResource", {"ResourceArn": present.arn, "TagKeys": gone}, _tag(gone[0]))
    elif keys:
        changed = [{"Key": key, "Value": wanted[key]} for key in keys]
        yield Step("TagResource", {"ResourceArn": present.arn, "Tags": changed}, _tag(keys[0]))


def _time_to_live(desired: DesiredTable, present: Table) -> Iterator[Step]:
    if desired.expires_by == present.expires_by:
        return
    enabled = present.expires_by is None
    name = desired.expires_by if enabled else present.expires_by
    specification = {"AttributeName": name, "Enabled": enabled}
    body = {"TableName": present.name, "TimeToLiveSpecification": specification}
    yield Step("UpdateTimeToLive", body, parts.TIME_TO_LIVE)


def _stream(desired: DesiredTable, present: Table) -> Iterator[Step]:
    wanted = desired.create.stream
    view = None if wanted is None else wanted.view_type
    if view == present.stream_view or (view is None and present.replication is not None):
        return
    specification: Members = {"StreamEnabled": False}
    if present.stream_view is None:
        specification = {"StreamEnabled": True, "StreamViewType": view}
    yield _update(present, parts.STREAM, {"StreamSpecification": specification})


def _deleted_indexes(desired: DesiredTable, present: Table) -> Iterator[Step]:
    wanted = {each.name: each for each in desired.create.global_indexes}
    for index in present.global_indexes:
        definition = wanted.get(index.name)
        if definition is None or _shape(definition) != _shape(index):
            updates = {f"{_kind(index)}IndexUpdates": [{"Delete": {"IndexName": index.name}}]}
            yield _update(present, f"{parts.INDEX}:{index.name}", updates)


def _billing_mode(desired: DesiredTable, present: Table) -> Step:
    wanted = desired.create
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
    return _update(present, parts.MODE, changes)


def _throughput(desired: DesiredTable, present: Table) -> Iterator[Step]:
    wanted = desired.create.throughput
    if wanted is not None and wanted != _units_of(present.throughput):
        yield _update_capacity(present, "", parts.UNITS, _units(wanted))
    for definition in desired.create.global_indexes:
        index, wanted = present.index(definition.name), definition.throughput
        if index is not None and wanted is not None and wanted != _units_of(index.throughput):
            yield _update_capacity(present, index.name, parts.UNITS, _units(wanted))


def _capacity(desired: DesiredTable, present: Table) -> Iterator[Step]:
    by_name: dict[str, Table | Index] = {"": present}
    by_name |= {index.name: index for index in present.global_secondary_indexes}
    for name, there in by_name.items():
        wanted = desired.capacity.get(name, settings.Capacity())
        for member, value in settings.capacity_changes(wanted, present.billing_mode, there):
            yield _update_capacity(present, name, member, value)


def _created_indexes(desired: DesiredTable, present: Table) -> Iterator[Step]:
    for definition in desired.create.global_indexes:
        if present.index(definition.name) is not None:
            continue
        kind = _kind(definition)
        members = next(
            each for each in desired.body[f"{kind}Indexes"] if each["IndexName"] == definition.name
        )
        changes = {
            "AttributeDefinitions": definition_members(definition.defined_attributes),
            f"{kind}IndexUpdates": [{"Create": members}],
        }
        yield _update(present, f"{parts.INDEX}:{definition.name}", changes)


def _under_way(present: Table) -> Waiting | None:
    """Return what keeps DynamoDB from taking another change of the table, or None."""
    for index in present.global_indexes:
        if index.status != "ACTIVE":
            return Waiting(f"index {index.name} is {index.status}")
    return None if present.status == "ACTIVE" else Waiting(f"the table is {present.status}")


def _update(present: Table, part: str, changes: Members) -> Step:
    return Step("UpdateTable", {"TableName": present.name, **changes}, part)


def _update_capacity(present: Table, index_name: str, member: str, value: Members) -> Step:
    changes: Members = {member: value}
    if index_name:
        changes = {
            "GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": index_name, **changes}}]
        }
    return _update(present, f"{member}:{index_name}", changes)


def _tag(key: str) -> str:
    return f"{parts.TAG}:{key}"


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
