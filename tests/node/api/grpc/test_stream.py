"""The calls of one stream, without a socket, and by a clock that the test moves."""

from __future__ import annotations

import asyncio
import functools
from dataclasses import replace

import orjson
import pytest

from stator_core.errors import ConditionalCheckFailedException
from stator_node.api import admission as admitting
from stator_node.api.admission import Admission
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.api.grpc import stream as stream_module
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.stream import Gateway, Stream
from stator_node.interfaces import Caller, Origin, TraceParent
from stator_node.memory import ManualClock
from stator_node.pending import Pending
from stator_node.telemetry.sampling import Sampler
from stator_node.telemetry.slow_requests import SLOW_REQUESTS, SlowRequests
from support.api.call_stream import call_of, error_of
from support.api.small_table import SmallTable

MB = 1_048_576
SIGNER = Caller("AKID", "1", "r", "host:1", origin=Origin("10.0.0.1", True, "agent"))


def in_a_loop(test):
    @functools.wraps(test)
    def run(*arguments, **named):
        asyncio.run(test(*arguments, **named))

    return run


class World:
    def __init__(self, pending=0, **limits):
        self.table, self.clock, self.refusals = SmallTable(), ManualClock(), []
        self.table.operations |= {"sts:AssumeRole"}
        self.pendings = [Pending() for _ in range(pending)]
        self.table.later += self.pendings
        sample = Sampler(0.0, self.clock, lambda: 0.5).sample
        parts = self.table, Admission(), self.clock, GrpcLimits(**limits), sample
        self.gateway = Gateway(*parts, lambda *refusal: self.refusals.append(refusal))
        self.stream = Stream(self.gateway)

    async def send(self, *calls, on=None):
        (on or self.stream).take(calls, SIGNER)
        await self.settle()

    async def settle(self):
        for _ in range(100):
            await asyncio.sleep(0)

    def read(self, on=None):
        outbox, answers = (on or self.stream).outbox, []
        while not outbox.is_empty():
            answers += stream_pb2.AnswerBatch.FromString(outbox.take_message()).answers
            outbox.written()
        return answers

    def errors(self):
        return sorted((answer.id, error_of(answer) or "") for answer in self.read())


@pytest.mark.parametrize(
    "bad, error",
    [
        (lambda: call_of(2, "Scan", b"{"), "SerializationException"),
        (lambda: call_of(2, "Scan", b"[]"), "SerializationException"),
        (lambda: call_of(2, "Scan", b""), "SerializationException"),
        (lambda: call_of(2, "Scan", {"x": [0] * 200_000}), "RequestEntityTooLargeException"),
        (lambda: call_of(2, "PutItem", bytes(16 * MB + 1)), "RequestEntityTooLargeException"),
        (lambda: call_of(2, "Dance"), "UnknownOperationException"),
        (lambda: call_of(2, "sts:AssumeRole"), "UnknownOperationException"),
        (lambda: call_of(2, invocation_id="x" * 129), "ValidationException"),
        (lambda: call_of(1), "ValidationException"),
    ],
)
@in_a_loop
async def test_a_bad_call_fails_alone_and_is_counted(bad, error):
    world, bad = World(), bad()
    await world.send(call_of(1), bad, call_of(3))
    assert world.errors() == sorted([(1, ""), (bad.id, error), (3, "")])
    assert len(world.table.asked) == 2
    ((operation, _, refusal, *_),) = world.refusals
    assert refusal.name() == error
    assert operation in {"", *world.gateway.operations}, "a client cannot invent a metric's label"
    assert world.gateway.budget.held_bytes == 0


@in_a_loop
async def test_each_call_has_its_own_invocation_trace_and_request_id():
    world = World(pending=2)
    traced = call_of(1, invocation_id="a", is_resent=True, traceparent=f"00-{1:032}-{2:016}-01")
    await world.send(traced, call_of(2, traceparent="malformed, so ignored as by HTTP"))
    first, second = (caller for _, _, caller in world.table.asked)
    assert (first.invocation, first.is_resent, first.trace) == ("a", True, TraceParent(1, 2))
    assert second == replace(SIGNER, invoked_at=world.clock.now())
    assert second.origin == SIGNER.origin
    second.receipt.request_id = b"AUDITED"
    for pending in world.pendings:
        pending.resolve(b"{}")
    assert [answer.request_id for answer in world.read()] == ["", "AUDITED"]


@in_a_loop
async def test_an_error_has_its_members_and_a_bug_is_only_in_the_log(caplog):
    world = World()
    world.table.errors += [ConditionalCheckFailedException("no", Item={}), KeyError("inside")]
    await world.send(call_of(1), call_of(2))
    refused, failed = world.read()
    assert orjson.loads(refused.body)["Item"] == {}
    assert error_of(failed) == "InternalServerError" and b"inside" not in failed.body
    assert f"request {failed.request_id}, DescribeLimits, failed" in caplog.text


