"""Saves, moves and deletes an item without losing what someone else has written since it was shown.

A condition can say that attributes are as they were, but not that there are no others. So the item
is read first and compared whole, and the write then has the condition that all known attributes are
unchanged. That leaves an attribute that is added between the two requests:

- A save updates only the edited attributes, so the added one stays.
- A delete asks for the item that it removed, and puts it back if it is not the one that was read.
- A move is a put and such a delete. It cannot be a transaction, which returns no item.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Awaitable, Callable, Collection, Coroutine
from typing import Any, Final

import orjson

from stator_core.json_types import Json
from stator_core.model.values.item import Item, validate_item
from stator_node.features.console.client.api import Problem, Refused
from stator_node.features.console.items.paging import units_of
from stator_node.item_files.json_text import written
from stator_node.item_files.schemas import Schema

Ask = Callable[..., Awaitable[Json]]  # called as `Api` is

_FAILED: Final = "ConditionalCheckFailed"
_WITH_UNITS: Final = {"ReturnConsumedCapacity": "TOTAL"}


class Conflict(Exception):
    """The item has changed, so nothing was written. `found` is what the table has now."""

    def __init__(self, found: Item | None) -> None:
        self.found = found


def digest_of(item: Item, names: Collection[str] = ()) -> str:
    """Return a digest that stands for an item in a form. With `names`, only those count."""
    shown = {name: value for name, value in item.items() if not names or name in names}
    return hashlib.sha256(orjson.dumps(shown, option=orjson.OPT_SORT_KEYS)).hexdigest()[:32]


async def fetch(api: Ask, schema: Schema, key: Item) -> tuple[Item | None, float]:
    """Read an item consistently, and return it in canonical form with the consumed units."""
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


async def create(api: Ask, schema: Schema, item: Item) -> float:
    """Put a new item. Like the next four functions it returns the write units. Raises Conflict."""
    request = put_if_new(schema, item) | {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    try:
        return units_of(await api("PutItem", **request, **_WITH_UNITS))
    except Refused as refused:
        if refused.code.startswith(_FAILED):
            raise Conflict(refused.members.get("Item")) from None
        raise


async def change(api: Ask, schema: Schema, old: Item, new: Item) -> float:
    """Replace `old` by `new`, which has the same key. Raises Conflict."""
    await _check_unchanged(api, schema, old)
    return await change_part(api, schema, old, new)


async def change_part(api: Ask, schema: Schema, old: Item, new: Item) -> float:
    """Change an item as `change` does, but ignore and keep attributes that neither one has."""
    updates: Json = {name: {"Action": "DELETE"} for name in old if name not in new}
    updates |= {name: {"Value": value} for name, value in new.items() if old.get(name) != value}
    answer = await _write(api, schema, "UpdateItem", old, new, AttributeUpdates=updates or None)
    return units_of(answer)


async def delete(api: Ask, schema: Schema, old: Item) -> float:
    """Delete an item that the caller has just read. Raises Conflict."""
    return await _to_its_end(_delete(api, schema, old))


async def move(api: Ask, schema: Schema, old: Item, new: Item) -> float:
    """Move an item to another key. Raises Conflict about the old key."""
    await _check_unchanged(api, schema, old)
    await _check_may_delete(api, schema, old)
    return await _to_its_end(_move(api, schema, old, new))


async def _move(api: Ask, schema: Schema, old: Item, new: Item) -> float:
    """Copy the item, then delete it, so that a failure halfway leaves two items and not none."""
    label = schema.label_of(new)
    try:
        units = await create(api, schema, new)
    except Conflict:
        raise Problem(f"Another item has the key {label}. Nothing was moved.") from None
    try:
        try:
            return units + await _delete(api, schema, old)
        except Conflict as conflict:
            try:
                await _delete(api, schema, new)
            except Conflict:
                raise Problem("Someone has changed both items meanwhile.") from None
            raise conflict
    except Problem as problem:
        raise Problem(f"The move ended halfway, with a copy at {label}. {problem}") from None


async def _delete(api: Ask, schema: Schema, old: Item) -> float:
    answer = await _write(api, schema, "DeleteItem", old, ReturnValues="ALL_OLD")
    validate_item(removed := answer["Attributes"])
    if removed == old:
        return units_of(answer)
    try:
        await create(api, schema, removed)
    except (Conflict, Problem) as failure:
        cause = "Its key has been written again." if isinstance(failure, Conflict) else failure
        raise Problem(
            f"{schema.label_of(old)} was changed just as it was deleted, and could not be put "
            f"back. {cause} This was the item: {written(removed)}"
        ) from None
    raise Conflict(removed)


async def _write(
    api: Ask, schema: Schema, operation: str, old: Item, absent: Collection[str] = (), **more: Any
) -> Json:
    """Write if the attributes of `old` are unchanged, and no other of `absent` exists.

    The legacy parameter takes any number of attributes, where an expression takes 150.
    """
    expected: Json = {name: {"Exists": False} for name in absent}
    expected |= {name: {"Value": value} for name, value in old.items()}
    request = {"TableName": schema.table, "Key": schema.key_of(old), "Expected": expected}
    try:
        return await api(operation, **request, **more, **_WITH_UNITS)
    except Refused as refused:
        if refused.code.startswith(_FAILED):
            raise Conflict((await fetch(api, schema, schema.key_of(old)))[0]) from None
        raise


async def _check_unchanged(api: Ask, schema: Schema, old: Item) -> None:
    found, _ = await fetch(api, schema, schema.key_of(old))
    if found != old:
        raise Conflict(found)


async def _check_may_delete(api: Ask, schema: Schema, item: Item) -> None:
    """Try a delete whose condition never holds, so that a policy refuses before a copy is made."""
    try:
        await api(
            "DeleteItem",
            TableName=schema.table,
            Key=schema.key_of(item),
            ConditionExpression="attribute_exists(#key) AND attribute_not_exists(#key)",
            ExpressionAttributeNames={"#key": schema.keys[0].name},
            ReturnValues="ALL_OLD",
        )
    except Refused as refused:
        if not refused.code.startswith(_FAILED):
            raise


async def _to_its_end(steps: Coroutine[Any, Any, float]) -> float:
    """Finish the steps even if cancelled.

    Closing a page must not stop them between a delete and its undoing.
    """
    task = asyncio.create_task(steps)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        await asyncio.gather(task, return_exceptions=True)
        raise
