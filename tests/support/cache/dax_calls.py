"""Calls of all ten operations, with every type of value and of key, and every kind of expression.

They run in order on the tables of `TABLES`. Each name of a table begins with `PREFIX`.
"""

from __future__ import annotations

import base64
import itertools
import json
import re
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

from support.table_bodies import attributes, create_body, index, keys

PREFIX = "prefix."
MAIN, OTHER = f"{PREFIX}main", f"{PREFIX}S"
Call = tuple[str, str, dict[str, Any]]  # a label, the operation, and its body


def s(text: str) -> dict[str, Any]:
    return {"S": text}


def n(number: Any) -> dict[str, Any]:
    return {"N": str(number)}


def b(data: bytes) -> dict[str, Any]:
    return {"B": base64.b64encode(data).decode()}


NUMBERS = (
    *("0", "1", "-1", "23", "24", "255", "256", "65536", "4294967296", "1000", "1.5", "-12.5"),
    *("0.001", "9007199254740993", "9223372036854775807", "9223372036854775808"),
    *("-9223372036854775808", "-9223372036854775809", "18446744073709551616", "9" * 38),
    *("-0." + "1234567890" * 3 + "12345678", "1E+40", "1E+60", "-1E-60"),
)
EXTREMES = ("1E-130", "-1E-64", "1E+100", "-1E+100", "9." + "9" * 37 + "E+125")
KEY_VALUES = {
    "S": [s("a"), s("é\U0001f4be"), s("k" * 300)],
    "N": [n(7), n("-1.25"), n("9" * 38)],
    "B": [b(b"\0"), b(b"\xff\xbf"), b(b"k" * 30)],
}
KEY_TYPES = [*KEY_VALUES, *map("".join, itertools.product(KEY_VALUES, repeat=2))]
TABLES = [
    create_body(
        TableName=MAIN,
        KeySchema=keys("pk", "sk"),
        AttributeDefinitions=attributes(pk="S", sk="N", group="S", rank="N"),
        GlobalSecondaryIndexes=[index("global", "group", "rank")],
        LocalSecondaryIndexes=[
            index("local", "pk", "rank", Projection={"ProjectionType": "KEYS_ONLY"})
        ],
    ),
    *(
        create_body(
            TableName=PREFIX + types,
            KeySchema=keys(*("pk", "sk")[: len(types)]),
            AttributeDefinitions=attributes(**dict(zip(("pk", "sk"), types, strict=False))),
        )
        for types in KEY_TYPES
    ),
]
EVERY_TYPE = {
    "text": s("héllo \U0001f4be"),
    "empty": s(""),
    "number": n("12.5"),
    "bytes": b(b"\0\xff"),
    "yes": {"BOOL": True},
    "no": {"BOOL": False},
    "nothing": {"NULL": True},
    "texts": {"SS": ["a", "b"]},
    "numbers": {"NS": ["1", "2.5"]},
    "binaries": {"BS": ["AA==", "/w=="]},
    "list": {"L": [n(0), s("one"), {"M": {"deep": {"L": [n(1), n(2)]}}}, {"L": []}]},
    "map": {"M": {"inner": n(1), "other": {"M": {}}, "a.b": s("dotted")}},
}
VALUES = {
    ":one": n(1),
    ":two": n(2),
    ":four": n(4),
    ":twenty": n(20),
    ":p": s("p"),
    ":g": s("g"),
    ":a": s("a"),
    ":he": s("hé"),
    ":type": s("NS"),
    ":texts": {"SS": ["b", "c"]},
    ":list": {"L": [s("new")]},
    ":map": EVERY_TYPE["map"],
    ":null": {"NULL": True},
    ":true": {"BOOL": True},
    ":zero": b(b"\0"),
    ":numbers": {"NS": ["1"]},
}
CONDITIONS = (
    *(f"#rank {sign} :two" for sign in ("=", "<>", "<", "<=", ">", ">=")),
    *("#rank BETWEEN :two AND :four", "#rank IN (:one, :four, :a)", "#rank > sk"),
    *("attribute_exists(#map.#inner)", "attribute_not_exists(#list[2].deep[1])"),
    *("attribute_type(#numbers, :type)", "begins_with(#text, :he)", "begins_with(#bytes, :zero)"),
    *("contains(#texts, :a)", "size(#list) = :four", "#map = :map", "#nothing = :null"),
    *("#yes = :true", "NOT #rank = :one", "NOT (NOT #rank = :one)"),
    "#rank = :one OR #rank = :two AND sk = :one",
    "(#rank = :one OR #rank = :two) AND sk = :four",
    "NOT (#rank = :one OR #rank = :two) AND sk > :one",
    "sk > :one AND (sk < :twenty AND NOT (#rank = :one AND sk = :four))",
)
UPDATES = (
    *("SET #new = :one", "SET #number = #number + :two", "SET #number = :twenty - #number"),
    *("SET #list = list_append(#list, :list)", "SET #list = list_append(:list, #list)"),
    "SET #count = if_not_exists(#count, :one) + :one, #copy = #map",
    *("SET #map.#inner = :two", "SET #list[1] = :map", "REMOVE #list[0], #map.#other, #no"),
    *("ADD #number :one, #texts :texts", "DELETE #numbers :numbers"),
    "SET #text = :a REMOVE #empty ADD #added :four DELETE #texts :texts",
)
PROJECTIONS = (
    *("#text", "pk, sk", "#map.#inner, #list[1]", "#list[2].deep[1], #list[0]", "#absent"),
    *("#list[9], #map.#absent, #numbers", "#map.#other, #map.#inner"),
)
KEY_CONDITIONS = (
    "pk = :p",
    *(f"pk = :p AND sk {sign} :two" for sign in ("=", "<", "<=", ">", ">=")),
    "sk BETWEEN :two AND :four AND pk = :p",
)
UNITS = {"ReturnConsumedCapacity": "INDEXES"}
METRICS = {"ReturnItemCollectionMetrics": "SIZE"}
STRONG = {"ConsistentRead": True}


