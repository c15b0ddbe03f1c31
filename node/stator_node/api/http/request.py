"""From a received HTTP request to an operation, its JSON and its caller: the first six checks.

Called by `connection.py` for each complete request; what it returns goes to the `Executor`.
The order is DynamoDB's: body size, content type, JSON, target, signature, empty body. Raises
`DynamoDBError`, or `NotAnOperation` with the answer to what is no request of the JSON protocol.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from stator_core.errors import (
    InternalServerError,
    RequestEntityTooLargeException,
    SerializationException,
    UnknownOperationException,
)
from stator_node.api.http.codings import InflatedTooLarge, accepted_coding, inflate
from stator_node.api.http.limits import VERIFY_FIRST_BODY_BYTES, HttpLimits
from stator_node.api.http.response import JSON_TYPE, PLAIN_JSON_TYPE, TEXT_TYPE, Answer
from stator_node.api.invocations import INVOCATION_ID, with_invocation
from stator_node.api.json_body import dynamodb_operations, error_body, parse_json
from stator_node.api.origins import Peer
from stator_node.api.sigv4_claim import Body, Headers, split_target
from stator_node.api.weights import LIGHT, weigh_json
from stator_node.interfaces import Caller
from stator_node.pending import Pending

Verify = Callable[[bytes, bytes, Headers, Body], Caller]  # method, url, headers, body
ExtraEndpoint = Callable[[bytes, Body], Answer | Pending[Answer]]  # method, body
Services = Callable[[bytes, bytes, Headers, Body, Peer], Pending[Answer] | None]  # as for Verify

CONTENT_TYPES: Final = frozenset({JSON_TYPE, PLAIN_JSON_TYPE})
TARGET_PREFIX: Final = "DynamoDB_20120810."
STREAMS_TARGET_PREFIX: Final = "DynamoDBStreams_20120810."
# The one operation that answers by which name the client found this server.
DESCRIBE_ENDPOINTS: Final = "DescribeEndpoints"
STREAMS_OPERATIONS: Final = frozenset(
    {"DescribeStream", "GetRecords", "GetShardIterator", "ListStreams"}
)

NOT_FOUND: Final = Answer(404, b"<UnknownOperationException/>\n", content_type=b"")
_PREFLIGHT_MAX_AGE: Final = b"Access-Control-Max-Age: 172800\r\n"
_LINE_ENDS: Final = b"\r\n\0"
_NOBODY: Final = Peer()


class NotAnOperation(Exception):
    """The request is answered outside DynamoDB's JSON protocol."""

    def __init__(self, answer: Answer) -> None:
        super().__init__()
        self.answer = answer


class ForAnotherService(Exception):
    """The request has been taken by `services/dispatcher.py`, or by an extra endpoint."""

    def __init__(self, answer: Pending[Answer]) -> None:
        super().__init__()
        self.answer = answer


