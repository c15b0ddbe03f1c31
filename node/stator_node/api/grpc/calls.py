"""gRPC's calls: DynamoDB's operations as the typed calls of proto/stator/v1/data.proto.

Arrives: a serialized request and its metadata, from `server.py`. Leaves: a serialized answer, or a
status with DynamoDB's error in its details. It asks the same Executor as `api/http/server.py`.
Read next: `signature.py` (who is it), `convert.py` (what is asked), `errors.py`.

What must hold: nothing is believed before its signature is; a request whose deadline has passed is
not begun; after `drain` load balancers look elsewhere, while requests that still arrive are
answered.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any, NoReturn, Protocol

import grpc
import grpc.aio
import orjson
from google.protobuf.message import DecodeError
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection, reflection_pb2_grpc

from stator_core.errors import (
    AccessDeniedException,
    DynamoDBError,
    InternalServerError,
    RequestEntityTooLargeException,
    SerializationException,
    ServiceUnavailable,
    UnknownOperationException,
    ValidationException,
)
from stator_core.model.values.rules import NESTING
from stator_node.api.access_keys import RELOAD_SECONDS, AccessKeys
from stator_node.api.admission import Admission
from stator_node.api.grpc import errors as grpc_errors
from stator_node.api.grpc import signature as grpc_signature
from stator_node.api.grpc.contract import OPERATIONS, SERVICE, Operation
from stator_node.api.grpc.convert import JSON
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.signing import ACCESS_KEY, AUTHORIZATION, ROLE
from stator_node.api.grpc.values import TooManyValues
from stator_node.api.invocations import INVOCATION_ID, with_invocation
from stator_node.api.origins import USER_AGENT, grpc_origin
from stator_node.api.request_ids import RequestIds
from stator_node.api.trace_context import TRACEPARENT, Sample, with_trace
from stator_node.api.unauthenticated_limit import NOBODY
from stator_node.interfaces import (
    Caller,
    Clock,
    Executor,
    Origin,
    Receipt,
    RefusalCallback,
    ignore_refusal,
)
from stator_node.pending import Pending, wait_until_set
from stator_node.telemetry.slow_requests import SLOW_REQUESTS
from stator_node.web_pages import NOT_LISTED

ANONYMOUS = "anonymous"  # the access key of unsigned calls, where any key is accepted
REQUEST_ID = "x-amzn-requestid"  # trailing metadata of a call that is logged or audited

TOO_MANY_VALUES = "The request holds too many attribute values."

Metadata = Mapping[str, str | bytes]

log = logging.getLogger(__name__)


class Bearers(Protocol):
    """Finds callers who show a token instead of a signature. See `sessions/bearers.py`."""

    def has_providers(self) -> bool: ...
    def caller(self, token: str, role: str, nobody: Caller) -> Caller: ...


class DeadlinePassed(Exception):
    """The caller's deadline, or ours, came before the answer. The text says if work had begun."""


