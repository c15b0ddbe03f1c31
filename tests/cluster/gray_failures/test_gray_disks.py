"""Disks that hang or fill under real processes and checked load."""

from __future__ import annotations

import os
import signal
import time
from contextlib import ExitStack, closing

import pytest

from cluster.load import under_load
from cluster.machine_faults import MachineFaults, NoCompiler
from cluster.zones import TABLE, ZONES, Zones
from support.blackbox import Connection, boto3_client, wait_for
from support.storage.small_disks import mounted

pytestmark = [pytest.mark.long, pytest.mark.thorough, pytest.mark.timeout(400)]

PATIENCE_SECONDS = 60.0  # The bound of five seconds is asserted in virtual time.
DISK_BYTES = 96 << 20
BALLAST_BYTES = 52 << 20
NOISE_BYTES = 200_000
REFUSALS_IN_A_ROW = 20


def until(is_so, what):
    def look():
        time.sleep(0.1)
        return is_so() or None

    wait_for(look, what, PATIENCE_SECONDS)


def test_a_node_whose_syncs_never_return_is_named_leads_nothing_and_ends_on_a_signal(tmp_path):
    try:
        faults = MachineFaults(tmp_path, ZONES)
    except NoCompiler as error:
        pytest.skip(str(error))
    zones = Zones(tmp_path)
    zones.environment = faults.environment
    with ExitStack() as stack:
        stack.callback(zones.end)
        zones.start()
        zones.create_table()
        status = zones.wait_until_whole()
        # The system partition's leader is the worst to lose, so it leads the table too.
        (zone,) = (n["zone"] for n in status["nodes"] if n["node_id"] == status["system"]["leader"])
        zones.ask("transfer", f"{zones.partitions()[0]['partition_id']}", zone)
        until(lambda: zones.leader_zone() == zone, "the transfer")
        with under_load(zones, tmp_path, seed=70) as load:
            began = time.monotonic()
            faults.hang_disk(zone)
            named = f"DiskHanging: A sync of the disk of node {zones.node_id(zone)}"
            until(lambda: named in zones.written, "the cause")
            until(lambda: zones.leads(zone) == 0, "no leads")
            load.wait_for_success(count=20)
            print(f"a hanging disk: {load.longest_pause(began):.2f} s without a write")

            zones.create_table("Other")
            with closing(boto3_client(zones.url)) as client:
                client.delete_table(TableName="Other")
                until(lambda: client.list_tables()["TableNames"] == [TABLE], "the deletion")
            zones.ask("drain", zone)
            zones.ask("drain", zone, "--cancel")

            zones.signal_node(zone, signal.SIGTERM)
            until(lambda: "without closing its database" in zones.written, "its end")
            faults.end()
            zones.wait_until_whole()
            load.wait_for_success()


def test_a_node_whose_syncs_are_slow_is_named_and_leads_nothing_even_while_idle(tmp_path):
    try:
        faults = MachineFaults(tmp_path, ZONES)
    except NoCompiler as error:
        pytest.skip(str(error))
    zones = Zones(tmp_path)
    zones.environment = faults.environment
    with ExitStack() as stack:
        stack.callback(zones.end)
        zones.start()
        zones.create_table()
        zones.wait_until_whole()
        zone, began = zones.leader_zone(), time.monotonic()

        faults.slow_disk(zone, 0.4)
        named = f"DiskSlow: Syncs of the disk of node {zones.node_id(zone)}"
        until(lambda: named in zones.written, "the cause")
        until(lambda: zones.leads(zone) == 0, "no leads")
        print(f"a slow disk: its leads have moved after {time.monotonic() - began:.1f} s")

        faults.end()
        until(lambda: "DiskSlow is over" in zones.written, "its end")
        assert "failed unexpectedly" not in zones.written


def put_noise(connection, table, number):
    noise = os.urandom(NOISE_BYTES // 2).hex()
    item = {"pk": {"S": f"noise-{number}"}, "noise": {"S": noise}}
    return connection.call("PutItem", {"TableName": table, "Item": item})


def fill(connection, table):
    """Put items until shorter logs and compactions give no more room. Returns how many."""
    stored = refusals = 0
    while refusals < REFUSALS_IN_A_ROW:
        answer = put_noise(connection, table, stored)
        if answer.status == 200:
            stored, refusals = stored + 1, 0
            assert stored * NOISE_BYTES < DISK_BYTES, "the disks do not fill"
        elif b"The disk is full" in answer.text:
            assert (answer.status, answer.error) == (503, "ServiceUnavailable")
            refusals += 1
            time.sleep(0.1)
    return stored


def test_when_all_disks_fill_reads_go_on_and_deleting_a_table_makes_room(tmp_path):
    zones = Zones(tmp_path)
    with ExitStack() as stack:
        disks = [stack.enter_context(mounted(zones.node_folder(z), DISK_BYTES)) for z in ZONES]
        stack.callback(zones.end)
        zones.start()
        for disk in disks:
            (disk / "ballast").write_bytes(bytes(BALLAST_BYTES))
        for table in (TABLE, "Noise"):
            zones.create_table(table)
        zones.wait_until_whole()
        connection = stack.enter_context(closing(Connection(zones.url)))
        with under_load(zones, tmp_path, seed=71) as load:
            stored = fill(connection, "Noise")
            assert stored > 10

            for zone, pid in [(zone, zones.kill_node(zone)) for zone in ZONES]:
                zones.wait_for_new_process(zone, pid)
            key = {"pk": {"S": f"noise-{stored - 1}"}}
            read = {"TableName": "Noise", "Key": key, "ConsistentRead": True}
            until(lambda: b"noise" in connection.call("GetItem", read).text, "a read")
            delete = {"TableName": "Noise"}
            until(lambda: connection.call("DeleteTable", delete).status < 500, "DeleteTable")

            def has_room():
                free = (os.statvfs(disk).f_bavail * os.statvfs(disk).f_frsize for disk in disks)
                return min(free) > (DISK_BYTES - BALLAST_BYTES) * 0.7

            until(has_room, "room")
            load.wait_for_success(count=20)
            zones.wait_until_whole()
        assert "DiskFull: The volume of" in zones.written
        assert "its disk refuses" not in zones.written
