"""The archive manager says what it has not heard yet, and tries the store before it is needed."""

import asyncio
from types import SimpleNamespace

from stator_core.features.backups.archive import objects
from stator_core.problems import Cause
from stator_node.engine.object_store.bucket import SAME_NAME_SECONDS
from stator_node.features.backups.archive.management.health import (
    NOT_PROBED,
    NOT_REPORTED,
    PROBE_SECONDS,
)
from stator_node.features.backups.archive.management.record import TimelineRecord
from stator_node.features.backups.archive.management.removal import CLAIM_SECONDS
from stator_node.features.backups.archive.management.timeline_maintenance import RETRY_SECONDS
from stator_node.features.backups.archive.probes import OVERWRITES
from support.backups.archived_table import away
from support.backups.memory_store import at_once, requests_to
from support.backups.scripted_archive import LINE, ScriptedArchive
from support.virtual_hosts import in_virtual_time

ONE_PROBE_SECONDS = 2 * SAME_NAME_SECONDS


@in_virtual_time
async def test_the_status_says_what_has_not_answered_yet_and_who_cannot_use_the_store():
    it = ScriptedArchive(probes=True)
    assert it.manager.status()["awaited"] == NOT_PROBED
    it.save(it.table.changed(archive_timeline=LINE, recovery_days=1))
    it.is_silent = True
    await it.start()
    await asyncio.sleep(ONE_PROBE_SECONDS)
    assert it.manager.status()["awaited"] == NOT_REPORTED
    it.is_silent, it.reported = False, {"lag_seconds": 1.23456}
    await asyncio.sleep(1)
    tables = {"Music": {"lag_seconds": 1.235}}
    assert it.manager.status() == {"trouble": None, "awaited": None, "tables": tables}
    it.is_silent = True
    await asyncio.sleep(1)
    assert it.manager.status()["awaited"] is None

    cause, found = Cause.OBJECT_STORE_FAILING.value, [SimpleNamespace(cause="another")]
    it.manager.health.pool_problems = lambda: found
    for pod, message in (("a", "at a, silent"), ("b", "at a and 1 more, silent")):
        found.append(SimpleNamespace(cause=cause, where=pod, detail="silent"))
        assert it.manager.status()["trouble"] == {"reason": "StoreAway", "message": message}


@in_virtual_time
async def test_a_probe_tries_each_kind_of_request_and_refuses_a_store_that_overwrites():
    it = ScriptedArchive(owner="", probes=True)
    requests = requests_to(it.archive)
    await it.start()
    await asyncio.sleep(PROBE_SECONDS - 1)
    assert [verb for verb, _ in requests] == ["put", "get", "list", "create", "delete"]
    assert it.manager.status()["awaited"] is None

    it.archive.create = lambda *_: asyncio.sleep(0, True)
    await asyncio.sleep(2 + 2 * ONE_PROBE_SECONDS)
    status = it.manager.status()
    assert (status["trouble"]["message"], status["awaited"]) == (OVERWRITES, NOT_PROBED)
    del it.archive.create
    await asyncio.sleep(RETRY_SECONDS + ONE_PROBE_SECONDS)
    assert it.manager.status() == {"trouble": None, "awaited": None, "tables": {}}


@in_virtual_time
async def test_the_claim_is_renewed_every_minute_and_soon_after_a_failure_and_a_copy_is_named():
    it = ScriptedArchive()
    it.record.save_timeline(TimelineRecord(LINE, it.table, days=1))
    await it.start()
    await asyncio.sleep(CLAIM_SECONDS - 1)
    it.archive.before = away
    await asyncio.sleep(2)
    it.archive.before = at_once
    await it.archive.put(objects.claim_name("owner", 7, 1), b"")
    it.record.save_timeline(TimelineRecord("owner/adopted", it.table, began=1))
    await asyncio.sleep(RETRY_SECONDS)

    assert [count for _, count in it.record.claims] == [3]
    assert it.manager.status()["trouble"]["reason"] == "ArchiveShared"
    assert it.names("lines/") == ["lines/owner/adopted"]
