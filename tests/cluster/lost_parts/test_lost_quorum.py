"""Two of three copies are lost for good, and `stator recover` goes on from the third."""

import json
import re
import secrets
import shutil
import time
from contextlib import ExitStack, closing

import pytest

from cluster import separate
from cluster.features.test_regions import EU, US, Endpoint, link
from cluster.features.test_strong_tables import REGIONS, make_strong_table
from cluster.zones import ZONES, Zones
from simulation.quorum_recovery.recovery_world import INDEX, STREAM, item_of
from stator_core.times import time_text
from stator_node.cli import commands
from support.access.audits import records_in
from support.blackbox import (
    Connection,
    ServerFailed,
    boto3_client,
    boto3_streams,
    surely,
    wait_for,
    wait_until_active,
)
from support.linked_regions import regions_flag

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(400)]

SURVIVOR, *LOST = ZONES
MUSIC = {"TableName": "Music"}


@pytest.fixture
def stator(capsys):
    def run(*words, code=0):
        capsys.readouterr()
        ended, printed = commands.run(list(words)), "".join(capsys.readouterr())
        assert ended == code, printed
        return printed

    return run


@pytest.fixture
def recover(stator):
    def run(*way):
        shown = lambda: re.search(r"--confirm (\w+)", stator("recover", *way, code=1))
        return stator("recover", *way, "--confirm", wait_for(shown, "a plan", 60)[1])

    return run


@pytest.fixture
def start_zones(tmp_path):
    def start(*flags):
        (tmp_path / "zones").mkdir()
        zones = Zones(tmp_path / "zones", *flags)
        stack.callback(lambda: print(zones.written[-6_000:]))
        stack.callback(zones.end)
        return zones.start()

    with ExitStack() as stack:
        yield start


def lose_two_zones(zones, while_the_survivor_is_down=lambda: None):
    zones.wait_until_whole()
    with ExitStack() as lost:
        with zones.held_down(SURVIVOR):
            while_the_survivor_is_down()
            lost.enter_context(zones.held_down(*LOST))
        for zone in LOST:
            zones.lose_disk(zone)


def keys_of(client, table="Music", **members):
    found = surely(client.scan, TableName=table, **members or {"ConsistentRead": True})
    return sorted(each["pk"]["S"] for each in found["Items"])


def test_three_zones_start_with_two_folders_missing_which_later_come_back(
    start_zones, stator, recover, tmp_path
):
    zones = start_zones(f"--audit={tmp_path / 'audit'}")
    zones.create_table("Music")
    separate.put(boto3_client(zones.url), "before")
    way = f"--folder={zones.data}"
    assert "can still reach a majority" in stator("recover", way, code=1)
    assert zones.stop() == 0
    for zone in LOST:
        zones.node_folder(zone).rename(tmp_path / zone)
    shutil.rmtree(zones.data / "control")
    zones.is_ready = lambda: "see `stator recover" in zones.written
    zones.start()
    del zones.is_ready

    assert "Music: since 2" in recover(way, "--user=ann")

    wait_for(lambda: zones.is_ready() or None, "the ready line")
    separate.put(boto3_client(zones.url), "after")
    zones.wait_until_whole()
    assert "by ann" in stator("cluster", "status", way)
    audited = lambda: records_in((tmp_path / "audit").read_text(), eventName="StatorRecoverQuorum")
    assert wait_for(lambda: audited() or None, "the audit")[0]["userAgent"] == "ann"
    assert zones.stop() == 0
    shutil.rmtree(zones.node_folder(LOST[0]))
    (tmp_path / LOST[0]).rename(zones.node_folder(LOST[0]))
    assert keys_of(boto3_client(zones.start().url)) == ["after", "before"]
    assert list(zones.data.glob("excluded-node-2-*"))
    assert "Traceback" not in zones.written


