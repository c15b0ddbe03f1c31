"""BatchGetItem: up to 100 keys over several tables, parsed, checked and answered.

In: the JSON body. Out of `parse`: a `BatchGetItem` with one `TableKeys` per table; the router
looks each table up, calls `TableKeys.check`, reads the keys wherever they live, and feeds what it
found to a `BatchGetAnswer`, which writes the JSON. Keys for which the answer has no room, or which
the router could not read now, go back to the caller as UnprocessedKeys.

AWS: "BatchGetItem"; the texts and the order of checks are as DynamoDB answers (captured 2026-10).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

import orjson

from stator_core import capacity
from stator_core.errors import DynamoDBError, ValidationException
from stator_core.limits import BATCH_GET_ANSWER_BYTES_MAX, BATCH_GET_KEYS_MAX
from stator_core.model.expressions.projection import (
    Projection,
    compile_attributes_to_get,
    compile_projection,
)
from stator_core.model.expressions.substitutions import Layer, Substitutions, refuse_empty_names
from stator_core.model.keys.rules import check_key
from stator_core.model.refusals import ValueRefused
from stator_core.model.sizes import PAGE_JSON_BYTES_MAX, STORED_ITEM_BYTES_MAX
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item, validate_item
from stator_core.model.values.rules import EMPTY_NAME, check_names
from stator_core.requests.items.batch_echo import echo_reads
from stator_core.requests.items.batch_members import check_table_names
from stator_core.requests.members.constraints import (
    RETURN_CONSUMED_CAPACITY,
    TABLE_NAME,
    Violations,
    table_name_of,
)
from stator_core.requests.members.layers import WITHOUT_EXPRESSION, mixing_text, plain_values
from stator_core.requests.members.nested_keys import check_nested_keys
from stator_core.requests.members.return_values import NONE
from stator_core.requests.members.rules import consumed_capacity
from stator_core.requests.members.shapes import (
    ATTRIBUTE_MAP,
    BOOLEAN,
    STRING,
    STRING_LIST,
    STRING_MAP,
    List,
    Map,
    Structure,
    check,
)

SHAPE: Final = Structure(
    "BatchGetItemInput",
    {
        "RequestItems": Map(
            Structure(
                "KeysAndAttributes",
                {
                    "Keys": List(ATTRIBUTE_MAP),
                    "AttributesToGet": STRING_LIST,
                    "ConsistentRead": BOOLEAN,
                    "ProjectionExpression": STRING,
                    "ExpressionAttributeNames": STRING_MAP,
                },
            )
        ),
        "ReturnConsumedCapacity": STRING,
    },
)
_TABLE_MEMBERS: Final = frozenset(
    ("Keys", "ConsistentRead", "ProjectionExpression", "ExpressionAttributeNames")
)
MIXED: Final = mixing_text(["AttributesToGet"], ["ProjectionExpression"])
REQUIRED: Final = "The requestItems parameter is required for BatchGetItem"
DUPLICATES: Final = "Provided list of item keys contains duplicates"
# A member that `--strict` adds to a request: one partition key gives a megabyte at most.
BY_PARTITION: Final = "StatorByPartition"
TOO_MANY: Final = "Too many items requested for the BatchGetItem call"


@dataclass(slots=True)
class TableKeys:
    """The keys wanted of one table.

    `sent_name` is the table's name as the caller wrote it, which may be an ARN; `settings` the rest
    of its request, as it was sent; `written` the JSON of each key before it became canonical.
    """

    table_name: str
    sent_name: str
    keys: list[Item]
    projection: Projection | None
    consistent_read: bool
    settings: dict[str, Any]
    written: list[bytes]

    def check(self, table: Table) -> None:
        """Check every key against the schema, and that the projection does not reach into a key."""
        for key in self.keys:
            check_key(table, key)
        check_nested_keys(table, self.projection)

    def project(self, payload: bytes) -> bytes:
        """Return the JSON of a found item as the caller asked for it."""
        if self.projection is None:
            return payload
        return self.projection.project_json(payload)


@dataclass(slots=True)
class BatchGetItem:
    """The parsed request; tables in the order in which the caller named them."""

    tables: list[TableKeys]
    return_consumed_capacity: str
    is_by_partition: bool = False  # it has `BY_PARTITION`


# 16 MB of items could be a gigabyte of JSON. Beyond this much, the other keys are unprocessed.
_JSON_BYTES_FULL: Final = PAGE_JSON_BYTES_MAX - STORED_ITEM_BYTES_MAX


class BatchGetAnswer:
    """Collects the items of one call. Each key is fed once, in any order, by its two positions."""

    __slots__ = ("_bytes", "_found", "_json_bytes", "_request", "_units", "_unprocessed", "full")

    def __init__(self, request: BatchGetItem) -> None:
        self._request = request
        self._found: list[list[bytes]] = [[] for _ in request.tables]
        self._unprocessed: list[list[Item]] = [[] for _ in request.tables]
        self._units = [0.0] * len(request.tables)
        self._bytes = self._json_bytes = 0
        self.full = False

    def feed(
        self, table: int, key: int, payload: bytes | None, size: int, units: float | None = None
    ) -> bool:
        """Take what was found at a key: the item's JSON and size in bytes, or None and 0.

        False: the answer would pass 16 MB. The key is unprocessed then, as is every key after it;
        a shell may stop reading and `leave` the rest. `units` are for who knows what the read cost.
        """
        if self.full or self._bytes + size > BATCH_GET_ANSWER_BYTES_MAX:
            self.full = True
            self.leave(table, key)
            return False
        wanted = self._request.tables[table]
        self._bytes += size
        if self._request.return_consumed_capacity != NONE:
            by_size = capacity.read_units(size, wanted.consistent_read)
            self._units[table] += by_size if units is None else units
        if payload is not None:
            self._found[table].append(
                payload if wanted.projection is None else wanted.project(payload)
            )
            self._json_bytes += len(payload)
            self.full = self._json_bytes > _JSON_BYTES_FULL
        return True

    def leave(self, table: int, key: int) -> None:
        """Give a key back to the caller: it was not read."""
        self._unprocessed[table].append(self._request.tables[table].keys[key])

    def consumed_capacity(self) -> list[dict[str, Any]] | None:
        """Return one entry per table, or None if not asked for. Each item is rounded by itself."""
        mode = self._request.return_consumed_capacity
        if mode == NONE:
            return None
        entries = [
            capacity.consumed(wanted.sent_name, mode, units)
            for wanted, units in zip(self._request.tables, self._units, strict=True)
        ]
        return [entry for entry in entries if entry is not None] or None

    def response(self) -> bytes:
        parts = [b'{"Responses":{']  # One join, because each copy of 16 MB takes milliseconds.
        for wanted, found in zip(self._request.tables, self._found, strict=True):
            separated = [b","] * (2 * len(found) - 1)
            separated[::2] = found
            parts += (orjson.dumps(wanted.sent_name), b":[", *separated, b"],")
        parts[-1] = b']},"UnprocessedKeys":'
        parts.append(orjson.dumps(self._unprocessed_keys()))
        consumed = self.consumed_capacity()
        if consumed is not None:
            parts += (b',"ConsumedCapacity":', orjson.dumps(consumed))
        parts.append(b"}")
        return b"".join(parts)

    def _unprocessed_keys(self) -> dict[str, Any]:
        """Return the unprocessed keys with their table's settings, ready to be sent again."""
        return {
            wanted.sent_name: {"Keys": unprocessed, **wanted.settings}
            for wanted, unprocessed in zip(self._request.tables, self._unprocessed, strict=True)
            if unprocessed
        }


