"""Real processes with an encryption key: what their files show, and kill -9 amid their work."""

from __future__ import annotations

import re
import secrets
import shutil
import time
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from cluster.load import under_load
from cluster.zones import ZONES, Zones
from stator_node.engine.object_store.keyring import make_keys
from stator_node.features.encryption.key_files import FolderKeyFiles
from support import forked
from support.blackbox import Connection, Stator, boto3_client, wait_for, wait_until_active
from support.encrypted_stores import files_showing, wait_until_encrypted
from support.variants import thorough_but

VALUE, PARTITION_KEY, INDEX_KEY = "Vq7xLm2KpZ9w", "Pk4nRt8YcB3j", "Gi5sWd1HfU6e"
SORT_KEY, TIE_BREAK = "Sk9aJo3EvN7t", "Tb2cXr6QyM4h"  # These two stay readable.
HIDDEN = VALUE, PARTITION_KEY, INDEX_KEY
ALL = {"ProjectionType": "ALL"}


def schema(*names: str) -> list[dict[str, str]]:
    kinds = zip(names, ("HASH", "RANGE"), strict=False)
    return [{"AttributeName": name, "KeyType": kind} for name, kind in kinds]


def make_tables(client, **of_local) -> None:
    local = {"IndexName": "ByOther", "KeySchema": schema("pk", "other"), "Projection": ALL}
    by_other = {"IndexName": "ByOther", "KeySchema": schema("other"), "Projection": ALL}
    for name, indexes in (
        ("Local", {"LocalSecondaryIndexes": [local], **of_local}),
        ("Global", {"GlobalSecondaryIndexes": [by_other]}),
    ):
        client.create_table(
            TableName=name,
            KeySchema=schema("pk", "sk"),
            AttributeDefinitions=[
                {"AttributeName": each, "AttributeType": "S"} for each in ("pk", "sk", "other")
            ],
            BillingMode="PAY_PER_REQUEST",
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
            **indexes,
        )
        wait_until_active(client, name)
    lives = {"Enabled": True, "AttributeName": "ends"}
    client.update_time_to_live(TableName="Local", TimeToLiveSpecification=lives)
    recovery = {"PointInTimeRecoveryEnabled": True}
    client.update_continuous_backups(TableName="Local", PointInTimeRecoverySpecification=recovery)


def write(client, first: int) -> None:
    """Twenty items of each table, in transactions."""
    for numbers in (range(first, first + 10), range(first + 10, first + 20)):
        puts = [
            {
                "TableName": table,
                "Item": {
                    "pk": {"S": f"{pk}{number % 3}"},
                    "sk": {"S": f"{SORT_KEY}{number}"},
                    "other": {"S": other},
                    "value": {"S": VALUE},
                    "ends": {"N": str(int(time.time()) + 10**6)},
                },
            }
            for table, pk, other in (
                ("Local", PARTITION_KEY, "o"),
                ("Global", TIE_BREAK, INDEX_KEY),
            )
            for number in numbers
        ]
        client.transact_write_items(TransactItems=[{"Put": each} for each in puts])


def answers(client, count: int) -> list:
    """Every table and index, in pages, once each has so many items."""

    def look() -> list | None:
        pages = client.get_paginator("scan")
        found = [
            [
                item
                for page in pages.paginate(TableName=it, Limit=15, **by)
                for item in page["Items"]
            ]
            for it in ("Local", "Global")
            for by in ({}, {"IndexName": "ByOther"})
        ]
        return found if {len(each) for each in found} == {count} else None

    return wait_for(look, f"{count} items everywhere")


def with_key(server: Stator, key: Path) -> None:
    make_keys(key)
    server.stop()
    server.command += ["--encryption-key", str(key)]
    server.start()


def verified(folder: Path, key: Path) -> str:
    done = forked.run("verify", folder, "--encryption-key", key)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize("kind", thorough_but(Zones, [Stator, Zones]))
