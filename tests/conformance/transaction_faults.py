"""Transactions that are refused or cancelled, with DynamoDB's answer: `test_transactions.py` asks.

A refused call often has a second fault, which DynamoDB would tell later.
"""

from __future__ import annotations

from support.api.item_table import (
    NOT_FOUND,
    PARAMETER,
    constraint,
    constraint_without_value,
    enum,
    invalid,
    member_errors,
)
from support.requests.transaction_bodies import (
    PRESENT,
    body,
    check,
    delete,
    get,
    item,
    put,
    update,
    values,
)


def nested(levels):
    return {"L": [nested(levels - 1)]} if levels else {"N": "1"}


def at(path, value=None, rule="not be null"):
    number, _, rest = path.partition(".")
    return constraint(f"transactItems.{number}.member.{rest}", value, rule)


KEY = item(pk="never")
PAIR = item(pk="never", sk="1")
GOOD, NO_TABLE, NO_KEY = put(KEY), put(KEY, "NoSuchTable"), delete({})
BAD_CAPACITY = {"ReturnConsumedCapacity": "X"}
BAD_ON_FAILURE = {"ReturnValuesOnConditionCheckFailure": "X"}
CAPACITY = constraint("returnConsumedCapacity", "X", enum("INDEXES", "TOTAL", "NONE"))
ON_FAILURE = at("1.put.returnValuesOnConditionCheckFailure", "X", enum("ALL_OLD", "NONE"))
AT_LEAST, AT_MOST = "have length greater than or equal to ", "have length less than or equal to "
PATTERN = "satisfy regular expression pattern: [a-zA-Z0-9_.-]+"
NO_LIST = member_errors(constraint("transactItems", None, "not be null"))
TOO_FEW = member_errors(constraint_without_value("TransactItems", AT_LEAST + "1"))
TOO_MANY = member_errors(constraint_without_value("TransactItems", AT_MOST + "100"))
TWICE = invalid("Transaction request cannot include multiple operations on one item")
NOT_VALID = "One or more parameter values are not valid. "
EMPTY = "The AttributeValue for a key attribute cannot contain an empty string value."
NO_MATCH = "The provided key element does not match the schema"
OVERFLOW = (
    "Number overflow. Attempting to store a number with magnitude larger than supported range"
)
TOO_DEEP = "Nesting Levels have exceeded supported limits"
UPDATE_TOO_LARGE = "Item size to update has exceeded the maximum allowed size"
FOREIGN = "arn:aws:dynamodb:sa-east-1:000000000000:table/Music"
FILLING = "x" * 400_000

REFUSED_WRITES = {
    "no list": ({}, NO_LIST),
    "missing members": (
        body(
            {"Put": BAD_ON_FAILURE},
            {"Update": {"TableName": "Music"}},
            check(KEY),
            ClientRequestToken="",
            **BAD_CAPACITY,
        ),
        member_errors(
            at("1.put.item"),
            ON_FAILURE,
            at("1.put.tableName"),
            at("2.update.updateExpression"),
            at("2.update.key"),
            at("3.conditionCheck.conditionExpression"),
            constraint("clientRequestToken", "", AT_LEAST + "1"),
            CAPACITY,
        ),
    ),
    "no action": (body(**BAD_CAPACITY), TOO_FEW),
    "101 actions": (body(*[GOOD] * 101), TOO_MANY),
    "long token": (
        body(GOOD, ClientRequestToken="t" * 37),
        member_errors(constraint_without_value("ClientRequestToken", AT_MOST + "36")),
    ),
    "empty token": (
        body({}, ClientRequestToken=""),
        member_errors(constraint_without_value("ClientRequestToken", AT_LEAST + "1")),
    ),
    "empty actions": (
        body({}, GOOD, {}, ReturnItemCollectionMetrics="X", **BAD_CAPACITY),
        member_errors(
            "Value '' at 'transactItems' failed to satisfy constraint: "
            "TransactWriteRequest should contain Delete or Put or Update or ConditionCheck",
            CAPACITY,
            constraint("returnItemCollectionMetrics", "X", enum("SIZE", "NONE")),
        ),
    ),
    "table name": (
        body(GOOD, delete(KEY, "!")),
        member_errors(
            at("2.delete.tableName", "!", AT_LEAST + "3"), at("2.delete.tableName", "!", PATTERN)
        ),
    ),
    "another Region": (
        body(put(KEY, FOREIGN)),
        member_errors(
            f"Value '{FOREIGN}' at 'transactItems.1.member.put.tableName' "
            "failed to satisfy constraint: Invalid AWS region"
        ),
    ),
    "two kinds": (
        body(GOOD | delete(KEY)),
        invalid("TransactItems can only contain one of Check, Put, Update or Delete"),
    ),
    "what to return": (body(put(KEY, **BAD_ON_FAILURE)), member_errors(ON_FAILURE)),
    "empty name": (body(put(KEY | {"": {"N": "1"}})), invalid("Empty attribute name")),
    "empty name in a value": (
        body(update(KEY, "SET a = :v", **values(v={"M": {"": {"N": "1"}}}))),
        invalid(
            "ExpressionAttributeValues contains invalid value: Empty attribute name for key :v"
        ),
    ),
    "number": (
        body(NO_TABLE, update(KEY, "SET", **values(v={"N": "1e2147483647"}))),
        invalid(OVERFLOW),
    ),
    "empty set": (
        body(put(KEY | {"s": {"SS": []}}), update(KEY, "")),
        invalid(PARAMETER + "An string set  may not be empty"),
    ),
    "nesting": (
        body(check(KEY, ConditionExpression="a = :v", **values(v=nested(32)))),
        invalid(TOO_DEEP + ": Attributes in the item have nested levels beyond supported limit"),
    ),
    "large item": (
        body(NO_TABLE, put(item(a="x" * 409_600), ConditionExpression="")),
        invalid("Item size has exceeded the maximum allowed size"),
    ),
    "large update": (
        body(NO_TABLE, update(KEY, "SET a = :v", **values(v="x" * (409_601 - 23)))),
        invalid(UPDATE_TOO_LARGE),
    ),
    "expression": (
        body(NO_KEY, update(KEY, "")),
        invalid("Invalid UpdateExpression: The expression can not be empty;"),
    ),
    "unused value": (
        body(NO_TABLE, GOOD, check(KEY, **PRESENT, **values(v=1))),
        invalid("Value provided in ExpressionAttributeValues unused in expressions: keys: {:v}"),
    ),
    "payload": (
        body(*(put(item(pk=letter, a=FILLING)) for letter in "abcdefghijk")),
        invalid("Transaction payload size cannot exceed 4MB. Payload Size: 4400044"),
    ),
    "missing table": (body(NO_KEY, GOOD, GOOD, NO_TABLE), NOT_FOUND),
    "empty key": (body(NO_KEY, delete(item(pk=""))), invalid(f"{NOT_VALID}{EMPTY} Key: pk")),
    "empty index key": (
        body(GOOD, put(PAIR | item(a=""), "Indexed")),
        invalid(
            f"{NOT_VALID}A value specified for a secondary index key is not supported. {EMPTY} "
            "IndexName: local, IndexKey: a"
        ),
    ),
    "index key emptied": (
        body(GOOD, update(PAIR, "SET a = :v", "Indexed", **values(v=""))),
        invalid(
            f"{NOT_VALID}The update expression attempted to update a secondary index key to a "
            f"value that is not supported. {EMPTY}"
        ),
    ),
    "one item twice": (body(GOOD, check(KEY, **PRESENT)), TWICE),
}

