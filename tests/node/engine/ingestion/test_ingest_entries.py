"""Every replica ingests the file that a log entry names, and no file is left behind."""

from __future__ import annotations

import asyncio

from stator_core.engine.partitions.changes import learner_body
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.ingestion import file_sinks
from stator_node.engine.storage.staged_files.kept_files import MemoryKeptFiles
from stator_node.engine.storage.staged_files.staging import MemoryStaging
from stator_node.engine.transport.server import FrameServer
from stator_node.features.backups.jobs import jobs
from support.backups.ingesting import FEW, PLAIN, filling, restart_soon
from support.backups.restoring import LATEST


@filling()
async def test_a_replica_that_starts_slowly_still_has_its_file(fill):
    start = FrameServer.start

    async def slowly(*arguments):
        await asyncio.sleep(5)
        await start(*arguments)

    async def die(staging):
        fill.patch.setattr(FrameServer, "start", slowly)
        restart_soon(fill.pod_of(staging))
        await asyncio.sleep(1)

    fill.around(MemoryStaging, "ingest", before=die, at=7)
    await fill.restored()


@filling()
async def test_a_file_is_ingested_again_if_its_entry_was_not_durably_applied(fill):
    async def die(staging):
        pod = fill.pod_of(staging)
        asyncio.get_running_loop().call_soon(restart_soon, pod)

    fill.around(MemoryStaging, "ingest", after=die, at=3 * len(FEW))
    await fill.restored()
    assert fill.count["ingest"] > 3 * len(FEW)


@filling()
async def test_a_file_is_deleted_only_when_its_entry_is_durably_applied(fill):
    async def look(kept):
        logged = (key for family, key, _ in kept._store._unsynced if family == "log")
        unsynced.append([key for key in logged if int.from_bytes(key[:8]) != SYSTEM_PARTITION])

    unsynced = []
    fill.around(file_sinks._Staging, "stage", before=lambda _: asyncio.sleep(5), at=2)
    fill.around(MemoryKeptFiles, "remove", before=look, at=1)
    await fill.restored()
    assert unsynced == [[]]


@filling()
async def test_a_replica_whose_file_is_lost_is_rebuilt(fill):
    reported = []

    async def lose(staged):
        pod = next(each for each in fill.pods if each is not fill.led(staged)[0])
        pod.store.write([("meta", b"kept/" + staged._ticket.name.text.encode(), None)], sync=True)
        pod.node.host.on_damage = reported.append

    fill.when_staged(lose)
    await fill.restored(rebuilt=1)

    assert str(reported[0]).startswith("the file kept/")


@filling()
async def test_a_restore_whose_file_all_replicas_have_lost_says_so_and_fails(fill):
    async def lose(staged):
        for pod in fill.pods:
            name = b"kept/" + staged._ticket.name.text.encode()
            pod.store.write([("meta", name, None)], sync=True)

    fill.patch.setattr(jobs, "WAIT_SECONDS_MAX", 10)
    fill.when_staged(lose)
    await fill.restore(**LATEST, **PLAIN)
    ended = await fill.ended()

    assert ended["Status"] == "FAILED" and "have lost their data" in ended["Message"]
    assert "Copy" not in fill.tables
    await fill.until(lambda: not fill.files_left())


@filling()
async def test_no_replica_is_rebuilt_for_a_slow_ingestion(fill):
    fill.around(MemoryStaging, "ingest", before=lambda _: asyncio.sleep(12), at=1)
    await fill.restored()
    await asyncio.sleep(12)
    await fill.check()


@filling()
async def test_a_task_that_dies_amid_its_files_leaves_none(fill):
    async def die(staged):
        restart_soon(next(p for p in fill.pods if p.node_id == staged._links.hello.sender_id))
        await asyncio.sleep(1)

    fill.around(file_sinks._Staging, "_build", after=die)
    await fill.restored()


@filling(4)
async def test_a_replica_that_is_added_meanwhile_lacks_no_file(fill):
    async def add(staged):
        (new,) = (pod for pod in fill.pods if pod.node_id not in staged._ticket.nodes)
        fill.led(staged)[1].propose_change(EntryKind.CONFIGURE, learner_body(new.node_id))
        await asyncio.sleep(0.02)  # Later the supervisor takes it away again.

    fill.when_staged(add)
    await fill.restored()
    assert fill.count["stage"] == len(FEW) + 1  # The ticket was void.
