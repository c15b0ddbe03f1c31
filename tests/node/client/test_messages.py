"""The client's messages keep the contract, and the size that `streams.py` reckons with."""

from __future__ import annotations

import orjson

from stator_core import errors
from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.client.calls import Call
from stator_node.client.credentials import Credentials, Identity
from stator_node.client.effects import Effect
from stator_node.client.messages import read_answers, write_batch
from stator_node.client.streams import CALL_OVERHEAD_BYTES


def test_a_signed_call_with_every_field_fits_its_overhead():
    call = Call("PutItem", bytes(900_000), Effect.DEDUPLICATED, 1e9, "i" * 32, "t" * 55)
    call.is_in_doubt = True

    message = write_batch([(2**63, call)], Credentials("AKID", "secret"), 0.0, 0.0)

    assert len(message) + 5 <= len(call.request) + CALL_OVERHEAD_BYTES  # gRPC's frame has five.


def test_the_last_moment_of_a_call_is_not_sent_as_no_limit():
    message = write_batch([(1, Call("GetItem", b"{}", Effect.NONE, 1.00001))], None, 1.0, 0.0)

    batch = stream_pb2.CallBatch.FromString(stream_pb2.SignedBatch.FromString(message).batch)
    assert batch.calls[0].timeout_milliseconds == 1


def test_of_all_errors_only_an_internal_one_leaves_doubt():
    refusals = [errors.InternalServerError(), errors.ServiceUnavailable()]
    answers = [
        stream_pb2.Answer(id=number, body=orjson.dumps(error.body()), is_error=True)
        for number, error in enumerate(refusals)
    ]
    message = stream_pb2.AnswerBatch(answers=answers).SerializeToString()

    outcomes, _ = read_answers(message, Identity(), is_renewable=False)

    assert [failure.may_have_run for _, failure in outcomes] == [True, False]
