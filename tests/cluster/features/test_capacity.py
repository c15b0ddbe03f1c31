"""Real processes hold tables to their units, as boto3 sees it. One process, and three zones."""

import itertools
import time
from datetime import UTC, datetime, timedelta

import pytest
from botocore.exceptions import ClientError

from cluster.zones import Zones
from support.blackbox import Stator, boto3_client, surely, wait_for, wait_until_active
from support.capacity.metered import key, provisioned, sized, units
from support.service_clients import client_of
from support.variants import thorough_but

EXCEEDED = "ProvisionedThroughputExceededException"
NUMBERS = itertools.count()


@pytest.fixture(scope="module", params=thorough_but(Zones, [Stator, Zones]))
def server(request, tmp_path_factory):
    started = request.param(tmp_path_factory.mktemp("capacity"), "--enforce-capacity").start()
    yield started
    assert started.stop() == 0
    assert "Traceback" not in started.written


def create(client, name, write):
    client.create_table(**provisioned(100, write, TableName=name))
    wait_until_active(client, name)


def refusal_of(call, **members):
    try:
        surely(call, **members)
    except ClientError as error:
        return error.response
    return None


def put(client, table, kilobytes):
    return refusal_of(client.put_item, TableName=table, Item=sized(f"{next(NUMBERS)}", kilobytes))


def test_a_table_gets_its_burst_then_its_units_and_retries_get_all_through(server):
    client, patient = boto3_client(server.url), boto3_client(server.url, tries=10)
    create(client, "Flooded", 1)
    create(client, "Neighbour", 100)
    assert put(client, "Flooded", 390) is None
    refused = wait_for(lambda: put(client, "Flooded", 1), "the end of the burst")
    arn = client.describe_table(TableName="Flooded")["Table"]["TableArn"]
    reason = {"reason": "TableWriteProvisionedThroughputExceeded", "resource": arn}
    assert (refused["Error"]["Code"], refused["ThrottlingReasons"]) == (EXCEEDED, [reason])
    assert refused["ResponseMetadata"]["HTTPStatusCode"] == 400

    raised = time.monotonic()
    client.update_table(TableName="Flooded", ProvisionedThroughput=units(100, 100))
    wait_until_active(client, "Flooded")
    began, written, refused = time.monotonic(), 0, None
    while (asked := time.monotonic()) < began + 3 or not refused:
        refused = put(client, "Flooded", 10)
        written += 0 if refused else 10
        assert refusal_of(client.get_item, TableName="Neighbour", Key=key()) is None
    # A raise begins with a second's worth. However slow the machine is, what is unused is saved.
    assert 100 * (asked - began - 1) <= written <= 100 * (time.monotonic() - raised + 1) + 30

    retries = 0
    while retries < 2:
        answer = patient.put_item(TableName="Flooded", Item=sized(f"{next(NUMBERS)}", 10))
        retries += answer["ResponseMetadata"]["RetryAttempts"]


def test_a_hot_key_is_throttled_on_a_table_that_has_units_and_partitions_to_spare(server):
    client = boto3_client(server.url)
    create(client, "Hot", 40_000)
    if isinstance(server, Zones):
        for count in (2, 3, 4):
            server.ask("split", "Hot")
            wait_for(lambda n=count: len(server.partitions("Hot")) >= n or None, "a split")
    hot = {"TableName": "Hot", "Item": sized("hot", 390)}

    refused = wait_for(lambda: refusal_of(client.put_item, **hot), "the key's ceiling")

    assert refused["ThrottlingReasons"][0]["reason"] == "TableWriteKeyRangeThroughputExceeded"
    assert [put(client, "Hot", 390) for _ in range(8)] == [None] * 8
    now, hour = datetime.now(UTC), timedelta(hours=1)
    points = client_of("cloudwatch", server.url).get_metric_statistics(
        Namespace="AWS/DynamoDB",
        MetricName="WriteKeyRangeThroughputThrottleEvents",
        Dimensions=[{"Name": "TableName", "Value": "Hot"}],
        StartTime=now - hour,
        EndTime=now + hour,
        Period=7_200,
        Statistics=["Sum"],
    )
    assert sum(each["Sum"] for each in points["Datapoints"]) == 1