class _StandardServices:
    """gRPC's health and reflection. Their generated code takes this for a server."""

    def __init__(self, servicer: health.aio.HealthServicer) -> None:
        self._handlers: list[grpc.GenericRpcHandler] = []
        health_pb2_grpc.add_HealthServicer_to_server(servicer, self)
        names = SERVICE.full_name, health.SERVICE_NAME, reflection.SERVICE_NAME
        reflecting = reflection.aio.ReflectionServicer(names)
        reflection_pb2_grpc.add_ServerReflectionServicer_to_server(reflecting, self)

    def add_generic_rpc_handlers(self, handlers: Iterable[grpc.GenericRpcHandler]) -> None:
        self._handlers += handlers

    def add_registered_method_handlers(self, *_: object) -> None:
        """Do nothing, because these are the same handlers again."""

    def handler_of(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler | None:
        return next(filter(None, (each.service(details) for each in self._handlers)), None)


class GrpcCalls:
    """Answers the calls of one server, which listens at `address`."""

    def __init__(
        self,
        executor: Executor,
        access_keys: AccessKeys,
        clock: Clock,
        *,
        account: str,
        region: str,
        address: str = "",
        limits: GrpcLimits | None = None,
        is_tls: bool = False,
        deduplicate_retries: bool = False,
        sample: Sample | None = None,
        bearers: Bearers | None = None,
        turned_away: RefusalCallback = ignore_refusal,
        admits_page: Callable[[bytes], bool] = lambda _: False,
        admission: Admission | None = None,
    ) -> None:
        self.requests_under_way = 0
        self.admission = admission or Admission()
        self._executor = executor
        self._access_keys = access_keys
        self._clock = clock
        self._account = account
        self._region = region
        self._address = address  # gRPC hides what the client dialled.
        self._limits = limits or GrpcLimits()
        self._is_tls = is_tls
        self._deduplicate_retries = deduplicate_retries
        self._sample = sample
        self._bearers = bearers
        self._turned_away = turned_away
        self._admits_page = admits_page
        self._request_id = RequestIds(os.urandom).next
        self._reload_at = 0.0  # monotonic seconds
        self.is_stopping = False
        self._idle = asyncio.Event()
        self._idle.set()
        self._health = health.aio.HealthServicer()
        self._standard = _StandardServices(self._health)
        self._handlers = {each.method: self._handler(each) for each in OPERATIONS.values()}

    async def announce(self) -> None:
        """Have health checks answered with SERVING. Nothing that it awaits has to wait."""
        await self._health.set(SERVICE.full_name, health_pb2.HealthCheckResponse.SERVING)

    async def drain(self) -> None:
        """Tell load balancers to look elsewhere. Requests that still arrive are answered."""
        await self._health.enter_graceful_shutdown()

    async def finish(self, grace_seconds: float) -> None:
        """Begin nothing new, and wait so long for what is under way."""
        await self.drain()
        self.is_stopping = True
        await wait_until_set(self._idle, grace_seconds)

    def handler_of(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler | None:
        """Return the handler of a call, or None if there is no such method."""
        return self._handlers.get(details.method) or self._standard.handler_of(details)

    def _handler(self, operation: Operation) -> grpc.RpcMethodHandler:
        async def serve(request: bytes, context: grpc.aio.ServicerContext) -> bytes:
            return await self._serve(operation, request, context)

        # Without (de)serializers gRPC hands over the bytes that were signed.
        return grpc.unary_unary_rpc_method_handler(serve)

    async def _serve(
        self, operation: Operation, request: bytes, context: grpc.aio.ServicerContext
    ) -> bytes:
        metadata, receipt = dict(context.invocation_metadata()), Receipt()
        self.requests_under_way += 1
        self._idle.clear()
        try:
            seconds, peer = context.time_remaining(), context.peer()
            answer = await self.answer(operation, request, metadata, seconds, peer, receipt)
            if receipt.request_id:
                context.set_trailing_metadata(_id_metadata(receipt))
            return answer
        except DeadlinePassed as passed:
            await context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, str(passed))
            raise AssertionError("abort raises") from passed
        except DynamoDBError as error:
            await _refuse(context, operation, metadata, error, receipt)
        except Exception:
            # The client learns nothing of our insides; the log learns all.
            log.exception("%s failed", operation.name)
            failed = InternalServerError("Internal server error")
            await _refuse(context, operation, metadata, failed, receipt)
        finally:
            self.requests_under_way -= 1
            if self.requests_under_way == 0:
                self._idle.set()

    async def answer(
        self,
        operation: Operation,
        request: bytes,
        metadata: Metadata,
        remaining_seconds: float | None,
        peer: str = "",
        receipt: Receipt | None = None,
    ) -> bytes:
        """Authenticate, execute, and give the serialized answer.

        `remaining_seconds` is the time to the caller's deadline, None without one. Raises
        DynamoDBError, and DeadlinePassed. A deadline that passes while we wait does not undo the
        work: a write may still happen, as with any network.
        """
        if remaining_seconds is not None and remaining_seconds <= 0:
            raise DeadlinePassed("The deadline had passed before the request was begun")
        if self.is_stopping:
            raise ServiceUnavailable("This server is stopping; nothing was done")
        began = SLOW_REQUESTS.begin()
        try:
            body, caller = self._read(operation, request, metadata, peer, receipt)
        except DynamoDBError as error:
            self._turned_away(operation.name, {}, error)
            raise
        waiting_since = None
        try:
            result = self._executor.execute(operation.name, body, caller)
            if isinstance(result, Pending):
                waiting_since = SLOW_REQUESTS.now()
                result = await _wait_until(result, self._wait_seconds(remaining_seconds))
            response = operation.response()
            JSON.into_message(response, orjson.loads(result) if result else {})
            serialized: bytes = response.SerializeToString()
        finally:  # A call that its client has cancelled is logged too.
            begun = operation.name, body, 0.0, began, waiting_since
            SLOW_REQUESTS.end("grpc", begun, sys.exception(), receipt, self._request_id)
        return serialized

    def _read(
        self,
        operation: Operation,
        request: bytes,
        metadata: Metadata,
        peer: str,
        receipt: Receipt | None,
    ) -> tuple[dict[str, Any], Caller]:
        origin = grpc_origin(peer, self._is_tls, metadata.get(USER_AGENT, ""))
        signer = self._bearer(metadata, origin) or self._authenticate(operation, request, metadata)
        caller = replace(signer, origin=origin, receipt=receipt)
        if self._deduplicate_retries:
            caller = with_invocation(caller, metadata.get(INVOCATION_ID, ""))
        if self._sample is not None:
            caller = with_trace(caller, metadata.get(TRACEPARENT), self._sample)
        if operation.name not in self._executor.operations:
            raise UnknownOperationException(f"{operation.name} is not served here")
        try:
            return JSON.from_request(_parse(operation, request), self._limits.values_max), caller
        except TooManyValues:
            raise RequestEntityTooLargeException(TOO_MANY_VALUES) from None

    def _bearer(self, metadata: Metadata, origin: Origin) -> Caller | None:
        """Return a bearer token's caller, or None if there is no token or it is for a proxy."""
        shown, bearers = metadata.get(AUTHORIZATION), self._bearers
        if shown is None or bearers is None or ACCESS_KEY in metadata:
            return None
        scheme, _, token = str(shown).partition(" ")
        is_open = self._access_keys.accepts_any and not bearers.has_providers()
        if scheme.lower() != "bearer" or is_open:
            return None
        nobody = Caller(
            "", self._account, self._region, self._address, origin=origin, principal=NOBODY
        )
        return bearers.caller(token.strip(), str(metadata.get(ROLE, "")), nobody)

    def _authenticate(self, operation: Operation, request: bytes, metadata: Metadata) -> Caller:
        keys = self._access_keys
        if self._clock.monotonic() >= self._reload_at:
            self._reload_at = self._clock.monotonic() + RELOAD_SECONDS
            keys.reload()
        if grpc_signature.is_taken_unverified(metadata, keys):
            # Under TLS a browser speaks HTTP/2 too.
            if "origin" in metadata and not self._admits_page(str(metadata["origin"]).encode()):
                raise AccessDeniedException(NOT_LISTED)
            access_key = grpc_signature.claimed_access_key(metadata) or ANONYMOUS
            return Caller(access_key, self._account, self._region, self._address)
        key = grpc_signature.verify(operation.method, request, metadata, keys, self._clock.now())
        keys.used(key, "dynamodb", self._region)
        return Caller(
            key.access_key_id, self._account, self._region, self._address, principal=key.principal
        )

    def _wait_seconds(self, remaining_seconds: float | None) -> float:
        longest = self._limits.wait_seconds_max
        return longest if remaining_seconds is None else min(remaining_seconds, longest)


def _parse(operation: Operation, request: bytes) -> Any:
    try:
        return operation.request.FromString(request)
    except DecodeError as error:
        if "MaxDepth" in str(error):  # protobuf reads 100 messages deep; only values nest so far.
            raise ValidationException(NESTING) from error
        raise SerializationException(str(error)) from error


async def _wait_until(pending: Pending[bytes], seconds: float) -> bytes:
    try:
        async with asyncio.timeout(seconds):
            return await pending
    except TimeoutError:
        raise DeadlinePassed("No answer in time; a write may have happened or may yet") from None


async def _refuse(
    context: grpc.aio.ServicerContext,
    operation: Operation,
    metadata: Metadata,
    error: DynamoDBError,
    receipt: Receipt,
) -> NoReturn:
    bytes_max = _detail_bytes_max(metadata)
    code, text, details = grpc_errors.pack(error, operation.name, bytes_max)
    trailing = ((grpc_errors.STATUS_DETAILS, details), *_id_metadata(receipt))
    await context.abort(code, text, trailing)
    raise AssertionError("abort raises")


def _id_metadata(receipt: Receipt) -> tuple[tuple[str, str], ...]:
    return ((REQUEST_ID, receipt.request_id.decode()),) if receipt.request_id else ()


def _detail_bytes_max(metadata: Metadata) -> int:
    """Return the bytes of error details that the client says it can receive, within bounds."""
    asked = metadata.get(grpc_errors.ERROR_BYTES_MAX, "")
    if not isinstance(asked, str) or not asked.isascii() or not asked.isdigit() or len(asked) > 9:
        return grpc_errors.DETAIL_BYTES_DEFAULT
    return max(grpc_errors.DETAIL_BYTES_DEFAULT, min(int(asked), grpc_errors.DETAIL_BYTES_CEILING))
