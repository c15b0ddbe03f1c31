"""Two of three nodes are lost for good, and `stator recover` copies the pool from the third."""

import itertools
import json
import shutil
import threading
import time
from contextlib import ExitStack, closing, contextmanager, suppress
from http.client import HTTPException

import pytest

from cluster.archived import Archived
from cluster.features.test_regions import EU, NOTES, US, Endpoint, link
from cluster.features.test_strong_tables import REGIONS, make_strong_table
from cluster.recoveries import Recover, stator
from cluster.zoned_pool import Api, key_file, until
from cluster.zones import ZONES, Zones
from simulation.product.stories import INDEX, STREAM, item_of
from stator_core.model.formats.transaction_format import KINDS
from stator_core.times import time_text
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.interfaces import FAMILIES
from support.access.audits import records_in
from support.blackbox import Connection, surely, wait_for, wait_until_active
from support.linked_regions import regions_flag

pytestmark = pytest.mark.timeout(400)

SURVIVOR, *LOST = ZONES
MUSIC = {"TableName": "Music"}
OWN_KEY = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/music"}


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


def take_two_folders_away(zones):
    zones.wait_until_whole()
    assert zones.stop() == 0
    for zone in LOST:
        zones.node_folder(zone).rename(zones.folder / zone)


def put_back(zones, *lost):
    for zone in lost:
        shutil.rmtree(zones.node_folder(zone), ignore_errors=True)  # Its node may not have run.
        (zones.folder / zone).rename(zones.node_folder(zone))


def places_of(zones):
    """The directories that a recovery has made."""
    return sorted(path.name for path in zones.data.glob("*-" + "[0-9a-f]" * 12))


def keys_of(client, table="Music", **members):
    found = surely(client.scan, TableName=table, **members or {"ConsistentRead": True})
    return sorted(item["pk"]["S"] for item in found["Items"])


def create_music(api, **members):
    attributes = [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "g")]
    table = api(
        "CreateTable",
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=attributes,
        BillingMode="PAY_PER_REQUEST",
        GlobalSecondaryIndexes=[INDEX],
        **MUSIC | STREAM | members,
    )["TableDescription"]
    wait_until_active(api.client(), "Music")
    return table


