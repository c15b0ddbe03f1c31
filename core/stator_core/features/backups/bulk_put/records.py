"""A record of a bulk put's input: `{"Item": …}`, and maybe a condition with its names and values.

DynamoDB reads an object token by token, so it cannot find the next record after some faults that
PutItem would merely refuse. Those stop the object here too (captured 2026-10).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from stator_core.errors import DynamoDBError, SerializationException
from stator_core.model.refusals import NumberRefused
from stator_core.model.values.item import accept_item
from stator_core.model.values.number import NOT_CONVERTIBLE, canonical
from stator_core.model.values.rules import TYPES, check_types
from stator_core.requests.items import put_item
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.members.constraints import ENVELOPE
from stator_core.requests.members.return_values import ALL_OLD

Record = dict[str, Any]
CONDITION: Final = "ConditionExpression"
NAMES: Final = "ExpressionAttributeNames"
VALUES: Final = "ExpressionAttributeValues"
FAULT_CHARACTERS_MAX: Final = 500  # DynamoDB's errors may quote a whole value.
NO_MAP: Final = "Expected character '{'"
ITEM_TWICE: Final = "Expected character '}' after the record's Item, but found another"
_MEMBERS: Final = frozenset(("Item", CONDITION, NAMES, VALUES))


class StopsObject(Exception):
    """A record is so malformed that nothing after it in its object is read."""


def request_of(record: Record, table_name: str) -> PutItem:
    """Parse a record into a PutItem, which is not checked against the table yet.

    Raises StopsObject, and PutItem's DynamoDBError.
    """
    if len(record) != 1 or type(record.get("Item")) is not dict:
        _check_form(record)
    item = record["Item"]
    if (size := accept_item(item)) is None:
        _check_readable(item.values())
    if CONDITION not in record:  # Its names and values are ignored.
        if size is not None:
            return PutItem(table_name, item, size)
        return put_item.parse({"TableName": table_name, "Item": item})
    if type(values := record.get(VALUES)) is dict:
        _check_readable(values.values())
    asked = {"TableName": table_name, "ReturnValuesOnConditionCheckFailure": ALL_OLD}
    if size is None:
        return put_item.parse(record | asked)
    request = put_item.parse(record | asked | {"Item": {}})  # The item is not checked twice.
    request.item, request.item_size = item, size
    return request


def fault_of(error: DynamoDBError) -> str:
    """Return the text of a PutItem's error, as it is shown for a record or an import's row."""
    fault = (error.message or "A value has the wrong JSON type").removeprefix(ENVELOPE)
    return fault[:FAULT_CHARACTERS_MAX]


def _check_form(record: Record) -> None:
    if (other := next((name for name in record if name not in _MEMBERS), None)) is not None:
        raise StopsObject(f"Unexpected top-level field {other[:80]!r}")
    if "Item" not in record:
        raise StopsObject("Expected 'Item' top level container")
    if type(record["Item"]) is not dict:
        raise StopsObject(f"{NO_MAP} at the beginning of Item")
    if type(record.get(CONDITION, "")) is not str:
        raise StopsObject(f"Expected a quoted char sequence as {CONDITION}")


def _check_readable(values: Iterable[Any]) -> None:
    """Raise StopsObject if a value has an unknown type, or a malformed number or binary.

    It does not recurse, because the values may be nested deeper than Python's stack allows.
    """
    unread = list(values)
    while unread:
        value = unread.pop()
        for kind, content in value.items() if type(value) is dict else ():
            if kind not in TYPES:
                kinds = ", ".join(sorted(TYPES))
                raise StopsObject(f"Expected DynamoDB type to be one of {kinds}: {kind[:80]!r}")
            if kind == "M" and type(content) is dict:
                unread += content.values()
            elif kind == "L" and type(content) is list:
                unread += content
            elif kind in ("NS", "BS") and type(content) is list:
                unread += ({kind[0]: each} for each in content)
            elif kind == "N" and not _is_number(content):
                raise StopsObject("Expected a valid numeric value in quotes")
            elif kind == "B" and not _is_base64(content):
                raise StopsObject("Expected a binary value in base64")


def _is_number(content: Any) -> bool:
    """Return whether this is the text of a number, even of one that is too large or precise."""
    if type(content) is not str:
        return False
    try:
        canonical(content)
    except NumberRefused as refused:
        return not refused.message_new.startswith(NOT_CONVERTIBLE)
    return True


def _is_base64(content: Any) -> bool:
    try:
        check_types({"B": content})
    except SerializationException:
        return False
    return True
