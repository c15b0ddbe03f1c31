"""The commands of the page on replacing a lost Region, against real processes."""

import contextlib
import os
import secrets
import subprocess
import urllib.request

import pytest

from cluster.features.test_regions import EU, NOTES, US, Endpoint, link
from cluster.zones import Zones
from docs.pages import ROOT, blocks
from support.blackbox import STATOR, Stator, free_port, wait_for
from support.linked_regions import regions_flag, wait_for_replicas
from support.machine import shell

pytestmark = [pytest.mark.long, pytest.mark.timeout(300)]

GIVE_UP, RESTORE, ADD, ACCEPT_LOSS, MERGE, REFILL = (
    each.text for each in blocks(ROOT / "docs" / "global-tables" / "lost-region.md")
)
STATUS = "stator regions status"


@pytest.fixture
def start(tmp_path):
    (tmp_path / "keys").write_text(secrets.token_hex(32))
    shared = regions_flag(EU, US), f"--archive-keys={tmp_path / 'keys'}"

    def started(region, directory, *flags, kind=Stator):
        (tmp_path / directory).mkdir(exist_ok=True)
        archive = f"--archive={(tmp_path / region).as_uri()}"
        server = kind(tmp_path / directory, f"--region={region}", archive, *shared, *flags)
        stack.callback(server.end if kind is Zones else server.kill)
        return Endpoint(server.start())

    with contextlib.ExitStack() as stack:
        yield started


