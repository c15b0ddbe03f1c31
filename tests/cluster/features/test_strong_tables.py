"""A strong table in three real processes, with a boto3 client at each."""

import contextlib

import pytest

from guides.commands import table
from stator_core.errors import OutcomeUnknown
from stator_node.client import BlockingClient
from support.api.counting_load import increment
from support.api.lossy_relay import LossyRelay
from support.blackbox import Connection, free_port, wait_for
from support.history_clients import Boto3ApiClient
from support.history_load import judged_load
from support.linked_regions import regions_flag, signed_for, wait_for_replicas

# None is the Region that the clients sign for, so each port answers for its own.
REGIONS = ("eu-north-1", "us-west-2", "ap-south-1")


def make_strong_table(server):
    first, *others = REGIONS
    strong = {"TableName": "Notes", "MultiRegionConsistency": "STRONG"}
    strong["ReplicaUpdates"] = [{"Create": {"RegionName": each}} for each in others]
    with contextlib.closing(Connection(server.url)) as connection:
        connection.call("CreateTable", table("Notes", "pk"), **signed_for(first))
        wait_for_replicas(connection, first, "Notes", ())
        update = lambda: connection.call("UpdateTable", strong, **signed_for(first))
        wait_for(lambda: update().status < 500 or None, "UpdateTable")
        for region in REGIONS:
            wait_for_replicas(connection, region, "Notes", set(REGIONS) - {region})


@pytest.mark.timeout(300)
def test_the_history_is_linearizable_while_each_region_is_killed_in_turn(start_stator, tmp_path):
    flag = regions_flag(*REGIONS)
    servers = [
        start_stator(f"--region={at}", flag, f"--port={free_port()}", data=tmp_path / at)
        for at in REGIONS
    ]
    make_strong_table(servers[0])
    endpoints = [Boto3ApiClient(each.url, ("any", "any")) for each in servers]

    with judged_load(endpoints, tmp_path, 1, table="Notes", pause_seconds=0.02) as load:
        load.wait_for_success(60, count=20)
        for server in servers:
            server.kill()
            load.wait_for_success(60, count=20)
            server.start()

    assert [each.stop() for each in servers] == [0, 0, 0]
    assert not any("Traceback" in each.written for each in servers)


@pytest.mark.timeout(300)
def test_the_python_client_raises_an_unknown_outcome_and_counts_once(start_stator, tmp_path):
    flag = regions_flag(*REGIONS)
    first, *_ = (start_stator(f"--region={at}", flag, data=tmp_path / at) for at in REGIONS)
    make_strong_table(first)

    with LossyRelay(first.grpc_port) as relay, BlockingClient(relay.address, tls=False) as client:
        client.update_item(**increment("Notes", "a"))
        relay.lose_answers()
        with pytest.raises(OutcomeUnknown):
            client.update_item(**increment("Notes", "a"))
        answer = client.update_item(**increment("Notes", "a"))

    assert answer["Attributes"]["n"] == {"N": "3"}
