"""Wrong wall clocks on real processes, under checked load: nothing is destroyed or misdated."""

from __future__ import annotations

import json
import time
from contextlib import closing

import boto3
import pytest

from cluster.load import under_load
from cluster.machine_faults import MachineFaults, NoCompiler
from cluster.zones import ZONES, Zones
from support import blackbox
from support.blackbox import surely, wait_for

pytestmark = [pytest.mark.long, pytest.mark.thorough, pytest.mark.timeout(400)]

HOUR, DAY = 3_600, 86_400
NAMES = [f"item-{number}" for number in range(24)]
seeds = iter(range(63, 70))
APP = """
import json, os

def handler(event, context):
    if os.path.exists("away"):
        raise ValueError("away")
    with open("delivered", "a") as file:
        file.write(json.dumps([each["dynamodb"]["Keys"]["pk"]["S"] for each in event["Records"]]))
        file.write("\\n")
"""


class Pool:
    def __init__(self, folder, faults):
        self.folder, self.faults = folder, faults
        (folder / "app.py").write_text(APP)
        (folder / "delivered").touch()
        self.zones = Zones(folder, "--function=note=app.handler", "--ttl-round-seconds=0.2")
        self.zones.environment = faults.environment

    def put_all(self, table, **numbers):
        attributes = {name: {"N": str(number)} for name, number in numbers.items()}
        puts = [{"PutRequest": {"Item": {"pk": {"S": name}, **attributes}}} for name in NAMES]
        left = {table: puts}
        while left:
            left = surely(self.client.batch_write_item, RequestItems=left)["UnprocessedItems"]

    def scan(self, table):
        return surely(self.client.scan, TableName=table, ConsistentRead=True)["Items"]

    def hurt_leader(self, table, seconds):
        """Set the clock of the table's leader wrong. Returns its zone, and whether it says so."""
        zone = self.zones.leader_zone(table)
        said = self.zones.written.count("ClockWrong: ")
        self.faults.wall_clock(zone, seconds)
        return zone, lambda: self.zones.written.count("ClockWrong: ") > said or None


@pytest.fixture(scope="module")
def started(tmp_path_factory):
    try:
        faults = MachineFaults(tmp_path_factory.mktemp("faults"), (*ZONES, "local"))
    except NoCompiler as error:
        pytest.skip(str(error))
    pool = Pool(tmp_path_factory.mktemp("zones"), faults)
    pool.zones.start()
    try:
        with closing(blackbox.boto3_client(pool.zones.url)) as pool.client:
            pool.zones.create_table()
            yield pool
    finally:
        pool.zones.end()


@pytest.fixture
def pool(started, tmp_path):
    zones = started.zones
    zones.wait_until_whole()
    with under_load(zones, tmp_path, seed=next(seeds)) as load:
        yield started
        started.faults.end()
        load.wait_for_success()


def test_a_clock_two_days_ahead_deletes_no_item_that_expires_tomorrow(pool):
    pool.zones.create_table("Sessions")
    expiry = {"Enabled": True, "AttributeName": "ends"}
    surely(pool.client.update_time_to_live, TableName="Sessions", TimeToLiveSpecification=expiry)
    pool.put_all("Sessions", ends=int(time.time()) + DAY)

    zone, is_named = pool.hurt_leader("Sessions", 2 * DAY)
    wait_for(is_named, "the node to be named")
    pool.zones.wait_for_new_process(zone, pool.zones.kill_node(zone))  # It starts with that clock.
    pool.zones.wait_until_whole()

    ended = {"pk": {"S": "ended"}, "ends": {"N": str(int(time.time()) - 1)}}
    surely(pool.client.put_item, TableName="Sessions", Item=ended)
    wait_for(lambda: ended not in pool.scan("Sessions") or None, "a round of expiry")
    assert len(pool.scan("Sessions")) == len(NAMES)


def test_the_gateway_and_the_supervisor_keep_the_time_of_the_nodes(pool):
    said = pool.zones.written.count("ClockWrong: ")
    pool.faults.wall_clock("local", -400 * DAY)
    wait_for(lambda: pool.zones.written.count("ClockWrong: ") > said or None, "it to be named")
    pool.zones.create_table("Dated")
    table = surely(pool.client.describe_table, TableName="Dated")["Table"]
    assert abs(table["CreationDateTime"].timestamp() - time.time()) < HOUR


def test_a_clock_that_was_an_hour_ahead_leaves_later_restores_right(pool):
    client = pool.client
    pool.zones.create_table("Ledger")
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    surely(client.update_continuous_backups, TableName="Ledger", **recovery)

    _, is_named = pool.hurt_leader("Ledger", HOUR)
    pool.put_all("Ledger", version=1)
    wait_for(is_named, "the node to be named")
    pool.faults.end()
    pool.put_all("Ledger", version=2)
    time.sleep(0.3)  # The hurt node's time is exact only to a round trip.
    moment = time.time()
    time.sleep(0.3)
    pool.put_all("Ledger", version=3)

    def is_restorable():
        described = surely(client.describe_continuous_backups, TableName="Ledger")
        window = described["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
        latest = window["LatestRestorableDateTime"].timestamp()
        assert latest <= time.time() + 1
        return latest > moment or None

    wait_for(is_restorable, "the moment to be restorable")
    client.restore_table_to_point_in_time(
        SourceTableName="Ledger", TargetTableName="Restored", RestoreDateTime=moment
    )
    status = lambda: surely(client.describe_table, TableName="Restored")["Table"]["TableStatus"]
    wait_for(lambda: status() == "ACTIVE" or time.sleep(0.2), "the restore", 200)
    assert [item["version"]["N"] for item in pool.scan("Restored")] == ["2"] * len(NAMES)


def test_a_clock_two_days_ahead_drops_no_change_that_waits_for_a_function(pool):
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    pool.zones.create_table("Orders", StreamSpecification=stream)
    arn = surely(pool.client.describe_table, TableName="Orders")["Table"]["LatestStreamArn"]
    (pool.folder / "away").touch()
    session = boto3.Session(blackbox.ACCESS_KEY, blackbox.SECRET, region_name=blackbox.REGION)
    with closing(session.client("lambda", endpoint_url=pool.zones.url)) as mappings:
        members = {"FunctionName": "note", "StartingPosition": "TRIM_HORIZON"}
        surely(mappings.create_event_source_mapping, **members, EventSourceArn=arn)
    pool.put_all("Orders", version=1)
    wait_for(lambda: "ValueError: away" in pool.zones.written or None, "a call that fails")

    _, is_named = pool.hurt_leader("Orders", 2 * DAY)
    wait_for(is_named, "the node to be named")
    (pool.folder / "away").unlink()

    def has_all():
        lines = (pool.folder / "delivered").read_text().split("\n")[:-1]
        return {name for line in lines for name in json.loads(line)} == set(NAMES) or None

    wait_for(has_all, "every change", 120)