def key(number: Any, partition: str = "p") -> dict[str, Any]:
    return {"pk": s(partition), "sk": n(number)}


def body(table: str = MAIN, **members: Any) -> dict[str, Any]:
    """With the placeholders that its expressions use."""
    texts = " ".join(each for name, each in members.items() if name.endswith("Expression"))
    placeholders = {
        "ExpressionAttributeNames": {it: it[1:] for it in re.findall(r"#\w+", texts)},
        "ExpressionAttributeValues": {it: VALUES[it] for it in re.findall(r":\w+", texts)},
    }
    named = {"TableName": table} if table else {}
    return named | members | {name: each for name, each in placeholders.items() if each}


def _values() -> Iterator[Call]:
    for number in range(1, 6):
        indexed = {"group": s("g"), "rank": n(6 - number)}
        item = key(number) | indexed | (EVERY_TYPE if number % 2 else {})
        yield f"put {number}", "PutItem", body(Item=item)
    deep = s("bottom")
    for _ in range(15):
        deep = {"M": {"m": {"L": [deep]}}}
    others = {
        "every type": EVERY_TYPE,
        "only a key": {},
        "numbers": {f"n{at}": n(each) for at, each in enumerate((*NUMBERS, *EXTREMES))},
        "a set of numbers": {"set": {"NS": NUMBERS}},
        "odd names": {"é\U0001f4be": n(1), "\uffee": n(2), "a b.c": n(3), "Z": n(4), "1": n(5)},
        "no bytes": {"bytes": b(b"")},
        "deep": {"deep": deep},
        "large": {"large": s("x" * 300_000)},
    }
    for label, rest in others.items():
        yield f"put {label}", "PutItem", body(OTHER, Item={"pk": s(label)} | rest)
        yield f"get {label}", "GetItem", body(OTHER, Key={"pk": s(label)})
        yield f"get {label} strongly", "GetItem", body(OTHER, Key={"pk": s(label)}, **STRONG)
    yield "get nothing", "GetItem", body(Key=key(99))


def _keys() -> Iterator[Call]:
    for types in KEY_TYPES[1:]:
        table, names = PREFIX + types, ("pk", "sk")[: len(types)]
        rows = zip(*(KEY_VALUES[each] for each in types), strict=True)
        wanted = [dict(zip(names, row, strict=True)) for row in rows]
        for at, each in enumerate(wanted):
            yield f"put key {types} {at}", "PutItem", body(table, Item=each | {"at": n(at)})
        yield f"get key {types}", "GetItem", body(table, Key=wanted[1])
        yield f"get keys {types}", "BatchGetItem", {"RequestItems": {table: {"Keys": wanted}}}
        yield f"scan keys {types}", "Scan", body(table, Limit=2)
        yield f"scan after {types}", "Scan", body(table, ExclusiveStartKey=wanted[0])
    for partition, numbers in ((":a", NUMBERS), (":g", EXTREMES)):
        label, table = "usual" if numbers is NUMBERS else "extreme", f"{PREFIX}SN"
        puts = [{"PutRequest": {"Item": key(each, partition[1:])}} for each in numbers]
        yield f"put {label} sort keys", "BatchWriteItem", {"RequestItems": {table: puts}}
        asked = body(table, KeyConditionExpression=f"pk = {partition}")
        yield f"query {label} sort keys", "Query", asked
    yield "get by another spelling", "GetItem", body(Key=key("1.00"))


