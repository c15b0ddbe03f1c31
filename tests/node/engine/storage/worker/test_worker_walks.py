"""Large ranges are walked by a worker process, and by the loop whenever that fails."""

import asyncio
import os
import signal
import sys
from dataclasses import replace
from types import SimpleNamespace

import pytest
import uvloop

from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import CLIENTS_LOOK_SECONDS, Clients, WorkClass
from stator_core.model.formats import item_format
from stator_core.model.tables.table import Index, IndexProjection
from stator_node.engine.replicas.scrub_sums.scan import summing_job
from stator_node.engine.storage.worker import scan_room
from stator_node.engine.storage.worker.overwritten import BYTES_MAX
from stator_node.engine.storage.worker.range_walks import Walked, Walker
from stator_node.engine.storage.worker.worker_process import Done, Order
from stator_node.engine.storage.worker.worker_walks import (
    ATTEMPTS,
    BYTES_MIN,
    SCRATCH,
    WORKER_BYTES,
)
from stator_node.engine.tables.range_count import CountedRange
from stator_node.scheduler import running_scheduler
from support.engine.scripted_links import music
from support.storage.worker_jobs import applied_up_to, computing, listing, reading, walker_in

ENTRIES = [(b"%04d" % number, b"old") for number in range(350)]


def with_walker(path, story, **options):
    async def main():
        with walker_in(path / "data", **options) as walker:
            entries = [("items", *each) for each in ENTRIES]
            walker.store.write(entries[::2], sync=False)
            walker.store.flush()
            walker.store.write([*entries[1::2], applied_up_to(7)], sync=False)
            await story(walker)
            assert walker.store.watchers == []

    uvloop.run(main())
    assert not (path / "data" / SCRATCH).exists()


def is_written(pid_file):
    return pid_file.exists() and pid_file.read_text()


def is_running(pid):
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def is_gone(pid_file):
    return not is_running(int(pid_file.read_text()))


@pytest.mark.long
def test_a_worker_sees_the_moment_of_the_call_though_writes_go_on(tmp_path):
    async def story(walker):
        walk = walker.still(listing(start=b"0001"), 1)
        changes = ("items", b"0002", None), ("items", b"0003", b"new"), ("changes", b"a", b"new")
        walker.store.write([*changes, applied_up_to(8)], sync=False)
        walker.store.delete_range("items", b"", b"0100")

        assert await walk == Walked((True, ENTRIES[1:]), 7)

    with_walker(tmp_path, story)


@pytest.mark.long
def test_a_worker_that_is_killed_is_followed_by_another(tmp_path):
    async def story(walker):
        assert await walker.recent(listing(signal.SIGKILL, tmp_path / "pid")) == (True, ENTRIES)
        assert is_gone(tmp_path / "pid")

    with_walker(tmp_path, story)


@pytest.mark.long
@pytest.mark.parametrize("is_still", [False, True])
def test_a_scan_gives_up_its_view_before_the_disk_is_full(tmp_path, monkeypatch, is_still):
    monkeypatch.setattr(scan_room, "LOOK_SECONDS", 0.01)
    pid = tmp_path / "pid"

    async def story(walker):
        walker.free_bytes = lambda: 49 if is_written(pid) else 100
        job = listing(signal.SIGSTOP, pid)
        scan = walker.still(job, 1) if is_still else asyncio.create_task(walker.recent(job))
        await asyncio.wait([scan], timeout=30)

        assert scan.cancelled() if is_still else scan.result() == (False, ENTRIES)
        assert is_gone(pid)

    with_walker(tmp_path, story)


@pytest.mark.long
def test_the_loop_finishes_a_still_walk_whose_worker_is_killed(tmp_path):
    async def story(walker):
        walk = walker.still(listing(signal.SIGKILL), 1)
        walker.store.delete_range("items", b"", b"0100")

        assert await walk == Walked((False, ENTRIES), 7)

    with_walker(tmp_path, story)


