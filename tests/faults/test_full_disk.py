"""A full disk: writes are refused, reads go on, and when there is room again so do writes.

The disk is a file system in memory that the test mounts, so it needs to be root.
"""

from __future__ import annotations

import os
import random
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from stator_node.engine.commit.group_commit import REOPEN_SECONDS
from support import forked
from support.api.faulty_load import call
from support.api.stream_reader import StreamReader
from support.blackbox import (
    Answer,
    Connection,
    ServerFailed,
    Start,
    boto3_streams,
    wait_for,
)
from support.storage.small_disks import mounted

DISK_BYTES = 72 * 1024 * 1024
BALLAST_BYTES = 52 * 1024 * 1024
NOISE_BYTES = 100_000
COUNTER = 30_000
NO_RESERVE = "--disk-reserve=0"  # as if another program took the last bytes all at once
REFILLED_ITEMS = 90
TABLE = "Filling"
CREATE_TABLE = {
    "TableName": TABLE,
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "N"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
}


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[Path]:
    """A small file system with some ballast on it, to be thrown overboard."""
    with mounted(tmp_path / "disk", DISK_BYTES) as path:
        (path / "ballast").write_bytes(bytes(BALLAST_BYTES))
        yield path


def put(connection: Connection, number: int, size: int = NOISE_BYTES) -> Answer:
    noise = os.urandom(size // 2).hex()
    item = {"pk": {"N": f"{number}"}, "noise": {"S": noise}, "size": {"N": f"{size}"}}
    return connection.call("PutItem", {"TableName": TABLE, "Item": item})


def put_two(connection: Connection, number: int) -> Answer:
    """A transaction, the same each time: items `number` and `~number`, and a count of them."""
    noise = {"S": random.Random(number).randbytes(NOISE_BYTES // 4).hex()}
    items = [{"pk": {"N": f"{each}"}, "noise": noise} for each in (number, ~number)]
    first, last = ({"Put": {"TableName": TABLE, "Item": item}} for item in items)
    count = {
        "TableName": TABLE,
        "Key": {"pk": {"N": f"{COUNTER}"}},
        "UpdateExpression": "ADD n :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}},
    }
    body = {"TransactItems": [first, {"Update": count}, last], "ClientRequestToken": f"{number}"}
    return connection.call("TransactWriteItems", body)


def assert_nothing_half(connection: Connection, refused: int) -> None:
    """The transaction that met the full disk is there whole, or not at all."""
    is_there = get(connection, refused) is not None
    assert (get(connection, ~refused) is not None) is is_there
    assert get(connection, COUNTER)["n"] == {"N": f"{refused + is_there}"}


def get(connection: Connection, number: int) -> dict[str, Any] | None:
    body = {"TableName": TABLE, "Key": {"pk": {"N": f"{number}"}}}
    return call(connection, "GetItem", body).get("Item")


def create(connection: Connection, **members: Any) -> dict[str, Any]:
    """The table, once it is ACTIVE."""
    call(connection, "CreateTable", {**CREATE_TABLE, **members})
    describe = {"TableName": TABLE}
    wait_for(
        lambda: (
            call(connection, "DescribeTable", describe)["Table"]["TableStatus"] == "ACTIVE" or None
        ),
        "the table ACTIVE",
    )
    table: dict[str, Any] = call(connection, "DescribeTable", describe)["Table"]
    return table


def fill(connection: Connection, write=put) -> int:
    """Put items until there is no room. How many were acknowledged."""
    acknowledged = 0
    while (answer := write(connection, acknowledged)).status == 200:
        acknowledged += 1
        assert acknowledged * NOISE_BYTES < DISK_BYTES, "the disk does not fill"
    assert (answer.status, answer.error) == (500, "InternalServerError")
    assert acknowledged > 20
    return acknowledged


@pytest.mark.long
@pytest.mark.thorough
def test_deleted_tables_give_way_before_a_write_is_refused(disk: Path, start_stator: Start) -> None:
    (disk / "ballast").unlink()
    server = start_stator("--keep-deleted-seconds=600", data=disk / "data")
    with closing(Connection(server.url)) as connection:
        names = [f"Table{number:02}" for number in range(20)]
        for name in names:  # They live at the same time, so no bound evicts any.
            call(connection, "CreateTable", CREATE_TABLE | {"TableName": name})
        for name in names:  # Together they are larger than the disk.
            time.sleep(2)
            for number in range(40):
                noise = {"S": os.urandom(NOISE_BYTES // 2).hex()}
                item = {"pk": {"N": f"{number}"}, "noise": noise}
                call(connection, "PutItem", {"TableName": name, "Item": item})
            call(connection, "DeleteTable", {"TableName": name})
        kept = call(connection, "StatorListDeletedTables", {})["DeletedTables"]
    assert sorted(each["TableName"] for each in kept) == names[-len(kept) :]
    assert len(kept) >= 3, server.written


@pytest.mark.long
def test_a_full_disk_refuses_writes_serves_reads_and_is_forgiven(
    disk: Path, start_stator: Start
) -> None:
    data = disk / "data"
    server = start_stator(NO_RESERVE, data=data)
    connection = Connection(server.url)
    create(connection)
    acknowledged = fill(connection, put_two)

    for _ in range(3):  # Reads go on, also while the server looks for a way back.
        for number in (0, acknowledged // 2, acknowledged - 1):
            assert get(connection, number) is not None
        assert put(connection, 10_000).status == 500
        assert put_two(connection, acknowledged).status == 500
        assert_nothing_half(connection, acknowledged)
        assert connection.call("CreateTable", CREATE_TABLE | {"TableName": "Another"}).status == 500
        time.sleep(REOPEN_SECONDS * 0.7)
    (disk / "ballast").unlink()
    wait_for(lambda: put(connection, 20_000, 100).status == 200 or None, "room for writes")

    for number in range(acknowledged):
        assert get(connection, number) is not None, f"{number} was acknowledged and is lost"
        assert get(connection, ~number) is not None
    assert_nothing_half(connection, acknowledged)
    assert get(connection, 20_000) is not None
    assert call(connection, "ListTables", {})["TableNames"] in ([TABLE], ["Another", TABLE])
    connection.close()
    assert "Traceback" not in server.written
    assert "storage has recovered" in server.written
    server.kill()
    verified = forked.run("verify", data, seconds=60)
    assert verified.returncode == 0, verified.stdout

    again = Connection(start_stator(data=data).url)
    for number in (0, acknowledged - 1, 20_000):
        assert get(again, number) is not None
    assert_nothing_half(again, acknowledged)
    for number in (0, acknowledged - 1, acknowledged):  # Each counts once, by its token.
        assert put_two(again, number).status == 200
    assert get(again, COUNTER)["n"] == {"N": f"{acknowledged + 1}"}
    again.close()


@pytest.mark.long
def test_a_stream_is_read_from_a_full_disk_and_shows_what_is_stored(
    disk: Path, start_stator: Start
) -> None:
    server = start_stator(NO_RESERVE, data=disk / "data")
    connection = Connection(server.url)
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    arn = create(connection, StreamSpecification=stream)["LatestStreamArn"]
    acknowledged = fill(connection)

    streams = boto3_streams(server.url)
    reader = StreamReader(streams, arn)
    reader.read_all()
    shown = [record["dynamodb"]["Keys"]["pk"]["N"] for record in reader.records]
    assert shown == [f"{number}" for number in range(acknowledged)]
    (disk / "ballast").unlink()
    wait_for(lambda: put(connection, 20_000, 100).status == 200 or None, "room for writes")

    reader.read_all()
    shown = [record["dynamodb"]["Keys"]["pk"]["N"] for record in reader.records]
    assert shown[:acknowledged] == [f"{number}" for number in range(acknowledged)]
    assert shown[-1] == "20000"
    assert len(set(shown)) == len(shown)
    refused = get(connection, acknowledged)  # Nobody knows whether it was written.
    assert (refused is not None) is (f"{acknowledged}" in shown)
    assert all(get(connection, int(number)) is not None for number in shown)
    assert "Traceback" not in server.written
    streams.close()
    connection.close()


@pytest.mark.long
def test_writes_are_refused_before_the_disk_is_full_and_deleting_makes_room(
    disk: Path, start_stator: Start
) -> None:
    os.truncate(disk / "ballast", DISK_BYTES // 2)  # A quarter is the reserve, a quarter is room.
    server = start_stator(data=disk / "data")
    with closing(Connection(server.url)) as connection:
        create(connection)
        stored = 0
        while (answer := put(connection, stored)).status == 200:
            stored += 1
        assert (answer.status, answer.error) == (503, "ServiceUnavailable")
        assert stored > 50
    server.kill()
    assert "DiskFull: The volume of" in server.written

    server = start_stator(data=disk / "data")
    with closing(Connection(server.url)) as connection:
        assert get(connection, stored - 1) is not None
        # Each round writes most of the room anew, so together they need what was deleted.
        for number in range(stored):
            call(connection, "DeleteItem", {"TableName": TABLE, "Key": {"pk": {"N": f"{number}"}}})
        put_when_there_is_room(connection, range(stored, stored + REFILLED_ITEMS))
        call(connection, "DeleteTable", {"TableName": TABLE})
        wait_for(lambda: not call(connection, "ListTables", {})["TableNames"] or None, "no table")
        create(connection)
        put_when_there_is_room(connection, range(REFILLED_ITEMS))
    assert server.stop() == 0
    assert "storage failed" not in server.written


def put_when_there_is_room(connection: Connection, numbers: range) -> None:
    for number in numbers:
        wait_for(lambda n=number: put(connection, n).status == 200 or None, "room", 60)


def test_a_start_on_a_full_disk_says_so(disk: Path, start_stator: Start) -> None:
    (disk / "more").write_bytes(bytes(os.statvfs(disk).f_bavail * os.statvfs(disk).f_frsize))
    with pytest.raises(ServerFailed) as caught:
        start_stator(data=disk / "data")
    said = str(caught.value)
    assert said.startswith("exit code 1:\nstator: ")
    assert "No space left on device" in said
    assert "Traceback" not in said
