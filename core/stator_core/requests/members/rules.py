"""The constraints of the four single-item operations, as a table: operation and layer -> rules.

In: a body whose JSON types are right, and the layer that reads it. Out: nothing, or the
ValidationException that lists what DynamoDB lists, in its order. Called by the slow paths of
`put_item.py`, `get_item.py`, `update_item.py` and `delete_item.py`.

The order of the rules is the order of the sentences, as DynamoDB answers (captured 2026-10). What
does not fit a list of rules is said in functions of its own: an empty TableName and UpdateItem's
misspelt one stand alone, and UpdateItem stops at its first bad enum member.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, Literal

from stator_core.errors import ValidationException
from stator_core.requests.members.constraints import (
    CONDITIONAL_OPERATOR,
    RETURN_CONSUMED_CAPACITY,
    RETURN_ITEM_COLLECTION_METRICS,
    RETURN_VALUES,
    RETURN_VALUES_ON_CONDITION_CHECK_FAILURE,
    Violations,
    check_table_name,
    length_at_least,
    path_name,
)
from stator_core.requests.members.return_values import OLD_OR_NOTHING
from stator_core.requests.members.shapes import Oddities

Operation = Literal["PutItem", "UpdateItem", "DeleteItem", "GetItem"]
Body = dict[str, Any]
Rule = Callable[[Body, Violations], None]

# Sic: UPDATE_NEW for UPDATED_NEW.
RETURN_VALUES_NEW: Final = (
    "Failed to satisfy constraint: Member must satisfy enum value set: "
    "[ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATE_NEW, NONE]"
)
OLD_OR_NOTHING_ONLY: Final = "ReturnValues can only be ALL_OLD or NONE"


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


def _item(body: Body, violations: Violations) -> None:
    violations.require("item", body.get("Item"))


def _key(body: Body, violations: Violations) -> None:
    violations.require("key", body.get("Key"))


def enum_rule(member: str, values: tuple[str, ...]) -> Rule:
    """The rule that an optional member is one of these values."""
    path = path_name(member)
    return lambda body, violations: violations.enum(path, body.get(member), values)


consumed_capacity = enum_rule("ReturnConsumedCapacity", RETURN_CONSUMED_CAPACITY)
conditional_operator_in_old_layer = enum_rule("ConditionalOperator", CONDITIONAL_OPERATOR)
_return_values_in_old_layer = enum_rule("ReturnValues", RETURN_VALUES)
_collection_metrics = enum_rule("ReturnItemCollectionMetrics", RETURN_ITEM_COLLECTION_METRICS)
_on_failure = enum_rule(
    "ReturnValuesOnConditionCheckFailure", RETURN_VALUES_ON_CONDITION_CHECK_FAILURE
)


def _return_values(body: Body, violations: Violations) -> None:
    if body.get("ReturnValues", "NONE") not in RETURN_VALUES:
        violations.add_sentence(RETURN_VALUES_NEW)


def _attributes_to_get(body: Body, violations: Violations) -> None:
    names = body.get("AttributesToGet")
    violations.length("attributesToGet", names, 1)
    for position, name in enumerate(names or (), start=1):
        violations.require(f"attributesToGet.{position}.member", name)


def _old_or_nothing(body: Body, violations: Violations) -> None:
    """DeleteItem counts ReturnValues that suit only UpdateItem among its member errors."""
    value = body.get("ReturnValues", "NONE")
    if value in RETURN_VALUES and value not in OLD_OR_NOTHING:
        violations.add_sentence(OLD_OR_NOTHING_ONLY)


NEW_LAYER: Final[dict[Operation, tuple[Rule, ...]]] = {
    "PutItem": (
        table_name,
        consumed_capacity,
        _return_values,
        _collection_metrics,
        _on_failure,
    ),
    "DeleteItem": (
        table_name,
        consumed_capacity,
        _return_values,
        _collection_metrics,
        _on_failure,
        _old_or_nothing,
    ),
    "GetItem": (_key, table_name, consumed_capacity, _attributes_to_get),
}
OLD_LAYER: Final[dict[Operation, tuple[Rule, ...]]] = {
    "PutItem": (
        table_name_in_old_layer,
        _item,
        consumed_capacity,
        _return_values_in_old_layer,
        _collection_metrics,
        _on_failure,
        conditional_operator_in_old_layer,
    ),
    "UpdateItem": (
        consumed_capacity,
        _no_table_name_in_old_layer,
        _return_values_in_old_layer,
        conditional_operator_in_old_layer,
        _on_failure,
        _collection_metrics,
        _key,
    ),
    "DeleteItem": (
        table_name_in_old_layer,
        _key,
        consumed_capacity,
        _return_values_in_old_layer,
        _collection_metrics,
        _on_failure,
        conditional_operator_in_old_layer,
    ),
    "GetItem": (_key, table_name_in_old_layer, consumed_capacity, _attributes_to_get),
}
# UpdateItem's enum members, asked in this order up to the first bad one, and whether that one goes
# behind the envelope.
UPDATE_ITEM_ENUMS: Final[tuple[tuple[Rule, bool], ...]] = (
    (_return_values, True),
    (_on_failure, False),
    (_collection_metrics, True),
    (consumed_capacity, False),
)


def is_read_by_old_layer(operation: Operation, body: Body, oddities: Oddities) -> bool:
    """Oddly written values send any request there; a missing member or great depth a write."""
    if operation == "GetItem":
        return oddities.old_layer
    required = {"TableName", "Item" if operation == "PutItem" else "Key"}
    return oddities.old_layer or oddities.deep_value or not required <= body.keys()


def check_members(operation: Operation, body: Body, old_layer: bool) -> None:
    """Every member by itself. Raises ValidationException for what DynamoDB would list."""
    if old_layer:
        stop_at(body, *OLD_LAYER[operation])
    else:
        stop_at(body, empty_table_name)
    if operation == "UpdateItem":
        _check_update_item(body)
    elif not old_layer:
        stop_at(body, *NEW_LAYER[operation])


def stop_at(body: Body, *rules: Rule) -> None:
    """Raises one ValidationException for all of these rules that the body breaks."""
    violations = Violations()
    for rule in rules:
        rule(body, violations)
    violations.raise_any()


def empty_table_name(body: Body, violations: Violations) -> None:
    """TableName '' in the new layer's words: reported before the other members."""
    violations.length_without_value("TableName", body.get("TableName"), 1)


def _check_update_item(body: Body) -> None:
    violations = Violations()
    check_table_name(violations, body["TableName"], both=True)
    violations.raise_any()
    for rule, enveloped in UPDATE_ITEM_ENUMS:
        rule(body, violations)
        if violations and not enveloped:
            raise ValidationException(violations.sentences[0])
        violations.raise_any()