@pytest.mark.parametrize("program", ["/bin/sh", "/no/such/program", "silent"])
def test_workers_that_keep_failing_leave_their_jobs_to_the_loop(tmp_path, caplog, program):
    async def story(walker):
        walker.command = program, "-c", f"mkdir {tmp_path / 'data' / SCRATCH}"
        if program == "silent":
            walker.command, walker.silence_seconds = ("sleep", "600"), 0.01

        assert await walker.recent(listing()) == (False, ENTRIES)
        assert await walker.still(listing(), 1) == Walked((False, ENTRIES), 7)

    caplog.set_level("INFO")
    with_walker(tmp_path, story)
    assert caplog.text.count("has not done its job") == ATTEMPTS


@pytest.mark.long
def test_a_view_that_lacks_applied_entries_is_not_read(tmp_path, caplog):
    async def story(walker):
        walker.written = None  # So the last batch stays in the log's buffer.
        assert await walker.still(listing(), 1) == Walked((False, ENTRIES), 7)

    caplog.set_level("INFO")
    with_walker(tmp_path, story)
    assert "the view lacks entry 7" in caplog.text


@pytest.mark.long
def test_a_view_that_lacks_a_table_file_is_not_read(tmp_path, caplog):
    async def story(walker):
        for each in (tmp_path / "data").rglob("*.sst"):
            each.unlink()  # The node has it open.
        assert await walker.recent(listing()) == (False, ENTRIES)

    caplog.set_level("INFO")
    with_walker(tmp_path, story)
    assert "other table files" in caplog.text


@pytest.mark.long
def test_a_worker_counts_and_scrubs_as_the_loop_does(tmp_path, monkeypatch):
    async def story(walker):
        stored = item_format.encode(b"", b"{}", 2, 0)
        walker.store.write([("items", place_key(1, n), stored) for n in range(250)], sync=False)
        walker.store.write([("indexes", place_key(1, 0), stored)], sync=False)
        counted = CountedRange("items", place_key(1, 0), place_key(2, 0))
        index = Index("local", "LOCAL", 2, music().key_schema, IndexProjection("ALL"))
        jobs = (
            counted.job(BYTES_MIN),
            replace(counted, family="indexes", local=index).job(BYTES_MIN),
            summing_job(
                [counted.key_range, ("indexes", counted.start, counted.end)],
                BYTES_MIN,
                {"items": counted.job(0).begin},
                b"",
            ),
        )
        on_the_loop = [await Walker(walker.store).recent(each) for each in jobs]

        monkeypatch.delattr(Walker, "recent")
        sent, in_thread = [], walker._in_thread
        walker._in_thread = lambda *call: sent.extend(call) or in_thread(*call)
        assert [await walker.recent(each) for each in jobs] == on_the_loop
        assert min(each.read_ahead_bytes for each in sent if isinstance(each, Order)) > 0

    with_walker(tmp_path, story)


@pytest.mark.parametrize(
    "why", ["small range", "little memory", "near the limit", "long logs", "many writes"]
)
def test_no_process_is_started_where_it_would_not_help(tmp_path, caplog, why):
    async def story(walker):
        walker.command = "/no/such/program"
        sizes = {"small range": BYTES_MIN - 1, "long logs": 10}
        walker.bytes_min = 0 if why == "long logs" else BYTES_MIN
        if why == "near the limit":
            walker.bytes_below_limit = lambda: WORKER_BYTES - 1
        await walker.written()
        if why == "many writes":
            walker.store.write([("items", b"0", bytes(BYTES_MAX))], sync=False)
        walk = walker.still(listing(size_bytes=sizes.get(why, BYTES_MIN)), 1)
        walker.store.write([("items", b"0", None)], sync=False)

        is_worker, entries = (await walk).value
        assert (is_worker, entries[-len(ENTRIES) :]) == (False, ENTRIES)

    caplog.set_level("INFO")
    with_walker(tmp_path, story, allowed_bytes=2**29 if why == "little memory" else 2**30)
    assert "worker" not in "".join(caplog.messages)


@pytest.mark.long
def test_a_walk_that_is_cancelled_leaves_no_process(tmp_path):
    async def story(walker):
        pid_file = tmp_path / "pid"
        walks = [walker.still(listing(signal.SIGSTOP, pid_file), 1) for _ in range(2)]
        walks[1].cancel()
        while not (walks[0].done() or is_written(pid_file)):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        if sys.platform == "linux":
            assert os.getpriority(os.PRIO_PROCESS, int(pid_file.read_text())) >= 10
        walks[0].cancel()
        await asyncio.wait(walks)
        assert is_gone(pid_file)

    with_walker(tmp_path, story)


