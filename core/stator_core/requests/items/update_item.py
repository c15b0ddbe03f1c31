"""UpdateItem: change attributes of an item, or make it, if a condition allows.

In: the JSON body. Out: an `UpdateItem` whose key is canonical and whose update is compiled. `parse`
is called by the servers' executor, `check` and `evaluate` by the partition. What holds: `evaluate`
leaves the item before as it was and may be called again with another. AWS: API reference,
UpdateItem. The two paths are those of `put_item.py`.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, Final

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.limits import ITEM_SIZE_BYTES_MAX, SUBSTITUTIONS_TOTAL_BYTES_MAX
from stator_core.model.expressions.evaluate import Condition, compile_condition
from stator_core.model.expressions.legacy import check_attribute_updates, compile_attribute_updates
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.expressions.update import Update, compile_update, known_update
from stator_core.model.keys.rules import check_given_index_keys, check_key, check_updated_index_keys
from stator_core.model.tables.table import Table
from stator_core.model.values.item import (
    UPDATE_TOO_LARGE,
    Item,
    accept_item,
    item_size,
    utf8_length,
    validate_item,
    value_size,
)
from stator_core.model.values.vector import may_be_vector
from stator_core.requests.items.evaluated import Evaluated, is_too_large
from stator_core.requests.items.write_condition import WRITE_MEMBERS
from stator_core.requests.members.constraints import is_table_name, table_name_of
from stator_core.requests.members.layers import LEGACY, Reading, plain_values
from stator_core.requests.members.nested_keys import check_nested_keys
from stator_core.requests.members.return_values import (
    ANY_RETURN_VALUES,
    NO_OPTIONS,
    NONE,
    options,
    require,
)
from stator_core.requests.members.shapes import (
    ATTRIBUTE_MAP,
    ATTRIBUTE_VALUE,
    STRING,
    Map,
    Structure,
)

SHAPE: Final = Structure(
    "UpdateItemInput",
    {
        **WRITE_MEMBERS,
        "Key": ATTRIBUTE_MAP,
        "AttributeUpdates": Map(
            Structure("AttributeValueUpdate", {"Value": ATTRIBUTE_VALUE, "Action": STRING})
        ),
        "UpdateExpression": STRING,
    },
)
_USUAL: Final = SHAPE.members.keys() - LEGACY["UpdateItem"]


@dataclass(slots=True)
class UpdateItem:
    """A checked request; the four options by DynamoDB's own words.

    `update` is None where only the existence of the item is asked for. `request_charge` is what
    DynamoDB holds against the item size limit beside the finished item, in bytes; it is 0 for
    AttributeUpdates, and where it is surely within; an action of a transaction is refused for it
    when it is parsed.
    """

    table_name: str
    key: Item
    update: Update | None
    condition: Condition | None
    return_values: str
    return_values_on_condition_check_failure: str
    return_consumed_capacity: str
    return_item_collection_metrics: str
    request_charge: int
    sent_name: str = field(compare=False)  # TableName, where that may have been an ARN

    def __init__(
        self,
        table_name: str,
        key: Item,
        update: Update | None = None,
        condition: Condition | None = None,
        return_values: str = NONE,
        return_values_on_condition_check_failure: str = NONE,
        return_consumed_capacity: str = NONE,
        return_item_collection_metrics: str = NONE,
        request_charge: int = 0,
        sent_name: str = "",
    ) -> None:
        self.table_name = table_name
        self.key = key
        self.update = update
        self.condition = condition
        self.return_values = return_values
        self.return_values_on_condition_check_failure = return_values_on_condition_check_failure
        self.return_consumed_capacity = return_consumed_capacity
        self.return_item_collection_metrics = return_item_collection_metrics
        self.request_charge = request_charge
        self.sent_name = sent_name

    def check(self, table: Table) -> None:
        """Check keys and paths against the table, and the size that the request alone comes to.

        Raises ValidationException.
        """
        check_key(table, self.key)
        update, condition = self.update, self.condition
        if update is not None:
            update.check_keys(table.key_names)
            if table.indexes and not update.target_names.isdisjoint(table.index_key_names):
                check_given_index_keys(table, update.given())
            if update.nested_names:
                check_nested_keys(table, update)
        if condition is not None and condition.nested_names:
            check_nested_keys(table, condition)
        if self.request_charge > ITEM_SIZE_BYTES_MAX:
            raise ValidationException(UPDATE_TOO_LARGE)

    def key_item(self) -> Item:
        """Return an item that holds the key attributes."""
        return self.key

    @property
    def needs_previous(self) -> bool:
        """An update always starts from the item before."""
        return True

    def evaluate(self, table: Table, before: Item | None, before_size: int) -> Evaluated:
        """Evaluate the update against `before`.

        Raises ConditionalCheckFailedException, and ValidationException for an update that does not
        fit what is stored.
        """
        if self.condition is not None:
            require(self.condition, before, self.return_values_on_condition_check_failure)
        update = self.update
        if update is None:
            if before is None:
                return Evaluated(self.key, item_size(self.key), self._attributes(None, self.key))
            return Evaluated(before, before_size, self._attributes(before, before))
        after = update.apply(before, self.key)
        if after is None:
            return Evaluated(None, 0)
        if before is None:
            size = item_size(after)
        else:
            size = _size_after(before, before_size, after, update.target_names)
        if size > ITEM_SIZE_BYTES_MAX or (table.local_indexes and is_too_large(table, after, size)):
            raise ValidationException(UPDATE_TOO_LARGE)
        if table.indexes and not update.target_names.isdisjoint(table.indexed_names):
            check_updated_index_keys(table, before, after)
        if self.return_values == NONE:
            return Evaluated(after, size)
        return Evaluated(after, size, self._attributes(before, after))

    def _attributes(self, before: Item | None, after: Item) -> Item | None:
        """Return the answer's Attributes, or None if it has none."""
        match self.return_values:
            case "NONE":
                return None
            case "ALL_OLD":
                return before
            case "ALL_NEW":
                return after
        if self.update is None:
            return None
        return self.update.updated(before if self.return_values == "UPDATED_OLD" else after) or None


