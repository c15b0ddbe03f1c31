"""From the answers of DynamoDB's JSON API to the results of DAX's protocol.

Clients are particular about which maps tell their length and which are open: Java's loses members
otherwise, or waits for ever. What was not asked for is empty, never null.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from stator_core.features.cache.dax import cbor
from stator_core.features.cache.dax.attribute_lists import Lookup
from stator_core.features.cache.dax.expressions import pick
from stator_core.features.cache.dax.keys import write_key
from stator_core.features.cache.dax.requests import Call, Shape
from stator_core.features.cache.dax.values import write_value
from stator_core.features.cache.rules import CacheNode
from stator_core.json_types import Body
from stator_core.model.values.item import Item

SUCCESS: Final = cbor.array([])  # the codes of no error
_ITEM, _UNITS, _ATTRIBUTES, _METRICS, _ITEMS, _COUNT, _LAST_KEY, _SCANNED = 0, 1, 2, 3, 7, 8, 9, 10
_KINDS_OF_UNITS: Final = {1: "CapacityUnits", 2: "ReadCapacityUnits", 3: "WriteCapacityUnits"}
_INDEXES: Final = {6: "GlobalSecondaryIndexes", 7: "LocalSecondaryIndexes"}
_LEADER: Final = 1


def write_result(call: Call, answer: Body, lists: Lookup) -> bytes:
    """Encode the answer of a call.

    A BatchWriteItem must have left nothing unprocessed, because most clients cannot read that.
    """
    return SUCCESS + _WRITERS.get(call.operation, _single)(call, answer, lists)


def write_rest(shape: Shape, item: Item, lists: Lookup) -> bytes:
    """Encode an item's attributes other than its key.

    The names are sorted, as clients sort theirs, so that equal items share an attribute list.
    """
    names = tuple(sorted(item.keys() - shape.schema.names))
    values = [write_value(item[name]) for name in names]
    return cbor.binary(cbor.integer(lists.id_of(names)) + b"".join(values))


def write_endpoints(nodes: Iterable[tuple[CacheNode, bytes]]) -> bytes:
    """Encode nodes with their packed IP addresses. Python's client wants exactly these members."""
    written = [
        [
            *(cbor.integer(node.node_id), cbor.text(node.host), cbor.binary(address)),
            *(cbor.integer(node.port), cbor.integer(_LEADER), cbor.text(node.zone)),
            cbor.integer(0),  # would change with the leader
        ]
        for node, address in nodes
    ]
    return cbor.array([cbor.numbered(dict(enumerate(each)), is_open=False) for each in written])


def _single(call: Call, answer: Body, lists: Lookup) -> bytes:
    (shape,), members = call.shapes, {}
    if "Item" in answer:
        members[_ITEM] = _item(shape, answer["Item"], lists)
    if "ConsumedCapacity" in answer:
        members[_UNITS] = _units(answer["ConsumedCapacity"])
    if "Attributes" in answer:
        is_whole = not call.body.get("ReturnValues", "").startswith("UPDATED")
        members[_ATTRIBUTES] = (write_rest if is_whole else _updated)(
            shape, answer["Attributes"], lists
        )
    if "ItemCollectionMetrics" in answer:
        members[_METRICS] = _metrics(answer["ItemCollectionMetrics"])
    if "Items" in answer:
        before = b"" if shape.paths is not None else cbor.head(cbor.ARRAY, 2)
        members[_ITEMS] = cbor.array([before + _found(shape, it, lists) for it in answer["Items"]])
    if "Count" in answer:
        members[_COUNT] = cbor.integer(answer["Count"])
        members[_SCANNED] = cbor.integer(answer["ScannedCount"])
    if (last := answer.get("LastEvaluatedKey")) is not None:
        is_named = "IndexName" in call.body
        members[_LAST_KEY] = _named_key(last) if is_named else write_key(shape.schema, last)
    return cbor.numbered(members)


def _batch_get(call: Call, answer: Body, lists: Lookup) -> bytes:
    found, unprocessed = {}, {}
    for shape in call.shapes:
        if (items := answer["Responses"].get(shape.table)) is not None:
            count = len(items) * (2 if shape.paths is None else 1)
            written = b"".join([_found(shape, each, lists) for each in items])
            found[shape.table] = cbor.head(cbor.ARRAY, count) + written
        keys = answer.get("UnprocessedKeys", {}).get(shape.table, {}).get("Keys", ())
        unprocessed[shape.table] = cbor.array([write_key(shape.schema, each) for each in keys])
    units = [_units(each) for each in answer.get("ConsumedCapacity", ())]
    return cbor.array([cbor.named(found), cbor.named(unprocessed)]) + cbor.array(units)


