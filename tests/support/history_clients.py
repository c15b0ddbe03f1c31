"""The clients of a history, one for each API of a server: HTTP, boto3 and gRPC.

`HttpApiClient` sends requests that no SDK has looked at; `Boto3ApiClient` and `GrpcApiClient` are
the clients that people have. In: a DynamoDB operation and its body. Out: `Response`. Each client
asks once and repeats nothing. Read by `history_load.py`, whose clients have an API client each, in
the thread that uses it.

What must hold: `not_done` is said only where the server said so, or where there was no connection
that a request could have gone through. Everything else that is no answer is `unknown`.
"""

from __future__ import annotations

import asyncio
import http.client
import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol

import grpc
from botocore.exceptions import BotoCoreError, ClientError, EndpointConnectionError

from stator_core.errors import (
    ConditionalCheckFailedException,
    DynamoDBError,
    InternalServerError,
    ServiceUnavailable,
)
from stator_node.api.grpc.errors import STATUS_DETAILS
from stator_node.client import Client, RetryPolicy
from support.blackbox import boto3_client, standard_headers

ANSWER_SECONDS = 15.0
NOT_BEGUN = "ServiceUnavailable"
CONDITION_FALSE = "ConditionalCheckFailedException"
# What gRPC says of a call that found no connection to go through.
NO_CONNECTION = "failed to connect to all addresses"
# What the gRPC server says where the HTTP server refuses the connection.
STOPPING = "This server is stopping"

Body = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Response:
    """`outcome`: one of `histories.history.OUTCOMES`, or `refused` where a condition was false.

    `body` is the answer where the outcome is `ok`; `error` says what was heard instead.
    """

    outcome: str
    body: Any = None
    error: str = ""


class ApiClient(Protocol):
    """One client's way to a server, with a connection of its own."""

    def ask(self, operation: str, body: Body) -> Response: ...

    def close(self) -> None:
        """Let the connection go. The next `ask` opens another."""


class HttpApiClient:
    """DynamoDB's JSON over one connection that stays open. `address`: where the server is now."""

    def __init__(self, address: Callable[[], str]) -> None:
        self._address = address
        self._connection: http.client.HTTPConnection | None = None

    def ask(self, operation: str, body: Body) -> Response:
        try:
            status, text = self._send(operation, json.dumps(body).encode())
        except ConnectionRefusedError as error:
            self.close()
            return Response("not_done", error=type(error).__name__)
        except (OSError, http.client.HTTPException) as error:
            self.close()
            return Response("unknown", error=type(error).__name__)
        answer = json.loads(text) if text else {}
        if status == http.HTTPStatus.OK:
            return Response("ok", answer)
        return heard_error(answer.get("__type", "").split("#")[-1], status, answer)

    def _send(self, operation: str, body: bytes) -> tuple[int, bytes]:
        """One try on one connection: what was sent once may have reported."""
        if self._connection is None:
            self._connection = http.client.HTTPConnection(self._address(), timeout=ANSWER_SECONDS)
        self._connection.request("POST", "/", body, standard_headers(operation))
        response = self._connection.getresponse()
        return response.status, response.read()

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None


class Boto3ApiClient:
    """boto3, which signs each request with an access key."""

    def __init__(self, url: str, key: tuple[str, str]) -> None:
        self._client = boto3_client(url, *key, seconds=ANSWER_SECONDS)

    def ask(self, operation: str, body: Body) -> Response:
        try:
            return Response("ok", getattr(self._client, _METHODS[operation])(**body))
        except EndpointConnectionError as error:
            return Response("not_done", error=type(error).__name__)
        except ClientError as error:
            status = error.response["ResponseMetadata"]["HTTPStatusCode"]
            return heard_error(error.response["Error"]["Code"], status, error.response)
        except BotoCoreError as error:
            return Response("unknown", error=type(error).__name__)

    def close(self) -> None:
        self._client.close()


class GrpcApiClient:
    """Stator's own client of the gRPC server, with an event loop of its own."""

    def __init__(self, target: Callable[[], str], key: tuple[str, str] | None = None) -> None:
        self._target = target
        self._key = key or (None, None)
        self._connected = ""
        self._runner: asyncio.Runner | None = None
        self._client: Client | None = None

    def ask(self, operation: str, body: Body) -> Response:
        if self._target() != self._connected:
            self.close()
        if self._runner is None:
            self._runner = asyncio.Runner()
        try:
            return Response("ok", self._runner.run(self._call(operation, body)))
        except TimeoutError as error:
            return Response("unknown", error=type(error).__name__)
        except DynamoDBError as error:
            return self._heard(error)

    async def _call(self, operation: str, body: Body) -> Body:
        if self._client is None:
            self._connected = self._target()
            once = RetryPolicy(attempts_max=1)
            self._client = Client(
                self._connected, *self._key, tls=False, timeout_seconds=ANSWER_SECONDS, retry=once
            )
        return await self._client.call(operation, body)

    def _heard(self, error: DynamoDBError) -> Response:
        if isinstance(error, ConditionalCheckFailedException):
            return Response("refused", error=CONDITION_FALSE)
        said_by_server = _has_details(error.__cause__)
        is_begun = NO_CONNECTION not in (error.message or "") and not said_by_server
        if isinstance(error, ServiceUnavailable):
            is_answer = said_by_server and STOPPING not in (error.message or "")
            name = NOT_BEGUN if is_answer else f"gRPC: {error.message}"
            return Response("unknown" if is_begun else "not_done", error=name)
        assert isinstance(error, InternalServerError), error
        return Response("unknown", error=error.name())

    def close(self) -> None:
        if self._runner is not None:
            if self._client is not None:
                self._runner.run(self._client.close())
            self._runner.close()
        self._runner = self._client = None


_METHODS = {
    "GetItem": "get_item",
    "PutItem": "put_item",
    "UpdateItem": "update_item",
    "DeleteItem": "delete_item",
}


def heard_error(error: str, status: int, answer: Any) -> Response:
    """What an HTTP error says. One that no client should have fails the test."""
    if error == CONDITION_FALSE:
        return Response("refused", error=error)
    if error == "ReplicatedWriteConflictException":
        return Response("not_done", error=error)
    assert status >= http.HTTPStatus.INTERNAL_SERVER_ERROR, answer
    return Response("not_done" if error == NOT_BEGUN else "unknown", error=error)


def _has_details(cause: BaseException | None) -> bool:
    """Whether the server itself has answered, and not gRPC."""
    if not isinstance(cause, grpc.aio.AioRpcError):
        return False
    return any(name == STATUS_DETAILS for name, _ in cause.trailing_metadata() or ())
