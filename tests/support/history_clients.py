"""The clients of a history, one for each API of a server: HTTP, boto3 and gRPC.

`HttpApiClient` and `UnaryApiClient` send requests that no SDK has looked at; `Boto3ApiClient` and
`GrpcApiClient` are the clients that people have. In: a DynamoDB operation and its body. Out:
`Response`. Each client asks once and repeats nothing, unless it is told to. Read by
`history_load.py`, whose clients have an API client each, in the thread that uses it.

What must hold: `not_done` is said only where the server said so, or where there was no connection
that a request could have gone through. Everything else that is no answer is `unknown`.
"""

from __future__ import annotations

import http.client
import json
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol

import grpc
from botocore.exceptions import BotoCoreError, ClientError, EndpointConnectionError
from google.protobuf import json_format

from stator_core import errors
from stator_node.api.access_keys import AccessKey
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.api.grpc.errors import STATUS_DETAILS
from stator_node.api.grpc.signature import sign
from stator_node.client import BlockingClient, RetryPolicy
from support.blackbox import ACCESS_KEY, SECRET, boto3_client, standard_headers

ANSWER_SECONDS = 15.0
NOT_BEGUN = "ServiceUnavailable"
CONDITION_FALSE = "ConditionalCheckFailedException"
# What gRPC says of a call that found no connection to go through.
NO_CONNECTION = "failed to connect to all addresses"
ITEM_MEMBERS = {"Attributes", "Item", "Key"}
ONCE = RetryPolicy(attempts_max=1)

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
    """Stator's own client, which sends its calls on a stream. `retry`: if it is to repeat them."""

    def __init__(
        self,
        target: Callable[[], str],
        key: tuple[str, str] | None = None,
        retry: RetryPolicy = ONCE,
    ) -> None:
        self._target = target
        self._key = key or (ACCESS_KEY, SECRET)
        self._retry = retry
        self._connected = ""
        self._client: BlockingClient | None = None

    def ask(self, operation: str, body: Body) -> Response:
        if self._client is None or self._target() != self._connected:
            self.close()
            self._connected = self._target()
            self._client = BlockingClient(self._connected, *self._key, tls=False, retry=self._retry)
        try:
            return Response("ok", self._client.call(operation, body, ANSWER_SECONDS))
        except errors.ConditionalCheckFailedException:
            return Response("refused", error=CONDITION_FALSE)
        except errors.ServiceUnavailable as error:
            return Response("not_done", error=error.name())
        except (errors.InternalServerError, TimeoutError) as error:
            return Response("unknown", error=type(error.__cause__ or error).__name__)

    def close(self) -> None:
        if self._client is not None:
            self._client.close()
            self._client = None


class UnaryApiClient:
    """The contract's unary calls, as another language makes them. It knows the history's four."""

    def __init__(self, target: Callable[[], str], key: tuple[str, str] | None = None) -> None:
        self._target = target
        self._key = AccessKey(*(key or (ACCESS_KEY, SECRET)))
        self._channel: grpc.Channel | None = None

    def ask(self, operation: str, body: Body) -> Response:
        if self._channel is None:
            own_connection = [("grpc.use_local_subchannel_pool", 1)]
            self._channel = grpc.insecure_channel(self._target(), own_connection)
        contract = OPERATIONS[operation]
        request = json_format.ParseDict(_wrapped(body), contract.request()).SerializeToString()
        metadata = sign(self._key, contract.method, request, time.time())
        try:
            answer = self._channel.unary_unary(contract.method)(request, ANSWER_SECONDS, metadata)
        except grpc.RpcError as error:
            return self._heard(error)
        members = json_format.MessageToDict(contract.response.FromString(answer))
        items = {name: members[name]["attributes"] for name in members.keys() & ITEM_MEMBERS}
        return Response("ok", items)

    def _heard(self, error: Any) -> Response:
        code, text = error.code(), error.details() or ""
        if not any(name == STATUS_DETAILS for name, _ in error.trailing_metadata() or ()):
            self.close()  # gRPC itself says this, and not the server.
            outcome = "not_done" if NO_CONNECTION in text else "unknown"
            return Response(outcome, error=f"gRPC: {code.name}")
        if code is grpc.StatusCode.FAILED_PRECONDITION:
            return Response("refused", error=CONDITION_FALSE)
        if code is grpc.StatusCode.UNAVAILABLE:
            return Response("not_done", error=NOT_BEGUN)
        assert code in (grpc.StatusCode.INTERNAL, grpc.StatusCode.DEADLINE_EXCEEDED), error
        return Response("unknown", error="InternalServerError")

    def close(self) -> None:
        if self._channel is not None:
            self._channel.close()
            self._channel = None


def _wrapped(body: Body) -> Body:
    """Return a request in the contract's JSON, where items have a wrapper, and enums a prefix."""
    wrapped = body | {name: {"attributes": body[name]} for name in body.keys() & ITEM_MEMBERS}
    if "ReturnValues" in body:
        wrapped["ReturnValues"] = f"RETURN_VALUE_{body['ReturnValues']}"
    return wrapped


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
