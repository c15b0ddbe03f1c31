"""Deletions reach the audit through restarts and failures, and never wait for it."""

import asyncio

import pytest

from stator_node.engine.storage.records import Records
from stator_node.features.access.audit import deletions
from stator_node.features.access.audit.record_queue import NotRecorded
from stator_node.memory import MemoryItemStore
from support.access.audits import client, create, records_in
from support.blackbox import surely, wait_for
from support.engine.scripted_links import LoopClock
from support.one_node import CALLER
from support.virtual_hosts import in_virtual_time


def stored(store):
    return Records(store, deletions.KIND, pytest.fail)


async def audited(control, *, fails=False):
    written = []

    async def write(_event_id, _name, members, _at):
        if fails:
            raise NotRecorded("its disk is full")
        written.append(members["TableName"])

    await deletions.DeletionAuditor(control.take, CALLER, write).round()
    return written


@in_virtual_time
async def test_an_event_outlasts_its_supervisor_and_a_failing_gateway():
    first = deletions.UnauditedDeletions(stored(store := MemoryItemStore()), LoopClock())
    await audited(first)
    for _ in range(2):
        first.add("StatorTableDropped", {"TableName": "Music"})
    second = deletions.UnauditedDeletions(stored(store), LoopClock())

    await audited(second, fails=True)
    assert await audited(second) == [], "the other gateway may still be writing it"
    await asyncio.sleep(deletions.LEASE_SECONDS + 1)

    assert await audited(second) == ["Music"]
    assert list(stored(store)) == ["audited"]


@in_virtual_time
async def test_without_an_audit_nothing_is_stored_and_only_the_latest_wait():
    control = deletions.UnauditedDeletions(stored(store := MemoryItemStore()), LoopClock())
    names = [str(number) for number in range(deletions.EVENTS_MAX + 1)]
    for name in names:
        control.add("StatorTableDropped", {"TableName": name})

    assert not stored(store)
    assert await audited(control) == names[1:]


@pytest.mark.long
@pytest.mark.parametrize("zones", ["1", "3"])
def test_a_purge_that_nobody_asked_for_is_audited(start_stator, tmp_path, zones):
    flags = f"--zones={zones}", f"--audit={tmp_path}/audit", "--keep-deleted-seconds=1"
    dynamodb = client("dynamodb", server := start_stator(*flags))
    create(dynamodb, "Music")
    backup = surely(dynamodb.create_backup, TableName="Music", BackupName="mine")["BackupDetails"]
    dynamodb.delete_backup(BackupArn=backup["BackupArn"])
    dynamodb.delete_table(TableName="Music")
    if zones == "1":
        server.kill()
        start_stator(*flags)

    def evidence():
        found = records_in((tmp_path / "audit").read_text(), eventType="AwsServiceEvent")
        by_name = {it["eventName"]: it["serviceEventDetails"]["evidence"] for it in found}
        return by_name if "StatorTablePurged" in by_name else None

    assert wait_for(evidence, "the purge's record", 60) == {
        "StatorBackupDropped": "BackupDeletionRequested",
        "StatorTableDropped": "DeletionRequested",
        "StatorTablePurged": "PeriodOver",
    }
