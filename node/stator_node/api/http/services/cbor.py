"""Smithy's RPC v2 with CBOR. The path names service and operation, and a time has the tag 1.

cbor2 is imported by the first such request.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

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


class CborDialect:
    def __init__(self, service: Service) -> None:
        self.service = service
        self._prefix = f"/service/{service.target}/operation/".encode()

    def is_spoken(self, path: bytes, headers: Headers, body: bytes) -> bool:
        return path.startswith(self._prefix) and headers.get(b"smithy-protocol") == PROTOCOL

    def read(self, path: bytes, headers: Headers, body: bytes) -> tuple[str, Any]:
        import cbor2

        try:
            members = cbor2.loads(
                body or EMPTY,
                semantic_decoders=_Tags(),
                max_depth=DEPTH_MAX,
                strict_hashable_types=True,
            )
        except cbor2.CBORDecodeError:
            raise SerializationException("The body is no CBOR of this protocol") from None
        return text(path.removeprefix(self._prefix)), members

    def result(self, operation: str, answer: bytes, request_id: bytes) -> Answer:
        import cbor2

        members = _typed("", orjson.loads(answer), self.service.shapes, cbor2.CBORTag)
        return Answer(200, cbor2.dumps(members), CBOR_TYPE, PROTOCOL_HEADER)

    def failure(self, error: ServiceError, request_id: bytes) -> Answer:
        import cbor2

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


def _typed(name: str, value: Any, shapes: Shapes, tag: Any) -> Any:
    """Clients refuse a whole number where they expect a double or a time."""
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
