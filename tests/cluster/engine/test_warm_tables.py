"""Units and warm throughput give a table its partitions, as a client of boto3 sees it."""

from __future__ import annotations

from cluster.zones import Zones
from support.blackbox import boto3_client, wait_for

WARM = {"ReadUnitsPerSecond": 12_000, "WriteUnitsPerSecond": 30_000}


def test_a_table_gets_partitions_for_its_units_at_creation_and_later(zones: Zones) -> None:
    client, key = boto3_client(zones.url), {"pk": {"S": "a"}}

    def create(name: str, **members: object) -> None:
        client.create_table(
            TableName=name,
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
            **members,
        )
        client.get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 1})

    def is_warm() -> bool | None:
        warm = client.describe_table(TableName="Later")["Table"]["WarmThroughput"]
        return warm == WARM | {"Status": "ACTIVE"} or None

    create("Early", ProvisionedThroughput={"ReadCapacityUnits": 3_000, "WriteCapacityUnits": 500})
    create("Later", BillingMode="PAY_PER_REQUEST")
    client.put_item(TableName="Later", Item=key)
    assert [len(zones.partitions(name)) for name in ("Early", "Later")] == [2, 1]

    answer = client.update_table(TableName="Later", WarmThroughput=WARM)["TableDescription"]
    assert (answer["TableStatus"], answer["WarmThroughput"]["Status"]) == ("ACTIVE", "UPDATING")
    wait_for(is_warm, "the warm throughput is ACTIVE")

    assert len(zones.partitions("Later")) == 4
    assert client.get_item(TableName="Later", Key=key, ConsistentRead=True)["Item"] == key
    client.close()