def _reads() -> Iterator[Call]:
    partition = {"KeyConditionExpression": "pk = :p"}
    for text in CONDITIONS:
        yield f"filter {text}", "Scan", body(FilterExpression=text, ProjectionExpression="sk")
    for text in PROJECTIONS:
        yield f"get {text}", "GetItem", body(Key=key(1), ProjectionExpression=text)
        yield f"query {text}", "Query", body(**partition, ProjectionExpression=text)
    for text in KEY_CONDITIONS:
        yield f"query {text}", "Query", body(KeyConditionExpression=text)
    by_group = {"IndexName": "global", "KeyConditionExpression": "#group = :g"}
    after = key(4) | {"group": s("g"), "rank": n(2)}
    queries = {
        "backwards": partition | {"ScanIndexForward": False, "Limit": 2},
        "after a key": partition | {"ExclusiveStartKey": key(2), "Limit": 2},
        "a count": partition | {"Select": "COUNT", "FilterExpression": "#rank > :two"},
        "nothing": {"KeyConditionExpression": "pk = :a"},
        "with units": partition | UNITS | STRONG,
        "a global index": by_group | {"Limit": 2},
        "a global index after a key": by_group | {"ExclusiveStartKey": after},
        "a local index": partition | {"IndexName": "local", "Limit": 3} | UNITS | STRONG,
        "past a local index": partition | {"IndexName": "local", "Select": "ALL_ATTRIBUTES"},
    }
    for label, members in queries.items():
        yield f"query {label}", "Query", body(**members)
    beginning = body(f"{PREFIX}SS", KeyConditionExpression="pk = :a AND begins_with(sk, :a)")
    yield "query a beginning", "Query", beginning
    yield "scan an index", "Scan", body(IndexName="global", Limit=3)
    for segment in range(2):
        yield f"scan segment {segment}", "Scan", body(Segment=segment, TotalSegments=2)
    total = {"ReturnConsumedCapacity": "TOTAL"}
    yield "get with units", "GetItem", body(Key=key(1), **total, **STRONG)


def _writes() -> Iterator[Call]:
    item = key(1, "w") | EVERY_TYPE
    yield "put for updates", "PutItem", body(Item=item, ReturnValues="ALL_OLD")
    for text in UPDATES:
        update = body(Key=key(1, "w"), UpdateExpression=text, ReturnValues="ALL_NEW")
        yield f"update {text}", "UpdateItem", update
    for returned in ("NONE", "ALL_OLD", "UPDATED_OLD", "UPDATED_NEW"):
        for text in ("ADD #number :one SET #fresh = :a", "SET #map.#inner = #map.#inner + :one"):
            update = body(Key=key(1, "w"), UpdateExpression=text, ReturnValues=returned)
            yield f"return {returned} of {text}", "UpdateItem", update
    yield "update only a key", "UpdateItem", body(Key=key(2, "w"), ReturnValues="ALL_NEW")
    yield "put over", "PutItem", body(Item=item, ReturnValues="ALL_OLD")
    indexed = key(3, "w") | {"group": s("w"), "rank": n(1)}
    yield "put with units", "PutItem", body(Item=indexed, **UNITS, **METRICS)
    holds, fails = ({"ConditionExpression": f"#number {it} :one"} for it in "><")
    for label, condition in (("fails", fails), ("holds", holds)):
        yield f"put if it {label}", "PutItem", body(Item=item, **condition)
        update = body(Key=key(1, "w"), UpdateExpression="SET #new = :two", **condition)
        yield f"update if it {label}", "UpdateItem", update
        delete = body(Key=key(1, "w"), ReturnValues="ALL_OLD", **condition)
        yield f"delete if it {label}", "DeleteItem", delete
    yield "get what is deleted", "GetItem", body(Key=key(1, "w"))


