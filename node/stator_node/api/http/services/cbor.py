"""Smithy's RPC v2 with CBOR. The path names service and operation, and a time has the tag 1.

cbor2 is imported by the first such request.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

import cbor2
import orjson

from stator_core.errors import SerializationException
from stator_core.services import ServiceError
from stator_node.api.http.response import Answer
from stator_node.api.http.services.definitions import Service, Shapes
from stator_node.api.http.services.dialect import code_header, error_members
from stator_node.api.sigv4_claim import Headers, text

CBOR_TYPE: Final = b"application/cbor"
PROTOCOL: Final = b"rpc-v2-cbor"
PROTOCOL_HEADER: Final = b"smithy-protocol: %b\r\n" % PROTOCOL
TIME_TAG: Final = 1
DEPTH_MAX: Final = 32
EMPTY: Final = b"\xa0"  # a map without members
# Of RFC 8949, section 3: the major types, and how many bytes of an argument follow a first byte.
_STRINGS, _TAG = (2, 3), 6
_ARGUMENT_IN_HEAD_MAX: Final = 23
_ARGUMENT_BYTES: Final = {24: 1, 25: 2, 26: 4, 27: 8}


class CborDialect:
    def __init__(self, service: Service) -> None:
        self.service = service
        self._prefix = f"/service/{service.target}/operation/".encode()

    def is_spoken(self, path: bytes, headers: Headers, body: bytes) -> bool:
        return path.startswith(self._prefix) and headers.get(b"smithy-protocol") == PROTOCOL

    def read(self, path: bytes, headers: Headers, body: bytes) -> tuple[str, Any]:
        try:
            if hasattr(cbor2, "SemanticDecoderCallback"):
                members = cbor2.loads(
                    body or EMPTY,
                    semantic_decoders=_Tags(),
                    max_depth=DEPTH_MAX,
                    strict_hashable_types=True,
                )
            else:
                members = cbor2.loads(without_tags(body or EMPTY), max_depth=DEPTH_MAX)
        except cbor2.CBORDecodeError, ValueError:
            raise SerializationException("The body is no CBOR of this protocol") from None
        return text(path.removeprefix(self._prefix)), members

    def result(self, operation: str, answer: bytes, request_id: bytes) -> Answer:
        members = _typed("", orjson.loads(answer), self.service.shapes, cbor2.CBORTag)
        return Answer(200, cbor2.dumps(members), CBOR_TYPE, PROTOCOL_HEADER)

    def failure(self, error: ServiceError, request_id: bytes) -> Answer:
        body = cbor2.dumps(error_members(self.service, error))
        headers = PROTOCOL_HEADER + code_header(self.service, error)
        return Answer(error.status, body, CBOR_TYPE, headers)


class _Tags(Mapping[int, Any]):
    """A time stays its seconds. Any other tag is refused: some make much of a few bytes."""

    def __getitem__(self, tag: int) -> Any:
        return (lambda seconds, _: seconds) if tag == TIME_TAG else _refuse

    def __iter__(self) -> Iterator[int]:
        yield TIME_TAG

    def __len__(self) -> int:
        return 1


def _refuse(*_: Any) -> None:
    raise ValueError("a tag that no shape has")


def without_tags(body: bytes) -> bytes:
    """Return the body with each time as its seconds. Raises ValueError for any other tag.

    It does the work of `_Tags` for version 5 of cbor2, which Intel Macs have and which takes no
    decoders of ours. Whatever else is wrong with the body is left for cbor2 to find.
    """
    pieces, start, at = [], 0, 0
    while at < len(body):
        head, kind, argument = at, body[at] >> 5, body[at] & 31
        at += 1
        if argument in _ARGUMENT_BYTES:
            at += _ARGUMENT_BYTES[argument]
            argument = int.from_bytes(body[head + 1 : at], "big")
        elif argument > _ARGUMENT_IN_HEAD_MAX:
            argument = 0  # A value without a length. Its parts have heads of their own.
        if kind in _STRINGS:
            at += argument
        elif kind == _TAG:
            if argument != TIME_TAG:
                raise ValueError("a tag that no shape has")
            pieces.append(body[start:head])
            start = at
    return b"".join([*pieces, body[start:]])


def _typed(name: str, value: Any, shapes: Shapes, tag: Any) -> Any:
    """Mark doubles and times as such, because clients refuse a whole number in their place."""
    if isinstance(value, list):
        return [_typed(name, each, shapes, tag) for each in value]
    if isinstance(value, dict):
        is_map = name in shapes.maps
        return {
            key: _typed(name if is_map else key, each, shapes, tag) for key, each in value.items()
        }
    if name in shapes.times:
        return tag(TIME_TAG, float(value))
    return float(value) if name in shapes.doubles else value
