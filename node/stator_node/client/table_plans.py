"""The keywords of a table object's methods, and the calls that they lead to."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, TypedDict

from stator_core.errors import ConditionalCheckFailedException
from stator_core.limits import BATCH_GET_KEYS_MAX
from stator_node.client import types
from stator_node.client.batches import identity_of, until_processed
from stator_node.client.checks import checked_list
from stator_node.client.pages import Pages
from stator_node.client.plain import from_item, to_item
from stator_node.client.plans import Call, Plan
from stator_node.client.wrong_values import NotInContract

type PlainInput = Mapping[str, Any]
type Plain = dict[str, Any]


class Options(TypedDict, total=False):
    names: Mapping[str, str] | None
    """What the expressions' `#name` stand for."""
    timeout_seconds: float | None
    """For each call, in place of the client's."""


class GetOptions(Options, total=False):
    consistent: bool | None
    """See every write that has been answered."""
    projection: str | None
    """The attributes to read, such as "Title, Crew.Director"."""


class WriteOptions(Options, total=False):
    condition: str | None
    """If it is false, nothing is written, and ConditionalCheckFailedException is raised."""
    values: PlainInput | None
    """What the expressions' `:value` stand for."""
    returns: types.ReturnValue | None
    """What to return: "ALL_OLD", and for an update also "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"."""
    old_on_failure: bool | None
    """Give the error of a false condition the old item, as its `item`."""


class RangeOptions(GetOptions, total=False):
    index: str | None
    filter: str | None
    """A condition for the items to return."""
    values: PlainInput | None
    """What the expressions' `:value` stand for."""
    limit: int | None
    """The most items to return in all."""
    page_size: int | None
    """The most items that one call looks at."""
    start_after: PlainInput | None
    """The key of the last item that was seen. For an index it has the index's keys too."""


class QueryOptions(RangeOptions, total=False):
    descending: bool | None


class ScanOptions(RangeOptions, total=False):
    segment: int | None
    """This caller's part of a parallel scan, from 0."""
    total_segments: int | None


MEMBER_OF_OPTION = {
    "names": "ExpressionAttributeNames",
    "values": "ExpressionAttributeValues",
    "consistent": "ConsistentRead",
    "projection": "ProjectionExpression",
    "condition": "ConditionExpression",
    "returns": "ReturnValues",
    "index": "IndexName",
    "filter": "FilterExpression",
    "page_size": "Limit",
    "start_after": "ExclusiveStartKey",
    "segment": "Segment",
    "total_segments": "TotalSegments",
}


class TablePlans:
    """What each method of a table object does, whether it is asynchronous or blocking."""

    def __init__(self, name: str) -> None:
        self._table = {"TableName": name}

    def get_item(self, key: PlainInput, options: GetOptions) -> Plan[Plain | None]:
        members = self._table | _members(options, GetOptions) | {"Key": _typed("key", key)}
        answer = yield Call("GetItem", members, options.get("timeout_seconds"))
        return from_item(answer["Item"]) if "Item" in answer else None

    def put_item(self, item: PlainInput, options: WriteOptions) -> Plan[Plain]:
        return self._write("PutItem", {"Item": _typed("item", item)}, options)

    def update_item(self, key: PlainInput, expression: str, options: WriteOptions) -> Plan[Plain]:
        members = {"Key": _typed("key", key), "UpdateExpression": expression}
        return self._write("UpdateItem", members, options)

    def delete_item(self, key: PlainInput, options: WriteOptions) -> Plan[Plain]:
        return self._write("DeleteItem", {"Key": _typed("key", key)}, options)

    def query(self, key_condition: str, options: QueryOptions) -> Items:
        members = self._table | _members(options, QueryOptions)
        return Items("Query", members | {"KeyConditionExpression": key_condition}, options)

    def scan(self, options: ScanOptions) -> Items:
        return Items("Scan", self._table | _members(options, ScanOptions), options)

    def batch_get(self, keys: Iterable[PlainInput], options: GetOptions) -> Plan[list[Plain]]:
        name, members = self._table["TableName"], _members(options, GetOptions)
        try:
            typed = checked_list(to_item, keys)
            # The server refuses a batch that has a key twice.
            distinct = list({identity_of(key, sorted(key)): key for key in typed}.values())
        except NotInContract as error:
            raise error.under("keys") from None
        items: list[Plain] = []

        def take(answer: dict[str, Any]) -> None:
            for found in answer["Responses"].values():
                items.extend(map(from_item, found))

        for first in range(0, len(distinct), BATCH_GET_KEYS_MAX):
            wanted = {name: members | {"Keys": distinct[first : first + BATCH_GET_KEYS_MAX]}}
            yield from until_processed("BatchGetItem", wanted, take, options.get("timeout_seconds"))
        return items

    def _write(self, operation: str, given: dict[str, Any], options: WriteOptions) -> Plan[Plain]:
        members = self._table | _members(options, WriteOptions) | given
        try:
            answer = yield Call(operation, members, options.get("timeout_seconds"))
        except ConditionalCheckFailedException as error:
            if error.item is not None:
                error.members["Item"] = from_item(error.item)
            raise
        return from_item(answer.get("Attributes", {}))


class Items:
    """A cursor that gives the plain items of all pages."""

    def __init__(self, operation: str, members: dict[str, Any], options: RangeOptions) -> None:
        self._items_left = options.get("limit")
        if self._items_left is not None:
            if self._items_left < 0:
                raise NotInContract(f"must be 0 or more, not {self._items_left}").under("limit")
            if "FilterExpression" not in members:
                members = {"Limit": self._items_left} | members  # More would be read in vain.
        self._pages = Pages(operation, members, options.get("timeout_seconds"))

    @property
    def next_call(self) -> Call | None:
        return None if self._items_left == 0 else self._pages.next_call

    def take(self, answer: dict[str, Any]) -> Iterable[Plain]:
        self._pages.take(answer)
        items = answer["Items"]
        if self._items_left is not None:
            items = items[: self._items_left]
            self._items_left -= len(items)
        return map(from_item, items)


def _members(options: Mapping[str, Any], allowed: type) -> dict[str, Any]:
    """Return DynamoDB's members for a method's keywords."""
    members: dict[str, Any] = {}
    for option, value in options.items():
        if option not in allowed.__annotations__:
            known = ", ".join(allowed.__annotations__)
            raise TypeError(f"this method has no keyword {option!r}, only: {known}")
        if value is None:
            continue
        if option in ("values", "start_after"):
            members[MEMBER_OF_OPTION[option]] = _typed(option, value)
        elif option in MEMBER_OF_OPTION:
            members[MEMBER_OF_OPTION[option]] = value
    if options.get("descending"):
        members["ScanIndexForward"] = False
    if options.get("old_on_failure"):
        members["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"
    return members


def _typed(parameter: str, values: PlainInput) -> types.Item:
    try:
        return to_item(values)
    except NotInContract as error:
        raise error.under(parameter) from None
