"""Slow disks and wrong wall clocks under checked load: nothing is lost, nothing stale is told."""

from __future__ import annotations

import itertools
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from cluster.load import under_load
from cluster.machine_faults import MachineFaults, NoCompiler
from cluster.zones import TABLE, ZONES, Zones
from stator_node.clock import SystemClock
from support.api.plain_table import create_table
from support.api.stream_reader import StreamReader
from support.blackbox import Stator, boto3_client, boto3_streams, wait_for

SLOW_SECONDS = 1.0  # for each sync, so a handful of writes in a second go through such a disk
MORE = 300  # successes: more than a slow disk lets through in the time that they may take
PAUSE_SECONDS = 0.016  # of each client, so that those take a few seconds
PATIENCE_SECONDS = 90.0  # for them while no disk is slow, when their rate is only the machine's
HOUR = 3_600.0


@pytest.fixture(scope="module")
def faults(tmp_path_factory: pytest.TempPathFactory) -> MachineFaults:
    try:
        return MachineFaults(tmp_path_factory.mktemp("faults"), (*ZONES, "local"))
    except NoCompiler as error:
        pytest.skip(str(error))


@pytest.fixture(scope="module")
def faulty(faults: MachineFaults, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Zones]:
    zones = Zones(tmp_path_factory.mktemp("zones"), "--memory", "512Mi")
    zones.environment = faults.environment
    zones.start()
    try:
        zones.create_table(
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        )
        zones.wait_until_whole()
        yield zones
    finally:
        zones.end()


@pytest.fixture
def hurt(faulty: Zones, faults: MachineFaults) -> Iterator[Zones]:
    """A cluster whose machines do as `faults` says, and are well at the end of a test."""
    faulty.wait_until_whole()
    yield faulty
    faults.end()


def test_where_all_disks_are_slow_writes_wait_for_them_and_nothing_else_does(
    hurt: Zones, faults: MachineFaults
) -> None:
    """A loop that waited, too, would miss heartbeats: no leader would last for a second write."""
    client = boto3_client(hurt.url)
    leader = hurt.leader_zone()
    for zone in ZONES:
        faults.slow_disk(zone, SLOW_SECONDS)
    for number in range(4):
        item = {"pk": {"S": f"slow-{number}"}}
        began = time.monotonic()
        client.put_item(TableName=TABLE, Item=item)
        assert time.monotonic() - began >= SLOW_SECONDS
        read = client.get_item(TableName=TABLE, Key=item, ConsistentRead=True)
        assert read["Item"] == item
    assert hurt.leader_zone() == leader
    client.close()


def test_disks_that_take_no_pages_hold_up_writes_and_neither_reads_nor_heartbeats(
    hurt: Zones, faults: MachineFaults
) -> None:
    leader = hurt.leader_zone()
    item = {"pk": {"S": "no pages"}}
    with closing(boto3_client(hurt.url)) as client, ThreadPoolExecutor(1) as beside:
        for zone in ZONES:
            faults.slow_writes(zone, 3.0)  # beyond every lease and election timeout
        put = beside.submit(client.put_item, TableName=TABLE, Item=item)
        assert not wait([put], 1.0).done
        assert "Item" not in client.get_item(TableName=TABLE, Key=item, ConsistentRead=True)
        assert not put.done()
        faults.end()
        put.result()
    assert hurt.leader_zone() == leader


def read_while_flushes_hang(url: str, faults: MachineFaults) -> None:
    """Write until the buffers are full: that write waits, reads go on, and it is not lost."""
    with closing(boto3_client(url)) as client, ThreadPoolExecutor(1) as beside:
        try:
            for number in itertools.count():
                assert number < 50, "the write buffers have no bound"
                key = {"pk": {"S": f"large-{number}"}}
                item = {**key, "noise": {"B": os.urandom(300_000)}}
                put = beside.submit(client.put_item, TableName=TABLE, Item=item)
                if not wait([put], 2.0).done:
                    break
                put.result()
            before = {"pk": {"S": f"large-{number - 1}"}}
            assert "Item" in client.get_item(TableName=TABLE, Key=before, ConsistentRead=True)
        finally:
            faults.end()
        put.result()
        assert client.get_item(TableName=TABLE, Key=key, ConsistentRead=True)["Item"] == item


