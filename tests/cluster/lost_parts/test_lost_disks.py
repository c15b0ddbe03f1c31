"""Disks that are lost or full, and logs that others have forgotten: copies are made whole again."""

from __future__ import annotations

import signal
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from cluster.copies import assert_copies_agree, items_of
from cluster.load import under_load, write_much
from cluster.zones import TABLE, ZONES, Zones
from stator_node.engine.storage.rocksdb import RocksItemStore
from support.blackbox import Connection, wait_for
from support.storage.damaged_files import flip
from support.storage.small_disks import mounted

DISK_BYTES = 96 * 1024 * 1024
BALLAST = "ballast"
FULL_SECONDS = 3.0
ITEMS = 600
REBUILT = "rebuilt from its peers"
FIRST_TABLE = 1  # its identifier in stored keys


def test_a_lost_disk_comes_back_as_another_node(zones: Zones, tmp_path: Path) -> None:
    with under_load(zones, tmp_path, seed=30) as load:
        zone = zones.leader_zone()
        lost = zones.node_id(zone)
        began = time.monotonic()
        with zones.held_down(zone):
            zones.lose_disk(zone)
        wait_for(lambda: zones.node_id(zone) != lost or None, "another node", 30)
        whole = zones.wait_until_without(lost)
        print(f"disk lost: whole again after {time.monotonic() - began:.1f} s")
        load.wait_for_success()
        for partition in whole["partitions"]:
            assert sorted(m["zone"] for m in partition["replicas"]) == [
                "zone-1",
                "zone-2",
                "zone-3",
            ]


@pytest.mark.parametrize("lost", [("zone-2", "zone-3"), ("zone-3",)], ids=["leaderless", "led"])
def test_directories_that_are_put_back_are_the_nodes_again(clusters, zones: Zones, lost) -> None:
    def move(source: Path, target: Path) -> None:
        target.mkdir(exist_ok=True)
        for path in [each for each in source.iterdir() if each.name != "LOCK"]:
            path.rename(target / path.name)

    def states() -> dict[str, str]:
        return {node["node_id"]: node["state"] for node in zones.status()["nodes"]}

    before = {zones.node_id(zone): "ALIVE" for zone in ZONES}
    gone = zones.node_id(lost[0])
    with zones.held_down(*lost):
        for zone in lost:
            move(zones.node_folder(zone), zones.folder / zone)
    wait_for(lambda: before.keys().isdisjoint(map(zones.node_id, lost)), "new nodes", 30)
    if len(lost) == 1:
        wait_for(lambda: gone not in states(), "a node given up", 60)
    with zones.held_down(*lost):
        for zone in lost:
            zones.lose_disk(zone)
            move(zones.folder / zone, zones.node_folder(zone))

    wait_for(lambda: states() == before, "the first nodes, and no others", 40)
    zones.wait_until_whole()
    zones.create_table("Later")
    clusters.end()  # The other tests expect one table.


@pytest.mark.thorough
def test_a_node_that_was_away_for_long_gets_a_snapshot(zones: Zones, tmp_path: Path) -> None:
    with under_load(zones, tmp_path, seed=31):
        with zones.held_down(zones.follower_zone()):
            write_much(zones, entries=3_500)
        zones.wait_until_whole()
        assert "snapshot" not in zones.written, zones.written[-2_000:]


def test_a_full_disk_stops_one_node_and_nobody_else(tmp_path: Path, small_disk: Zones) -> None:
    zones = small_disk
    partition_id = zones.partitions()[0]["partition_id"]
    zones.ask("transfer", f"{partition_id}", "zone-3")
    wait_for(lambda: zones.leader_zone() == "zone-3" or None, "the small disk leads")
    with under_load(zones, tmp_path, seed=32) as load:
        began = time.monotonic()
        ballast = zones.node_folder("zone-3") / BALLAST
        fill(ballast)
        write_much(zones, entries=300, item_bytes=20_000)
        load.wait_for_success()
        time.sleep(FULL_SECONDS)  # Its process is started again and again, in vain.
        assert "this pod ends, its disk refuses" in zones.written
        load.wait_for_success()
        ballast.unlink()
        zones.wait_until_whole()
        print(f"disk full: {load.longest_pause(began):.2f} s without an acknowledged write")