def test_archive_stream_index_and_audit_go_on_from_a_survivor_that_was_behind(
    start_zones, stator, recover, tmp_path
):
    (tmp_path / "key").write_text(secrets.token_hex(32))
    zones = start_zones("--audit=table:audit", f"--encryption-key={tmp_path / 'key'}")
    client, way, times = boto3_client(zones.url), f"--endpoint-url={zones.url}", []
    arn = surely(
        client.create_table,
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": it, "AttributeType": "S"} for it in ("pk", "g")],
        BillingMode="PAY_PER_REQUEST",
        GlobalSecondaryIndexes=[INDEX],
        **MUSIC | STREAM,
    )["TableDescription"]["LatestStreamArn"]
    wait_until_active(client, "Music")
    enabled = {"PointInTimeRecoveryEnabled": True}
    client.update_continuous_backups(PointInTimeRecoverySpecification=enabled, **MUSIC)

    def is_archived():
        shown = surely(client.describe_continuous_backups, **MUSIC)["ContinuousBackupsDescription"]
        latest = shown["PointInTimeRecoveryDescription"].get("LatestRestorableDateTime")
        return (latest and latest.timestamp() > times[-1] + 3) or None

    def put(key):
        surely(client.put_item, Item=item_of(key), **MUSIC)
        times.append(time.time() + 2)
        wait_for(lambda: time.sleep(0.5) or is_archived(), "the archive", 60)

    put("before")
    lose_two_zones(zones, lambda: put("lost"))

    recover(way)

    put("after")
    zones.wait_until_whole()
    assert keys_of(client) == keys_of(client, IndexName="by-g") == ["after", "before"]
    for name, at, keys in (("Then", 1, ["before", "lost"]), ("Now", 2, ["after", "before"])):
        stator("archive", "restore", name, "--table=Music", f"--time={time_text(times[at])}", way)
        assert keys_of(client, name) == keys
    streams, streamed = boto3_streams(zones.url), []
    for shard in streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]:
        at = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        page = streams.get_records(ShardIterator=streams.get_shard_iterator(**at)["ShardIterator"])
        streamed.append([each["dynamodb"]["Keys"]["pk"]["S"] for each in page["Records"]])
    assert streamed == [["before"], ["after"]]
    events = [json.loads(each["event"]["S"]) for each in client.scan(TableName="audit")["Items"]]
    kinds = {each["eventType"] for each in events if each["eventName"] == "StatorRecoverQuorum"}
    assert kinds == {"StatorIntent", "AwsApiCall"}
    assert "Traceback" not in zones.written


@pytest.mark.parametrize("missed", ["writes", "the replica"])
def test_another_region_gives_back_the_lost_writes(start_zones, start_stator, recover, missed):
    regions = regions_flag(EU, US)
    zones = start_zones(f"--region={EU}", regions)
    eu, us = Endpoint(zones), Endpoint(start_stator(f"--region={US}", regions))
    eu.create()
    if missed == "writes":
        link(eu, us)
    holds = lambda at, count: at.surely("Scan", {"TableName": "Notes"})["Count"] == count or None

    def write():
        if missed == "the replica":
            link(eu, us)
        eu.put("from here", "1")
        us.put("from there", "1")
        wait_for(lambda: holds(eu, 2) and holds(us, 2), "both items in both Regions")

    lose_two_zones(zones, write)
    recover(f"--endpoint-url={zones.url}")

    (eu := Endpoint(zones)).put("after", "1")
    wait_for(lambda: holds(eu, 3) and holds(us, 3), "all items in both Regions", 60)


def test_a_recovered_region_leaves_its_strong_table(start_zones, start_stator, recover, tmp_path):
    regions = regions_flag(*REGIONS)
    zones = start_zones(f"--region={REGIONS[0]}", regions)
    other, _ = (start_stator(f"--region={at}", regions, data=tmp_path / at) for at in REGIONS[1:])
    make_strong_table(zones)
    lose_two_zones(zones)

    recover(f"--endpoint-url={zones.url}")

    put = "PutItem", {"TableName": "Notes", "Item": item_of("a")}
    with closing(Connection(zones.url)) as here, closing(Connection(other.url)) as there:
        assert "has left this strongly consistent table" in here.call(*put).message
        assert there.surely(*put).status == 200


def test_a_lone_node_serves_a_new_gateway_and_both_lost_nodes_refuse_to_start(recover, tmp_path):
    pods = separate.Pods(tmp_path)
    try:
        for zone in ZONES:
            pods.start_node(zone)
        pods.start_supervisor()
        separate.create_music(client := separate.client_of(pods.start_gateway()))
        separate.put(client, "before")
        wait_for(lambda: pods.is_whole() or None, "three copies")
        pods.end()
        shutil.rmtree(tmp_path / "steering")
        pods.start_node(SURVIVOR, awaited="/started")
        pods.start_supervisor(awaited="/started")
        client = separate.client_of(gateway := pods.start_gateway())

        assert "now restores three copies" in recover(f"--endpoint-url={gateway.url}")

        surely(separate.put, client, "after")
        for zone in LOST:
            with pytest.raises(ServerFailed, match="NodeExcluded"):
                pods.start_node(zone)
            assert json.loads((tmp_path / zone / "NODE").read_text())["version"] == 2
            shutil.rmtree(tmp_path / zone)
            pods.start_node(zone)
        wait_for(lambda: pods.is_whole() or None, "three copies again", 90)
        assert keys_of(client) == ["after", "before"]
    finally:
        pods.end()
