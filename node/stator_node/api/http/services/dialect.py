"""The interface of a wire protocol, and its JSON implementation, which executors also use."""

from __future__ import annotations

from typing import Any, Protocol

import orjson

from stator_core.errors import SerializationException
from stator_core.services import ServiceError
from stator_node.api.http.response import Answer
from stator_node.api.http.services.definitions import Service
from stator_node.api.sigv4_claim import Headers, text


class Dialect(Protocol):
    """One protocol of one service."""

    service: Service

    def is_spoken(self, path: bytes, headers: Headers, body: bytes) -> bool:
        """Return whether an unverified request is for the service, in this protocol."""

    def read(self, path: bytes, headers: Headers, body: bytes) -> tuple[str, Any]:
        """Return the operation and its members, with times in epoch seconds.

        Raises DynamoDBError.
        """

    def result(self, operation: str, answer: bytes, request_id: bytes) -> Answer:
        """Convert the executor's JSON into this protocol's answer."""

    def failure(self, error: ServiceError, request_id: bytes) -> Answer: ...


def fault(error: ServiceError) -> str:
    return "Receiver" if error.status >= 500 else "Sender"


def code_header(service: Service, error: ServiceError) -> bytes:
    """Return the header with an error's code.

    The clients of a service that began with the query protocol take the code from it.
    """
    if not service.version:
        return b""
    return f"x-amzn-query-error: {error.code};{fault(error)}\r\n".encode()


def error_members(service: Service, error: ServiceError) -> dict[str, str]:
    return {"__type": error.shape, service.message_member: error.message or error.code}


class JsonDialect:
    def __init__(self, service: Service) -> None:
        self.service = service
        self._prefix = f"{service.target}.".encode()

    def is_spoken(self, path: bytes, headers: Headers, body: bytes) -> bool:
        return path == b"/" and headers.get(b"x-amz-target", b"").startswith(self._prefix)

    def read(self, path: bytes, headers: Headers, body: bytes) -> tuple[str, Any]:
        try:
            members = orjson.loads(body or b"{}")
        except orjson.JSONDecodeError:
            raise SerializationException("The body is no JSON") from None
        return text(headers[b"x-amz-target"].removeprefix(self._prefix)), members

    def result(self, operation: str, answer: bytes, request_id: bytes) -> Answer:
        return Answer(200, answer, self.service.json_type)

    def failure(self, error: ServiceError, request_id: bytes) -> Answer:
        body = orjson.dumps(error_members(self.service, error))
        return Answer(error.status, body, self.service.json_type, code_header(self.service, error))
