"""GetItem: read one item by its key.

In: the JSON body. Out: a `GetItem` whose key is canonical. `parse` is called by the servers'
executor, `check` and `project` by the partition; without a projection the stored JSON is the answer
and nobody decodes it. AWS: API reference, GetItem. The two paths are those of `put_item.py`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

from stator_core.errors import DynamoDBError
from stator_core.model.expressions.projection import Projection, compile_projection
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.keys.rules import check_key
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item, validate_item
from stator_core.requests.members.constraints import is_table_name, table_name_of
from stator_core.requests.members.layers import Reading
from stator_core.requests.members.nested_keys import check_nested_keys
from stator_core.requests.members.return_values import CONSUMED_CAPACITY, NONE
from stator_core.requests.members.shapes import (
    ATTRIBUTE_MAP,
    BOOLEAN,
    STRING,
    STRING_LIST,
    STRING_MAP,
    Structure,
)

SHAPE: Final = Structure(
    "GetItemInput",
    {
        "TableName": STRING,
        "Key": ATTRIBUTE_MAP,
        "AttributesToGet": STRING_LIST,
        "ConsistentRead": BOOLEAN,
        "ReturnConsumedCapacity": STRING,
        "ProjectionExpression": STRING,
        "ExpressionAttributeNames": STRING_MAP,
    },
)
_USUAL: Final = SHAPE.members.keys() - {"AttributesToGet"}


@dataclass(slots=True)
class GetItem:
    """A checked request. `projection` is None where the whole item is asked for."""

    table_name: str
    key: Item
    projection: Projection | None
    consistent_read: bool
    return_consumed_capacity: str
    sent_name: str = field(compare=False)  # TableName, where that may have been an ARN

    def __init__(
        self,
        table_name: str,
        key: Item,
        projection: Projection | None = None,
        consistent_read: bool = False,
        return_consumed_capacity: str = NONE,
        sent_name: str = "",
    ) -> None:
        self.table_name = table_name
        self.key = key
        self.projection = projection
        self.consistent_read = consistent_read
        self.return_consumed_capacity = return_consumed_capacity
        self.sent_name = sent_name

    def check(self, table: Table) -> None:
        """Check the key against the table's schema. Raises ValidationException."""
        check_key(table, self.key)
        if self.projection is not None and self.projection.nested_names:
            check_nested_keys(table, self.projection)

    def key_item(self) -> Item:
        """Return an item that holds the key attributes."""
        return self.key

    def project(self, item: Item) -> Item:
        """Return the part of the item that is asked for, which may be empty."""
        return item if self.projection is None else self.projection.project(item)


def parse(body: dict[str, Any]) -> GetItem:
    """Read and check a body by itself (no table yet).

    Raises SerializationException and ValidationException.
    """
    try:
        request = _parse_usual(body)
    except DynamoDBError:
        request = None  # The slow path finds the first error in DynamoDB's order, and its words.
    return request or _parse_in_order(body)


def _parse_usual(body: dict[str, Any]) -> GetItem | None:
    """Parse on the fast path. Return None unless the request is usual and valid."""
    table_name = body.get("TableName")
    key = body.get("Key")
    if not is_table_name(table_name):
        return None
    if type(key) is not dict:
        return None
    if len(body) == 2:
        validate_item(key)
        return GetItem(table_name, key)
    consistent_read = body.get("ConsistentRead", False)
    if type(consistent_read) is not bool:
        return None
    if len(body) == 3 and "ConsistentRead" in body:
        validate_item(key)
        return GetItem(table_name, key, None, consistent_read)
    if not body.keys() <= _USUAL:
        return None
    capacity = body.get("ReturnConsumedCapacity", NONE)
    if type(capacity) is not str or capacity not in CONSUMED_CAPACITY:
        return None
    projection = None
    if "ProjectionExpression" in body:
        text = body["ProjectionExpression"]
        if type(text) is not str:
            return None
        substitutions = Substitutions.parse(body, Layer.NEW)
        projection = compile_projection(text, substitutions)
        substitutions.check_all_used(Layer.NEW)
    elif "ExpressionAttributeNames" in body:
        return None
    validate_item(key)  # Last, for the reason given in put_item.py.
    return GetItem(table_name, key, projection, consistent_read, capacity)


def _parse_in_order(body: dict[str, Any]) -> GetItem:
    """Parse on the slow path, with every check in DynamoDB's order, as captured 2026-10."""
    reading = Reading("GetItem", body, SHAPE)
    body = reading.body
    reading.check_across_members()
    substitutions = reading.substitutions()
    reading.values_of("Key")
    projection = reading.attributes_to_get() or reading.projection(substitutions)
    substitutions.check_all_used(reading.layer)
    return GetItem(
        table_name_of(body["TableName"]),
        body["Key"],
        projection,
        body.get("ConsistentRead", False),
        body.get("ReturnConsumedCapacity", NONE),
        body["TableName"],
    )