@pytest.mark.parametrize("timer_fires", [True, False])
@pytest.mark.parametrize("milliseconds, seconds", [(500, 0.5), (0, 30)], ids=["late", "old"])
@in_a_loop
async def test_a_call_that_has_waited_too_long_is_not_begun(milliseconds, seconds, timer_fires):
    world = World(pending=1, lane_bytes_max=MB, stream_seconds_max=30)
    await world.send(call_of(1, "Scan"), call_of(2, "Scan", timeout_milliseconds=milliseconds))
    world.clock.advance(seconds)
    if timer_fires:
        world.stream.expire()
        assert world.errors() == [(2, "ServiceUnavailable")]
    world.pendings[0].resolve(b"{}")
    world.stream.go_on()
    assert world.errors() == [(1, "")] + ([] if timer_fires else [(2, "ServiceUnavailable")])
    assert len(world.table.asked) == 1
    ((operation, _, refusal),) = world.refusals
    assert (operation, refusal.name()) == ("Scan", "ServiceUnavailable")


@in_a_loop
async def test_a_slow_call_is_logged_with_the_request_id_of_its_answer(monkeypatch, caplog):
    world = World(pending=1)
    monkeypatch.setattr(stream_module, "SLOW_REQUESTS", SlowRequests(world.clock.monotonic))
    stream_module.SLOW_REQUESTS.configure(1.0)
    caplog.set_level("INFO")
    await world.send(call_of(1), call_of(2))
    world.clock.advance(2)
    world.pendings[0].resolve(b"{}")
    quick, slow = world.read()
    assert quick.request_id == ""
    assert f"request_id={slow.request_id} protocol=grpc outcome=ok total_ms=2000" in caplog.text


@in_a_loop
async def test_a_get_and_a_write_do_not_wait_behind_scans():
    world = World(pending=1, lane_bytes_max=MB)
    await world.send(*[call_of(n, "Scan") for n in range(10)])
    await world.send(call_of(10, "GetItem", {"Key": {"pk": {"S": "a"}}}), call_of(11, "DeleteItem"))
    assert world.errors() == [(10, ""), (11, "")]


@pytest.mark.parametrize(
    "operation, megabytes", [("GetItem", 0.39), ("Scan", 1), ("BatchGetItem", 16)]
)
@in_a_loop
async def test_unread_answers_are_bounded_in_bytes_and_all_come_once_they_are_read(
    operation, megabytes
):
    count, body = int(300 / megabytes), bytes(int(megabytes * MB))
    world = World(pending=count)
    outbox, budget, answered = world.stream.outbox, world.gateway.budget, 0
    await world.send(*[call_of(n, operation, {"Keys": [{}] * 100}) for n in range(count)])
    while answered < count:
        for _ in range(2):  # Answers alone make no room for further calls.
            for pending in world.pendings[: len(world.table.asked)]:
                pending.done or pending.resolve(body)
            world.stream.go_on()
            await world.settle()
        assert budget.held_bytes <= 120 * MB
        assert world.stream.has_room_for_calls() == (outbox.unsent_bytes < 2 * MB)
        answered += len(world.read())
    assert (budget.held_bytes, budget.reserved_bytes) == (0, 0)


@in_a_loop
async def test_streams_are_bounded_together_and_a_new_one_is_served_meanwhile():
    world = World(pending=100, held_bytes_max=10 * MB)
    streams = [Stream(world.gateway) for _ in range(30)]
    for stream in streams:
        await world.send(*[call_of(n, "Scan") for n in range(30)], on=stream)
    assert len(world.table.asked) == 18
    for pending in world.pendings[:18]:
        pending.resolve(bytes(MB))
    world.table.later.clear()
    assert world.stream.has_room_for_calls()
    await world.send(call_of(1, "GetItem", {"Key": {"pk": {"S": "a"}}}))
    await world.send(call_of(2, "PutItem", {"x": "y" * MB}))
    assert world.errors() == [(1, ""), (2, "ServiceUnavailable")]
    for stream in streams:
        stream.close()
    assert (world.gateway.budget.held_bytes, world.gateway.budget.reserved_bytes) == (0, 0)


@in_a_loop
async def test_batches_that_an_outage_holds_up_leave_room_for_another_streams_page():
    world = World(pending=100, held_bytes_max=32 * MB)
    for _ in range(12):
        await world.send(call_of(1, "BatchGetItem", {"Keys": [{}] * 100}), on=Stream(world.gateway))
    await world.send(call_of(1, "Query"))
    assert world.table.asked[-1][0] == "Query"


def batch_of(keys, number=1, **members):
    return call_of(number, "BatchGetItem", {"Keys": [{"a": {}}] * keys}, **members)


