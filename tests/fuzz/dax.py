"""The bytes of a connection of DAX's protocol: the parser alone, and the server behind it."""

from __future__ import annotations

from contextlib import closing, suppress

from cbor2 import CBORTag

from stator_core.errors import DynamoDBError, ResourceNotFoundException
from stator_core.features.cache.dax import requests
from stator_core.features.cache.dax.attribute_lists import Lists, Lookup, free_id
from stator_core.features.cache.dax.stream import Method, Stream, read_request
from stator_core.model.tables.table import KeyAttribute, KeySchema
from support import dax_wire as wire
from support.cache.dax_gateway import KEY, Gateway
from support.dax_wire import expression, joined, path, projection, request, value

NAMES = "a", "c", "m"
LIST_ID = free_id(NAMES, ())
BYTES_MAX = 4_000
SCHEMAS = {
    "Music": KeySchema((KeyAttribute("pk", "S"),), (KeyAttribute("sk", "N"),)),
    "Simple": KeySchema((KeyAttribute("pk", "S"),), ()),
    "Number": KeySchema((KeyAttribute("pk", "N"),), (KeyAttribute("sk", "B"),)),
}


def dax_frames(data: bytes) -> None:
    """Refused or translated, and the same however the network cuts them."""
    if data:
        assert _translated(data[1:], 1 + data[0] % 32) == _translated(data[1:], len(data))


def _translated(data: bytes, slice_bytes: int) -> list[object]:
    stream, noted = Stream(), []
    stream.buffer += wire.greeting()
    stream.take(BYTES_MAX)
    try:
        for start in range(0, len(data), slice_bytes):
            stream.buffer += data[start : start + slice_bytes]
            while (whole := stream.take(BYTES_MAX)) is not None:
                noted.append(whole)
                with suppress(DynamoDBError):
                    noted.append(_body(whole))
    except DynamoDBError as error:
        noted.append(error.message)
    return noted


def _body(whole: bytes) -> object:
    (lists := Lists()).add([(LIST_ID, NAMES)])
    asked = read_request(whole)
    if (plain := requests.plain_get(whole)) is not None:
        table, key, options = asked.arguments
        assert (table.decode(), key) == plain and not any((options or {}).values())
    if asked.method.name.isupper():
        return asked.method
    return requests.translate(asked, requests.Dialect.PLAIN, _schema, Lookup(lists)).body


def _schema(table: str) -> KeySchema:
    if table not in SCHEMAS:
        raise ResourceNotFoundException("no such table")
    return SCHEMAS[table]


def dax_requests(data: bytes) -> None:
    """What follows a good signature: the server is at no fault, and serves another client."""
    with closing(Gateway()) as gateway:
        other = gateway.connect()
        other.list_id(*NAMES)
        assert b"InternalServerError" not in gateway.connect().send(data) or b"Internal" in data
        assert other.refusal(Method.Scan, b"Simple", None) is None
        gateway.world.check()


_KEY = joined("p") + bytes.fromhex("c11c0000")
_VALUES = [1.5, CBORTag(4, [-2, 10**30]), b"b", None, True, CBORTag(3321, ["s"]), {"n": []}]
_REST = joined(LIST_ID, "x", _VALUES, {"n": CBORTag(3322, [1, 2])})
_PATHS = projection(path("c", 1), path("m", "n"))
_PARTITION = expression([wire.EQUAL, path("pk"), value(0)], "p")
_CONDITION = expression(
    [7, [8, [9, [16, path("c")], value(0), value(1)]], [10, path("m", "n"), [value(0)]]], 1, 2
)
_UPDATE = expression(
    [[19, path("d"), [25, [23, path("d"), value(0)], value(0)]], [22, path("c")]], 1
)
_AFTER = joined({"pk": "p", "sk": 1, "a": "x"})
REQUESTS = [
    request(Method.ENDPOINTS),
    request(Method.DEFINE_KEY_SCHEMA, b"Music"),
    request(Method.DEFINE_ATTRIBUTE_LIST_ID, CBORTag(3321, ["x", "y"])),
    request(Method.DEFINE_ATTRIBUTE_LIST, LIST_ID),
    wire.authorization(KEY, 1_800_000_000.0) + request(Method.GetItem, b"Music", _KEY, None) * 3,
    request(Method.GetItem, b"Music", _KEY, {0: _PATHS, 2: True, 3: 2}),
    request(Method.PutItem, b"Music", _KEY, _REST, {4: _CONDITION, 6: 1, 7: 2}),
    request(Method.UpdateItem, b"Simple", b"p", {8: _UPDATE, 7: 5}),
    request(Method.DeleteItem, b"Music", _KEY, {7: 2}),
    request(Method.Query, b"Music", _PARTITION, {10: _CONDITION, 9: _KEY, 13: 2, 14: 0}) * 2,
    request(Method.Scan, b"Music", {11: b"local", 9: _AFTER, 15: 2, 13: 1}),
    request(Method.BatchGetItem, {"Music": [False, _PATHS, [_KEY]]}, {3: 1}),
    request(Method.BatchWriteItem, {"Simple": [b"a", _REST, b"b", None]}, None),
    request(Method.TransactGetItems, [b"Music", b"Simple"], [_KEY, b"p"], [_PATHS, None], {3: 2}),
    request(
        Method.TransactWriteItems,
        *([2, 12], [b"Simple", b"Music"], [b"t", _KEY], [_REST, None], None, [1, 2]),
        *([None, _CONDITION], None, {19: "token"}),
    ),
]