def run(script, eu, code=0):
    """Return what the commands print."""
    environment = {
        "PATH": os.pathsep.join((shell.PATH, str(STATOR.parent))),
        "HOME": str(eu.server.folder),
        "AWS_ACCESS_KEY_ID": "test",
        "AWS_SECRET_ACCESS_KEY": "test",
        "AWS_DEFAULT_REGION": EU,
        "AWS_ENDPOINT_URL": eu.server.url,
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    done = subprocess.run(
        ["bash", "-ec", script],
        env=environment,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == code, done
    return done.stdout + done.stderr


@pytest.mark.parametrize("kind", [Stator, pytest.param(Zones, marks=pytest.mark.thorough)])
def test_a_restored_region_undoes_no_write_of_the_survivor(start, kind):
    eu, us = start(EU, "eu"), start(US, "lost")
    eu.create()
    old = dict.fromkeys(("kept", "updated", "deleted"), "old")
    for key, value in old.items():
        eu.put(key, value)
    link(eu, us)
    backup = us.surely("CreateBackup", NOTES | {"BackupName": "last"})["BackupDetails"]
    described = lambda: us.call("DescribeBackup", {"BackupArn": backup["BackupArn"]}).text
    wait_for(lambda: b"AVAILABLE" in described() or None, "the backup")
    us.server.stop()

    run(GIVE_UP, eu)
    eu.put("updated", "new")
    eu.delete("deleted")
    us = start(US, "new", kind=kind)
    restore, deletion = RESTORE.split("\n", 1)
    assert "do not merge the restored one" in run(restore, eu)
    assert us.items() == old
    group = [{"RegionName": EU}, {"RegionName": US}]
    body = {"GlobalTableName": "Notes", "ReplicationGroup": group}
    join = lambda: None if (it := eu.call("CreateGlobalTable", body)).status == 503 else it
    assert "has items" in wait_for(join, "the link to the new Region").message
    run(deletion + ADD, eu)

    assert eu.items() == us.items() == {"kept": "old", "updated": "new"}


def test_one_command_refills_a_lost_replica(start):
    eu, us = start(EU, "eu"), start(US, "lost")
    eu.create()
    eu.put("kept", "old")
    link(eu, us)
    us.server.kill()
    us = start(US, "empty")
    described = lambda: eu.call("StatorDescribeReplication", NOTES).text
    wait_for(lambda: b"ReplicaMissing" in described() or None, "the report")
    assert REFILL.strip() in run(STATUS, eu, code=1)

    run(REFILL, eu)

    wait_for_replicas(eu, EU, "Notes", [US])
    assert us.items() == {"kept": "old"}
    run(STATUS, eu)


def lose_source_of_a_fill(start):
    # The delay keeps the new replica from counting as filled.
    eu, us = start(EU, "eu", "--table-delay-seconds=60"), start(US, "us")
    us.create()
    us.put("kept", "old")
    us.put("updated", "old")
    us.surely("UpdateTable", NOTES | {"ReplicaUpdates": [{"Create": {"RegionName": EU}}]})
    pause = {"Action": "PAUSE", "RegionName": EU}
    wait_for(lambda: us.call("StatorUpdateReplication", pause).error is None or None, "the fill")
    us.server.kill()
    return eu


def test_the_backup_of_an_incomplete_table_says_so_also_without_regions(start, tmp_path, request):
    eu = lose_source_of_a_fill(start)
    run(ACCEPT_LOSS, eu)
    eu.server.kill()
    eu = start(EU, "eu")
    wait_for_replicas(eu, EU, "Notes", ())
    arn = eu.surely("CreateBackup", NOTES | {"BackupName": "part"})["BackupDetails"]["BackupArn"]
    wait_for(lambda: b"AVAILABLE" in eu.call("ListBackups", {}).text or None, "the backup")
    (tmp_path / "plain").mkdir()
    archive = f"--archive={(tmp_path / EU).as_uri()}", f"--archive-keys={tmp_path / 'keys'}"
    metrics_port = free_port()
    plain = Endpoint(Stator(tmp_path / "plain", *archive, f"--metrics-port={metrics_port}"))
    request.addfinalizer(plain.server.kill)
    plain.server.start()

    def is_reported():
        with urllib.request.urlopen(f"http://127.0.0.1:{metrics_port}/metrics") as answer:
            return b"stator_replication_lacks_items{" in answer.read()

    assert "Items may be missing" in run("stator archive list", plain)
    assert "Items may be missing" in run(f"stator archive restore Copy --backup {arn}", plain)
    assert is_reported()
    run("stator regions dismiss-loss --table Copy", plain)
    assert not is_reported()


def test_a_source_that_was_lost_during_a_fill_is_kept_and_merged(start):
    eu = lose_source_of_a_fill(start)

    assert "--accept-loss" in run(GIVE_UP, eu, code=1)
    assert "Incomplete" in run(ACCEPT_LOSS, eu)
    eu.server.kill()
    eu, us = start(EU, "eu"), start(US, "us")
    wait_for_replicas(eu, EU, "Notes", ())
    wait_for_replicas(us, US, "Notes", ())
    eu.put("updated", "new")
    assert "Incomplete" in run(STATUS, eu, code=1)
    assert "OnlyFullCopy" in run(f"AWS_REGION={US} {STATUS}", eu, code=1)

    run(MERGE, eu)
    wait_for_replicas(eu, EU, "Notes", [US])
    assert eu.items() == us.items() == {"kept": "old", "updated": "new"}
    run(STATUS, eu)


@pytest.mark.parametrize("kind", [Stator, pytest.param(Zones, marks=pytest.mark.thorough)])
def test_a_replica_that_was_being_deleted_is_kept_as_the_last_copy(start, kind):
    eu, us = start(EU, "eu", kind=kind), start(US, "us")
    us.create()
    us.put("kept", "old")
    us.surely("UpdateTable", NOTES | {"ReplicaUpdates": [{"Create": {"RegionName": EU}}]})
    wait_for_replicas(eu, EU, "Notes", [US])
    wait_for_replicas(us, US, "Notes", [EU])
    us.surely("StatorUpdateReplication", {"Action": "PAUSE", "RegionName": EU})
    eu.put("unsent", "new")
    us.surely("UpdateTable", NOTES | {"ReplicaUpdates": [{"Delete": {"RegionName": EU}}]})
    us.server.kill()

    assert "NotDeleted" in run(GIVE_UP, eu)
    wait_for_replicas(eu, EU, "Notes", ())
    assert eu.items() == {"kept": "old", "unsent": "new"}
    assert "last copy" in run(STATUS, eu, code=1)
    run(f"stator regions dismiss-loss --table Notes; {STATUS}", eu)
