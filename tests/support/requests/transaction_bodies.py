"""Actions of transactions in few words, for the tables `Music` (key `pk`) and `Indexed`."""

from __future__ import annotations

from dataclasses import replace

from stator_core.requests.transactions import transact_write_items
from support.table_bodies import active, create_body, index, ranged_body

INDEXES = {
    "LocalSecondaryIndexes": [index("local", "pk", "a")],
    "GlobalSecondaryIndexes": [index("global", "b")],
}
TABLES = {
    "Music": replace(active(create_body()), identifier=77),
    "Indexed": active(ranged_body(TableName="Indexed", **INDEXES)),
}
ALL_OLD = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
ABSENT = {"ConditionExpression": "attribute_not_exists(pk)"}
PRESENT = {"ConditionExpression": "attribute_exists(pk)"}


def item(**attributes):
    """`item(pk="a", n=1)`; a dict is an AttributeValue already."""
    kinds = {str: "S", int: "N"}
    return {
        name: {kinds[type(value)]: str(value)} if type(value) in kinds else value
        for name, value in attributes.items()
    }


def values(**named):
    return {"ExpressionAttributeValues": {f":{name}": v for name, v in item(**named).items()}}


def put(content, table="Music", **members):
    return {"Put": {"TableName": table, "Item": content, **members}}


def update(key, text, table="Music", **members):
    return {"Update": {"TableName": table, "Key": key, "UpdateExpression": text, **members}}


def delete(key, table="Music", **members):
    return {"Delete": {"TableName": table, "Key": key, **members}}


def check(key, table="Music", **members):
    return {"ConditionCheck": {"TableName": table, "Key": key, **members}}


def get(key, table="Music", **members):
    return {"Get": {"TableName": table, "Key": key, **members}}


def body(*actions, **members):
    return {"TransactItems": list(actions), **members}


def never_foreign(arn):
    return False


def parsed(*actions, **members):
    return transact_write_items.parse(body(*actions, **members), never_foreign)
