"""An encrypted cluster restores a table by table files, while a worker and a node are killed."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from contextlib import closing

import pytest

from cluster.archived import SECRET_VALUE, Archived
from cluster.zones import TABLE, ZONES, Zones
from stator_core.engine.partitions.state import place_key
from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.log_store import read_replica, stored_partitions
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption.encrypted_folder import open_key_sets
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.store import EncryptedStore
from support.blackbox import STATOR, wait_for

# Python runs this at its start. A table of 200 KB then takes about twenty files. The first worker
# to get there stops before it finishes its second file. The first node to have ingested its fifth
# stops before it has applied the entry.
SITE = """
import os, pathlib, signal
from stator_node.engine.storage.staged_files import folder_staging
from stator_node.engine.storage.worker import worker_walks
from stator_node.features.backups.archive.writing import slices
from stator_node.engine.ingestion import file_sinks

worker_walks.WRITE_BUFFERS_BYTES_MIN, worker_walks.bytes_below_limit = 0, lambda: 1 << 40
file_sinks.TABLE_BYTES_MIN, file_sinks.RUN_BYTES, slices.OBJECT_BYTES = 1, 1, 10_000
here, calls = pathlib.Path(__file__).parent, []

def stop_at(count, name):
    calls.append(name)
    if calls.count(name) == count:
        try:
            with open(here / name, "x") as file:
                file.write(str(os.getpid()))
        except FileExistsError:
            return
        signal.raise_signal(signal.SIGSTOP)

def finish(writer, finish=folder_staging._Writer.finish):
    stop_at(2, "worker")
    return finish(writer)

async def ingest(*arguments, ingest=folder_staging.FolderStaging.ingest):
    is_done = await ingest(*arguments)
    stop_at(5, "node")
    return is_done

folder_staging._Writer.finish, folder_staging.FolderStaging.ingest = finish, ingest
"""


@pytest.fixture
def stator(tmp_path):
    (site := tmp_path / "site").mkdir()
    (site / "sitecustomize.py").write_text(SITE)
    make_keys(tmp_path / "key")
    zones = Zones(tmp_path, "--encryption-key", str(tmp_path / "key"))
    zones.environment = {"PYTHONPATH": str(site)}
    try:
        yield Archived(zones.start(), None)
    finally:
        zones.end()


def stopped(file):
    return int(wait_for(lambda: (file.exists() and file.read_text()) or None, file.name, 120))


def files_showing_a_value(data):
    files = [each for each in data.rglob("*") if each.is_file()]
    return [each for each in files if SECRET_VALUE.encode() in content_of(each)]


def content_of(file):
    try:
        return file.read_bytes()
    except FileNotFoundError:
        return b""


def stored_items(path, key, table):
    """Their secret, and the items with their stamps, from the folder of a node that has ended."""
    with (
        DataFolder(path, create=False, now=time.time()) as folder,
        closing(RocksItemStore(folder.database_path, read_only=True)) as database,
    ):
        store = EncryptedStore(database, open_key_sets(folder, FileKeySource(key)))
        states = [read_replica(store, each).state for each in stored_partitions(store)]
        (identifier,) = {it.table.identifier for it in states if it and it.table.name == table}
        items = store.cursor("items", place_key(identifier, 0), place_key(identifier + 1, 0))
        return store.key_sets.open[identifier].secret, [*items]


@pytest.mark.thorough
def test_a_restore_outlives_a_killed_worker_and_a_killed_node(stator, tmp_path):
    zones, site, key = stator.server, tmp_path / "site", tmp_path / "key"
    stator.make_table()
    for first in range(0, 200, 25):
        value = {"S": SECRET_VALUE * 50}
        items = [{"pk": {"S": f"filled-{first + each}"}, "value": value} for each in range(25)]
        writes = [{"PutRequest": {"Item": each}} for each in items]
        assert not stator.call("BatchWriteItem", RequestItems={TABLE: writes})["UnprocessedItems"]
        stator.items |= {each["pk"]["S"]: each for each in items}
    stator.recover()
    stator.write()
    asked = {"BackupArn": stator.back_up(), "TargetTableName": "Copy", "ClientToken": "once"}
    status = lambda: stator.call("StatorRestore", **asked)["Restore"]["Status"]
    assert status() == "IN_PROGRESS"

    os.kill(stopped(site / "worker"), signal.SIGKILL)
    node = stopped(site / "node")
    (zone,) = (each for each in ZONES if zones.pid(each) == node)
    assert [*zones.node_folder(zone).glob("kept/*.sealed.sst")]
    assert not files_showing_a_value(zones.data)
    zones.wait_for_new_process(zone, zones.kill_node(zone))

    stator.until(lambda: status() != "IN_PROGRESS", "the restore")
    assert (status(), stator.scan("Copy")) == ("COMPLETED", stator.items)
    zones.wait_until_whole()
    left = lambda: [*zones.data.glob("node-*/kept/*"), *zones.data.glob("node-*/staging/*")]
    stator.until(lambda: not left(), "no file stays behind")
    assert zones.stop() == 0

    assert "is rebuilt" not in zones.written and not files_showing_a_value(zones.data)
    words = [STATOR, "verify", zones.data, "--encryption-key", key]
    verified = subprocess.run(words, capture_output=True, text=True, check=False)
    assert verified.returncode == 0, verified.stdout
    first, *others = (stored_items(zones.node_folder(each), key, "Copy") for each in ZONES)
    assert len(first[1]) == len(stator.items) and others == [first, first]