def parse(body: dict[str, Any]) -> BatchGetItem:
    """Read and check a body by itself (no table yet).

    Raises SerializationException and ValidationException.
    """
    try:
        request = _parse_usual(body)
    except DynamoDBError:
        request = None  # The slow path finds the first error in DynamoDB's order, and its words.
    request = request or _parse_in_order(body)
    request.is_by_partition = BY_PARTITION in body
    return request


def _parse_usual(body: dict[str, Any]) -> BatchGetItem | None:
    """Parse on the fast path. Return None unless the request is usual and valid."""
    tables = body.get("RequestItems")
    mode = body.get("ReturnConsumedCapacity", NONE)
    if type(tables) is not dict or not tables or mode not in RETURN_CONSUMED_CAPACITY:
        return None
    total = 0
    for name, wanted in tables.items():
        if TABLE_NAME.fullmatch(name) is None or not _is_usual(wanted):
            return None
        total += len(wanted["Keys"])
    if total > BATCH_GET_KEYS_MAX:
        return None
    return BatchGetItem([_table(name, wanted, Layer.NEW) for name, wanted in tables.items()], mode)


def _is_usual(wanted: Any) -> bool:
    """Return whether one table's request has only members and types that the fast path takes."""
    if type(wanted) is not dict or not wanted.keys() <= _TABLE_MEMBERS:
        return False
    wanted_keys = wanted.get("Keys")
    return (
        type(wanted_keys) is list
        and len(wanted_keys) > 0
        and all(type(key) is dict and plain_values(key) for key in wanted_keys)
        and type(wanted.get("ConsistentRead", False)) is bool
        and type(wanted.get("ProjectionExpression", "")) is str
        and ("ProjectionExpression" in wanted or "ExpressionAttributeNames" not in wanted)
    )


