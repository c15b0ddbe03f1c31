"""The stream's bytes, compared with what protobuf makes of them."""

import pytest

from stator_node.api.generated.stator.v1 import stream_pb2
from stator_node.api.grpc import stream_wire
from stator_node.api.grpc.stream_wire import BadBatch, answer_head, read_batch
from support.api.call_stream import call_of, signed_batch


def signed(batch):
    return stream_pb2.SignedBatch(batch=batch).SerializeToString()


@pytest.mark.parametrize("number", [0, 127, 128, 2**63, 2**64 - 1])
@pytest.mark.parametrize("size", [0, 127, 128, 16_384, 2**21])
def test_protobuf_reads_the_answers_that_are_written(number, size):
    body = b"x" * size
    failure = answer_head(number, size, True, b"ID") + body
    success = answer_head(number, size, False, None) + body
    answers = [
        stream_pb2.Answer(id=number, body=body, is_error=True, request_id="ID"),
        stream_pb2.Answer(id=number, body=body),
    ]
    read = stream_pb2.AnswerBatch.FromString(failure + success + stream_wire.IS_ENDING)
    assert read == stream_pb2.AnswerBatch(answers=answers, is_ending=True)


def test_the_names_are_the_contracts():
    (service,) = stream_pb2.DESCRIPTOR.services_by_name.values()
    assert service.full_name == stream_wire.SERVICE_NAME
    assert f"/{service.full_name}/{service.methods[0].name}" == stream_wire.METHOD


@pytest.mark.parametrize("request_bytes", [1, 200])
def test_a_batch_has_at_most_1024_calls(request_bytes):
    calls = [call_of(n, "Scan", b"x" * request_bytes) for n in range(1_025)]
    assert list(read_batch(signed_batch(calls[1:]))[3]) == calls[1:]
    with pytest.raises(BadBatch, match="several batches"):
        read_batch(signed_batch(calls))


def test_millions_of_empty_calls_are_refused_unparsed(monkeypatch):
    monkeypatch.setattr(stream_wire.stream_pb2, "CallBatch", None)
    with pytest.raises(BadBatch, match="several batches"):
        read_batch(signed(b"\x0a\x00" * 8_000_000))


def test_fields_that_a_later_contract_adds_are_skipped():
    call = call_of(1, "Scan", b"x" * 40_000)
    unknown = b"\x10\xff\x01" + b"\x19" + bytes(8) + b"\x25" + bytes(4)
    batch = unknown + stream_pb2.CallBatch(calls=[call]).SerializeToString()
    assert list(read_batch(signed(batch))[3]) == [call]


@pytest.mark.parametrize(
    "message",
    [b"\xff", signed(b"\x0a\x05"), signed(b"\xff" * 40_000), signed(b"\x0b" * 40_000)],
    ids=["outside", "cut", "endless number", "groups"],
)
def test_what_is_no_batch_is_refused(message):
    with pytest.raises(BadBatch, match="not a SignedBatch"):
        read_batch(message)
