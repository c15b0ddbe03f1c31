"""Real traffic moves a table's units, as boto3 sees it. One process, and three zones."""

from contextlib import closing

import orjson
import pytest
from botocore.exceptions import ClientError

from cluster.zones import Zones
from stator_core.features.capacity.scaling.targets import Key
from support import forked
from support.blackbox import (
    Connection,
    Stator,
    boto3_client,
    surely,
    wait_for,
    wait_until_active,
)
from support.capacity.metered import provisioned, sized
from support.capacity.scaling import named, policy
from support.service_clients import client_of
from support.variants import thorough_but

WRITES = Key("Orders", "", "write")


def advance(server, seconds):
    """The server's time afterwards."""
    with closing(Connection(server.url)) as connection:
        asked = orjson.dumps({"advance_seconds": seconds})
        return connection.send("POST", "/_stator/clock", asked, {}).body["now"]


def next_minute(server):
    return advance(server, 61 - advance(server, 0) % 60)


def a_busy_minute(server, client, watch):
    """390 write units, which the history has before the minute ends."""
    start = next_minute(server) // 60 * 60
    surely(client.put_item, TableName="Orders", Item=sized("a", 390))
    asked = {
        "Namespace": "AWS/DynamoDB",
        "MetricName": "ConsumedWriteCapacityUnits",
        "Dimensions": [{"Name": "TableName", "Value": "Orders"}],
        "StartTime": start,
        "EndTime": start + 60,
        "Period": 60,
        "Statistics": ["Sum"],
    }
    wait_for(lambda: watch.get_metric_statistics(**asked)["Datapoints"] or None, "the figures")


def wait_for_units(client, units):
    def look():
        shown = client.describe_table(TableName="Orders")["Table"]["ProvisionedThroughput"]
        return shown["WriteCapacityUnits"] == units or None

    wait_for(look, f"{units} write units")


@pytest.fixture(params=thorough_but(Zones, [Stator, Zones]))
def server(request, tmp_path):
    started = request.param(tmp_path, "--test-clock", "--enforce-capacity").start()
    yield started
    assert started.stop() == 0
    assert "Traceback" not in started.written


def test_traffic_raises_the_units_and_idle_time_lowers_them(server):
    client, watch = boto3_client(server.url), client_of("cloudwatch", server.url)
    scaling = client_of("application-autoscaling", server.url)
    client.create_table(**provisioned(5, 5, TableName="Orders"))
    wait_until_active(client, "Orders")
    with pytest.raises(scaling.exceptions.ObjectNotFoundException):
        scaling.put_scaling_policy(**named(WRITES), **policy(WRITES))
    with pytest.raises(ClientError, match="Global table with name: 'Orders' does not exist"):
        client.describe_table_replica_auto_scaling(TableName="Orders")
    scaling.register_scalable_target(**named(WRITES), MinCapacity=2, MaxCapacity=100)
    high = scaling.put_scaling_policy(**named(WRITES), **policy(WRITES, 50))["Alarms"][0]

    for _ in range(2):
        a_busy_minute(server, client, watch)
    next_minute(server)
    wait_for_units(client, 13)

    (alarm,) = watch.describe_alarms(AlarmNames=[high["AlarmName"]])["MetricAlarms"]
    assert (alarm["AlarmArn"], alarm["Threshold"]) == (high["AlarmARN"], 390)
    advance(server, 16 * 60)
    wait_for_units(client, 2)


def test_a_killed_process_has_its_targets_and_a_sound_folder(start_stator, tmp_path):
    first = start_stator()
    boto3_client(first.url).create_table(**provisioned(5, 5, TableName="Orders"))
    scaling = client_of("application-autoscaling", first.url)
    scaling.register_scalable_target(**named(WRITES), MinCapacity=7, MaxCapacity=9)
    arn = scaling.put_scaling_policy(**named(WRITES), **policy(WRITES))["PolicyARN"]
    first.kill()
    assert forked.run("verify", tmp_path / "data").returncode == 0

    second = start_stator()
    scaling = client_of("application-autoscaling", second.url)
    (kept,) = scaling.describe_scaling_policies(**named(WRITES))["ScalingPolicies"]
    assert kept["PolicyARN"] == arn
    wait_for_units(boto3_client(second.url), 7)