def _batch_write(_call: Call, answer: Body, _lists: Lookup) -> bytes:
    assert not answer.get("UnprocessedItems")
    units = [_units(each) for each in answer.get("ConsumedCapacity", ())]
    return cbor.named({}) + cbor.array(units) + _metrics_by_table(answer)


def _transact_get(call: Call, answer: Body, lists: Lookup) -> bytes:
    items = [
        _item(shape, each["Item"], lists) if "Item" in each else cbor.NULL
        for shape, each in zip(call.shapes, answer["Responses"], strict=True)
    ]
    return cbor.array([cbor.array(items), _transaction_units(answer)])


def _transact_write(_call: Call, answer: Body, _lists: Lookup) -> bytes:
    return cbor.array([cbor.array([]), _transaction_units(answer), _metrics_by_table(answer)])


def _item(shape: Shape, item: Item, lists: Lookup) -> bytes:
    """Encode an item without its key, or a projection's values by the numbers of their paths."""
    if shape.paths is None:
        return write_rest(shape, item, lists)
    values = enumerate(pick(item, path) for path in shape.paths)
    return cbor.numbered({at: write_value(each) for at, each in values if each is not None})


def _found(shape: Shape, item: Item, lists: Lookup) -> bytes:
    """Encode an item whose key the client cannot know. The key comes first, unless projected."""
    key = write_key(shape.schema, item) if shape.paths is None else b""
    return key + _item(shape, item, lists)


def _updated(_shape: Shape, attributes: Item, lists: Lookup) -> bytes:
    names = tuple(sorted(attributes))
    values = {at: write_value(attributes[name]) for at, name in enumerate(names)}
    return cbor.binary(cbor.integer(lists.id_of(names)) + cbor.numbered(values))


def _named_key(key: Item) -> bytes:
    pairs = b"".join(cbor.text(name) + write_value(value) for name, value in key.items())
    return cbor.binary(cbor.OPEN_MAP + pairs + cbor.BREAK)


def _units(consumed: Body) -> bytes:
    def total(of: Body) -> bytes:
        return cbor.double(of["CapacityUnits"])

    parts = [cbor.text(consumed["TableName"]), total(consumed)]
    parts.append(total(consumed["Table"]) if "Table" in consumed else cbor.NULL)
    for member in _INDEXES.values():
        indexes = {name: total(each) for name, each in consumed.get(member, {}).items()}
        parts.append(cbor.named(indexes) if indexes else cbor.NULL)
    return cbor.binary(b"".join(parts))


def _transaction_units(answer: Body) -> bytes:
    def kinds(of: Body) -> dict[int, bytes]:
        return {key: cbor.double(of[name]) for key, name in _KINDS_OF_UNITS.items() if name in of}

    def inner(of: Body) -> bytes:
        return cbor.numbered(kinds(of), is_open=False)

    tables = []
    for consumed in answer.get("ConsumedCapacity", ()):
        members = kinds(consumed) | {4: cbor.text(consumed["TableName"])}
        if "Table" in consumed:
            members[5] = inner(consumed["Table"])
        for key, member in _INDEXES.items():
            if indexes := consumed.get(member):
                members[key] = cbor.named({name: inner(each) for name, each in indexes.items()})
        tables.append(cbor.numbered(members))
    return cbor.array(tables)


def _metrics(metrics: Body) -> bytes:
    (key,) = metrics["ItemCollectionKey"].values()
    sizes = b"".join(map(cbor.double, metrics["SizeEstimateRangeGB"]))
    return cbor.binary(write_value(key) + sizes)


def _metrics_by_table(answer: Body) -> bytes:
    tables: dict[str, Any] = answer.get("ItemCollectionMetrics", {})
    return cbor.named({name: cbor.array([*map(_metrics, each)]) for name, each in tables.items()})


_WRITERS: Final = {
    "BatchGetItem": _batch_get,
    "BatchWriteItem": _batch_write,
    "TransactGetItems": _transact_get,
    "TransactWriteItems": _transact_write,
}
