"""A silent object store and a damaged table file are named, while clients go on."""

from __future__ import annotations

import secrets
import signal
import threading
import time
from contextlib import closing

import pytest

from cluster.archived import Archived
from cluster.load import under_load
from cluster.store_proxy import StoreProxy, let_pass
from cluster.zones import TABLE, Zones
from stator_node.engine.storage.rocksdb import RocksItemStore
from support.backups.s3_server import BUCKET, REGION, S3Server
from support.blackbox import boto3_client, wait_for
from support.storage.damaged_files import flip

pytestmark = [pytest.mark.long, pytest.mark.thorough]

SECONDS = 90  # The bounds are asserted in virtual time.


def named(zones, **wanted):
    time.sleep(0.1)
    found = [it for it in zones.status()["problems"] if wanted.items() <= it.items()]
    return found or None


@pytest.fixture
def archived(tmp_path_factory, tmp_path):
    (tmp_path / "keys").write_text(secrets.token_hex(32))
    with S3Server(tmp_path_factory.mktemp("s3")) as s3, StoreProxy(s3.port) as proxy:
        zones = Zones(
            tmp_path,
            *("--archive", f"s3://{BUCKET}/pool/", "--archive-keys", f"{tmp_path}/keys"),
            *("--store-endpoint", proxy.url, "--store-region", REGION),
            *("--store-credentials", f"{s3.credentials}"),
        )
        try:
            zones.start().create_table()
            yield Archived(zones, proxy)
        finally:
            zones.end()


def test_a_store_that_never_answers_is_named(archived, tmp_path):
    zones, answers = archived.server, threading.Event()
    archived.recover()
    with under_load(zones, tmp_path, seed=41) as load:
        archived.proxy.before = lambda _: answers.wait(SECONDS) and None
        try:
            # A request times out only after a minute, so this is not told by its failure.
            problem, *_ = wait_for(
                lambda: named(zones, part="storage", cause="ObjectStoreFailing"), "it", 50
            )
            assert "has answered no request" in problem["detail"]
            said = archived.command("archive", "status")
            assert said.code == 1 and "StoreAway: " in said.err, said
            load.wait_for_success()
        finally:
            archived.proxy.before = let_pass
            answers.set()
        wait_for(lambda: not named(zones, cause="ObjectStoreFailing") or None, "its end", SECONDS)
        archived.until(lambda: archived.command("archive", "status").code == 0, "the archive")


def test_an_item_that_fails_its_own_checksum_is_named(tmp_path):
    """RocksDB sees nothing wrong if the bytes were changed before it wrote them."""
    zones, key = Zones(tmp_path), {"pk": {"S": "flipped"}}
    try:
        zones.start().create_table()
        with closing(boto3_client(zones.url)) as client:
            client.put_item(TableName=TABLE, Item=key)
            wait_for(lambda: client.get_item(TableName=TABLE, Key=key).get("Item"), "the item")
            zones.wait_until_whole()
            with (
                zones.held_down("zone-1", how=signal.SIGTERM),
                closing(RocksItemStore(zones.node_folder("zone-1") / "rocksdb")) as store,
            ):
                found = [it for it in store.cursor("items", b"", b"\xff") if b"flipped" in it[1]]
                store.write([("items", at, value[:-1] + b"?") for at, value in found], sync=True)

            def read():
                assert client.get_item(TableName=TABLE, Key=key)["Item"] == key
                return named(zones, cause="FileDamaged")

            (problem,) = wait_for(read, "it", SECONDS)
        assert problem["zone"] == "zone-1" and "flipped" not in problem["detail"]
        zones.wait_until_whole()
    finally:
        zones.end()


def test_a_node_with_a_damaged_table_file_is_named_and_replaced(zones, tmp_path):
    folder, lost = zones.node_folder("zone-2"), zones.node_id("zone-2")
    with under_load(zones, tmp_path, seed=42) as load:
        load.wait_for_success()
        with zones.held_down("zone-2", how=signal.SIGTERM):
            store = RocksItemStore(folder / "rocksdb")
            store.flush()
            store.close()
            files = list((folder / "rocksdb").glob("*.sst"))
            for path in files:
                flip(path, 10)  # In the first block of data, which RocksDB opens without reading.
        (problem,) = wait_for(
            lambda: named(zones, node_id=lost, cause="FileDamaged"), "it", SECONDS
        )
        assert (problem["part"], problem["zone"]) == ("storage", "zone-2")
        assert any(f"the file {path} is damaged" in problem["detail"] for path in files), problem
        load.wait_for_success()

        wait_for(lambda: zones.node_id("zone-2") != lost or None, "another node", SECONDS)
        zones.wait_until_without(lost)
        assert not named(zones, node_id=lost)
    assert "stator: FileDamaged: the file " in zones.written
    aside = zones.data / f"damaged-node-2-{lost[:8]}"
    assert any((aside / "rocksdb").glob("*.sst"))
