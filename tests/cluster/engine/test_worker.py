"""A backup and an export by the worker processes of an encrypted cluster, which are killed."""

from __future__ import annotations

import gzip
import json
import os
import signal
from pathlib import Path

import pytest

from cluster.archived import SECRET_VALUE, Archived
from cluster.zones import TABLE, ZONES, Zones
from stator_node.engine.object_store.keyring import make_keys
from support.blackbox import wait_for

# Python runs this at its start. A table of 200 KB then counts as large. Each worker notes its
# portions in the file `portions`. The first two to get there stop amid their third slice.
SITE = """
import os, pathlib, signal, sys
from stator_node.engine.storage.worker import worker_walks
from stator_node.features.backups.archive.writing import slices
from stator_node.features.backups.files import export_lines

worker_walks.BYTES_MIN, worker_walks.LOG_BYTES_PER_BYTE_MAX = 20_000, 10_000
worker_walks.WRITE_BUFFERS_BYTES_MIN, worker_walks.bytes_below_limit = 0, lambda: 1 << 40
worker_walks.IDLE_SECONDS, slices.OBJECT_BYTES = 600, 10_000
del worker_walks.WorkerWalker.recent  # A portion that meets a count would be left to the loop.
here, done = pathlib.Path(__file__).parent, []

def noted(portion):
    def steps(*arguments):
        result = yield from portion(*arguments)
        done.append(portion.__name__)
        with open(here / "portions", "a") as file:
            print(portion.__name__, file=file)
        free = [each for each in (here / "first", here / "second") if not each.exists()]
        if free and done.count("first_slice") == 3:
            free[0].write_text(f"{os.getpid()} {os.getppid()}")
            signal.raise_signal(signal.SIGSTOP)
        return result
    return steps

if "worker_process" in sys.orig_argv[-1]:
    slices.first_slice = noted(slices.first_slice)
    export_lines.of_items = noted(export_lines.of_items)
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


def fill(stator):
    for first in range(0, 200, 25):
        value = {"S": SECRET_VALUE * 50}
        items = [{"pk": {"S": f"filled-{first + each}"}, "value": value} for each in range(25)]
        writes = [{"PutRequest": {"Item": each}} for each in items]
        assert not stator.call("BatchWriteItem", RequestItems={TABLE: writes})["UnprocessedItems"]
        stator.items |= {each["pk"]["S"]: each for each in items}


def stopped_worker(file):
    """Its process id, and that of its node."""
    said = wait_for(lambda: (file.exists() and file.read_text()) or None, "a worker's stop", 90)
    return map(int, said.split())


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] in "ZX"
    except OSError:
        return True


def exported(stator):
    (bucket := stator.server.data / "buckets" / "exports").mkdir(parents=True)
    arn = stator.call("DescribeTable", TableName=TABLE)["Table"]["TableArn"]
    begun = stator.call("ExportTableToPointInTime", TableArn=arn, S3Bucket=bucket.name)
    asked = {"ExportArn": begun["ExportDescription"]["ExportArn"]}
    status = lambda: stator.call("DescribeExport", **asked)["ExportDescription"]["ExportStatus"]
    stator.until(lambda: status() != "IN_PROGRESS", "the export")
    lines = b"".join(gzip.decompress(each.read_bytes()) for each in bucket.rglob("*.gz"))
    return [json.loads(line)["Item"] for line in lines.splitlines()]


@pytest.mark.thorough
def test_a_backup_outlives_a_killed_worker_and_a_lost_zone(stator, tmp_path):
    zones, site = stator.server, tmp_path / "site"
    stator.make_table()
    fill(stator)
    zones.wait_until_whole()
    stator.recover()
    made = stator.call("CreateBackup", TableName=TABLE, BackupName="Nightly")["BackupDetails"]
    arn, then = made["BackupArn"], dict(stator.items)

    first, _ = stopped_worker(site / "first")
    stator.write()
    os.kill(first, signal.SIGKILL)
    second, node = stopped_worker(site / "second")
    (zone,) = (each for each in ZONES if zones.pid(each) == node)
    lost = zones.node_id(zone)
    with zones.held_down(zone):
        zones.lose_disk(zone)
        stator.until(lambda: has_ended(first) and has_ended(second), "both workers' ends")
        details = lambda: stator.call("DescribeBackup", BackupArn=arn)["BackupDescription"]
        stator.until(lambda: details()["BackupDetails"]["BackupStatus"] == "AVAILABLE", "it")
    zones.wait_until_without(lost)

    assert stator.restored("--backup", arn) == then
    by_key = lambda item: item["pk"]["S"]
    assert sorted(exported(stator), key=by_key) == sorted(stator.items.values(), key=by_key)

    portions = (site / "portions").read_text().split()
    assert portions.count("first_slice") > 6 and "of_items" in portions
    assert not [*zones.data.glob("node-*/worker")]
