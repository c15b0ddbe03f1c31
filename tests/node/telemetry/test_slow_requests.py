"""What the line of a slow request says, for each protocol and each kind of wait."""

import asyncio
import contextlib
import logging
import time

import grpc
import pytest

from stator_core.errors import ValidationException
from stator_node.api.admission import BEGUN_PER_TURN_MAX
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.raft_commit import RaftCommit
from stator_node.engine.disk_reads.misses import NotInMemory
from stator_node.memory import ManualClock, MemoryItemStore
from stator_node.telemetry.slow_requests import NOTES_MAX, SLOW_REQUESTS, Named, SlowRequests
from support import blackbox, virtual_time
from support.api.http_wire import Held, ScriptedExecutor, request, run, serving, until
from support.cache.dax_gateway import Gateway
from support.monitoring.slow_lines import slow_lines
from support.storage.slow_disk import LoopSyncs
from support.storage.slow_reads import SlowReads
from support.table_bodies import create_body


@pytest.fixture
def clock(caplog):
    """The process logs the requests that take a second of this clock."""
    caplog.set_level(logging.INFO)
    manual = ManualClock()
    SLOW_REQUESTS.now = manual.monotonic
    SLOW_REQUESTS.configure(1, lambda *_: Named(["Music"], "", [7]))
    yield manual
    SLOW_REQUESTS.now = time.monotonic
    SLOW_REQUESTS.configure(0)


def end(began, slow=SLOW_REQUESTS, operation="PutItem"):
    slow.end("http", (operation, {}, 0.0, began, began), None, None, lambda: b"ID")


def test_a_line_counts_only_what_overlapped_its_request(clock, caplog):
    slow = SlowRequests(clock.monotonic, lambda: clock.monotonic() / 4)
    slow.configure(1, lambda *_: Named(["Music"], "ByYear", [7]))
    slow.note_wait("disk_read", 5)
    clock.advance(1)
    began = slow.begin()
    for passed, waited in ((0.5, 3), (1, 0.5), (0.5, 0.75)):
        clock.advance(passed)
        slow.note_wait("sync", waited)
    slow.note_call(7, {"node": "its"})
    slow.note_call(8, {"node": "another table's"})
    end(began, slow)

    assert caplog.messages[0] == (
        "slow request: operation=PutItem table=Music index=ByYear request_id=ID protocol=http "
        "outcome=ok total_ms=2000 admission_ms=0 running_ms=0 waiting_ms=2000 node=its "
        "loop_cpu_ms=500 sync_ms=1500"
    )


def test_lines_are_limited_and_the_next_counts_those_left_out(clock, caplog):
    began = SLOW_REQUESTS.begin()
    for count in (1_000, 5):
        clock.advance(1)
        end(began, operation="DescribeTable")
        for _ in range(count):
            end(began)

    assert [line.get("suppressed") for line in slow_lines(caplog.text)] == [None] * 10 + ["990"]


@pytest.mark.parametrize("threshold, step", [(1, 0.0001), (0, 10)])
def test_fast_requests_and_a_threshold_of_zero_cost_no_system_calls(clock, caplog, threshold, step):
    readings = []
    slow = SlowRequests(clock.monotonic, lambda: readings.append(1))
    slow.configure(threshold)
    for _ in range(400):
        began = slow.begin()
        clock.advance(step)
        end(began, slow)

    assert (len(readings), caplog.text) == (1, "")


def test_only_the_latest_waits_are_kept(clock, caplog):
    began = SLOW_REQUESTS.begin()
    for _ in range(2 * NOTES_MAX):
        clock.advance(2)
        SLOW_REQUESTS.note_wait("sync", 1)
    end(began)

    assert slow_lines(caplog.text)[0]["sync_ms"] == str(1000 * NOTES_MAX)