def _several() -> Iterator[Call]:
    other = {"pk": s("batch")}
    writes = {
        MAIN: [{"PutRequest": {"Item": key(1, "b") | EVERY_TYPE}}],
        OTHER: [{"PutRequest": {"Item": other}}, {"DeleteRequest": {"Key": {"pk": s("deep")}}}],
    }
    yield "write a batch", "BatchWriteItem", {"RequestItems": writes} | UNITS | METRICS
    projected = body("", Keys=[key(1, "b"), key(99)], ProjectionExpression="#list[1], #text")
    reads = {MAIN: projected, OTHER: {"Keys": [other, {"pk": s("deep")}]}}
    yield "get a batch", "BatchGetItem", {"RequestItems": reads}
    strong = {"RequestItems": {MAIN: {"Keys": [key(1), key(2)]} | STRONG}}
    yield "get a batch with units", "BatchGetItem", strong | UNITS
    absent, old = "attribute_not_exists(pk)", {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    actions = [
        {"Put": body(Item=key(1, "t") | EVERY_TYPE, ConditionExpression=absent, **old)},
        {"Update": body(Key=key(2, "t"), UpdateExpression="ADD #count :one")},
        {"Delete": body(OTHER, Key=other)},
        {"ConditionCheck": body(Key=key(1), ConditionExpression="#rank > :one")},
    ]
    yield "transact", "TransactWriteItems", {"TransactItems": actions} | UNITS | METRICS
    yield "be cancelled with the item", "TransactWriteItems", {"TransactItems": actions}
    refused = [actions[1], {"Delete": body(Key=key(1), ConditionExpression=absent)}]
    yield "be cancelled without the item", "TransactWriteItems", {"TransactItems": refused}
    token = {"ClientRequestToken": f"{PREFIX}token"}
    for label, at in (("first", 1), ("again", 1), ("with other actions", 2)):
        again = {"TransactItems": [actions[at]]} | token
        yield f"use a token {label}", "TransactWriteItems", again
    gets = [
        {"Get": body(Key=key(2, "t"))},
        {"Get": body(OTHER, Key=other)},
        {"Get": body(Key=key(1, "t"), ProjectionExpression="#map.#inner, #list[1]")},
    ]
    yield "get in a transaction", "TransactGetItems", {"TransactItems": gets} | UNITS


def _older_parameters() -> Iterator[Call]:
    def compared(operator: str, *values: Any) -> dict[str, Any]:
        return {"ComparisonOperator": operator, "AttributeValueList": values}

    yield "AttributesToGet", "GetItem", body(Key=key(1), AttributesToGet=["text", "rank"])
    conditions = {"pk": compared("EQ", s("p")), "sk": compared("GT", n(1))}
    query = body(KeyConditions=conditions, QueryFilter={"rank": compared("NE", n(2))})
    yield "KeyConditions", "Query", query
    yield "ScanFilter", "Scan", body(ScanFilter={"rank": compared("BETWEEN", n(2), n(3))})
    changes = {"count": {"Action": "ADD", "Value": n(1)}}
    update = body(Key=key(1, "o"), AttributeUpdates=changes, ReturnValues="ALL_NEW")
    yield "AttributeUpdates", "UpdateItem", update
    yield "Expected", "PutItem", body(Item=key(1, "o"), Expected={"count": {"Exists": False}})


def _refusals() -> Iterator[Call]:
    yield "no such table", "GetItem", body(f"{PREFIX}absent", Key=key(1))
    yield "no such index", "Scan", body(IndexName="absent")
    yield "too large", "PutItem", body(Item=key(9) | {"large": s("x" * 410_000)})
    yield "an index key of another type", "PutItem", body(Item=key(9) | {"rank": s("first")})
    yield "an update of a key", "UpdateItem", body(Key=key(1), UpdateExpression="SET sk = :one")
    yield "a sum of texts", "UpdateItem", body(Key=key(1), UpdateExpression="ADD #text :one")
    yield "no partition key", "Query", body(KeyConditionExpression="sk = :one")
    yield "a strong global index", "Scan", body(IndexName="global", **STRONG)
    yield "all that is left", "Scan", body(**STRONG)


def _with_hits(calls: Iterator[Call]) -> Iterator[Call]:
    """What can be cached is read three times: a miss, a hit, and a hit that is not encoded."""
    for label, operation, members in calls:
        is_read = operation in ("GetItem", "Query", "Scan", "BatchGetItem")
        times = 3 if is_read and "ConsistentRead" not in json.dumps(members) else 1
        yield from [(label, operation, members)] * times


_ALL = _values(), _keys(), _reads(), _writes(), _several(), _older_parameters(), _refusals()
CALLS = list(_with_hits(itertools.chain(*_ALL)))


def renamed(document: Any, old: str, new: str) -> Any:
    return json.loads(json.dumps(document).replace(old, new))


def comparable(answer: Any, name: str = "") -> Any:
    """Without what clients spell or order in their own ways, or leave out where it is empty."""
    if isinstance(answer, list):
        members = [comparable(each, "N" if name == "NS" else "") for each in answer]
        is_unordered = name in ("SS", "NS", "BS", "ConsumedCapacity") or name.startswith(PREFIX)
        if is_unordered:
            members.sort(key=lambda each: json.dumps(each, sort_keys=True))
        return members
    if isinstance(answer, dict):
        return {
            member: comparable(each, member)
            for member, each in answer.items()
            if member not in ("ResponseMetadata", "$metadata")
            and each is not None
            and (each not in ({}, []) or member in ("M", "L"))
        }
    if name == "N":
        sign, digits, exponent = Decimal(answer).as_tuple()
        kept = "".join(map(str, digits)).rstrip("0")
        return f"{'-' * sign}{kept}E{exponent + len(digits) - len(kept)}" if kept else "0"
    return float(answer) if type(answer) is int else answer
