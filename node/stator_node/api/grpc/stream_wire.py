"""The bytes of proto/stator/v1/stream.proto, as a gateway reads and writes them.

Calls are counted before protobuf parses them, because an empty one has two bytes in a message and
a hundred in memory. Answers are written directly, because protobuf would copy each body thrice.
"""

from __future__ import annotations

from typing import Any, Final

from google.protobuf.message import DecodeError

from stator_node.api.generated.stator.v1 import stream_pb2

SERVICE_NAME: Final = "stator.v1.CallStream"
METHOD: Final = "/stator.v1.CallStream/Exchange"
BATCH_CALLS_MAX: Final = 1_024
UNCOUNTED_BYTES_MAX: Final = 32 * 1_024  # So short a batch is cheap to parse, whatever it holds.
TOO_MANY_CALLS: Final = f"A batch has over {BATCH_CALLS_MAX} calls: send them in several batches"
NOT_A_BATCH: Final = "The message is not a SignedBatch that holds a serialized CallBatch"

# A field begins with its number times eight, plus its wire type: 0 for a varint, 2 for bytes.
IS_ENDING: Final = b"\x10\x01"
_IS_ERROR: Final = b"\x18\x01"
_ANSWER_HEAD: Final = b"\x0a%b\x08%b%b\x12%b"  # its length, id, other fields, and the body's length
_REQUEST_ID: Final = b"\x22%b%b"
_FIXED_BYTES: Final = {1: 8, 5: 4}  # by wire type
_ONE_BYTE: Final = [bytes([number]) for number in range(256)]


class BadBatch(Exception):
    """A message whose calls cannot be told apart, and so cannot be answered."""


def read_batch(message: bytes) -> tuple[bytes, str, str, Any, int]:
    """Return a SignedBatch's signed bytes, date, signature, calls and `next_bytes`.

    Raises BadBatch.
    """
    try:
        signed = stream_pb2.SignedBatch.FromString(message)
        batch = signed.batch
        if len(batch) > UNCOUNTED_BYTES_MAX and _has_more_fields(batch, BATCH_CALLS_MAX):
            raise BadBatch(TOO_MANY_CALLS)
        calls = stream_pb2.CallBatch.FromString(batch).calls
    except DecodeError:
        raise BadBatch(NOT_A_BATCH) from None
    if len(calls) > BATCH_CALLS_MAX:
        raise BadBatch(TOO_MANY_CALLS)
    return batch, signed.date, signed.signature, calls, signed.next_bytes


def answer_head(call_id: int, body_bytes: int, is_error: bool, request_id: bytes | None) -> bytes:
    """Return what precedes an answer's body. Heads and bodies in a row make an AnswerBatch."""
    number, length = _varint(call_id), _varint(body_bytes)
    others = _IS_ERROR if is_error else b""
    if request_id:
        others += _REQUEST_ID % (_varint(len(request_id)), request_id)
    size = 1 + len(number) + len(others) + 1 + len(length) + body_bytes
    return _ANSWER_HEAD % (_varint(size), number, others, length)


def _has_more_fields(message: bytes, fields_max: int) -> bool:
    position = 0
    for _ in range(fields_max):
        if position >= len(message):
            return False
        tag, position = _read_varint(message, position)
        wire_type = tag & 7
        if wire_type == 0:
            position = _read_varint(message, position)[1]
        elif wire_type == 2:
            length, position = _read_varint(message, position)
            position += length
        elif wire_type in _FIXED_BYTES:
            position += _FIXED_BYTES[wire_type]
        else:
            raise BadBatch(NOT_A_BATCH)
    return position < len(message)


def _read_varint(message: bytes, start: int) -> tuple[int, int]:
    """Return the number that begins at `start`, and the position behind it."""
    number = 0
    for position in range(start, min(start + 10, len(message))):
        byte = message[position]
        number |= (byte & 127) << 7 * (position - start)
        if byte < 128:
            return number, position + 1
    raise BadBatch(NOT_A_BATCH)


def _varint(number: int) -> bytes:
    if number < 128:
        return _ONE_BYTE[number]
    return _ONE_BYTE[number & 127 | 128] + _varint(number >> 7)
