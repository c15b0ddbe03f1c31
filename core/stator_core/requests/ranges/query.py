"""Query: the items of one partition key, in the order of the sort key.

In: the JSON body. Out of `parse`: a `Query`; out of `Query.bind`, once the table is known: the
`RangeRead` that the shell walks. AWS: API reference, Query. Texts and order of checks are as
DynamoDB answers (captured 2026-10).

Two paths read a body, as in `put_item.py`: the fast one takes what is usual and right; everything
else goes through `Reading` in DynamoDB's order. Before both, `PartitionQuery` is the one form
that most queries have, of a text that the fast path has taken before.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any, Final

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.limits import HASH_KEY_BYTES_MAX
from stator_core.model.expressions.evaluate import Condition
from stator_core.model.expressions.key_condition import (
    Clause,
    KeyConditionClauses,
    compile_key_condition,
    known_equality,
)
from stator_core.model.expressions.legacy import compile_key_conditions
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.expressions.translated import (
    BYTES_BEFORE,
    END_PLACE,
    PAGE_BYTES,
    START_PLACE,
    Translated,
)
from stator_core.model.keys import keys
from stator_core.model.keys.rules import surely_fits
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import AttributeValue, Item
from stator_core.requests.members import rules
from stator_core.requests.members.constraints import is_table_name, table_name_of
from stator_core.requests.members.layers import LEGACY, Reading, plain_values
from stator_core.requests.members.nested_keys import check_nested_keys
from stator_core.requests.members.shapes import BOOLEAN, CONDITIONS, STRING, Structure
from stator_core.requests.ranges import selection, start_key
from stator_core.requests.ranges.members import (
    RANGE_MEMBERS,
    RangeRequest,
    checked_options,
    usual_options,
)
from stator_core.requests.ranges.read import RangeRead, after, find_index

SHAPE: Final = Structure(
    "QueryInput",
    {
        **RANGE_MEMBERS,
        "KeyConditions": CONDITIONS,
        "QueryFilter": CONDITIONS,
        "ScanIndexForward": BOOLEAN,
        "KeyConditionExpression": STRING,
    },
)
NO_KEY_CONDITION: Final = (
    "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request."
)
NO_RESTART: Final = "The query can return at most one row and cannot be restarted"
_OF_A_GATEWAY: Final = {PAGE_BYTES, START_PLACE, END_PLACE, BYTES_BEFORE}
_USUAL: Final = (SHAPE.members.keys() - LEGACY["Query"]) | _OF_A_GATEWAY


@dataclass(slots=True, kw_only=True)
class Query(RangeRequest):
    """A checked request. `filter_parameter` is the member that the filter came from."""

    key_condition: KeyConditionClauses
    filter_parameter: str = "FilterExpression"
    scan_index_forward: bool = True

    def bind(self, table: Table) -> RangeRead:
        """Bind the Query to a table. Raises ValidationException if it does not fit the schema."""
        index = find_index(table, self.index_name, self.consistent_read, "Query")
        key_schema = table.key_schema if index is None else index.key_schema
        condition = self.key_condition.resolve(key_schema)
        ranges = [keys.bounds(table, index, condition)]
        if self.exclusive_start_key is not None:
            ranges = self._rest(table, index, condition, ranges, self.exclusive_start_key)
        fetch_base = False
        if self.filter is not None:
            self._check_filter(key_schema.names, self.filter)
        if self.select is not None:
            selection.check_all_attributes(self.select, index)
        if self.filter is not None or self.projection is not None:
            check_nested_keys(table, self.filter, self.projection)
        if index is not None:
            fetch_base = selection.check_projection(table, index, self.select, self.projection)
            if not fetch_base and self.filter is not None:
                selection.check_filtered_names(table, index, self.filter.top_level_names)
        read = RangeRead(
            table=table,
            table_name=self.sent_name or self.table_name,
            index=index,
            ranges=ranges,
            reverse=not self.scan_index_forward,
            # Without a sort key the one item is the end: no key is handed out that `_rest` refuses.
            limit=None if index is None and not key_schema.range else self.limit,
            filter=self.filter,
            projection=self.projection,
            select=self.select,
            consistent_read=self.consistent_read,
            fetch_base=fetch_base,
            return_consumed_capacity=self.return_consumed_capacity,
            hash_values=condition.hash_values,
        )
        read.whole = read.is_whole()
        return read

    def _rest(
        self,
        table: Table,
        index: Index | None,
        condition: keys.KeyCondition,
        ranges: list[keys.Range],
        start: Item,
    ) -> list[keys.Range]:
        """Return the ranges behind the start key, which must lie within the key condition."""
        start_key.check_schema(start, table, index, "Query")
        if index is None and not table.key_schema.range:
            raise ValidationException("The provided exclusive start key is invalid")
        position = keys.position_after(table, index, start)
        rest = after(ranges, position, not self.scan_index_forward)
        if rest is None:
            raise self._outside(table, index, condition, start, position)
        return rest

    def _outside(
        self,
        table: Table,
        index: Index | None,
        condition: keys.KeyCondition,
        start: Item,
        position: bytes,
    ) -> ValidationException:
        """Return the error for a start key outside the condition.

        It blames the HASH attributes but the last, then the sort key, and then the last HASH
        attribute.
        """
        key_schema = table.key_schema if index is None else index.key_schema
        has_sort_condition = bool(condition.range_equals) or condition.operator is not None
        hash_values = tuple(start[attribute.name] for attribute in key_schema.hash)
        if hash_values[:-1] != condition.hash_values[:-1]:
            return ValidationException(NO_RESTART)
        first, end = keys.bounds(table, index, replace(condition, hash_values=hash_values))
        if has_sort_condition and not first <= position < end:
            return ValidationException(
                "The provided starting key does not match the range key predicate"
            )
        if has_sort_condition:
            return ValidationException(NO_RESTART)
        return ValidationException(
            "The provided starting key is outside query boundaries based on provided conditions"
        )

    def _check_filter(self, key_names: tuple[str, ...], condition: Condition) -> None:
        """Refuse a filter that names the keys that the query goes by."""
        for name in key_names:
            if name in condition.top_level_names:
                parameter = self.filter_parameter
                shown = "Filter Expression" if parameter == "FilterExpression" else parameter
                raise ValidationException(
                    f"{shown} can only contain non-primary key attributes: "
                    f"Primary key attribute: {name}"
                )


@dataclass(slots=True)
class PartitionQuery:
    """The Query that most are: the table's items of one partition key, and nothing beside."""

    table_name: str
    attribute: str
    value: AttributeValue

    def __init__(self, table_name: str, attribute: str, value: AttributeValue) -> None:
        self.table_name = table_name
        self.attribute = attribute
        self.value = value

    @property
    def consistent_read(self) -> bool:
        return False

    def bind(self, table: Table) -> RangeRead:
        """Bind the query to a table, as `Query.bind` does."""
        value = self.value
        if self.attribute != table.hash_key.name or not surely_fits(table.hash_key, value):
            clauses = {self.attribute: Clause("=", (value,))}
            return Query(self.table_name, key_condition=KeyConditionClauses(clauses)).bind(table)
        bounds = keys.partition_bounds(table, value)
        return RangeRead(table, self.table_name, None, [bounds], whole=True, hash_values=(value,))


