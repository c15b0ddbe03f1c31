"""A program of a user, for test_types.py. mypy must refuse exactly the lines that end in a code."""

from __future__ import annotations

import datetime as dt
from types import MappingProxyType
from typing import Any, assert_type

from stator_core import errors
from stator_node.client import BlockingClient, Client, types


async def right(client: Client) -> None:
    """This also runs against a server. It calls many methods, and sends answers' parts back."""
    created = await client.create_table(
        TableName="Films",
        AttributeDefinitions=[{"AttributeName": "Title", "AttributeType": "S"}],
        KeySchema=({"AttributeName": "Title", "KeyType": "HASH"},),
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        VectorIndexes=[
            {
                "IndexName": "Similar",
                "VectorAttribute": {"AttributeName": "Vector"},
                "Projection": {"ProjectionType": "ALL"},
                "Dimensions": 1,
                "DistanceFunction": "EUCLIDEAN",
            }
        ],
    )
    table = created["TableDescription"]
    assert_type(table["CreationDateTime"], dt.datetime)
    table = (await client.wait_until_table_exists(TableName="Films"))["Table"]
    await items(client)
    await settings(client, table)
    await streams(client)
    await client.delete_table(TableName="Films")


async def items(client: Client) -> None:
    key: types.Item = {"Title": {"S": "Metropolis"}}
    film: types.ItemInput = {
        "Title": {"S": "Metropolis"},
        "Genres": {"SS": {"drama", "science fiction"}},
        "Poster": {"B": bytearray(b"\x89PNG")},
        "Crew": {"M": MappingProxyType({"Lang": {"L": ({"NULL": True}, {"BOOL": False})}})},
        "Vector": {"L": [{"N": "1"}]},
    }
    await client.put_item(TableName="Films", Item=film, ReturnConsumedCapacity="INDEXES")
    item = (await client.get_item(TableName="Films", Key=key, timeout_seconds=5))["Item"]
    assert_type(item["Poster"]["B"], bytes)
    await client.update_item(TableName="Films", Key=key, UpdateExpression="REMOVE Crew")
    await client.batch_write_item(RequestItems={"Films": [{"PutRequest": {"Item": item}}]})
    page = await client.scan(TableName="Films", Select="COUNT")
    await client.scan(TableName="Films", ExclusiveStartKey=page.get("LastEvaluatedKey"))
    query: types.QueryRequest = {"TableName": "Films", "KeyConditionExpression": "Title = :t"}
    query["ExpressionAttributeValues"] = {":t": item["Title"]}
    async for found in client.query_pages(**query):
        assert_type(found["Items"], list[types.Item])
    await client.search_vectors(
        TableName="Films", IndexName="Similar", SearchVector=[{"N": "1"}], TopK=1
    )
    await client.batch_get_item(RequestItems={"Films": {"Keys": (each for each in [key])}})
    await client.transact_write_items(TransactItems=[{"Put": {"TableName": "Films", "Item": item}}])
    await client.transact_get_items(TransactItems=[{"Get": {"TableName": "Films", "Key": key}}])
    select = "SELECT * FROM Films WHERE Title = 'Metropolis'"
    await client.execute_statement(Statement=select)
    await client.batch_execute_statement(Statements=[{"Statement": select}])
    await client.execute_transaction(TransactStatements=[{"Statement": select}])
    await client.delete_item(TableName="Films", Key=key, ReturnValues="ALL_OLD")


async def settings(client: Client, table: types.TableDescription) -> None:
    await client.tag_resource(ResourceArn=table["TableArn"], Tags=[{"Key": "a", "Value": "b"}])
    tags = (await client.list_tags_of_resource(ResourceArn=table["TableArn"]))["Tags"]
    await client.tag_resource(ResourceArn=table["TableArn"], Tags=tags)
    await client.untag_resource(ResourceArn=table["TableArn"], TagKeys=["a"])
    await client.update_time_to_live(
        TableName="Films", TimeToLiveSpecification={"Enabled": True, "AttributeName": "Ends"}
    )
    await client.describe_time_to_live(TableName="Films")
    await client.update_table(TableName="Films", DeletionProtectionEnabled=False)
    await client.list_tables()
    await client.describe_limits()
    await client.describe_endpoints()


async def streams(client: Client) -> None:
    arn = (await client.list_streams(TableName="Films"))["Streams"][0]["StreamArn"]
    shard = (await client.describe_stream(StreamArn=arn))["StreamDescription"]["Shards"][0]
    start = await client.get_shard_iterator(
        StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
    )
    records = (await client.get_records(ShardIterator=start["ShardIterator"]))["Records"]
    assert records[0]["dynamodb"]["Keys"]["Title"]["S"] == "Metropolis"


async def resend(
    client: Client, read: types.BatchGetItemResponse, written: types.BatchWriteItemResponse
) -> None:
    await client.batch_get_item(RequestItems=read["UnprocessedKeys"])
    await client.batch_write_item(RequestItems=written["UnprocessedItems"])


async def wrong(client: Client, key: types.Item) -> None:
    await client.get_item(TableName="t", Key=key, Consistent=True)  # call-arg
    await client.get_item(TableName="t")  # call-arg
    await client.put_item(TableName="t", Item=key, Expected={"a": {"Exists": 1}})  # typeddict-item
    await client.put_item(TableName="t", Item={"a": {"N": 1}})  # typeddict-item
    await client.put_item(TableName="t", Item={"a": {"SS": "abc"}})  # typeddict-item
    await client.put_item(TableName="t", Item={"a": {"B": "text"}})  # typeddict-item
    await client.put_item(TableName="t", Item={"a": {"X": ""}})  # typeddict-unknown-key
    await client.put_item(TableName="t", Item={"a": "text"})  # dict-item
    await client.put_item(TableName="t", Item=key, ReturnValues="OLD")  # arg-type
    await client.transact_get_items(TransactItems=[{"Get": {"Key": key}}])  # typeddict-item
    client.scan_pages(TableName="t", Limit="10")  # arg-type
    answer = await client.get_item(TableName="t", Key=key)
    print(answer["Items"])  # typeddict-item
    print(answer["Item"]["Year"]["N"] + 1)  # operator


def blocking(client: BlockingClient, key: types.Item) -> None:
    assert_type(client.get_item(TableName="t", Key=key), types.GetItemResponse)
    assert_type(next(client.list_tables_pages())["TableNames"], list[str])
    client.create_backup(TableName="t")  # call-arg
    with client.batch_writer("t") as typed:
        typed.put(key)
        typed.put({"a": 1})  # dict-item
    films = client.table("Films")
    with films.batch_writer() as plain:
        plain.put({"a": 1})
    assert_type(films.get({"a": 1}, consistent=True), dict[str, Any] | None)
    films.get({"a": 1}, condition="a = b")  # call-arg
    films.update({"a": 1}, "REMOVE b", returns="NEW")  # arg-type


def details(error: errors.DynamoDBError) -> None:
    if isinstance(error, errors.ConditionalCheckFailedException):
        assert_type(error.item, dict[str, Any] | None)
    if isinstance(error, errors.ThrottlingException):
        assert_type(error.throttling_reasons, list[types.ThrottlingReason])
    if isinstance(error, errors.TransactionCanceledException):
        assert_type(error.cancellation_reasons[0]["Code"], str)
        print(error.cancellation_reasons[0]["Reason"])  # typeddict-item
