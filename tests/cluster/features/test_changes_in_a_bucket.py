"""The SQL view of a table's changes in S3 ends equal to the table, on three encrypted zones.

Under the judged load partitions split, a leader is killed, and the S3 server restarts.
"""

from __future__ import annotations

import gzip
import time
from contextlib import ExitStack, closing

import boto3
import pytest

from cluster.load import under_load, write_much
from cluster.zoned_pool import key_file
from cluster.zones import TABLE, Zones
from simulation.histories.history import operations_of, read_events
from support import blackbox
from support.backups.s3_server import BUCKET, REGION, S3Server
from support.blackbox import surely, wait_for
from support.encrypted_stores import files_showing
from support.triggers import lake

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
EXISTING = 300
PLAIN = "x" * 20  # in each item of `write_much`


def start(folder, s3):
    folder.mkdir()
    return Zones(
        folder,
        f"--function=lake=s3://{lake.BUCKET}/{lake.PREFIX}?seconds=2",
        "--function-timeout=3",
        *(f"--archive=s3://{BUCKET}/pool", f"--archive-keys={key_file(folder / 'archive-keys')}"),
        *(f"--store-endpoint={s3.url}", f"--store-region={REGION}"),
        f"--store-credentials={s3.credentials}",
        f"--encryption-key={key_file(folder / 'key')}",
    ).start()


def copy_new_objects(s3, objects):
    for page in s3.client.get_paginator("list_objects_v2").paginate(Bucket=lake.BUCKET):
        for name in {each["Key"] for each in page.get("Contents", ())} - objects.keys():
            objects[name] = s3.client.get_object(Bucket=lake.BUCKET, Key=name)["Body"].read()


@pytest.mark.thorough
@pytest.mark.timeout(500)
def test_the_view_ends_equal_to_the_table(tmp_path):
    def split():
        before = len(zones.partitions())
        zones.ask("split", TABLE)
        wait_for(lambda: len(zones.partitions()) > before or None, "the split")
        load.wait_for_success(60, count=30)

    def is_shown():
        with closing(blackbox.Connection(zones.url)) as connection:
            (trigger,) = connection.surely("StatorListTriggers", {}).body["Triggers"]
        return "The object store" in (trigger.get("WaitsFor") or "") or None

    def is_equal():
        copy_new_objects(s3, objects)
        lake.save(tmp_path, objects)
        return (objects and lake.table_now(tmp_path) == items) or None

    objects = {}
    with ExitStack() as stack:
        s3 = stack.enter_context(S3Server(tmp_path / "s3"))
        s3.client.create_bucket(Bucket=lake.BUCKET)
        zones = start(tmp_path / "zones", s3)
        stack.callback(zones.end)
        client = stack.enter_context(closing(blackbox.boto3_client(zones.url)))
        session = boto3.Session(blackbox.ACCESS_KEY, blackbox.SECRET, region_name=blackbox.REGION)
        mappings = stack.enter_context(closing(session.client("lambda", endpoint_url=zones.url)))
        zones.create_table(StreamSpecification=STREAM)
        write_much(zones, entries=EXISTING)
        stream = client.describe_table(TableName=TABLE)["Table"]["LatestStreamArn"]
        members = {"EventSourceArn": stream, "StartingPosition": "EXISTING_ITEMS"}

        with under_load(zones, tmp_path, seed=46) as load:
            surely(mappings.create_event_source_mapping, FunctionName="lake", **members)
            mapped_at = time.monotonic_ns()
            split()
            zones.kill_node(zones.leader_zone())
            load.wait_for_success(60, count=30)
            with s3.stopped():
                wait_for(is_shown, "the store's problem in the trigger's status", 60)
                zones.wait_until_whole()
                split()
            zones.kill_node(zones.leader_zone())
            load.wait_for_success(60, count=30)
            zones.wait_until_whole()

        scanned = surely(client.scan, TableName=TABLE, ConsistentRead=True)["Items"]
        items = lake.in_order(scanned)
        wait_for(is_equal, "a view that equals the table", 120)
        assert "unexpectedly" not in zones.written and "Traceback" not in zones.written

        # The history is whole too: it has every acknowledged write since the mapping.
        with lake.database(tmp_path) as database:
            found = database.execute("SELECT item->>'$.value.S' FROM changes").fetchall()
        written = {
            each.argument
            for each in operations_of(read_events(load.path))
            if (each.name, each.outcome) == ("write", "ok") and each.invoked > mapped_at
        }
        assert written and written <= {value for (value,) in found}

    lines = sum(gzip.decompress(each).count(b"\n") for each in objects.values())
    print(f"{len(objects)} objects have {lines} lines, of which {lines - len(found)} are repeats")
    assert files_showing(zones.data, PLAIN) == []