def test_no_file_shows_a_value_or_a_partition_key(kind: type[Stator], tmp_path: Path) -> None:
    server, data = kind(tmp_path), tmp_path / "data"
    try:
        client = boto3_client(server.start().url)
        make_tables(client)
        write(client, 0)
        before = answers(client, 20)
        assert all(files_showing(data, each) for each in HIDDEN)

        with_key(server, tmp_path / "key")
        client = boto3_client(server.url)
        assert answers(client, 20) == before
        wait_until_encrypted(data)
        assert files_showing(tmp_path, *HIDDEN) == []

        write(client, 20)
        answers(client, 40)
        client.create_backup(TableName="Local", BackupName="sealed")
        assert files_showing(tmp_path, *HIDDEN) == []
        assert all(files_showing(data, each) for each in (SORT_KEY, TIE_BREAK))
    finally:
        code = server.stop()

    assert (code, files_showing(tmp_path, *HIDDEN)) == (0, [])
    assert " 80 items" in verified(data, tmp_path / "key")


def test_one_process_starts_without_a_tables_key_and_loses_nothing(tmp_path: Path) -> None:
    own, aside = tmp_path / "key.own", tmp_path / "aside"
    make_keys(own)
    server = Stator(tmp_path, f"--encryption-key={tmp_path / 'key'}", "--ttl-round-seconds=0.1")
    try:
        client = boto3_client(server.start().url)
        sse = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/own"}
        make_tables(client, SSESpecification=sse)
        write(client, 0)
        before = answers(client, 20)
        stored = FolderKeyFiles(tmp_path / "data").read  # It leaves out a file that is unfinished.
        wait_for(lambda: any(it.key == "own" for it in stored().values()) or None, "its wrapping")
        server.kill()
        own.rename(aside)

        client = boto3_client(server.start().url)
        with pytest.raises(ClientError, match=r"ValidationException.*KMS key disabled error"):
            client.scan(TableName="Local")
        client.put_item(TableName="Global", Item=before[2][0])
        assert client.describe_table(TableName="Local")["Table"]["ItemCount"] == 0

        aside.rename(own)
        status = lambda: client.describe_table(TableName="Local")["Table"]["TableStatus"]
        wait_for(lambda: status() == "ACTIVE" or None, "the key is back")
        assert answers(client, 20) == before
        assert client.describe_table(TableName="Local")["Table"]["ItemCount"] == 20
        client.create_backup(TableName="Local", BackupName="whole")
    finally:
        server.stop()

    assert not re.search("damage|storage failed|Traceback", server.written), server.written


@pytest.mark.thorough
def test_kills_amid_a_bring_over_and_a_rotation_lose_nothing(tmp_path: Path) -> None:
    zones, key, old = Zones(tmp_path), tmp_path / "key", tmp_path / "old"
    try:
        zones.start()
        zones.create_table()
        zones.create_table("Ballast")
        connection = Connection(zones.url)
        for batch in range(200):
            items = [{"pk": {"S": f"{batch} {at}"}, "value": {"S": VALUE}} for at in range(25)]
            puts = [{"PutRequest": {"Item": each}} for each in items]
            connection.surely("BatchWriteItem", {"RequestItems": {"Ballast": puts}})
        connection.close()

        with under_load(zones, tmp_path, seed=19) as load:
            load.wait_for_success()
            with_key(zones, key)
            kill(zones, *ZONES)
            load.wait_for_success(30)
            wait_until_encrypted(zones.data)

            shutil.copy(key, old)
            new = secrets.token_hex(32)
            replace(key, f"{new}\n{old.read_text()}")
            key_sets = [*zones.data.glob("*/keys/4294967295")]
            wrappings = {each.read_bytes() for each in key_sets}
            wait_for(lambda: {it.read_bytes() for it in key_sets} - wrappings or None, "the first")
            kill(zones, *ZONES)
            wait_for(
                lambda: wrappings.isdisjoint(map(Path.read_bytes, key_sets)) or None, "the rest"
            )
            replace(key, new)
            kill(zones, zones.leader_zone())
            load.wait_for_success(30)
    finally:
        zones.end()

    assert files_showing(zones.data, VALUE) == []
    counts = [
        int(line.split()[3])
        for line in verified(zones.data, key).splitlines()
        if ";" in line and "sound" in line
    ]
    assert sum(count > 5_000 for count in counts) == len(ZONES)


def replace(path: Path, text: str) -> None:
    path.with_suffix(".new").write_text(text)
    path.with_suffix(".new").replace(path)


def kill(zones: Zones, *hurt: str) -> None:
    pids = {zone: zones.kill_node(zone) for zone in hurt}
    print(
        "whole when killed:",
        {zone: (zones.node_folder(zone) / "keys/whole").exists() for zone in hurt},
    )
    for zone, pid in pids.items():
        zones.wait_for_new_process(zone, pid)
