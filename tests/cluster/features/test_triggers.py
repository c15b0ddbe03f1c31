"""A handler gets every change in order, on three zones with the other features on.

Under writes it fails, hangs and dies, a partition splits, and a leader is killed.
"""

from __future__ import annotations

import fcntl
import json
from collections import defaultdict
from contextlib import ExitStack, closing
from pathlib import Path

import boto3
import pytest

from cluster.zoned_pool import key_file
from cluster.zones import Zones
from support import blackbox
from support.api.stream_load import CREATE_TABLE, TABLE, CountingLoad, stored_number
from support.blackbox import surely, wait_for

# A file of a fault's name makes one call suffer it. Each process holds a lock while it lives.
APP = """
import fcntl, json, os, re, signal

fcntl.flock(os.open("alive", os.O_CREAT | os.O_RDWR), fcntl.LOCK_SH)
delivered = os.open("delivered", os.O_CREAT | os.O_WRONLY | os.O_APPEND)

def suffers(fault):
    try:
        os.remove(fault)
    except FileNotFoundError:
        return False
    return True

def handler(event, context):
    if suffers("fail"):
        raise ValueError("as asked")
    if suffers("hang"):
        signal.alarm(300)  # if the test fails
        re.fullmatch("(a+)+b", "a" * 99)  # No other thread runs meanwhile.
    if suffers("die"):
        os.kill(os.getpid(), 9)
    items = [record["dynamodb"]["NewImage"] for record in event["Records"]]
    line = json.dumps([[item["pk"]["S"], int(item["n"]["N"])] for item in items])
    os.write(delivered, f"{line}\\n".encode())
"""
ALLOWED = ["lambda:CreateEventSourceMapping", "dynamodb:Describe*", "dynamodb:Get*"]
MAPPER = {"id": "AKIAMAPPER00EXAMPLE", "secret": "only-for-this-test"}
STATEMENT = {"Effect": "Allow", "Action": [*ALLOWED, "dynamodb:ListStreams"], "Resource": "*"}
ACCESS = {
    "policies": {"map": {"Statement": STATEMENT}},
    "users": {"mapper": {"policies": ["map"], "keys": [MAPPER]}},
}


def reached(folder: Path) -> dict[str, int]:
    """Each item's highest number. One may come again, but none before all lower ones."""
    highest: dict[str, int] = defaultdict(int)
    for line in (folder / "delivered").read_text().split("\n")[:-1]:
        for name, number in json.loads(line):
            assert number <= highest[name] + 1, f"{name}: {number} after {highest[name]}"
            highest[name] = max(highest[name], number)
    return highest


def wait_until_delivered(folder: Path, numbers: dict[str, int]) -> None:
    def look() -> bool | None:
        highest = reached(folder)
        return all(highest[name] >= number for name, number in numbers.items()) or None

    wait_for(look, f"the delivery of {numbers}")


def suffer(folder: Path, *faults: str) -> None:
    paths = [folder / each for each in faults]
    for path in paths:
        path.touch()
    wait_for(lambda: not any(path.exists() for path in paths) or None, f"calls that {faults}")


def have_all_ended(folder: Path) -> bool | None:
    with (folder / "alive").open() as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return None
    return True


def start(folder: Path) -> Zones:
    (folder / "app.py").write_text(APP)
    (folder / "access.json").write_text(json.dumps(ACCESS))
    zones = Zones(
        folder,
        *("--function=count=app.handler", "--function-timeout=2", "--access=access.json"),
        f"--encryption-key={key_file(folder / 'key')}",
        f"--pool-key={key_file(folder / 'pool-key')}",
    )
    zones.environment = {"STATOR_ACCESS_KEYS": f"{blackbox.ACCESS_KEY}:{blackbox.SECRET}"}
    zones.start()
    return zones


def map_stream(url: str, stream: str) -> None:
    session = boto3.Session(MAPPER["id"], MAPPER["secret"], region_name=blackbox.REGION)
    with closing(session.client("lambda", endpoint_url=url)) as mappings:
        members = {"FunctionName": "count", "StartingPosition": "LATEST", "EventSourceArn": stream}
        surely(mappings.create_event_source_mapping, **members, ParallelizationFactor=2)


@pytest.mark.timeout(400)
def test_every_change_reaches_a_handler_in_order_through_all_faults(tmp_path: Path) -> None:
    zones, load = start(tmp_path), CountingLoad(6)

    def catch_up() -> None:
        load.wait_for_acknowledged(30, seconds=120)
        wait_until_delivered(tmp_path, {each.name: each.acknowledged for each in load.counters})

    with ExitStack() as stack:
        stack.callback(zones.end)
        client = stack.enter_context(closing(blackbox.boto3_client(zones.url)))
        zones.create_table(TABLE, StreamSpecification=CREATE_TABLE["StreamSpecification"])
        recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        surely(client.update_continuous_backups, TableName=TABLE, **recovery)
        map_stream(zones.url, client.describe_table(TableName=TABLE)["Table"]["LatestStreamArn"])
        before = len(zones.partitions(TABLE))

        with ExitStack() as writing:
            load.begin(zones.url)
            writing.callback(load.end)
            catch_up()
            suffer(tmp_path, "fail", "hang", "die")
            zones.ask("split", TABLE)
            wait_for(lambda: len(zones.partitions(TABLE)) > before or None, "the split")
            catch_up()
            leader = zones.leader_zone(TABLE)
            suffer(tmp_path, "hang")
            zones.kill_node(leader)
            catch_up()
            suffer(tmp_path, "fail", "die")

        stored = {each.name: surely(stored_number, client, each.name) for each in load.counters}
        wait_until_delivered(tmp_path, stored)
        assert reached(tmp_path) == stored
        assert "count: ValueError: as asked" in zones.written
        assert "unexpectedly" not in zones.written

        (tmp_path / "hang").touch()
        surely(client.put_item, TableName=TABLE, Item={"pk": {"S": "last"}, "n": {"N": "1"}})
        wait_for(lambda: not (tmp_path / "hang").exists() or None, "the last call")
    wait_for(lambda: have_all_ended(tmp_path), "the end of the handlers after a kill -9")
