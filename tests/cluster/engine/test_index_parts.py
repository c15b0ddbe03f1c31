"""With real processes: an index of one key splits, and a key that cannot split is named."""

import asyncio
import base64
from contextlib import closing, suppress

import pytest

from cluster.zones import Zones
from stator_node.cli.cluster import NotDone
from stator_node.client import Client
from support.blackbox import boto3_client, surely, wait_for, wait_until_active
from support.console.console import ConsoleProcess
from support.console.console_visitor import Visitor
from support.engine.split_indexes import index_of, order, query, times

ORDERS = 60


@pytest.fixture
def started(tmp_path):
    (key := tmp_path / "key").write_bytes(base64.b64encode(bytes(range(32))))
    zones = Zones(tmp_path, f"--encryption-key={key}")
    yield zones
    zones.end()


def test_a_restored_index_splits_within_one_key_and_grpc_reads_it_in_order(started):
    zones = started.start()
    with closing(boto3_client(zones.url, tries=8)) as client:
        types = {"pk": "S", "status": "S", "at": "N"}
        client.create_table(
            TableName="Source",
            AttributeDefinitions=[
                {"AttributeName": a, "AttributeType": b} for a, b in types.items()
            ],
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
            GlobalSecondaryIndexes=[index_of("parts")],
            BillingMode="PAY_PER_REQUEST",
        )
        wait_until_active(client, "Source")
        for number in range(ORDERS):
            client.put_item(TableName="Source", Item=order(number))
        backup = client.create_backup(TableName="Source", BackupName="all")["BackupDetails"]
        arn = {"BackupArn": backup["BackupArn"]}

        def is_available():
            found = client.describe_backup(**arn)["BackupDescription"]["BackupDetails"]
            return found["BackupStatus"] == "AVAILABLE" or None

        wait_for(is_available, "the backup", 60)
        client.restore_table_from_backup(TargetTableName="Orders", **arn)
        wait_until_active(client, "Orders")

    def is_cut():
        if sum("cuts" in each for each in zones.partitions("Orders/parts")) >= 2:
            return True
        with suppress(NotDone):  # It may not have been counted yet.
            zones.ask("split", "Orders/parts")
        return None

    async def read(is_forward):
        async with Client(f"127.0.0.1:{zones.grpc_port}", tls=False) as grpc:
            pages = grpc.query_pages(**query(Limit=25, ScanIndexForward=is_forward))
            return [times(each) async for each in pages]

    wait_for(is_cut, "a cut within the key", 60)
    for is_forward in (True, False):
        wanted = sorted(range(ORDERS), reverse=not is_forward)
        assert asyncio.run(read(is_forward)) == [wanted[:25], wanted[25:50], wanted[50:]]


@pytest.mark.thorough
def test_the_console_names_a_key_that_is_too_hot_as_text(started, tmp_path):
    started.command.append("--split-operations=20")
    zones = started.start()
    zones.create_table("Music")
    (tmp_path / "console").mkdir()
    console = ConsoleProcess(tmp_path / "console", zones.url).start()
    visitor = Visitor(console.url)
    try:
        with closing(boto3_client(zones.url)) as client:

            def look():
                for _ in range(100):
                    surely(client.put_item, TableName="Music", Item={"pk": {"S": "<img src=x>"}})
                page = visitor.get("/tables/Music/metrics").text
                return 'No split spreads pk = "<img src=x>"' in page or None

            wait_for(look, "the key on the table's page", 120)
        pool = visitor.get("/pool").text
        assert "KeyTooHot" in pool and "img src" not in pool
    finally:
        assert console.stop() == 0