def test_http_tells_admission_from_running_and_waiting_and_answers_with_the_id(clock, caplog):
    def refuse(_):
        clock.advance(3)
        raise ValidationException("a secret value")

    held, replies = Held(), []
    executor = ScriptedExecutor(
        Query=lambda _: clock.advance(2) or b"{}", Scan=refuse, GetItem=held
    )

    async def story():
        async with serving(executor) as served:
            client, admission = await served.connect(), served.endpoint.admission
            replies.extend([await client.ask(request(it)) for it in ("PutItem", "Query", "Scan")])
            await client.send(request("GetItem"))
            await until(lambda: held.pending)
            clock.advance(4)
            held.pending[0].resolve(b"{}")
            replies.append(await client.reply())
            admission._begun = BEGUN_PER_TURN_MAX
            await client.send(request())
            await until(lambda: admission.waiting)
            clock.advance(5)
            replies.append(await client.reply())

    run(story())
    lines = slow_lines(caplog.text)
    shown = "operation", "outcome", "admission_ms", "running_ms", "waiting_ms"
    assert [" ".join(map(line.get, shown)) for line in lines] == [
        "Query ok 0 2000 0",
        "Scan ValidationException 0 3000 0",
        "GetItem ok 0 0 4000",
        "PutItem ok 5000 0 0",
    ]
    ids = [reply.headers["x-amzn-requestid"] for reply in replies]
    assert [line["request_id"] for line in lines] == ids[1:]
    assert len(set(ids)) == 5
    assert "secret" not in caplog.text


def test_dax_logs_reads_and_writes(clock, caplog):
    with contextlib.closing(Gateway()) as gateway:
        connection = gateway.connect()
        connection.put(b"Simple", b"fast", a=1)
        for operation in ("PutItem", "GetItem"):
            gateway.instead[operation] = lambda *_: clock.advance(2) or b"{}"
        connection.put(b"Simple", b"slow", a=1)
        connection.get(b"Simple", b"slow")

    found = [(it["protocol"], it["operation"], it["total_ms"]) for it in slow_lines(caplog.text)]
    assert found == [("dax", "PutItem", "2000"), ("dax", "GetItem", "2000")]


def test_the_engine_notes_stalls_syncs_replication_and_disk_reads(clock, caplog):
    class StallsOnce(MemoryItemStore):
        has_stalled = False

        def offer(self, operations, *, sync):
            if self.has_stalled:
                clock.advance(4)
                return super().offer(operations, sync=sync)
            self.has_stalled = True
            asyncio.get_running_loop().call_soon(clock.advance, 3)
            return False

    async def story():
        loop, began = asyncio.get_running_loop(), SLOW_REQUESTS.begin()
        commit = GroupCommit(StallsOnce(), loop, clock, sync=True, thread=LoopSyncs)
        await commit.answer_after(commit.stage(bytes(16), b"v", []), b"{}")
        raft = RaftCommit(MemoryItemStore(), lambda: None, lambda: True)
        raft.was_proposed(1, 1, group := raft.stage(b"k", b"v", []))
        clock.advance(5)
        raft.applied(group)
        disk = SlowReads(loop)
        disk.hanging = []
        disk.disk_reads.load(NotInMemory(disk.of_keys([("items", b"k")])))
        await asyncio.sleep(2)
        disk.end(disk.hanging[0], 2)
        end(began)

    virtual_time.run(story())
    assert "disk_read_ms=2000 replication_ms=5000 sync_ms=4000 write_stall_ms=3000" in caplog.text


def test_a_server_names_existing_tables_and_nothing_else_of_a_request(tmp_path):
    server = blackbox.Stator(tmp_path, "--slow-request-seconds=1e-6").start()
    address = server.written.partition("(gRPC ")[2].partition(")")[0]
    scan = OPERATIONS["Scan"]
    try:
        with contextlib.closing(blackbox.Connection(server.url)) as http:
            http.call("CreateTable", create_body(TableName="Music"))
            http.call("PutItem", {"TableName": "Music", "Item": {"pk": {"S": "secret"}}})
            http.call("Scan", {"TableName": "Music", "IndexName": "secret"})
            http.call("ExecuteStatement", {"Statement": "SELECT secret FROM secret"})
        with grpc.insecure_channel(address) as channel:
            bodies = (scan.request(table_name=it).SerializeToString() for it in ("Music", "secret"))
            calls = map(channel.unary_unary(scan.method).future, bodies)
            ids = [dict(each.trailing_metadata())["x-amzn-requestid"] for each in calls]
    finally:
        server.stop()

    lines = slow_lines(server.written)
    assert [line.get("table") for line in lines] == [*["Music"] * 3, None, "Music", None]
    assert [line["request_id"] for line in lines if line["protocol"] == "grpc"] == ids
    assert "secret" not in server.written
