"""The constraints of Query and Scan: each member by itself, and which layer reads the request.

In: a body whose JSON types are right. Out: nothing, or the ValidationException that lists what
DynamoDB lists, in its order (captured 2026-10). Called by `reading.py`.

The new layer asks in two rounds, ranges first, then names and enum members; the old one asks
everything at once and prints values.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, Literal

from stator_core.limits import SEGMENT_MAX, TOTAL_SEGMENTS_MAX
from stator_core.model.values.item import Item
from stator_core.requests.members import rules
from stator_core.requests.members.constraints import (
    RETURN_CONSUMED_CAPACITY,
    SELECT,
    TABLE_NAME,
    Violations,
    path_name,
    value_at_least,
    value_at_most,
)
from stator_core.requests.members.layers import plain_values
from stator_core.requests.members.return_values import NONE
from stator_core.requests.members.rules import Body, Rule
from stator_core.requests.members.shapes import (
    ATTRIBUTE_MAP,
    BOOLEAN,
    INTEGER,
    INTEGER_MAX,
    STRING,
    STRING_LIST,
    STRING_MAP,
    Oddities,
    Shape,
)

Operation = Literal["Query", "Scan"]
# IndexName, Select, Limit, ExclusiveStartKey, ConsistentRead, ReturnConsumedCapacity.
Options = tuple[str | None, str | None, int | None, Item | None, bool, str]
NO_OPTIONS: Final[Options] = (None, None, None, None, False, NONE)

ATTRIBUTES_TO_GET_MAX: Final = 255
# Members of legacy conditions, by operation, with the path that errors print.
CONDITION_MEMBERS: Final[dict[Operation, dict[str, str]]] = {
    "Query": {"QueryFilter": "queryFilter", "KeyConditions": "keyConditions"},
    "Scan": {"ScanFilter": "scanFilter"},
}
# The members that both operations have.
RANGE_MEMBERS: dict[str, Shape] = {
    "TableName": STRING,
    "IndexName": STRING,
    "Select": STRING,
    "AttributesToGet": STRING_LIST,
    "Limit": INTEGER,
    "ConsistentRead": BOOLEAN,
    "ConditionalOperator": STRING,
    "ExclusiveStartKey": ATTRIBUTE_MAP,
    "ReturnConsumedCapacity": STRING,
    "ProjectionExpression": STRING,
    "FilterExpression": STRING,
    "ExpressionAttributeNames": STRING_MAP,
    "ExpressionAttributeValues": ATTRIBUTE_MAP,
}


def is_read_by_old_layer(operation: Operation, body: Body, oddities: Oddities) -> bool:
    """Whether DynamoDB reads this Query or Scan by its old layer (captured 2026-10)."""
    return (
        oddities.old_layer
        or oddities.cut_integer
        or "TableName" not in body
        or next(_conditions_without_operator(operation, body), None) is not None
    )


def usual_options(body: Body) -> Options | None:
    """Fast path: the options that both operations have, or None if one is not as it should be.

    The values of the start key are still to be validated.
    """
    get = body.get
    read: Options = (
        get("IndexName"),
        get("Select"),
        get("Limit"),
        get("ExclusiveStartKey"),
        get("ConsistentRead", False),
        get("ReturnConsumedCapacity", NONE),
    )
    index_name, select, limit, start_key, consistent_read, capacity = read
    if index_name is not None and not is_index_name(index_name):
        return None
    if select is not None and select not in SELECT:
        return None
    if limit is not None and not (type(limit) is int and 1 <= limit <= INTEGER_MAX):
        return None
    if start_key is not None and not plain_values(start_key):
        return None
    if type(consistent_read) is not bool or capacity not in RETURN_CONSUMED_CAPACITY:
        return None
    return read


def is_index_name(text: Any) -> bool:
    """Fast path: an index name, right in length and characters; the rule is that of tables."""
    return type(text) is str and TABLE_NAME.fullmatch(text) is not None


def check_members(operation: Operation, body: Body, old_layer: bool) -> None:
    """Every member by itself. Raises ValidationException."""
    rounds = ((*OLD_LAYER, _operators_of(operation)),) if old_layer else NEW_LAYER[operation]
    for each in rounds:
        rules.stop_at(body, *each)


def check_select_member(body: Body) -> None:
    """Select by itself, which the new layer asks for after the parameters have been compared."""
    rules.stop_at(body, _select)


def _conditions_without_operator(operation: Operation, body: Body) -> Iterator[str]:
    """The paths of legacy conditions that lack ComparisonOperator."""
    for member, path in CONDITION_MEMBERS[operation].items():
        for name, condition in body.get(member, {}).items():
            if "ComparisonOperator" not in condition:
                yield f"{path}.{name}.member.comparisonOperator"


def _ranges(member: str, minimum: int, maximum: int | None = None) -> Rule:
    """A number's range in the new layer's words."""

    def rule(body: Body, violations: Violations) -> None:
        number = body.get(member)
        if number is None:
            return
        if number < minimum:
            violations.add_without_value(member, value_at_least(minimum))
        elif maximum is not None and number > maximum:
            violations.add_without_value(member, value_at_most(maximum))

    return rule


def _ranges_with_value(member: str, minimum: int, maximum: int | None = None) -> Rule:
    """The same in the old layer's words."""
    path = path_name(member)

    def rule(body: Body, violations: Violations) -> None:
        violations.range(path, body.get(member), minimum, maximum)

    return rule


def _index_name(body: Body, violations: Violations) -> None:
    name = body.get("IndexName")
    if name is not None:
        violations.name("indexName", name, both=True)


def _attributes_to_get(body: Body, violations: Violations) -> None:
    names = body.get("AttributesToGet")
    violations.length("attributesToGet", names, 1, ATTRIBUTES_TO_GET_MAX)
    for position, name in enumerate(names or (), start=1):
        violations.require(f"attributesToGet.{position}.member", name)


def _no_attributes_to_get(body: Body, violations: Violations) -> None:
    violations.length_without_value("AttributesToGet", body.get("AttributesToGet"), 1)


def _operators_of(operation: Operation) -> Rule:
    def rule(body: Body, violations: Violations) -> None:
        for path in _conditions_without_operator(operation, body):
            violations.require(path, None)

    return rule


_select = rules.enum_rule("Select", SELECT)
NEW_LAYER: Final[dict[Operation, tuple[tuple[Rule, ...], ...]]] = {
    "Query": (
        (_ranges("Limit", 1), _no_attributes_to_get, rules.empty_table_name),
        (rules.table_name, rules.consumed_capacity, _index_name, _attributes_to_get),
    ),
    "Scan": (
        (
            _ranges_with_value("Limit", 1),
            _ranges("Segment", 0, SEGMENT_MAX),
            _ranges("TotalSegments", 1, TOTAL_SEGMENTS_MAX),
            rules.empty_table_name,
        ),
        (rules.table_name, rules.consumed_capacity, _index_name, _attributes_to_get),
    ),
}
OLD_LAYER: Final[tuple[Rule, ...]] = (
    _select,
    _ranges_with_value("TotalSegments", 1, TOTAL_SEGMENTS_MAX),
    rules.consumed_capacity,
    rules.table_name_in_old_layer,
    rules.conditional_operator_in_old_layer,
    _ranges_with_value("Segment", 0, SEGMENT_MAX),
    _ranges_with_value("Limit", 1),
    _index_name,
    _attributes_to_get,
)