def fill(path: Path) -> None:
    """Write until the disk takes no more."""
    with path.open("wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(65_536))
        except OSError:
            return


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Zones]:
    """A cluster one of whose folders is a small file system in memory. It keeps no reserve."""
    folder = tmp_path / "zones"
    folder.mkdir()
    cluster = Zones(folder, "--disk-reserve=0")
    with mounted(cluster.node_folder("zone-3"), DISK_BYTES):
        try:
            cluster.start()
            cluster.create_table()
            cluster.wait_until_whole()
            yield cluster
        finally:
            cluster.end()


def test_damaged_bytes_are_read_from_a_peer_and_replaced(zones: Zones, tmp_path: Path) -> None:
    """In the gateway's own zone, where every eventual read goes first.

    Another zone is away meanwhile, and comes back without its disk, so the damaged replica is
    needed for the majority.
    """
    write_much(zones, entries=ITEMS)
    assert_copies_agree(zones)
    lost = zones.node_id("zone-3")
    with under_load(zones, tmp_path, seed=33) as load:
        with zones.held_down("zone-3"):
            zones.lose_disk("zone-3")
            with zones.held_down("zone-1", how=signal.SIGTERM):
                damage_items(zones.node_folder("zone-1"))
            wait_for(lambda: "the repair waits" in zones.written or None, "damage is found", 60)
            read_all(zones)
            load.wait_for_success()
        wait_for(lambda: zones.node_id("zone-3") != lost or None, "another node", 30)
        zones.wait_until_without(lost)
        wait_for(lambda: REBUILT in zones.written or None, "the repair", 30)
        items_of(zones, "zone-1", zones.partitions()[0])  # It serves again.
        zones.wait_until_whole()
        load.wait_for_success()
    before = zones.written.count(REBUILT)
    read_all(zones)
    assert zones.written.count(REBUILT) == before


def read_all(zones: Zones) -> None:
    with closing(Connection(zones.url)) as connection:
        for number in range(ITEMS):
            key = {"pk": {"S": f"item-{number}"}}
            answer = connection.call("GetItem", {"TableName": TABLE, "Key": key})
            assert "Item" in answer.body, (number, answer)


def damage_items(folder: Path) -> None:
    """Flip bits among the items of a stopped node."""
    store = RocksItemStore(folder / "rocksdb")
    # Into one file: newer items in another, or in the log, would hide the damaged ones.
    store.flush()
    store.compact(b"", b"\xff")
    # The keys of items begin with their table's identifier, four bytes; those of logs with eight.
    table = FIRST_TABLE.to_bytes(4, "big")
    (name,) = (name for name, last in store.table_files().items() if last.startswith(table))
    store.close()
    path = folder / "rocksdb" / name
    size = path.stat().st_size
    # The system partition's records come first, and last what opening needs to read.
    for offset in range(size // 2, size * 3 // 4, 1024):
        flip(path, offset)


@pytest.mark.thorough
def test_a_node_that_cannot_start_keeps_nobody_from_serving(zones: Zones, tmp_path: Path) -> None:
    """Its database does not open; the log says so; the pool replaces its folder."""
    folder = zones.node_folder("zone-2")
    with under_load(zones, tmp_path, seed=34) as load:
        zones.kill()
        lost = zones.node_id("zone-2")
        zones.wait_until_unlocked("zone-2")
        (folder / "rocksdb" / "CURRENT").write_bytes(b"MANIFEST-nothing\n")
        zones.start()
        load.wait_for_success(30)
        assert "zone-2 does not start: served without it" in zones.written
        assert "delete the directory to have it rebuilt from peers" in zones.written
        wait_for(lambda: zones.node_id("zone-2") != lost or None, "another node", 90)
        zones.wait_until_without(lost)


@pytest.mark.thorough
def test_a_node_whose_log_is_removed_is_named_and_replaced(zones: Zones, tmp_path: Path) -> None:
    with under_load(zones, tmp_path, seed=35) as load:
        load.wait_for_success()
        zones.kill()
        lost = zones.node_id("zone-2")
        zones.wait_until_unlocked("zone-2")
        for log in zones.node_folder("zone-2").glob("rocksdb/*.log"):
            log.unlink()
        zones.start()
        load.wait_for_success(30)
        assert "acknowledged writes may be lost" in zones.written
        wait_for(lambda: zones.node_id("zone-2") != lost or None, "another node", 90)
        zones.wait_until_without(lost)
