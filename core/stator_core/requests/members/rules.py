"""The constraints of the single-item operations, Query and Scan: operation and layer -> rules.

In: a body whose JSON types are right, and the layer that reads it. Out: nothing, or the
ValidationException that lists what DynamoDB lists, in its order. Called by `layers.py`.

The order of the rules is the order of the sentences, as DynamoDB answers (captured 2026-10). The
old layer checks everything at once. The new one checks in two rounds: ranges and an empty TableName
first, then names and enum members. UpdateItem does not fit a list of rules: its misspelt TableName
stands alone, and it stops at its first bad enum member.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final, Literal

from stator_core.errors import ValidationException
from stator_core.json_types import Body
from stator_core.limits import SEGMENT_MAX, TOTAL_SEGMENTS_MAX
from stator_core.requests.members.constraints import (
    CONDITIONAL_OPERATOR,
    RETURN_CONSUMED_CAPACITY,
    RETURN_ITEM_COLLECTION_METRICS,
    RETURN_VALUES,
    RETURN_VALUES_ON_CONDITION_CHECK_FAILURE,
    SELECT,
    Violations,
    check_table_name,
    length_at_least,
    path_name,
    range_rule,
)
from stator_core.requests.members.return_values import OLD_OR_NOTHING
from stator_core.requests.members.shapes import Oddities

Operation = Literal["PutItem", "UpdateItem", "DeleteItem", "GetItem", "Query", "Scan"]
Rule = Callable[[Body, Violations], None]

# Sic: UPDATE_NEW for UPDATED_NEW.
RETURN_VALUES_NEW: Final = (
    "Failed to satisfy constraint: Member must satisfy enum value set: "
    "[ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATE_NEW, NONE]"
)
OLD_OR_NOTHING_ONLY: Final = "ReturnValues can only be ALL_OLD or NONE"
RANGES: Final = ("Query", "Scan")
RANGE_ATTRIBUTES_TO_GET_MAX: Final = 255
# The members of Query and Scan that hold legacy conditions.
CONDITION_MEMBERS: Final = ("QueryFilter", "KeyConditions", "ScanFilter")


def table_name(body: Body, violations: Violations) -> None:
    check_table_name(violations, body.get("TableName"))


def table_name_in_old_layer(body: Body, violations: Violations) -> None:
    name = body.get("TableName")
    if name == "":
        violations.add("tableName", name, length_at_least(1))
    else:
        check_table_name(violations, name)


def _no_table_name_in_old_layer(body: Body, violations: Violations) -> None:
    if not body.get("TableName"):
        table_name_in_old_layer(body, violations)


def empty_table_name(body: Body, violations: Violations) -> None:
    """Report an empty TableName in the new layer's words. It comes before the other members."""
    violations.length_without_value("TableName", body.get("TableName"), 1)


def _index_name(body: Body, violations: Violations) -> None:
    name = body.get("IndexName")
    if name is not None:
        violations.name("indexName", name, both=True)


def _item(body: Body, violations: Violations) -> None:
    violations.require("item", body.get("Item"))


def _key(body: Body, violations: Violations) -> None:
    violations.require("key", body.get("Key"))


def enum_rule(member: str, values: tuple[str, ...]) -> Rule:
    """Return the rule that an optional member is one of these values."""
    path = path_name(member)
    return lambda body, violations: violations.enum(path, body.get(member), values)


def _ranges(member: str, minimum: int, maximum: int | None = None) -> Rule:
    """Return the rule for a number's range, in the new layer's words."""

    def rule(body: Body, violations: Violations) -> None:
        if member in body and (broken := range_rule(body[member], minimum, maximum)):
            violations.add_without_value(member, broken)

    return rule


def _ranges_with_value(member: str, minimum: int, maximum: int | None = None) -> Rule:
    """Return the rule for a number's range, in the old layer's words."""
    path = path_name(member)
    return lambda body, violations: violations.range(path, body.get(member), minimum, maximum)


select = enum_rule("Select", SELECT)
consumed_capacity = enum_rule("ReturnConsumedCapacity", RETURN_CONSUMED_CAPACITY)
conditional_operator_in_old_layer = enum_rule("ConditionalOperator", CONDITIONAL_OPERATOR)
_return_values_in_old_layer = enum_rule("ReturnValues", RETURN_VALUES)
collection_metrics = enum_rule("ReturnItemCollectionMetrics", RETURN_ITEM_COLLECTION_METRICS)
_on_failure = enum_rule(
    "ReturnValuesOnConditionCheckFailure", RETURN_VALUES_ON_CONDITION_CHECK_FAILURE
)


def _return_values(body: Body, violations: Violations) -> None:
    if body.get("ReturnValues", "NONE") not in RETURN_VALUES:
        violations.add_sentence(RETURN_VALUES_NEW)


def _attributes_to_get(body: Body, violations: Violations, most: int | None = None) -> None:
    names = body.get("AttributesToGet")
    violations.length("attributesToGet", names, 1, most)
    for position, name in enumerate(names or (), start=1):
        violations.require(f"attributesToGet.{position}.member", name)


_attributes_of_range = partial(_attributes_to_get, most=RANGE_ATTRIBUTES_TO_GET_MAX)