class Crowd:
    """Streams that ask for the next page as soon as they have one. Batches are never answered."""

    def __init__(self, world, count):
        self.world, self.pages = world, {Stream(world.gateway): 0 for _ in range(count)}
        self._answered = set()

    async def begin(self):
        for stream in self.pages:
            stream.take([call_of(1, "Query")], SIGNER)
        await self.world.settle()

    async def turn(self):
        """Answer the oldest page."""
        world, budget = self.world, self.world.gateway.budget
        pages = (n for n, asked in enumerate(world.table.asked) if asked[0] == "Query")
        self._answered.add(oldest := next(n for n in pages if n not in self._answered))
        world.pendings[oldest].resolve(b"{}")
        for stream in self.pages:
            if world.read(stream):
                self.pages[stream] += 1
                stream.take([call_of(1, "Query")], SIGNER)
        await world.settle()
        assert budget.held_bytes + budget.reserved_bytes <= 2 * world.gateway.limits.held_bytes_max


def batches_begun(world):
    return [len(asked[1]["Keys"]) for asked in world.table.asked if asked[0] == "BatchGetItem"]


@pytest.mark.parametrize("is_writing", [False, True])
@in_a_loop
async def test_a_batch_waits_only_for_the_pages_that_came_before_it(is_writing):
    world = World(pending=200, held_bytes_max=24 * MB)
    crowd = Crowd(world, 30)
    await crowd.begin()
    if is_writing:  # A busy stream always has some answer on its way.
        world.stream.outbox.add(9, b"{}", False, None)
    await world.send(batch_of(100))
    assert not batches_begun(world)
    for _ in range(30):
        await crowd.turn()
        world.stream.go_on()
    assert batches_begun(world) == [100]


@pytest.mark.parametrize("stuck", [0, 3])
@in_a_loop
async def test_pages_take_turns_also_beside_batches_that_an_outage_holds_up(stuck):
    world = World(pending=200, held_bytes_max=25 * MB)
    for _ in range(stuck):
        await world.send(batch_of(100), on=Stream(world.gateway))
    await world.send(batch_of(5))
    assert batches_begun(world) == ([100, 100, 5] if stuck else [5])
    crowd = Crowd(world, 60)
    await crowd.begin()
    for _ in range(60):
        await crowd.turn()
    assert set(crowd.pages.values()) == {1}


@pytest.mark.parametrize("end", ["close", "expire"])
@in_a_loop
async def test_a_call_that_leaves_the_line_holds_up_nobody(end):
    world = World(pending=10, held_bytes_max=24 * MB)
    first, second, third = (Stream(world.gateway) for _ in range(3))
    await world.send(batch_of(100))
    await world.send(batch_of(100, timeout_milliseconds=500), on=first)
    await world.send(batch_of(30), on=second)
    await world.send(batch_of(20), on=third)
    assert batches_begun(world) == [100, 30]
    world.clock.advance(1)
    getattr(first, end)()
    await world.settle()
    assert batches_begun(world) == [100, 30, 20]


@in_a_loop
async def test_a_stream_with_many_unanswered_requests_is_not_read():
    world = World(pending=1)
    await world.send(call_of(1, "PutItem", {"x": "y" * 8 * MB}))
    assert not world.stream.has_room_for_calls()
    world.pendings[0].resolve(b"{}")
    assert world.stream.has_room_for_calls()


@in_a_loop
async def test_a_batch_of_heavy_calls_lets_others_have_turns(monkeypatch):
    world = World()
    monkeypatch.setattr(SLOW_REQUESTS, "now", lambda: len(world.table.asked))  # a second for each
    world.stream.take([call_of(n) for n in range(10)], SIGNER)
    assert len(world.table.asked) == 1
    await world.settle()
    assert len(world.read()) == 10


@in_a_loop
async def test_calls_wait_for_admission_and_a_closed_streams_are_never_begun():
    world = World(pending=admitting.UNDER_WAY_MAX)
    await world.send(*[call_of(n) for n in range(admitting.UNDER_WAY_MAX)])
    closed = Stream(world.gateway)
    closed.take([call_of(1)], SIGNER)
    assert world.gateway.admission.waiting == 1
    closed.close()
    for pending in world.pendings:
        pending.resolve(b"{}")
    while world.gateway.admission.waiting:  # noqa: ASYNC110
        await asyncio.sleep(0.001)
    assert len(world.table.asked) == admitting.UNDER_WAY_MAX


@in_a_loop
async def test_a_call_that_admission_refuses_is_throttled():
    world = World()
    world.gateway.admission.room = lambda way, weight: None
    world.gateway.admission.enqueue = lambda key, waiter: waiter.refuse()
    await world.send(call_of(1))
    assert (world.errors(), world.table.asked) == ([(1, "ThrottlingException")], [])