def policy(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def create_user(api):
    """Return the key of a user whose own policy allows everything."""
    anything = policy(Effect="Allow", Action="dynamodb:*", Resource="*")
    api("iam:CreateUser", UserName="ann")
    api("iam:PutUserPolicy", UserName="ann", PolicyName="all", PolicyDocument=anything)
    key = api("iam:CreateAccessKey", UserName="ann")["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


@contextmanager
def repeating(url, key, operation, body_of):
    """Send requests without a pause. Yields their numbers with the answers, but for 5xx."""
    answers, ended = [], threading.Event()

    def send():
        for number in itertools.count():
            with suppress(OSError, HTTPException), closing(Connection(url, key)) as connection:
                if (answer := connection.call(operation, body_of(number))).status < 500:
                    answers.append((number, answer))
            if ended.wait(0.05):
                return

    client = threading.Thread(target=send)
    client.start()
    try:
        yield answers
        count = len(answers)
        until(lambda: len(answers) > count + 3, f"answers to {operation}")
    finally:
        ended.set()
        client.join()


def test_clients_go_on_with_their_address_keys_policies_and_backups(start_zones, tmp_path):
    zones = start_zones("--audit=table:audit", f"--encryption-key={key_file(tmp_path / 'key')}")
    api, recover = Api(lambda: zones.url), Recover(f"--endpoint-url={zones.url}")
    old, user = create_music(api), create_user(api)
    denial = policy(Effect="Deny", Principal="*", Action="dynamodb:DeleteItem", Resource="*")
    api("PutResourcePolicy", ResourceArn=old["TableArn"], Policy=denial)
    api("PutItem", Item=item_of("before"), **MUSIC)
    made = api("CreateBackup", BackupName="first", **MUSIC)["BackupDetails"]
    backup = {"BackupArn": made["BackupArn"]}
    until(lambda: "AVAILABLE" in str(api("DescribeBackup", **backup)), "the backup")
    lose_two_zones(zones, lambda: surely(api, "PutItem", Item=item_of("lost"), **MUSIC))

    put = lambda number: {"Item": item_of(str(number)), **MUSIC}
    delete = lambda _: {"Key": {"pk": {"S": "before"}}, **MUSIC}
    with (
        repeating(zones.url, user, "PutItem", put) as puts,
        repeating(zones.url, user, "DeleteItem", delete) as deletes,
        repeating(zones.url, user, "DescribeBackup", lambda _: backup) as backups,
    ):
        status = recover.finish()

    assert {answer.error for _, answer in puts} == {None}
    assert {answer.error for _, answer in deletes} == {"AccessDeniedException"}
    assert all(b'"BackupStatus":"AVAILABLE"' in answer.text for _, answer in backups)
    kept = keys_of(api.client())
    assert {"before", *(str(number) for number, _ in puts)} <= set(kept) and "lost" not in kept
    until(lambda: keys_of(api.client(), IndexName="by-g") == kept, "the index")
    new = api("DescribeTable", **MUSIC)["Table"]
    assert new["TableId"] != old["TableId"] and new["LatestStreamArn"] != old["LatestStreamArn"]
    api("RestoreTableFromBackup", TargetTableName="Restored", **backup)
    wait_until_active(api.client(), "Restored")
    assert keys_of(api.client(), "Restored") == ["before"]

    assert places_of(zones) == [f"sealed-{status['PlanId']}"]
    recover(f"--accept={status['PlanId']}")
    until(lambda: not places_of(zones), "the end of the sealed directories")
    assert [shown["State"] for shown in recover.ask()["Recoveries"]] == ["ACCEPTED"]
    until(lambda: zones.status()["recoveries"][-1]["State"] == "ACCEPTED", "the status")
    assert keys_of(api.client()) == kept

    def is_audited():
        events = (json.loads(it["event"]["S"]) for it in api("Scan", TableName="audit")["Items"])
        return any(event["eventName"] == "StatorRecoverQuorum" for event in events)

    until(is_audited, "the audit")
    assert "Traceback" not in zones.written


def entries_of(folder):
    """All that a stopped node stores, but for the family "meta", which has its seal."""
    with closing(RocksItemStore(folder / "rocksdb", create=False, read_only=True)) as store:
        entries = {name: list(store.cursor(name, b"", b"\xff" * 64)) for name in FAMILIES}
    assert entries["items"] and entries["log"]
    del entries["meta"]  # It shares its column with transactions.
    kinds = tuple(ENCRYPTED + kind for kind in KINDS)
    entries["transactions"] = [it for it in entries["transactions"] if it[0].startswith(kinds)]
    return entries


@pytest.mark.thorough
def test_a_survivor_is_unchanged_by_kills_a_cancellation_and_a_repetition(start_zones, tmp_path):
    own_key, key = key_file(tmp_path / "key.music"), key_file(tmp_path / "key")
    zones = start_zones(f"--audit={tmp_path / 'audit'}", f"--encryption-key={key}")
    api, recover = Api(lambda: zones.url), Recover(f"--folder={zones.data}")
    create_music(api, SSESpecification=OWN_KEY)
    api("PutItem", Item=item_of("before"), **MUSIC)
    assert "can still reach a majority" in recover(code=1)
    take_two_folders_away(zones)
    shutil.rmtree(zones.data / "control")
    zones.start_until("see `stator recover")
    assert zones.stop() == 0
    before = entries_of(zones.node_folder(SURVIVOR))

    zones.start_until("see `stator recover")
    cancelled = recover.confirm()
    zones.end()
    own_key.rename(tmp_path / "away")  # The new pool is born, but its copy cannot end.
    zones.start_until(None)
    until(lambda: places_of(zones) == [f"sealed-{cancelled}"], "the move")
    zones.end()
    zones.start_until(None)
    until(lambda: "key" in recover.ask(f"--confirm={cancelled}").get("Message", ""), "the message")
    assert recover.ask(f"--cancel={cancelled}")["State"] == "CANCELLED"
    until(lambda: f"sealed-{cancelled}" not in places_of(zones), "the move back")
    zones.end()
    (tmp_path / "away").rename(own_key)
    zones.start_until("see `stator recover")
    assert places_of(zones) == []

    confirmed = recover.confirm("--user=ann")
    wait_for(lambda: "is final here" in zones.written or None, "the final seal", 120)
    zones.end()
    zones.start()

    assert "Music" in recover(f"--confirm={confirmed}")
    api("PutItem", Item=item_of("after"), **MUSIC)
    zones.wait_until_whole()
    assert "ann" in stator("cluster", "status", *recover.way)
    audited = lambda: records_in((tmp_path / "audit").read_text(), eventName="StatorRecoverQuorum")
    assert until(audited, "the audit")[-1]["userAgent"] == "ann"
    assert "Traceback" not in zones.written
    assert zones.stop() == 0
    assert entries_of(zones.data / f"sealed-{confirmed}" / "node-1") == before

    put_back(zones, *LOST[:1])  # in place of a node of the new pool
    zones.start()
    assert keys_of(api.client()) == ["after", "before"]
    assert places_of(zones) == [f"sealed-{confirmed}"]


@pytest.mark.thorough
def test_a_missing_key_is_named_and_the_recovery_waits_for_it(start_zones, tmp_path):
    own = key_file(tmp_path / "key.music")
    zones = start_zones(f"--encryption-key={key_file(tmp_path / 'key')}")
    api, recover = Api(lambda: zones.url), Recover(f"--folder={zones.data}")
    create_music(api, SSESpecification=OWN_KEY)
    api("PutItem", Item=item_of("before"), **MUSIC)
    take_two_folders_away(zones)
    own.rename(tmp_path / "away")
    zones.start_until("see `stator recover")

    assert "Music lack their encryption key" in " ".join(recover(code=1).split())
    recover(f"--confirm={recover.ask()['PlanId']}", code=1)
    assert recover.ask()["Recoveries"] == []

    (tmp_path / "away").rename(own)
    recover.finish()
    until(zones.is_ready, "the ready line")
    assert keys_of(api.client()) == ["before"]
    described = api("DescribeTable", **MUSIC)["Table"]["SSEDescription"]
    assert described["KMSMasterKeyArn"].endswith("/music")


@pytest.mark.thorough
def test_the_archive_has_the_writes_that_the_survivor_missed(start_zones):
    zones = start_zones()
    table, moments = Archived(zones, None), []
    table.make_table()
    table.recover()
    table.back_up()
    survived = dict(table.items)

    def write():
        table.write()
        time.sleep(1.1)  # A time is given in whole seconds.
        moments.append(table.moment())
        time.sleep(1.1)
        table.back_up()

    lose_two_zones(zones, write)
    recover = Recover(f"--endpoint-url={zones.url}")
    assert "archive reaches further" in " ".join(recover.plan()["Warnings"])

    recover.finish()

    assert table.scan() == survived
    table.items = survived
    write()
    for moment, items in moments:
        assert table.restored("--table=History", f"--time={time_text(moment)}") == items
    assert "Traceback" not in zones.written


@pytest.mark.thorough
def test_another_region_refills_a_replica_beside_its_copy(start_zones, start_stator):
    regions = regions_flag(EU, US)
    zones = start_zones(f"--region={EU}", regions)
    eu, us = Endpoint(zones), Endpoint(start_stator(f"--region={US}", regions))
    eu.create()
    link(eu, us)
    eu.put("before")

    def write():
        eu.put("from here")
        us.put("from there")
        us.wait_for_items(everything)

    everything = dict.fromkeys(("before", "from here", "from there"), "")
    lose_two_zones(zones, write)

    status = Recover(f"--endpoint-url={zones.url}").finish()

    copy = f"Notes-recovered-{status['PlanId']}"
    assert eu.surely("ListTables", {})["TableNames"] == [copy]
    assert eu.surely("Scan", {"TableName": copy})["Count"] == 1
    refill = NOTES | {"ReplicaUpdates": [{"Create": {"RegionName": EU}}]}
    until(lambda: not us.call("UpdateTable", refill).error, "the refill")
    until(lambda: not eu.call("Scan", NOTES).error, "the new replica")
    eu.wait_for_items(everything)


@pytest.mark.thorough
def test_a_strong_table_goes_on_without_the_recovered_region(start_zones, start_stator, tmp_path):
    regions = regions_flag(*REGIONS)
    zones = start_zones(f"--region={REGIONS[0]}", regions)
    other, _ = (start_stator(f"--region={at}", regions, data=tmp_path / at) for at in REGIONS[1:])
    make_strong_table(zones)
    lose_two_zones(zones)

    status = Recover(f"--endpoint-url={zones.url}").finish()

    assert "never gets the name Notes" in " ".join(status["Notes"])
    put = "PutItem", {"TableName": "Notes", "Item": item_of("a")}
    with closing(Connection(zones.url)) as here, closing(Connection(other.url)) as there:
        assert here.surely("Scan", NOTES).error == "ResourceNotFoundException"
        assert there.surely(*put).status == 200
