"""Writes an edit without losing anyone else's.

A condition can say that attributes are as they were, but not that there are no others. So the item
is read first, and then only the edited attributes are written, on the condition that all known ones
are unchanged. One that is added between the two requests stays.
"""

from __future__ import annotations

from typing import Final

from stator_core.limits import EXPRESSION_OPERATORS_MAX
from stator_core.model.values.item import Item, validate_item
from stator_node.features.console.client.api import Api, Problem, Refused
from stator_node.features.console.client.protocols import Json
from stator_node.features.console.items.paging import units_of
from stator_node.item_files.schemas import Schema

_FAILED: Final = "ConditionalCheckFailed"
_TESTS_MAX: Final = EXPRESSION_OPERATORS_MAX // 2  # each with its AND
_WITH_UNITS: Final = {"ReturnConsumedCapacity": "TOTAL"}


class Conflict(Exception):
    """Nothing was written. `found` is what the table has in the place of what was expected."""

    def __init__(self, found: Item | None) -> None:
        self.found = found


async def fetch(api: Api, schema: Schema, key: Item) -> tuple[Item | None, float]:
    """The item, canonical, and the units."""
    request = {"TableName": schema.table, "Key": key, "ConsistentRead": True}
    answer = await api("GetItem", **request, **_WITH_UNITS)
    if item := answer.get("Item"):
        validate_item(item)
    return item, units_of(answer)


def put_if_new(schema: Schema, item: Item) -> Json:
    return {
        "TableName": schema.table,
        "Item": item,
        "ConditionExpression": "attribute_not_exists(#key)",
        "ExpressionAttributeNames": {"#key": schema.keys[0].name},
    }


async def create(api: Api, schema: Schema, item: Item) -> float:
    """Gives the units, as the next two do. Raises Conflict."""
    request = put_if_new(schema, item) | {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    try:
        return units_of(await api("PutItem", **request, **_WITH_UNITS))
    except Refused as refused:
        if refused.code.startswith(_FAILED):
            raise Conflict(refused.members.get("Item")) from None
        raise


async def change(api: Api, schema: Schema, old: Item, new: Item) -> float:
    """Both have one key. Raises Conflict."""
    await _check_unchanged(api, schema, old)
    try:
        return units_of(await api("UpdateItem", **update_of(schema, old, new), **_WITH_UNITS))
    except Refused as refused:
        if refused.code.startswith(_FAILED):
            raise Conflict((await fetch(api, schema, schema.key_of(old)))[0]) from None
        raise


def update_of(schema: Schema, old: Item, new: Item) -> Json:
    """In the legacy parameters, which take any number of attributes. An expression takes 150."""
    expected: Json = {name: {"Exists": False} for name in new}
    expected |= {name: {"Value": value} for name, value in old.items()}
    updates: Json = {name: {"Action": "DELETE"} for name in old if name not in new}
    updates |= {name: {"Value": value} for name, value in new.items() if old.get(name) != value}
    request = {"TableName": schema.table, "Key": schema.key_of(old), "Expected": expected}
    return request | {"AttributeUpdates": updates or None}


async def move(api: Api, schema: Schema, old: Item, new: Item) -> float:
    """To another key, in one transaction. Raises Conflict about the old key."""
    await _check_unchanged(api, schema, old)
    tested = list((schema.key_of(old) | old).items())[:_TESTS_MAX]
    delete = {
        "TableName": schema.table,
        "Key": schema.key_of(old),
        "ConditionExpression": " AND ".join(f"#{at} = :{at}" for at in range(len(tested))),
        "ExpressionAttributeNames": {f"#{at}": name for at, (name, _) in enumerate(tested)},
        "ExpressionAttributeValues": {f":{at}": value for at, (_, value) in enumerate(tested)},
    }
    actions = [{"Put": put_if_new(schema, new)}, {"Delete": delete}]
    try:
        return units_of(await api("TransactWriteItems", TransactItems=actions, **_WITH_UNITS))
    except Refused as refused:
        codes = [each.get("Code") for each in refused.members.get("CancellationReasons", ())]
        if codes[:1] == [_FAILED]:
            taken = f"Another item has the key {schema.label_of(new)}. Nothing was moved."
            raise Problem(taken) from None
        if _FAILED in codes:
            raise Conflict((await fetch(api, schema, schema.key_of(old)))[0]) from None
        raise


async def _check_unchanged(api: Api, schema: Schema, old: Item) -> None:
    found, _ = await fetch(api, schema, schema.key_of(old))
    if found != old:
        raise Conflict(found)
