"""The messages of gRPC's stream: their frame alone, and their calls on a server."""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import suppress

from google.protobuf.message import DecodeError

from fuzz import seeds
from fuzz.world import CALLER, InMemoryServer, run
from stator_node.api.admission import Admission
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.stream import Gateway, Stream
from stator_node.api.grpc.stream_wire import UNCOUNTED_BYTES_MAX, BadBatch, read_batch
from stator_node.interfaces import ignore_refusal
from stator_node.memory import ManualClock
from stator_node.telemetry.sampling import Sampler
from support.api.call_stream import call_of, error_of

# A batch that begins with this call is long enough to be counted before it is parsed.
LONG_CALL = stream_pb2.CallBatch(calls=[call_of(0, "", bytes(UNCOUNTED_BYTES_MAX))])


def _calls_in(batch: bytes) -> list[stream_pb2.Call] | None:
    try:
        return list(read_batch(stream_pb2.SignedBatch(batch=batch).SerializeToString())[3])
    except BadBatch:
        return None


def signed_batch(data: bytes) -> None:
    """Read or refused. The counter of calls takes nothing that protobuf reads otherwise."""
    with suppress(BadBatch):
        read_batch(data)
    try:
        batch = stream_pb2.SignedBatch.FromString(data).batch
    except DecodeError:
        batch = data
    counted = _calls_in(LONG_CALL.SerializeToString() + batch)
    assert counted is None or counted[1:] == _calls_in(batch)


def call_batch(data: bytes) -> None:
    """What follows a good signature: each call gets one answer, and nothing stays held."""
    calls = _calls_in(data)
    if calls:
        run(_answer(calls[:8]))


async def _answer(calls: list[stream_pb2.Call]) -> None:
    world, clock = InMemoryServer(), ManualClock()
    sample = Sampler(0.0, clock, lambda: 0.5).sample
    gateway = Gateway(world.router, Admission(), clock, GrpcLimits(), sample, ignore_refusal)
    stream, answers = Stream(gateway), []
    try:
        stream.take(calls, CALLER)
        while not stream.is_idle() or not stream.outbox.is_empty():
            answers += stream_pb2.AnswerBatch.FromString(stream.outbox.take_message()).answers
            stream.outbox.written()
            stream.go_on_soon()
            await asyncio.sleep(0)
        assert Counter(answer.id for answer in answers) == Counter(call.id for call in calls)
        assert "InternalServerError" not in map(error_of, answers)
        assert (gateway.budget.held_bytes, gateway.budget.reserved_bytes) == (0, 0)
        await world.rest()
        world.check()
    finally:
        await world.close()


def _batch_of(operation: str) -> bytes:
    traceparent = f"00-{1:032}-{2:016}-01"
    calls = [
        call_of(1, operation, seeds.BODIES[operation][0], timeout_milliseconds=9),
        call_of(2**40, operation, seeds.BODIES[operation][-1], traceparent=traceparent),
        call_of(3, "ListTables", invocation_id="once", is_resent=True),
    ]
    return stream_pb2.CallBatch(calls=calls).SerializeToString()


BATCHES = [_batch_of(name) for name in ("GetItem", "UpdateItem", "Query", "BatchGetItem")]
SIGNED = [
    stream_pb2.SignedBatch(batch=batch, date="20270115T080000Z", signature="0").SerializeToString()
    for batch in BATCHES
]
