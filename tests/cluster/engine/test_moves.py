"""A lost volume of an encrypted cluster is rebuilt by files, while its workers are killed."""

from __future__ import annotations

import os
import signal
import subprocess

import pytest

from cluster.load import under_load
from cluster.zones import TABLE, Zones
from stator_node.engine.object_store.keyring import make_keys
from support.blackbox import STATOR, boto3_client, wait_for
from support.encrypted_stores import files_showing

SECRET, ITEMS = "confidential", 100
# Python runs this at its start. The first worker that writes a table file stops amid it. Where
# each folder has its own secret, as for a release's table, so does the first with an entry file.
SITE = """
import os, pathlib, signal, sys
from stator_node.engine.replicas import snapshot_resources
from stator_node.engine.storage.staged_files import entry_files, folder_staging
from stator_node.engine.storage.worker import worker_walks

worker_walks.WRITE_BUFFERS_BYTES_MIN, worker_walks.bytes_below_limit = 0, lambda: 1 << 40
snapshot_resources.SnapshotResources.file_bytes = lambda _: 2 << 20

def stopping(add, note):
    def stopping_add(self, entries):
        add(self, entries)
        self.added = getattr(self, "added", 0) + 1
        if self.added == 8 and not note.exists():
            note.write_text(str(os.getpid()))
            signal.raise_signal(signal.SIGSTOP)
    return stopping_add

if "worker_process" in sys.orig_argv[-1]:
    writers = {"entries": entry_files.EntryFileWriter, "table": folder_staging._Writer}
    for name, kind in writers.items():
        kind.add = stopping(kind.add, pathlib.Path(__file__).with_name(name))
"""
OWN_SECRETS = """
else:
    from stator_node.features.encryption.key_manager import KeyManager
    KeyManager.adopt_secret = lambda *_: None
"""


@pytest.fixture(params=[("table",), ("entries", "table")], ids=["one secret", "own secrets"])
def stops(request):
    return request.param


@pytest.fixture
def zones(tmp_path, stops):
    (site := tmp_path / "site").mkdir()
    (site / "sitecustomize.py").write_text(SITE + OWN_SECRETS * ("entries" in stops))
    make_keys(tmp_path / "key")
    zones = Zones(tmp_path, f"--encryption-key={tmp_path / 'key'}")
    zones.environment = {"PYTHONPATH": str(site)}
    try:
        zones.start()
        zones.create_table()
        yield zones
    finally:
        zones.end()


@pytest.mark.thorough
def test_a_lost_volume_is_rebuilt_by_files_though_workers_die_amid_them(zones, stops, tmp_path):
    client = boto3_client(zones.url)
    for number in range(ITEMS):
        item = {"pk": {"S": f"{SECRET}-{number}"}, "value": {"S": SECRET * 5_000}}
        client.put_item(TableName=TABLE, Item=item)
    client.close()
    wait_for(lambda: zones.partitions()[0]["size_bytes"] > 5 << 20 or None, "its size", 60)
    staged = lambda: [each for each in zones.data.glob("*/staging/**/*") if each.is_file()]

    with under_load(zones, tmp_path, seed=35):
        lost = zones.node_id(zone := zones.follower_zone())
        with zones.held_down(zone):
            zones.lose_disk(zone)
        for name in stops:
            note = tmp_path / "site" / name
            pid = wait_for(lambda at=note: (at.exists() and at.read_text()) or None, name, 120)
            assert staged() and files_showing(zones.data, SECRET) == []
            os.kill(int(pid), signal.SIGKILL)
        zones.wait_until_without(lost)

    assert staged() == [] and "broke off" not in zones.written, zones.written[-2_000:]
    assert (tmp_path / "site" / "entries").exists() == ("entries" in stops)
    assert zones.stop() == 0
    words = [STATOR, "verify", zones.data, f"--encryption-key={tmp_path / 'key'}"]
    verified = subprocess.run(words, capture_output=True, text=True, check=False)
    assert verified.returncode == 0, verified.stdout + verified.stderr
    print(verified.stdout)