def _size_after(before: Item, before_size: int, after: Item, names: Iterable[str]) -> int:
    """Return the size of `after`, measuring only the attributes `names`, which have changed."""
    for value in before.values():
        if "L" in value and may_be_vector(value):
            return item_size(after)  # `before_size` may count four bytes for each element.
    size = before_size
    for name in names:
        old, new = before.get(name), after.get(name)
        if old is new:
            continue
        if old is None or new is None:
            # The attribute has come or gone, its name with it.
            size += utf8_length(name) if old is None else -utf8_length(name)
        if old is not None:
            size -= value_size(old)
        if new is not None:
            size += value_size(new)
    return size


def parse(body: dict[str, Any]) -> UpdateItem:
    """Read and check a body by itself (no table yet).

    Raises SerializationException and ValidationException.
    """
    if len(body) == 4:
        known = _parse_known(body)
        if known is not None:
            return known
    try:
        request = _parse_usual(body)
    except DynamoDBError:
        request = None  # The slow path finds the first error in DynamoDB's order, and its words.
    return request or _parse_in_order(body)


def _parse_known(body: dict[str, Any]) -> UpdateItem | None:
    """Parse on the fastest path: a table, a key, and values for an expression seen before."""
    try:
        table_name, key = body["TableName"], body["Key"]
        text, values = body["UpdateExpression"], body["ExpressionAttributeValues"]
    except KeyError:
        return None
    if (
        type(text) is not str
        or type(key) is not dict
        or not values
        or not is_table_name(table_name)
    ):
        return None
    size = accept_item(values)
    if size is None or size > SUBSTITUTIONS_TOTAL_BYTES_MAX:
        return None
    update = known_update(text, values)
    if update is None or update.charge_bound(size) > ITEM_SIZE_BYTES_MAX:
        return None
    return None if accept_item(key) is None else UpdateItem(table_name, key, update)


def _parse_usual(body: dict[str, Any]) -> UpdateItem | None:
    """Parse on the fast path. Return None unless the request is usual and valid."""
    table_name = body.get("TableName")
    key = body.get("Key")
    text = body.get("UpdateExpression")
    if not is_table_name(table_name):
        return None
    if type(key) is not dict or type(text) is not str or not body.keys() <= _USUAL:
        return None
    values = body.get("ExpressionAttributeValues")
    bare = len(body) == 4 and values is not None  # Beside the table, the key and the expression.
    read = NO_OPTIONS if bare else options(body, ANY_RETURN_VALUES)
    if read is None or not plain_values(values):
        return None
    substitutions = Substitutions.parse(body, Layer.NEW_ENVELOPED)
    update = compile_update(text, substitutions)
    condition = None
    if "ConditionExpression" in body:
        condition_text = body["ConditionExpression"]
        if type(condition_text) is not str:
            return None
        condition = compile_condition(condition_text, "ConditionExpression", substitutions)
    substitutions.check_all_used(Layer.NEW_ENVELOPED)
    validate_item(key)  # Last, for the reason given in put_item.py.
    return UpdateItem(table_name, key, update, condition, *read, update.request_charge())


def _parse_in_order(body: dict[str, Any]) -> UpdateItem:
    """Parse on the slow path, with every check in DynamoDB's order, as captured 2026-10."""
    reading = Reading("UpdateItem", body, SHAPE)
    body = reading.body
    reading.check_across_members()
    substitutions = reading.substitutions()
    reading.values_of("Key")
    update = _attribute_updates(reading)
    condition = reading.legacy_condition()
    if body.get("ConditionExpression") == "":  # Found before an empty update.
        reading.condition(substitutions)
    charge = 0
    if "UpdateExpression" in body:
        update = reading.step(compile_update, body["UpdateExpression"], substitutions)
        charge = update.request_charge()
    condition = condition or reading.condition(substitutions)
    substitutions.check_all_used(reading.layer)
    return UpdateItem(
        table_name_of(body["TableName"]),
        body["Key"],
        update,
        condition,
        *reading.options(),
        charge,
        body["TableName"],
    )


def _attribute_updates(reading: Reading) -> Update | None:
    """Compile the legacy AttributeUpdates. An empty one counts as none.

    Values come first, then actions, both in the envelope; what does not fit together is bare.
    """
    updates = reading.body.get("AttributeUpdates")
    if not updates:
        return None
    reading.step(check_attribute_updates, updates)
    return compile_attribute_updates(updates)
