"""From the arguments of one of the ten operations to its body in DynamoDB's JSON.

A *rest* is an item without its key attributes: a byte string with the id of an attribute list, and
the values. Invariant: equal requests give equal bodies, since the cache knows a Query by its body.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.features.cache.dax import cbor
from stator_core.features.cache.dax.attribute_lists import ID_BITS, Lookup
from stator_core.features.cache.dax.cbor import Malformed, Reader, checked, utf8
from stator_core.features.cache.dax.expressions import Paths, Printer
from stator_core.features.cache.dax.keys import MISMATCH, read_key
from stator_core.features.cache.dax.stream import SERVICE, Method, Request
from stator_core.features.cache.dax.values import read_value
from stator_core.json_types import Body
from stator_core.model.tables.table import KeySchema
from stator_core.model.values.item import Item

SchemaOf = Callable[[str], KeySchema]  # by a table's name. Raises DynamoDBError.

_PROJECTION, _START_KEY = 0, 9  # options
_EXPRESSIONS: Final = {4: "ConditionExpression", 8: "UpdateExpression", 10: "FilterExpression"}
_ACTIONS: Final = {2: "Put", 7: "Delete", 9: "Update", 12: "ConditionCheck"}
_ALL_OLD: Final = 2
_GET_ITEM: Final = cbor.integer(SERVICE) + cbor.integer(Method.GetItem)
# Options that say nothing, as clients write them: perhaps not consistent, and perhaps no units.
_PLAIN_ENDS: Final = frozenset(
    map(bytes.fromhex, ["f6", "bfff", "bf02f4ff", "bf0300ff", "bf02f40300ff"])
)


def _choice(first: int, *words: str) -> Callable[[Any], str]:
    def read(value: Any) -> str:
        if not 0 <= checked(value, int) - first < len(words):
            raise Malformed(f"Expected the number of one of {', '.join(words)}")
        return words[int(value) - first]

    return read


def _flag(value: Any) -> bool:
    return value if type(value) is bool else bool(checked(value, int))


def _count(value: Any) -> int:
    if checked(value, int).bit_length() > 63:
        raise Malformed("An integer is too large")
    return int(value)


_SELECT: Final = "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES", "COUNT", "SPECIFIC_ATTRIBUTES"
# The options that are one member each. Clients also send the placeholders that they have resolved.
_OPTIONS: Final[dict[int, tuple[str, Callable[[Any], Any]]]] = {
    2: ("ConsistentRead", _flag),
    3: ("ReturnConsumedCapacity", _choice(0, "NONE", "TOTAL", "INDEXES")),
    6: ("ReturnItemCollectionMetrics", _choice(0, "NONE", "SIZE")),
    7: ("ReturnValues", _choice(1, "NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW")),
    11: ("IndexName", utf8),
    13: ("Limit", _count),
    14: ("ScanIndexForward", _flag),
    15: ("Select", _choice(1, *_SELECT)),
    16: ("Segment", _count),
    17: ("TotalSegments", _count),
    19: ("ClientRequestToken", utf8),
}


class Dialect(Enum):
    """A client's way of sending Select.

    Go's client says ALL_ATTRIBUTES where its caller gave no Select, and the other way round.

    A later version may fix that. Then its silence must not be taken for ALL_ATTRIBUTES.
    """

    PLAIN = "plain"
    GO = "go"
    LATER_GO = "later go"

    @classmethod
    def of(cls, agent: str) -> Dialect:
        name, _, version = agent.partition("-")
        if name != "DaxGoV2Client":
            return cls.PLAIN
        return cls.GO if version in ("1.0.0", "1.0.1", "1.0.2", "1.0.3") else cls.LATER_GO


@dataclass(frozen=True, slots=True)
class Shape:
    """How the items of a table, or of one action of a transaction, are to be answered."""

    table: str
    schema: KeySchema
    paths: Paths | None = None  # of a projection


@dataclass(frozen=True, slots=True)
class Call:
    """A translated request. `shapes` has one for each table of a batch or transaction's action."""

    operation: str
    body: Body
    shapes: tuple[Shape, ...]


def plain_get(data: bytes) -> tuple[str, bytes] | None:
    """Return the table and key if the bytes are exactly one GetItem of the usual form."""
    if not data.startswith(_GET_ITEM):
        return None
    table = cbor.short_string(data, len(_GET_ITEM), cbor.BYTES)
    key = table and cbor.short_string(data, table[1], cbor.BYTES)
    if table and key and data[key[1] :] in _PLAIN_ENDS and table[0].isascii():
        return table[0].decode(), key[0]
    return None


def translate(request: Request, dialect: Dialect, schema_of: SchemaOf, lists: Lookup) -> Call:
    """Translate a DAX request into one of DynamoDB's JSON API. Raises DynamoDBError."""
    translation, arguments = _Translation(schema_of, lists), request.arguments
    options = {} if arguments[-1] is None else checked(arguments[-1], dict)
    body = {
        member: read(options[key])
        for key, (member, read) in _OPTIONS.items()
        if options.get(key) is not None
    }
    if dialect is not Dialect.PLAIN and body.get("Select") == _SELECT[0]:
        del body["Select"]
    elif dialect is Dialect.GO and request.method in (Method.Query, Method.Scan):
        body.setdefault("Select", _SELECT[0])
    if (several := _OF_SEVERAL.get(request.method)) is not None:
        body |= several(translation, *arguments[:-1])
    else:
        body = translation.single(request.method, arguments[:-1], options, body)
    return Call(request.method.name, body, tuple(translation.shapes))