def _parse_in_order(body: dict[str, Any]) -> BatchGetItem:
    """Parse on the slow path, with every check in DynamoDB's order."""
    oddities = check(body, SHAPE)
    layer = Layer.OLD if oddities.old_layer else Layer.NEW
    _check_members(body)
    tables: dict[str, dict[str, Any]] = body["RequestItems"]
    for wanted in tables.values():
        _refuse_empty_names(wanted, layer)
    _refuse_mixing(tables)
    request = BatchGetItem(
        [_table(name, wanted, layer) for name, wanted in tables.items()],
        body.get("ReturnConsumedCapacity", NONE),
    )
    if sum(len(wanted.keys) for wanted in request.tables) > BATCH_GET_KEYS_MAX:
        raise ValidationException(TOO_MANY)
    return request


def _check_members(body: dict[str, Any]) -> None:
    """Check every member by itself, in three rounds. Raises ValidationException."""
    violations = Violations()
    tables: dict[str, dict[str, Any]] | None = body.get("RequestItems")
    if tables is None:
        raise ValidationException(REQUIRED)
    violations.length_without_value("RequestItems", tables, 1)
    for name, wanted in tables.items():
        violations.length_without_value(f"RequestItems.{name}.member.Keys", wanted.get("Keys"), 1)
    violations.raise_any()
    check_table_names(violations, tables, echo_reads)
    consumed_capacity(body, violations)
    for name, wanted in tables.items():
        path = f"requestItems.{name}.member"
        violations.require(f"{path}.keys", wanted.get("Keys"))
        for position, key in enumerate(wanted.get("Keys", ()), start=1):
            violations.require(f"{path}.keys.{position}.member", key)
        violations.length(f"{path}.attributesToGet", wanted.get("AttributesToGet"), 1)
    violations.raise_any()
    for name, wanted in tables.items():
        path = f"RequestItems.{name}.member.Keys"
        violations.length_without_value(path, wanted["Keys"], 1, BATCH_GET_KEYS_MAX)
    violations.raise_any()


def _refuse_empty_names(wanted: dict[str, Any], layer: Layer) -> None:
    """Refuse empty attribute names, which DynamoDB does before all checks across members."""
    if "" in wanted.get("AttributesToGet", ()):
        raise ValidationException(EMPTY_NAME)
    for key in wanted["Keys"]:
        check_names({"M": key})
    refuse_empty_names(wanted, layer)


def _refuse_mixing(tables: dict[str, dict[str, Any]]) -> None:
    """Refuse the legacy parameter beside an expression, even if that is on another table."""
    older = any("AttributesToGet" in wanted for wanted in tables.values())
    newer = any("ProjectionExpression" in wanted for wanted in tables.values())
    if older and newer:
        raise ValidationException(MIXED)
    for wanted in tables.values():
        if "ExpressionAttributeNames" in wanted and "ProjectionExpression" not in wanted:
            raise ValidationException("ExpressionAttributeNames" + WITHOUT_EXPRESSION)


def _table(name: str, wanted: dict[str, Any], layer: Layer) -> TableKeys:
    """Parse one table's part: its keys' values and then its projection, as GetItem does.

    Raises ValidationException.
    """
    substitutions = Substitutions.parse(wanted, layer)
    wanted_keys: list[Item] = wanted["Keys"]
    # Keys are compared as they are written: 1 and 1.0 are two here (captured 2026-10).
    written = [_written(key) for key in wanted_keys]
    for key in wanted_keys:
        try:
            validate_item(key)
        except ValueRefused as refused:
            raise layer.refused_value(refused) from None
    projection = None
    if "AttributesToGet" in wanted:
        projection = compile_attributes_to_get(wanted["AttributesToGet"])
    elif "ProjectionExpression" in wanted:
        projection = compile_projection(wanted["ProjectionExpression"], substitutions)
        substitutions.check_all_used(layer)
    if len(set(written)) < len(wanted_keys):
        raise ValidationException(DUPLICATES)
    settings = {member: value for member, value in wanted.items() if member != "Keys"}
    return TableKeys(
        table_name=table_name_of(name),
        sent_name=name,
        keys=wanted_keys,
        projection=projection,
        consistent_read=wanted.get("ConsistentRead", False),
        settings=settings,
        written=written,
    )


def _written(key: Item) -> bytes:
    """Return a key as the caller wrote it, but with its attributes sorted."""
    try:
        return orjson.dumps(key, option=orjson.OPT_SORT_KEYS)
    except orjson.JSONEncodeError:
        return b""  # Nested too deep for any key; its values are about to be refused.
