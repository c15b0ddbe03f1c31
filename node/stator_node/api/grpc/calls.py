"""gRPC's calls: DynamoDB's operations as the typed calls of proto/stator/v1/data.proto.

Arrives: a serialized request and its metadata, from `server.py`. Leaves: a serialized answer, or a
status with DynamoDB's error in its details. It asks the same Executor as `api/http/server.py`.
Read next: `callers.py` (who is it), `convert.py` (what is asked), `errors.py`.

What must hold: nothing is believed before its signature is; a request whose deadline has passed is
not begun.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from dataclasses import replace
from typing import Any, NoReturn

import grpc
import grpc.aio
import orjson
from google.protobuf.message import DecodeError

from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    RequestEntityTooLargeException,
    SerializationException,
    ServiceUnavailable,
    UnknownOperationException,
    ValidationException,
)
from stator_core.model.values.rules import NESTING
from stator_node.api.admission import Admission
from stator_node.api.grpc import errors as grpc_errors
from stator_node.api.grpc.callers import Callers, Metadata
from stator_node.api.grpc.contract import OPERATIONS, Operation
from stator_node.api.grpc.convert import JSON
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.values import TooManyValues
from stator_node.api.invocations import INVOCATION_ID, with_invocation
from stator_node.api.request_ids import RequestIds
from stator_node.api.trace_context import TRACEPARENT, Sample, with_trace
from stator_node.interfaces import (
    Caller,
    Executor,
    Receipt,
    RefusalCallback,
    ignore_refusal,
)
from stator_node.pending import Pending, wait_until_set
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

REQUEST_ID = "x-amzn-requestid"  # trailing metadata of a call that is logged or audited

TOO_MANY_VALUES = "The request holds too many attribute values."

log = logging.getLogger(__name__)


class DeadlinePassed(Exception):
    """The caller's deadline, or ours, came before the answer. The text says if work had begun."""


class GrpcCalls:
    """Answers the unary calls of one server. `handlers` has one for each method."""

    def __init__(
        self,
        executor: Executor,
        callers: Callers,
        *,
        limits: GrpcLimits | None = None,
        deduplicate_retries: bool = False,
        sample: Sample | None = None,
        turned_away: RefusalCallback = ignore_refusal,
        admission: Admission | None = None,
    ) -> None:
        self.requests_under_way = 0
        self.admission = admission or Admission()
        self._executor = executor
        self._callers = callers
        self._limits = limits or GrpcLimits()
        self._deduplicate_retries = deduplicate_retries
        self._sample = sample
        self._turned_away = turned_away
        self._request_id = RequestIds(os.urandom).next
        self.is_stopping = False
        self._idle = asyncio.Event()
        self._idle.set()
        self.handlers = {each.method: self._handler(each) for each in OPERATIONS.values()}

    async def finish(self, grace_seconds: float) -> None:
        """Wait so long for what is under way."""
        await wait_until_set(self._idle, grace_seconds)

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
        if len(request) > self._limits.request_bytes_max:
            raise RequestEntityTooLargeException
        origin = self._callers.origin_of(peer, metadata)
        signer = self._callers.identify(operation.method, request, metadata, origin)
        caller = replace(signer, receipt=receipt)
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