def read(walker, since, job_bytes=BYTES_MIN):
    return walker.read(reading, since, job_bytes, WorkClass.JOBS)


def compute(walker, job_bytes=BYTES_MIN):
    return walker.compute(computing, job_bytes, WorkClass.JOBS, Clients(float))


@pytest.mark.long
def test_portions_share_a_worker_while_its_view_is_later_than_their_marks(tmp_path):
    async def story(walker):
        walker.idle_seconds = walker.view_seconds_max = 600
        early = walker.mark()
        first, entries = await read(walker, early)
        assert first != os.getpid() and entries == ENTRIES
        walker.store.write([("items", b"new", b"new")], sync=False)
        assert await read(walker, early) == (first, ENTRIES)
        assert await compute(walker) == first

        second, entries = await read(walker, walker.mark())
        assert entries == [*ENTRIES, (b"new", b"new")] and not is_running(first)
        assert await read(walker, early) == (second, entries)

        walker.view_seconds_max = walker.idle_seconds = 0
        third, _ = await read(walker, early)
        assert len({os.getpid(), first, second, third}) == 4
        while is_running(third):  # noqa: ASYNC110
            await asyncio.sleep(0.01)

    with_walker(tmp_path, story)


@pytest.mark.long
def test_a_worker_that_is_killed_between_portions_is_replaced_and_ends_with_its_walker(tmp_path):
    async def story(walker):
        walker.idle_seconds = 600
        first = await compute(walker)
        assert first != os.getpid()
        os.kill(first, signal.SIGKILL)
        second = await compute(walker)
        assert len({os.getpid(), first, second}) == 3

        walker.close()
        assert not is_running(first) and not is_running(second)
        assert await compute(walker) == os.getpid()

    with_walker(tmp_path, story)


@pytest.mark.long
def test_the_loop_does_the_portions_of_small_jobs_and_those_that_would_wait_for_a_walk(tmp_path):
    async def story(walker):
        assert await read(walker, walker.mark(), BYTES_MIN - 1) == (os.getpid(), ENTRIES)
        assert await compute(walker, BYTES_MIN - 1) == os.getpid()

        walk = walker.still(listing(signal.SIGSTOP), 1)
        await asyncio.sleep(0)
        assert await read(walker, walker.mark()) == (os.getpid(), ENTRIES)
        walk.cancel()
        await asyncio.wait([walk])

    with_walker(tmp_path, story)


def calls_to(walker, start_seconds=0.0):
    """Give the walker a worker that only notes its calls."""
    calls = []
    worker = SimpleNamespace(ask=lambda call: Done(calls.append(call)))
    walker._worker_for = lambda *_: asyncio.sleep(start_seconds, worker)
    return calls


def test_clients_that_left_before_a_worker_started_do_not_slow_it(tmp_path):
    async def story(walker):
        calls = calls_to(walker, start_seconds=1.1 * CLIENTS_LOOK_SECONDS)
        await walker.compute(computing, BYTES_MIN, WorkClass.REPAIR, Clients(lambda: 1e15))
        assert [each.core_share for each in calls] == [None]

    with_walker(tmp_path, story)


@pytest.mark.parametrize(
    "work_class, has_clients, waits_were_long, share",
    [
        (WorkClass.JOBS, False, True, None),
        (WorkClass.JOBS, True, False, 0.5),
        (WorkClass.JOBS, True, True, 0.1),
        (WorkClass.REPAIR, True, True, 0.2),
    ],
)
def test_a_worker_leaves_scarce_processors_to_clients(
    tmp_path, work_class, has_clients, waits_were_long, share
):
    async def story(walker):
        calls, loop = calls_to(walker), asyncio.get_running_loop()
        running_scheduler().waits = SimpleNamespace(were_long=lambda now: waits_were_long)
        clients = Clients(lambda: 1_000 * loop.time() * has_clients)
        await walker.compute(computing, BYTES_MIN, work_class, clients)
        assert [each.core_share for each in calls] == [share]

    with_walker(tmp_path, story)