def _no_attributes_to_get(body: Body, violations: Violations) -> None:
    violations.length_without_value("AttributesToGet", body.get("AttributesToGet"), 1)


def _operators(body: Body, violations: Violations) -> None:
    for path in _missing_operators(body):
        violations.require(path, None)


def _missing_operators(body: Body) -> list[str]:
    """Return the paths of legacy conditions that lack ComparisonOperator."""
    return [
        f"{path_name(member)}.{name}.member.comparisonOperator"
        for member in CONDITION_MEMBERS
        for name, condition in body.get(member, {}).items()
        if "ComparisonOperator" not in condition
    ]


def _old_or_nothing(body: Body, violations: Violations) -> None:
    """Report ReturnValues that suit only UpdateItem, which DeleteItem counts as a member error."""
    value = body.get("ReturnValues", "NONE")
    if value in RETURN_VALUES and value not in OLD_OR_NOTHING:
        violations.add_sentence(OLD_OR_NOTHING_ONLY)


_OF_WRITES: Final = (table_name, consumed_capacity, _return_values, collection_metrics, _on_failure)
_OF_RANGES: Final = (table_name, consumed_capacity, _index_name, _attributes_of_range)
# The rounds of each operation. A round that finds a violation is the last.
NEW_LAYER: Final[dict[Operation, tuple[tuple[Rule, ...], ...]]] = {
    "PutItem": ((empty_table_name,), _OF_WRITES),
    "UpdateItem": ((empty_table_name,),),
    "DeleteItem": ((empty_table_name,), (*_OF_WRITES, _old_or_nothing)),
    "GetItem": ((empty_table_name,), (_key, table_name, consumed_capacity, _attributes_to_get)),
    "Query": ((_ranges("Limit", 1), _no_attributes_to_get, empty_table_name), _OF_RANGES),
    "Scan": (
        (
            _ranges_with_value("Limit", 1),
            _ranges("Segment", 0, SEGMENT_MAX),
            _ranges("TotalSegments", 1, TOTAL_SEGMENTS_MAX),
            empty_table_name,
        ),
        _OF_RANGES,
    ),
}

_OLD_OF_WRITES: Final = (
    consumed_capacity,
    _return_values_in_old_layer,
    collection_metrics,
    _on_failure,
    conditional_operator_in_old_layer,
)
_OLD_OF_RANGES: Final = (
    select,
    _ranges_with_value("TotalSegments", 1, TOTAL_SEGMENTS_MAX),
    consumed_capacity,
    table_name_in_old_layer,
    conditional_operator_in_old_layer,
    _ranges_with_value("Segment", 0, SEGMENT_MAX),
    _ranges_with_value("Limit", 1),
    _index_name,
    _attributes_of_range,
    _operators,
)
OLD_LAYER: Final[dict[Operation, tuple[Rule, ...]]] = {
    "PutItem": (table_name_in_old_layer, _item, *_OLD_OF_WRITES),
    "UpdateItem": (
        consumed_capacity,
        _no_table_name_in_old_layer,
        _return_values_in_old_layer,
        conditional_operator_in_old_layer,
        _on_failure,
        collection_metrics,
        _key,
    ),
    "DeleteItem": (table_name_in_old_layer, _key, *_OLD_OF_WRITES),
    "GetItem": (_key, table_name_in_old_layer, consumed_capacity, _attributes_to_get),
    "Query": _OLD_OF_RANGES,
    "Scan": _OLD_OF_RANGES,
}
# UpdateItem's enum members, asked in this order up to the first bad one, and whether that one goes
# behind the envelope.
UPDATE_ITEM_ENUMS: Final[tuple[tuple[Rule, bool], ...]] = (
    (_return_values, True),
    (_on_failure, False),
    (collection_metrics, True),
    (consumed_capacity, False),
)


def is_read_by_old_layer(operation: Operation, body: Body, oddities: Oddities) -> bool:
    """Return whether DynamoDB's old layer reads the request.

    Oddly written values send any request there, and the other causes depend on the operation.
    """
    if operation == "GetItem" or oddities.old_layer:
        return oddities.old_layer
    if operation in RANGES:
        return oddities.cut_integer or "TableName" not in body or bool(_missing_operators(body))
    required = {"TableName", "Item" if operation == "PutItem" else "Key"}
    return oddities.deep_value or not required <= body.keys()


def check_members(operation: Operation, body: Body, old_layer: bool) -> None:
    """Check every member by itself. Raises ValidationException for what DynamoDB would list."""
    for rules in (OLD_LAYER[operation],) if old_layer else NEW_LAYER[operation]:
        stop_at(body, *rules)
    if operation == "UpdateItem":
        _check_update_item(body)


def stop_at(body: Body, *rules: Rule) -> None:
    """Raise one ValidationException for all of these rules that the body breaks."""
    violations = Violations()
    for rule in rules:
        rule(body, violations)
    violations.raise_any()


def _check_update_item(body: Body) -> None:
    violations = Violations()
    check_table_name(violations, body["TableName"], both=True)
    violations.raise_any()
    for rule, enveloped in UPDATE_ITEM_ENUMS:
        rule(body, violations)
        if violations and not enveloped:
            raise ValidationException(violations.sentences[0])
        violations.raise_any()
