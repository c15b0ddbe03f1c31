"""Release 0.3.0 as another Region, and after a rollback, beside the guards against lost items."""

import time

import pytest

from cluster.features.test_regions import EU, NOTES, US, Endpoint
from released.releases import environment
from support.blackbox import Stator, wait_for
from support.linked_regions import regions_flag, wait_for_replicas

pytestmark = [pytest.mark.long, pytest.mark.thorough, pytest.mark.timeout(300)]

RELEASE = "0c4d3587"
GROUP = {"GlobalTableName": "Notes", "ReplicationGroup": [{"RegionName": EU}, {"RegionName": US}]}


@pytest.fixture
def restart(tmp_path):
    flag, running = regions_flag(EU, US), {}

    def started(region, release, *flags):
        if region in running:
            running.pop(region).kill()
        (tmp_path / region).mkdir(exist_ok=True)
        server = Stator(tmp_path / region, f"--region={region}", flag, *flags)
        server.environment = environment(release) if release else {}
        running[region] = server.start()
        return Endpoint(server)

    yield started
    for each in running.values():
        each.kill()


def until_reported(region, text):
    status = lambda: str(region.surely("StatorDescribeReplication", {}))
    wait_for(lambda: text in status() or None, text)


def test_the_release_cannot_join_a_table_with_items(restart):
    eu, us = restart(EU, RELEASE), restart(US, None)
    for each in (eu, us):
        each.create()
    us.put("restored")

    assert "Upgrade that Region" in us.call("CreateGlobalTable", GROUP).message
    eu.surely("CreateGlobalTable", GROUP)
    until_reported(eu, "has items")
    us.delete("restored")
    wait_for_replicas(eu, EU, "Notes", [US])


def test_a_loss_and_the_tombstone_of_an_expiry_survive_a_rollback(restart):
    restart(EU, RELEASE)  # A directory that the release has made can be rolled back.
    eu, us = restart(EU, None, "--table-delay-seconds=60"), restart(US, RELEASE)
    us.create()
    us.surely("UpdateTable", NOTES | {"ReplicaUpdates": [{"Create": {"RegionName": EU}}]})
    until_reported(eu, "JOINING")
    eu.surely(
        "StatorUpdateReplication", {"Action": "GIVE_UP", "RegionName": US, "AcceptLoss": True}
    )
    wait_for_replicas(us, US, "Notes", ())
    us.surely("DeleteTable", NOTES)

    eu, us = (
        restart(EU, None, "--ttl-round-seconds=0.1"),
        restart(US, RELEASE, "--ttl-round-seconds=600"),
    )
    wait_for_replicas(eu, EU, "Notes", ())
    setting = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "ends"}}
    eu.surely("UpdateTimeToLive", NOTES | setting)
    eu.surely("UpdateTable", NOTES | {"ReplicaUpdates": [{"Create": {"RegionName": US}}]})
    wait_for_replicas(eu, EU, "Notes", [US])
    due = {"pk": {"S": "a"}, "v": {"S": ""}, "ends": {"N": str(int(time.time()) - 5)}}
    us.surely("PutItem", NOTES | {"Item": due})
    us.wait_for_items({})

    eu = restart(EU, RELEASE)
    eu.put("a", "again")
    us.wait_for_items({"a": "again"})
    arn = wait_for_replicas(eu, EU, "Notes", [US])["TableArn"]
    assert eu.surely("ListTagsOfResource", {"ResourceArn": arn})["Tags"] == []
    until_reported(restart(EU, None), "Incomplete")
