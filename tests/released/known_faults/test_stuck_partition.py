"""Partitions that a release left stuck (`stuck_partition.py`) go on in today's code."""

from __future__ import annotations

import contextlib
import re

import pytest

from released import story
from released.answers import call, read
from released.deployments import ThreeZones, nobody_at
from released.known_faults.stuck_partition import BY_PUT, BY_TRANSACTION, RELEASE, large, small
from released.releases import unpack
from support.blackbox import Connection
from support.engine.large_items import TINY

NUMBERS = b'{"N":"%b"},' % TINY.encode()


@pytest.mark.long
def test_the_directories_hold_nothing_of_a_machine(tmp_path):
    unpack(RELEASE, "stuck-partition", tmp_path)

    files = [path for path in tmp_path.rglob("*") if path.is_file()]
    content = b"".join(path.read_bytes().replace(NUMBERS, b"") for path in files)
    assert re.findall(rb"/(?:tmp|var|root|home|work)/\w+", content) == []
    assert set(re.findall(rb'(?:host\.identity|"pod":")([a-z]{1,8})', content)) == {b"released"}


def put(server, table, item):
    def is_written():
        with contextlib.closing(Connection(server.url)) as connection:
            return connection.call("PutItem", {"TableName": table, "Item": item}).status == 200

    story.wait_until(is_written, f"{table} takes a write")


def assert_nothing_is_lost(server, acknowledged):
    for table, names in acknowledged.items():
        for name in names:
            found = call(server, "GetItem", TableName=table, Key=small(name), ConsistentRead=True)
            is_whole = found["Item"] == (large(TINY) if name == "large" else small(name))
            assert is_whole, f"{table}: {name}"


@pytest.mark.long
def test_the_partitions_go_on(tmp_path):
    expected = unpack(RELEASE, "stuck-partition", tmp_path)
    acknowledged = expected["acknowledged"]
    with nobody_at(expected["ports"]), ThreeZones(tmp_path, expected["now"]) as deployment:
        deployment.start(None)
        server = deployment.server
        put(server, BY_PUT, large())  # Its client got an error from the release, and tries again.
        acknowledged[BY_PUT].append("large")
        for table, names in acknowledged.items():
            put(server, table, small("upgraded"))
            names.append("upgraded")
        assert_nothing_is_lost(server, acknowledged)
        (shard,) = story.shards(server, BY_TRANSACTION)
        records = read(server, "GetShardIterator", **shard, ShardIteratorType="TRIM_HORIZON")
        recorded = [each["dynamodb"]["Keys"]["pk"]["S"] for each in records["Records"]]
        assert [recorded.count(name) for name in acknowledged[BY_TRANSACTION]] == [1] * 4
        deployment.settle()
        deployment.stop()
