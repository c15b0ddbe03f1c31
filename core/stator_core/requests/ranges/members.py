"""The members that Query and Scan share, and how the fast and the slow path read them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

from stator_core.json_types import Body
from stator_core.model.expressions.evaluate import Condition, compile_condition
from stator_core.model.expressions.projection import Projection, compile_projection
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.values.item import Item, validate_item
from stator_core.requests.members.constraints import RETURN_CONSUMED_CAPACITY, SELECT, TABLE_NAME
from stator_core.requests.members.layers import plain_values
from stator_core.requests.members.return_values import NONE
from stator_core.requests.members.shapes import (
    ATTRIBUTE_MAP,
    BOOLEAN,
    INTEGER,
    INTEGER_MAX,
    STRING,
    STRING_LIST,
    STRING_MAP,
    Shape,
)
from stator_core.requests.ranges.selection import check_select

# The fields of a `RangeRequest` from `index_name` to `projection`.
Options = tuple[
    str | None, str | None, int | None, Item | None, bool, str, Condition | None, Projection | None
]

# The members that both operations have.
RANGE_MEMBERS: Final[dict[str, Shape]] = {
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


@dataclass(slots=True)
class RangeRequest:
    """The checked members that a Query and a Scan both have."""

    table_name: str
    index_name: str | None = None
    select: str | None = None
    limit: int | None = None
    exclusive_start_key: Item | None = None
    consistent_read: bool = False
    return_consumed_capacity: str = NONE
    filter: Condition | None = None
    projection: Projection | None = None
    sent_name: str = field(default="", compare=False)  # TableName, where that may have been an ARN


def usual_options(body: Body, substitutions: Substitutions) -> Options | None:
    """End the fast path: return the options, or None if one is not as it should be.

    A key condition must have been compiled before. Raises DynamoDBError.
    """
    get = body.get
    index_name, select, limit = get("IndexName"), get("Select"), get("Limit")
    start, consistent_read = get("ExclusiveStartKey"), get("ConsistentRead", False)
    capacity = get("ReturnConsumedCapacity", NONE)
    if index_name is not None and not is_index_name(index_name):
        return None
    if select is not None and select not in SELECT:
        return None
    if limit is not None and not (type(limit) is int and 1 <= limit <= INTEGER_MAX):
        return None
    if start is not None and not plain_values(start):
        return None
    if type(consistent_read) is not bool or capacity not in RETURN_CONSUMED_CAPACITY:
        return None
    condition = projection = None
    if "FilterExpression" in body:
        if type(text := body["FilterExpression"]) is not str:
            return None
        condition = compile_condition(text, "FilterExpression", substitutions)
    if "ProjectionExpression" in body:
        if type(text := body["ProjectionExpression"]) is not str:
            return None
        projection = compile_projection(text, substitutions)
    substitutions.check_all_used(Layer.NEW)
    if select is not None:
        check_select(select, None if projection is None else "ProjectionExpression", index_name)
    if start is not None:
        # Last: once normalised, the slow path can no longer tell how the key was written.
        validate_item(start)
    return index_name, select, limit, start, consistent_read, capacity, condition, projection


def is_index_name(text: Any) -> bool:
    """Return quickly whether it is a valid index name. The rule is that of tables."""
    return type(text) is str and TABLE_NAME.fullmatch(text) is not None


def checked_options(
    body: Body, condition: Condition | None, projection: Projection | None
) -> Options:
    """End the slow path: check Select against what asks for attributes, and return the options."""
    get = body.get
    asking = next((it for it in ("AttributesToGet", "ProjectionExpression") if it in body), None)
    check_select(get("Select"), asking, get("IndexName"))
    return (
        get("IndexName"),
        get("Select"),
        get("Limit"),
        get("ExclusiveStartKey"),
        get("ConsistentRead", False),
        get("ReturnConsumedCapacity", NONE),
        condition,
        projection,
    )