REFUSED_GETS = {
    "no list": ({}, NO_LIST),
    "no Get": (body(get(KEY), {}, **BAD_CAPACITY), member_errors(at("2.get"), CAPACITY)),
    "no action": (body(), TOO_FEW),
    "101 actions": (body(*[get(KEY)] * 101), TOO_MANY),
    "table name": (body(get(KEY, "a b")), member_errors(at("1.get.tableName", "a b", PATTERN))),
    "number": (body(get({"pk": {"N": "1e999"}}, ProjectionExpression="")), invalid(OVERFLOW)),
    "projection": (
        body(get(KEY, "NoSuchTable"), get(KEY, ProjectionExpression="color AND")),
        invalid('Invalid ProjectionExpression: Syntax error; token: "AND", near: "color AND"'),
    ),
    "unused name": (
        body(get(KEY, ProjectionExpression="a", ExpressionAttributeNames={"#n": "n"})),
        invalid("Value provided in ExpressionAttributeNames unused in expressions: keys: {#n}"),
    ),
    "missing table": (body(get(KEY), get(KEY), get(KEY, "NoSuchTable")), NOT_FOUND),
    "one item twice": (body(get(KEY), get(KEY)), TWICE),
}

# An action, and the message of its reason.
WRONG_KEYS = {
    "missing in an item": (put(KEY, "Indexed"), PARAMETER + "Missing the key sk in the item"),
    "type in an item": (
        put(item(pk=1)),
        PARAMETER + "Type mismatch for key pk expected: S actual: N",
    ),
    "missing": (NO_KEY, NO_MATCH),
    "one too many": (update(PAIR, "REMOVE a"), NO_MATCH),
    "type": (check(item(pk=1), **PRESENT), NO_MATCH),
    "long hash key": (
        delete(item(pk="x" * 2049)),
        PARAMETER + "Size of hashkey has exceeded the maximum size limit of2048 bytes",
    ),
    "long range key": (
        put(KEY | item(sk="x" * 1025), "Indexed"),
        PARAMETER + "Aggregated size of all range keys has exceeded the size limit of 1024 bytes",
    ),
    "updated": (
        update(KEY, "REMOVE pk"),
        PARAMETER + "Cannot update attribute pk. This attribute is part of the key",
    ),
}

STORED = item(word="w" * 1025, huge={"N": "9e125"}, m={"M": {}})
INDEX_KEY = "The update expression attempted to update the secondary index key "
# An update of STORED in `Indexed`: its members, and the message of its reason.
IMPOSSIBLE_UPDATES = {
    "SET n = word + huge": ({}, "An operand in the update expression has an incorrect data type"),
    "SET n = gone": (
        {},
        "The provided expression refers to an attribute that does not exist in the item",
    ),
    "SET gone.n = word": (
        {},
        "The document path provided in the update expression is invalid for update",
    ),
    "SET n = :v": (values(v="x" * (409_600 - 23)), UPDATE_TOO_LARGE),
    "SET m.n = :v": (values(v=nested(31)), TOO_DEEP),
    "SET n = huge + huge": ({}, OVERFLOW),
    "SET b = word": ({}, INDEX_KEY + "to unsupported type"),
    "SET a = word": ({}, INDEX_KEY + "beyond allowed size limits"),
}
