"""DeleteItem: remove an item, if a condition allows.

In: the JSON body. Out: a `DeleteItem` whose key is canonical. `parse` is called by the servers'
executor, `check` and `evaluate` by the partition. Deleting an item that is not there succeeds, so a
client may repeat it. AWS: API reference, DeleteItem. The two paths are those of `put_item.py`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

from stator_core.errors import DynamoDBError
from stator_core.model.expressions.evaluate import Condition, compile_condition
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.keys.rules import check_key
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item, validate_item
from stator_core.requests.items.evaluated import Evaluated
from stator_core.requests.items.write_condition import WRITE_MEMBERS, checked_put_or_delete
from stator_core.requests.members.constraints import is_table_name, table_name_of
from stator_core.requests.members.layers import LEGACY, Reading, plain_values
from stator_core.requests.members.nested_keys import check_nested_keys
from stator_core.requests.members.return_values import (
    ALL_OLD,
    NONE,
    OLD_OR_NOTHING,
    options,
    require,
)
from stator_core.requests.members.shapes import ATTRIBUTE_MAP, Structure

SHAPE: Final = Structure("DeleteItemInput", {**WRITE_MEMBERS, "Key": ATTRIBUTE_MAP})
_USUAL: Final = SHAPE.members.keys() - LEGACY["DeleteItem"]


@dataclass(slots=True)
class DeleteItem:
    """A checked request; the four options by DynamoDB's own words."""

    table_name: str
    key: Item
    condition: Condition | None = None
    return_values: str = NONE
    return_values_on_condition_check_failure: str = NONE
    return_consumed_capacity: str = NONE
    return_item_collection_metrics: str = NONE
    sent_name: str = field(default="", compare=False)  # TableName, where that may have been an ARN

    def check(self, table: Table) -> None:
        """Check the key against the table's schema. Raises ValidationException."""
        check_key(table, self.key)
        if self.condition is not None and self.condition.nested_names:
            check_nested_keys(table, self.condition)

    def key_item(self) -> Item:
        """Return an item that holds the key attributes."""
        return self.key

    @property
    def needs_previous(self) -> bool:
        """Whether `evaluate` looks at the item before."""
        return self.condition is not None or self.return_values == ALL_OLD

    def evaluate(self, _table: Table, before: Item | None, _before_size: int) -> Evaluated:
        """Evaluate the delete against `before`. Raises ConditionalCheckFailedException."""
        if self.condition is not None:
            require(self.condition, before, self.return_values_on_condition_check_failure)
        return Evaluated(None, 0, before if self.return_values == ALL_OLD else None)


def parse(body: dict[str, Any]) -> DeleteItem:
    """Read and check a body by itself (no table yet).

    Raises SerializationException and ValidationException.
    """
    try:
        request = _parse_usual(body)
    except DynamoDBError:
        request = None  # The slow path finds the first error in DynamoDB's order, and its words.
    return request or _parse_in_order(body)


def _parse_usual(body: dict[str, Any]) -> DeleteItem | None:
    """Parse on the fast path. Return None unless the request is usual and valid."""
    table_name = body.get("TableName")
    key = body.get("Key")
    if not is_table_name(table_name):
        return None
    if type(key) is not dict:
        return None
    if len(body) == 2:
        validate_item(key)
        return DeleteItem(table_name, key)
    if not body.keys() <= _USUAL:
        return None
    read = options(body, OLD_OR_NOTHING)
    condition = None
    if read is None or not plain_values(body.get("ExpressionAttributeValues")):
        return None
    if "ConditionExpression" in body:
        text = body["ConditionExpression"]
        if type(text) is not str:
            return None
        substitutions = Substitutions.parse(body, Layer.NEW_ENVELOPED)
        condition = compile_condition(text, "ConditionExpression", substitutions)
        substitutions.check_all_used(Layer.NEW_ENVELOPED)
    elif "ExpressionAttributeNames" in body or "ExpressionAttributeValues" in body:
        return None
    validate_item(key)  # Last, for the reason given in put_item.py.
    return DeleteItem(table_name, key, condition, *read)


def _parse_in_order(body: dict[str, Any]) -> DeleteItem:
    """Parse on the slow path, with every check in DynamoDB's order, as captured 2026-10."""
    reading = Reading("DeleteItem", body, SHAPE)
    _, condition = checked_put_or_delete(reading, "Key")
    return DeleteItem(
        table_name_of(body["TableName"]),
        body["Key"],
        condition,
        *reading.options(),
        body["TableName"],
    )
