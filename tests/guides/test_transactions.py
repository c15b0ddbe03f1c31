"""The transactions of public DynamoDB guides do all of their writes or none.

The guides print them for boto3. The same TransactItems, unchanged, also go through the AWS CLI.
"""

from __future__ import annotations

import json
from contextlib import closing

import pytest
from botocore.exceptions import ClientError

from guides.commands import Command, table
from guides.test_commands import run
from support.blackbox import boto3_client, wait_until_active

PRODUCT = {"product_id": {"S": "p-456"}}
ORDER = {"order_id": {"S": "o-123"}}
PROFILE = {"PK": {"S": "USER#user456"}, "SK": {"S": "PROFILE"}}
ORDER_FROM_STOCK = [
    {"Put": {"TableName": "Orders", "Item": {**ORDER, "status": {"S": "CONFIRMED"}}}},
    {
        "Update": {
            "TableName": "Inventory",
            "Key": PRODUCT,
            "UpdateExpression": "SET stock = stock - :val",
            "ConditionExpression": "stock >= :val",
            "ExpressionAttributeValues": {":val": {"N": "1"}},
        }
    },
]
COUNTED_ORDER = [
    {
        "Put": {
            "TableName": "Main",
            "Item": {
                "PK": {"S": "ORDER#order123"},
                "SK": {"S": "METADATA"},
                "status": {"S": "confirmed"},
            },
            "ConditionExpression": "attribute_not_exists(PK)",
        }
    },
    {
        "Update": {
            "TableName": "Main",
            "Key": PROFILE,
            "UpdateExpression": "SET order_count = order_count + :inc",
            "ExpressionAttributeValues": {":inc": {"N": "1"}},
        }
    },
]


@pytest.mark.parametrize("tool", ["boto3", pytest.param("aws", marks=pytest.mark.long)])
def test_an_order_needs_stock_and_is_counted_once(tool, start_stator, tmp_path):
    server = start_stator()

    def complaint(actions):
        if tool == "aws":
            text = f"aws dynamodb transact-write-items --transact-items '{json.dumps(actions)}'"
            done = run(Command(text), server, tmp_path)
            return done.stderr if done.returncode else None
        try:
            client.transact_write_items(TransactItems=actions)
        except ClientError as error:
            return str(error)
        return None

    def stored(name, key):
        return client.get_item(TableName=name, Key=key).get("Item")

    with closing(boto3_client(server.url)) as client:
        for words in ("Orders order_id", "Inventory product_id", "Main PK SK"):
            client.create_table(**table(*words.split()))
            wait_until_active(client, words.split()[0])

        assert "[None, ConditionalCheckFailed]" in complaint(ORDER_FROM_STOCK)
        assert stored("Orders", ORDER) is None
        client.put_item(TableName="Inventory", Item=PRODUCT | {"stock": {"N": "1"}})
        assert complaint(ORDER_FROM_STOCK) is None
        assert stored("Orders", ORDER)["status"] == {"S": "CONFIRMED"}
        assert stored("Inventory", PRODUCT)["stock"] == {"N": "0"}

        client.put_item(TableName="Main", Item=PROFILE | {"order_count": {"N": "0"}})
        assert complaint(COUNTED_ORDER) is None
        assert "[ConditionalCheckFailed, None]" in complaint(COUNTED_ORDER)
        assert stored("Main", PROFILE)["order_count"] == {"N": "1"}