class RequestReader:
    """Does the checks.

    `region` is shown in the health text; `extra_endpoints` answer other paths.
    """

    def __init__(
        self,
        operations: Iterable[str],
        verify: Verify,
        region: str,
        limits: HttpLimits,
        extra_endpoints: Mapping[bytes, ExtraEndpoint] | None = None,
        services: Services = lambda *_: None,
    ) -> None:
        self.inflated = LIGHT  # the weight of the last compressed request
        self._services = services
        self._extra_endpoints = extra_endpoints or {}
        self._verify = verify
        self._limits = limits
        self._health = f"healthy: dynamodb.{region}.amazonaws.com ".encode()
        # Whole header values, so that the usual request costs one lookup.
        self._operation_of = {
            (STREAMS_TARGET_PREFIX if name in STREAMS_OPERATIONS else TARGET_PREFIX).encode()
            + name.encode(): name
            for name in dynamodb_operations(operations)
        }

    def read(
        self, method: bytes, url: bytes, headers: Headers, body: Body, peer: Peer = _NOBODY
    ) -> tuple[str, dict[str, Any], Caller]:
        """Return the operation, JSON body and caller of a request."""
        operation = self._operation_of.get(headers.get(b"x-amz-target", b""))
        if operation is None and method not in (b"OPTIONS", b"HEAD"):
            if (answer := self._services(method, url, headers, bytes(body), peer)) is not None:
                raise ForAnotherService(answer)
        if method != b"POST" or (url != b"/" and split_target(url)[0] != b"/"):
            raise NotAnOperation(self._other(method, url, headers, bytes(body)))
        if body and headers.get(b"content-type") not in CONTENT_TYPES:
            _check_content_type(headers.get(b"content-type", b""))
        caller: Caller | None = None
        encoding = headers.get(b"content-encoding")
        if encoding is not None or len(body) > VERIFY_FIRST_BODY_BYTES:
            caller = self._verify(method, url, headers, body)
        if encoding is not None:
            body = self._decoded(body, encoding)
            self.inflated = weigh_json(operation or "", body)
        document = parse_json(body, operation or "")
        if operation is None:
            raise UnknownOperationException
        if caller is None:
            caller = self._verify(method, url, headers, body)
        if type(document) is not dict:
            raise SerializationException
        if operation == DESCRIBE_ENDPOINTS:
            caller = replace(caller, endpoint=headers.get(b"host", b"").decode("latin-1"))
        return operation, document, peer.calling(caller, headers.get(b"user-agent", b""))

    def operation_in(self, headers: Headers) -> str:
        """Return the operation that the headers name, or "" if they name none."""
        return self._operation_of.get(headers.get(b"x-amz-target", b""), "")

    def _decoded(self, body: Body, encoding: bytes) -> Body:
        try:
            return inflate(body, encoding, self._limits.body_bytes_max)
        except InflatedTooLarge:
            raise RequestEntityTooLargeException from None
        except ValueError as cause:
            # DynamoDB answers 500, though the fault is the client's.
            error = InternalServerError(f"The body's Content-Encoding cannot be read: {cause}")
            raise NotAnOperation(Answer(error.http_status, error_body(error))) from None

    def _other(self, method: bytes, url: bytes, headers: Headers, body: Body) -> Answer:
        if method == b"OPTIONS":
            return preflight(headers)
        path = split_target(url)[0]
        extra_endpoint = self._extra_endpoints.get(path)
        if extra_endpoint is not None:
            answer = extra_endpoint(method, body)
            if isinstance(answer, Pending):
                raise ForAnotherService(answer)
            return answer
        if method in (b"GET", b"HEAD") and path == b"/":
            return Answer(200, self._health, TEXT_TYPE, send_body=method == b"GET")
        return NOT_FOUND


def noting_invocations(verify: Verify) -> Verify:
    """Wrap a check of signatures, so that its caller has the SDK's id of the call."""
    header = INVOCATION_ID.encode()

    def noting(method: bytes, url: bytes, headers: Headers, body: Body) -> Caller:
        return with_invocation(verify(method, url, headers, body), headers.get(header, b""))

    return noting


def _check_content_type(content_type: bytes) -> None:
    if content_type.partition(b";")[0].strip().lower() not in CONTENT_TYPES:
        raise NotAnOperation(NOT_FOUND)


def preflight(headers: Headers) -> Answer:
    """Answer a browser's question whether it may call: yes, with what it asked for.

    `connection.py` has judged its origin, and names that in the answer, as for every request.
    """
    if b"origin" not in headers:
        return Answer(200, content_type=TEXT_TYPE)
    lines = [_PREFLIGHT_MAX_AGE]
    for asked, allowed in (
        (b"access-control-request-headers", b"Access-Control-Allow-Headers"),
        (b"access-control-request-method", b"Access-Control-Allow-Methods"),
    ):
        value = headers.get(asked)
        if value is not None:
            assert not any(byte in value for byte in _LINE_ENDS)  # The parser refused them.
            lines.append(b"%b: %b\r\n" % (allowed, value))
    return Answer(200, content_type=TEXT_TYPE, headers=b"".join(lines))


def coding_of_answer(headers: Headers) -> bytes | None:
    """Return the coding in which a large answer to this request is compressed, or None."""
    coding = accepted_coding(headers.get(b"accept-encoding"))
    if coding and headers.get(b"x-amz-target", b"").startswith(STREAMS_TARGET_PREFIX.encode()):
        return None  # The Java SDK's check of the CRC-32 fails on compressed answers of streams.
    return coding