def test_flushes_that_hang_in_all_zones_cost_no_leader(hurt: Zones, faults: MachineFaults) -> None:
    leader = hurt.leader_zone()
    for zone in ZONES:
        faults.hang_flushes(zone)
    read_while_flushes_hang(hurt.url, faults)
    assert hurt.leader_zone() == leader


@pytest.mark.thorough
def test_flushes_that_hang_in_one_process_hold_up_no_read(
    faults: MachineFaults, tmp_path: Path
) -> None:
    server = Stator(tmp_path, "--memory", "128Mi")
    server.environment = faults.environment
    server.start()
    try:
        create_table(server, TABLE)
        faults.hang_flushes("local")
        read_while_flushes_hang(server.url, faults)
    finally:
        server.kill()


def test_the_clock_of_leases_counts_the_sleep_of_the_machine(
    faults: MachineFaults, tmp_path: Path
) -> None:
    sleeper = MachineFaults(tmp_path, ("local",))
    sleeper.has_slept("local", int(HOUR))
    before = SystemClock().monotonic()
    program = "from stator_node.clock import SystemClock; print(SystemClock().monotonic())"
    environment = {**os.environ, **sleeper.environment}
    after = subprocess.check_output([sys.executable, "-c", program], env=environment)
    assert float(after) >= before + HOUR


@pytest.mark.thorough
def test_the_slow_disk_of_a_follower_is_not_waited_for(
    hurt: Zones, faults: MachineFaults, tmp_path: Path
) -> None:
    with under_load(hurt, tmp_path, seed=60, pause=PAUSE_SECONDS) as load:
        zone, began = hurt.follower_zone(), time.monotonic()
        faults.slow_disk(zone, SLOW_SECONDS)
        load.wait_for_success(count=MORE)
        faults.slow_disk(zone, 0)
        hurt.wait_until_whole()
        print(f"a follower's disk slow: {load.longest_pause(began):.2f} s without a write")


def test_the_slow_disk_of_a_leader_holds_writes_up_and_loses_none(
    hurt: Zones, faults: MachineFaults, tmp_path: Path
) -> None:
    with under_load(hurt, tmp_path, seed=61, pause=PAUSE_SECONDS) as load:
        zone, began = hurt.leader_zone(), time.monotonic()
        faults.slow_disk(zone, SLOW_SECONDS)
        for _ in range(3):
            load.wait_for_success()
        hurt.kill_node(zone)  # With syncs under way.
        load.wait_for_success()
        faults.slow_disk(zone, 0)
        hurt.wait_until_whole()
        load.wait_for_success(PATIENCE_SECONDS, MORE)
        print(f"the leader's disk slow: {load.longest_pause(began):.2f} s without a write")


def test_wall_clocks_that_jump_change_nothing(
    hurt: Zones, faults: MachineFaults, tmp_path: Path
) -> None:
    """The log says which write is newer; and nothing is stamped as older than what it follows."""
    with under_load(hurt, tmp_path, seed=62, pause=PAUSE_SECONDS) as load:
        ahead = hurt.leader_zone()
        faults.wall_clock(ahead, HOUR)
        load.wait_for_success(PATIENCE_SECONDS, MORE)
        wait_for(lambda: "ClockWrong" in hurt.written or None, "the node to be named")
        partition_id = hurt.partitions()[0]["partition_id"]
        behind = hurt.follower_zone()
        faults.wall_clock(behind, -HOUR)
        hurt.ask("transfer", f"{partition_id}", behind)
        load.wait_for_success(PATIENCE_SECONDS, MORE)
        hurt.kill_node(hurt.leader_zone())
        load.wait_for_success()
        for zone in (ahead, behind):
            faults.wall_clock(zone, 0)
        hurt.wait_until_whole()
        load.wait_for_success(PATIENCE_SECONDS, MORE)
    times = [each["dynamodb"]["ApproximateCreationDateTime"] for each in records_of(hurt)]
    assert times == sorted(times)
    assert times[-1].timestamp() < time.time() + 60
    assert "s ahead of the cluster's time" in hurt.written, "nobody's clock was ahead"


def records_of(zones: Zones) -> list[dict[str, Any]]:
    """The stream of the histories' table. No write is under way."""
    client, streams = boto3_client(zones.url), boto3_streams(zones.url)
    arn = client.describe_table(TableName=TABLE)["Table"]["LatestStreamArn"]
    records = StreamReader(streams, arn).read_all()
    client.close()
    streams.close()
    return records