def parse(body: dict[str, Any]) -> Query | PartitionQuery:
    """Read and check a body by itself (no table yet).

    Raises SerializationException and ValidationException.
    """
    if len(body) == 3:
        partition = _parse_partition(body)
        if partition is not None:
            return partition
    elif type(body) is Translated and (partition := _parse_translated_partition(body)):
        return partition
    try:
        request = _parse_usual(body)
    except DynamoDBError:
        request = None  # The slow path finds the first error in DynamoDB's order, and its words.
    return request or _parse_in_order(body)


def _parse_partition(body: dict[str, Any]) -> PartitionQuery | None:
    """Parse on the fastest path: a known `attribute = :value`, whose value is a string."""
    try:
        ((placeholder, value),) = body["ExpressionAttributeValues"].items()
        ((kind, content),) = value.items()
        table_name = body["TableName"]
        attribute = known_equality(body["KeyConditionExpression"], placeholder)
    except KeyError, ValueError, AttributeError, TypeError:
        return None  # A member is missing, or of another type, or there are several.
    if (
        attribute is None
        or kind != "S"
        or type(content) is not str
        or len(content) > HASH_KEY_BYTES_MAX
        or not is_table_name(table_name)
    ):
        return None
    return PartitionQuery(table_name, attribute, value)


def _parse_translated_partition(body: Translated) -> PartitionQuery | None:
    """Parse on the fastest path for a statement, whose attribute is behind a placeholder too."""
    names, values = body.get("ExpressionAttributeNames"), body.get("ExpressionAttributeValues")
    if len(body) != 4 or not names or not values or not is_table_name(body["TableName"]):
        return None
    name, _, placeholder = body.get("KeyConditionExpression", "").partition("=")
    if name not in names or placeholder not in values:
        return None
    return PartitionQuery(body["TableName"], names[name], values[placeholder])


def _parse_usual(body: dict[str, Any]) -> Query | None:
    """Parse on the fast path. Return None unless the request is usual and valid."""
    table_name = body.get("TableName")
    text = body.get("KeyConditionExpression")
    if not is_table_name(table_name):
        return None
    if type(text) is not str or not body.keys() <= _USUAL:
        return None
    values = body.get("ExpressionAttributeValues")
    forward = body.get("ScanIndexForward", True)
    if type(forward) is not bool or not plain_values(values):
        return None
    substitutions = Substitutions.parse(body, Layer.NEW)
    key_condition = compile_key_condition(text, substitutions)
    if len(body) == 3 and values is not None:  # Nothing else beside the table and the condition.
        substitutions.check_all_used(Layer.NEW)
        return Query(table_name, key_condition=key_condition)
    options = usual_options(body, substitutions)
    if options is None:
        return None
    return Query(table_name, *options, key_condition=key_condition, scan_index_forward=forward)


def _parse_in_order(body: dict[str, Any]) -> Query:
    """Parse on the slow path, with every check in DynamoDB's order."""
    reading = Reading("Query", body, SHAPE)
    body = reading.body
    reading.check_across_members()
    rules.stop_at(body, rules.select)  # The new layer checks it only now.
    condition = reading.legacy_condition()
    key_condition = None
    if "KeyConditions" in body:
        key_condition = reading.step(compile_key_conditions, body["KeyConditions"])
    projection = reading.attributes_to_get()
    start_key.check_values(body.get("ExclusiveStartKey", {}), "Query", reading.layer is Layer.OLD)
    substitutions = reading.substitutions()
    if "KeyConditionExpression" in body:
        key_condition = compile_key_condition(body["KeyConditionExpression"], substitutions)
    condition = reading.condition(substitutions) or condition
    projection = reading.projection(substitutions) or projection
    substitutions.check_all_used(reading.layer)
    options = checked_options(body, condition, projection)
    if key_condition is None:
        raise ValidationException(NO_KEY_CONDITION)
    return Query(
        table_name_of(body["TableName"]),
        *options,
        sent_name=body["TableName"],
        key_condition=key_condition,
        filter_parameter="QueryFilter" if "QueryFilter" in body else "FilterExpression",
        scan_index_forward=body.get("ScanIndexForward", True),
    )
