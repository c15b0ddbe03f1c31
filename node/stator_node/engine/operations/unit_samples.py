"""Finds what a sample of requests has consumed, for the ranking of callers.

Only storage knows a request's units, and tells them only if the request asks. So a sampled request
is made to ask, and the client gets the answer without them. Other requests are left alone.

Invariant: a request is changed only where that changes nothing else. A repeated write is recognized
by its members, a cached page is found by them, and a put or delete that asks must read an item that
it could otherwise replace unread. The units of those writes are estimated from their sizes.

Those estimates leave out old items and indexes. A batch or transaction of PartiQL counts as a write
of 1 KB for each statement, and a Query or Scan at the cache as 0.5 units.
"""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from typing import Any, Final

import orjson

from stator_core.capacity import write_units
from stator_core.json_types import Body
from stator_core.model.values.item import item_size
from stator_node.engine.operations.request_tables import tables_of
from stator_node.interfaces import Caller

ASKS: Final = "ReturnConsumedCapacity"
_TOLD: Final = "ConsumedCapacity"
_ITEM_READS: Final = ("GetItem", "BatchGetItem", "TransactGetItems")
_PAGES: Final = ("Query", "Scan")
_STATEMENTS: Final = ("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction")
_WRITES: Final = ("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems")
# What a request counts for while none of its like has been measured.
LEAST_UNITS: Final = {
    **dict.fromkeys((*_ITEM_READS, *_PAGES, *_STATEMENTS), 0.5),
    **dict.fromkeys(_WRITES, 1.0),
}

Units = dict[str, float]  # by table, as the request names it


def asks_itself(body: Body) -> bool:
    return body.get(ASKS) not in (None, "NONE")


def may_ask(operation: str, body: Body, caller: Caller) -> bool:
    if operation in _ITEM_READS:
        return True
    if caller.origin.cache:
        return False
    if operation == "ExecuteStatement":
        text = body.get("Statement")
        return isinstance(text, str) and text[:100].lstrip()[:6].upper() == "SELECT"
    return operation in _PAGES or (operation == "UpdateItem" and not caller.invocation)


def asking(body: Body) -> Body:
    copy = type(body)(body)  # A `Translated` stays one.
    copy[ASKS] = "TOTAL"
    return copy


def split(answer: bytes) -> tuple[bytes, Units]:
    """Return an answer without its ConsumedCapacity, and the units that this has."""
    at = answer.rfind(b'"%b":' % _TOLD.encode())
    if at < 0:
        return answer, {}
    try:  # It is near the end, so the items need not be parsed.
        head, members = answer[:at], orjson.loads(b"{" + answer[at:])
    except orjson.JSONDecodeError:  # That was the name of an attribute or a table.
        head, members = b"{", orjson.loads(answer)
    told = members.pop(_TOLD, [])
    tables = told if isinstance(told, list) else [told]
    units = {table["TableName"]: table.get("CapacityUnits", 0.0) for table in tables}
    return (head if members else head.removesuffix(b",")) + orjson.dumps(members)[1:], units


def estimated(operation: str, body: Body) -> Units:
    """Return the units of a request that has succeeded, without those of indexes and old items."""
    units = Counter[str]()
    with suppress(AttributeError, KeyError, TypeError, ValueError):  # an odd form that is legal
        for table, write in _writes(operation, body):
            units[table] += int(write_units(0, item_size(write.get("Item") or {})))
    rounds = 2.0 if operation in ("TransactWriteItems", "ExecuteTransaction") else 1.0
    return {table: rounds * count for table, count in units.items()}


def _writes(operation: str, body: Body) -> list[tuple[str, Any]]:
    if operation == "BatchWriteItem":
        tables = body["RequestItems"].items()
        return [(name, entry.get("PutRequest") or {}) for name, own in tables for entry in own]
    if operation == "TransactWriteItems":
        puts = [action.get("Put") or {} for action in body["TransactItems"]]
        return list(zip(tables_of(operation, body), puts, strict=True))
    return [] if operation in _PAGES else [(table, body) for table in tables_of(operation, body)]