class _Translation:
    def __init__(self, schema_of: SchemaOf, lists: Lookup) -> None:
        self.shapes: list[Shape] = []
        self._schema_of = schema_of
        self._lists = lists
        self._reader = Reader()

    def single(self, method: Method, arguments: list[Any], options: Any, given: Body) -> Body:
        printer, table = Printer(self._reader), utf8(arguments[0])
        body: Body = {"TableName": table}
        schema = self._shape(table, options.get(_PROJECTION), printer, body)
        if method is Method.PutItem:
            body["Item"] = self._item(schema, *arguments[1:])
        elif method is Method.Query:
            body["KeyConditionExpression"] = printer.condition(arguments[1])
        elif method is not Method.Scan:
            body["Key"] = read_key(schema, arguments[1])
        self._expressions({key: options.get(key) for key in _EXPRESSIONS}, printer, body)
        if start := options.get(_START_KEY):  # An empty one is none.
            is_named = "IndexName" in given
            body["ExclusiveStartKey"] = self._named(start) if is_named else read_key(schema, start)
        return body | given

    def batch_get(self, tables: Any) -> Body:
        requested = {}
        for table, asked in checked(tables, dict).items():
            if len(checked(asked, list)) != 3:
                raise Malformed("Expected a table's consistency, projection and keys")
            printer = Printer(self._reader)
            wanted: Body = {}
            schema = self._shape(utf8(table), asked[1], printer, wanted)
            wanted["Keys"] = [read_key(schema, key) for key in checked(asked[2], list)]
            if asked[0] is not None and _flag(asked[0]):
                wanted["ConsistentRead"] = True
            requested[table] = wanted | printer.placeholders()
        return {"RequestItems": requested}

    def batch_write(self, tables: Any) -> Body:
        requested = {}
        for table, flat in checked(tables, dict).items():
            schema = self._shape(utf8(table), None, Printer(self._reader), {})
            requested[table] = [
                {"DeleteRequest": {"Key": read_key(schema, key)}}
                if rest is None
                else {"PutRequest": {"Item": self._item(schema, key, rest)}}
                for key, rest in _side_by_side(checked(flat, list)[::2], flat[1::2])
            ]
        return {"RequestItems": requested}

    def transact_get(self, *columns: Any) -> Body:
        actions = []
        for table, key, projection in _side_by_side(*columns):
            printer = Printer(self._reader)
            action: Body = {"TableName": utf8(table)}
            action["Key"] = read_key(self._shape(utf8(table), projection, printer, action), key)
            actions.append({"Get": action | printer.placeholders()})
        return {"TransactItems": actions}

    def transact_write(self, *columns: Any) -> Body:
        actions = []
        for kind, table, key, rest, _, returned, condition, update in _side_by_side(*columns):
            if (name := _ACTIONS.get(checked(kind, int))) is None:
                raise Malformed("A transaction has an action that is not known here")
            printer = Printer(self._reader)
            action: Body = {"TableName": utf8(table)}
            schema = self._shape(utf8(table), None, printer, action)
            if name == "Put":
                action["Item"] = self._item(schema, key, rest)
            else:
                action["Key"] = read_key(schema, key)
            self._expressions({4: condition, 8: update}, printer, action)
            if returned == _ALL_OLD:
                action["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"
            actions.append({name: action})
        return {"TransactItems": actions}

    def _shape(self, table: str, projection: Any, printer: Printer, into: Body) -> KeySchema:
        schema, paths = self._schema_of(table), None
        if projection is not None:
            into["ProjectionExpression"], paths = printer.projection(projection)
        self.shapes.append(Shape(table, schema, paths))
        return schema

    def _expressions(self, trees: dict[int, Any], printer: Printer, into: Body) -> None:
        for key, tree in trees.items():
            if tree is not None:
                is_update = _EXPRESSIONS[key] == "UpdateExpression"
                into[_EXPRESSIONS[key]] = (printer.update if is_update else printer.condition)(tree)
        into |= printer.placeholders()

    def _item(self, schema: KeySchema, key: Any, rest: Any) -> Item:
        item = read_key(schema, key)
        list_id, *values = self._reader.all(rest) or [None]
        if (names := self._lists.names_of(read_list_id(list_id))) is None:
            return item
        if len(names) != len(values):
            raise Malformed("An item has not one value for each name of its attribute list")
        if not item.keys().isdisjoint(names):
            raise ValidationException(MISMATCH)
        return item | dict(zip(names, map(read_value, values), strict=True))

    def _named(self, key: Any) -> Item:
        members = checked(self._reader.one(key), dict)
        return {checked(name, str): read_value(value) for name, value in members.items()}


def read_list_id(value: Any) -> int:
    """Check and return the id of an attribute list. Raises Malformed."""
    if not 0 <= checked(value, int) < 1 << ID_BITS:
        raise Malformed("This is no id of an attribute list")
    return int(value)


def read_names(value: Any) -> tuple[str, ...]:
    """Decode an attribute list's names, which Java's client sends as a set. Raises Malformed."""
    names = checked(value.value if type(value) is cbor.Tagged else value, list)
    if len({checked(name, str) for name in names}) != len(names):
        raise Malformed("An attribute list has a name twice")
    return tuple(names)


def _side_by_side(first: Any, *others: Any) -> list[tuple[Any, ...]]:
    """Zip arrays of equal length into rows. Null stands for an array of nulls."""
    nulls = [None] * len(checked(first, list))
    columns = [nulls if each is None else checked(each, list) for each in others]
    if any(len(each) != len(first) for each in columns):
        raise Malformed("Arrays that run side by side differ in length")
    return list(zip(first, *columns, strict=True))


_OF_SEVERAL: Final[dict[Method, Callable[..., Body]]] = {
    Method.BatchGetItem: _Translation.batch_get,
    Method.BatchWriteItem: _Translation.batch_write,
    Method.TransactGetItems: _Translation.transact_get,
    Method.TransactWriteItems: _Translation.transact_write,
}
