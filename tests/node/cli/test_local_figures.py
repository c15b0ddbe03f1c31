"""`stator local` counts real requests, and shows them where it is asked to."""

from __future__ import annotations

import socket

import pytest

from support.blackbox import ServerFailed, boto3_client, boto3_streams, free_port, wait_for
from support.monitoring.metrics_page import scraped

KEY = {"pk": {"S": "a"}}


@pytest.mark.long
def test_requests_of_every_kind_count_for_their_table_until_it_is_deleted(start_stator):
    port = free_port()
    server = start_stator(f"--metrics-port={port}")
    client, streams = boto3_client(server.url), boto3_streams(server.url)
    arn = client.create_table(
        TableName="Music",
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
    )["TableDescription"]["LatestStreamArn"]
    client.get_waiter("table_exists").wait(TableName="Music")

    client.put_item(TableName="Music", Item=KEY)
    client.batch_get_item(RequestItems={"Music": {"Keys": [KEY]}})
    client.transact_get_items(TransactItems=[{"Get": {"TableName": "Music", "Key": KEY}}])
    client.execute_statement(Statement="SELECT * FROM Music WHERE pk = 'a'")
    shard = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"][0]["ShardId"]
    at = streams.get_shard_iterator(StreamArn=arn, ShardId=shard, ShardIteratorType="TRIM_HORIZON")
    streams.get_records(ShardIterator=at["ShardIterator"])

    shown = scraped(port)
    assert shown.of("stator_table_requests_total", table="Music", error="") == 5
    assert shown.values_of("operation", "stator_table") == {
        *("PutItem", "BatchGetItem", "TransactGetItems", "ExecuteStatement", "GetRecords")
    }
    client.delete_table(TableName="Music")
    wait_for(lambda: "Music" not in scraped(port).text or None, "the series to go")
    client.close()
    streams.close()


@pytest.mark.long
def test_a_port_that_is_taken_is_named(start_stator):
    with socket.create_server(("127.0.0.1", 0)) as taken, pytest.raises(ServerFailed) as failed:
        start_stator(f"--metrics-port={taken.getsockname()[1]}")

    assert failed.match(r"(?s)exit code 1:.*cannot listen on .*--metrics-port")
