"""gRPC's unary calls: DynamoDB's operations as the typed calls of proto/stator/v1/data.proto.

Arrives: a call, from `services.py`. Leaves: a serialized answer, or a status with DynamoDB's error
in its details. It waits in the same `Admission` as HTTP's requests, and asks the same `Executor`.
Read next: `callers.py` (who is it), `unary_messages.py` (what is asked), `errors.py`.

Invariants: nothing is believed before its signature is; a request whose deadline has passed is not
begun; a call that is refused with a throttle or ServiceUnavailable here was not begun.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from functools import partial
from typing import Any, Final

import grpc
import grpc.aio

from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    RequestEntityTooLargeException,
    SerializationException,
    ServiceUnavailable,
    ThrottlingException,
    UnknownOperationException,
)
from stator_node.api.admission import Admission, Key, UnderWay, Waiter
from stator_node.api.arrivals import Claim
from stator_node.api.grpc import errors as grpc_errors
from stator_node.api.grpc.callers import Callers, Metadata
from stator_node.api.grpc.contract import OPERATIONS, Operation
from stator_node.api.grpc.held_bytes import GAVE_WAY, OWN_BYTES, Connection, HeldBytes
from stator_node.api.grpc.intake import Intake
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.unary_messages import SHORT_ANSWER_BYTES_MAX, UnaryMessages
from stator_node.api.grpc.wire import table_in
from stator_node.api.invocations import INVOCATION_ID, with_invocation
from stator_node.api.json_body import TOO_MANY_WAIT
from stator_node.api.request_ids import RequestIds
from stator_node.api.trace_context import TRACEPARENT, Sample, with_trace
from stator_node.api.weights import LIGHT, weigh_message
from stator_node.interfaces import (
    Caller,
    Executor,
    Receipt,
    RefusalCallback,
    ignore_refusal,
    stranger_at,
)
from stator_node.pending import Pending, wait_until_set
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

REQUEST_ID: Final = "x-amzn-requestid"  # trailing metadata of a call that is logged or audited

# Only these can have requests of many megabytes.
MANY_ITEMS: Final = frozenset(
    {"BatchExecuteStatement", "BatchWriteItem", "ExecuteTransaction", "TransactWriteItems"}
)

STOPPING: Final = "This server is stopping; nothing was done"
TOO_LATE: Final = "The deadline had passed before the request was begun"
NO_ANSWER: Final = "No answer in time; a write may have happened or may yet"
NO_ROOM: Final = "Too many large requests are here at once. Nothing was done: try again."
DROPPED: Final = (
    "The answer was dropped, because too many are unread. A write has happened: read the answers "
    "before sending more calls."
)

log = logging.getLogger(__name__)


class DeadlinePassed(Exception):
    """The caller's deadline, or ours, came before the answer. The text says if work had begun."""


class Call:
    """One unary call, from its handing over until gRPC has sent its answer."""

    def __init__(self, operation: Operation, context: Any, connection: Connection) -> None:
        self.operation = operation
        self.context = context
        self.connection = connection
        self.metadata: Metadata = {}
        self.receipt = Receipt()
        self.request = b""
        self.held_bytes = 0
        self.claim: Claim | None = None  # of room for its request, until admission has that
        self.claim_ends: asyncio.TimerHandle | None = None
        self.weight = LIGHT
        self.under_way: UnderWay | None = None  # where admission counts it, once it has begun
        self.queued_seconds = 0.0

    def begin(self, under_way: UnderWay) -> None:
        self.under_way = under_way
        under_way.add(self, self.weight)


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
        self.held = HeldBytes(self._limits)
        self._intake = Intake(self.admission)
        self._messages = {name: UnaryMessages(it, self._limits) for name, it in OPERATIONS.items()}
        self.handlers = {each.method: self._handler(each) for each in OPERATIONS.values()}

    async def finish(self, grace_seconds: float) -> None:
        """Wait so long for what is under way."""
        await wait_until_set(self._idle, grace_seconds)

    def _handler(self, operation: Operation) -> grpc.RpcMethodHandler:
        async def serve(_: object, context: grpc.aio.ServicerContext) -> bytes:
            return await self._serve(operation, context)

        # The same on the wire as a unary handler, but it reads the request when it chooses.
        # Without (de)serializers gRPC hands over the bytes that were signed.
        return grpc.stream_unary_rpc_method_handler(serve)

    async def _serve(self, operation: Operation, context: grpc.aio.ServicerContext) -> bytes:
        call = Call(operation, context, self.held.enter(context.peer()))
        context.add_done_callback(partial(self._let_go, call))
        self.requests_under_way += 1
        self._idle.clear()
        try:
            await self._receive(call)
            await self._admit(call)
            answer = await self._answer(call)
        except DeadlinePassed as passed:
            await context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, str(passed))
        except DynamoDBError as error:
            await self._refuse(call, error)
        except Exception:
            # The client learns nothing of our insides; the log learns all.
            log.exception("%s failed", operation.name)
            await self._refuse(call, InternalServerError("Internal server error"))
        else:
            self._hold(call, len(answer))
            if call.receipt.request_id:
                context.set_trailing_metadata(_id_metadata(call.receipt))
            return answer
        finally:
            self._release_room(call)
            if call.under_way is not None:
                call.under_way.discard(call)
            self.requests_under_way -= 1
            if self.requests_under_way == 0:
                self._idle.set()
        raise AssertionError("abort raises")

    async def _receive(self, call: Call) -> None:
        number, task = self._intake.note_call(), asyncio.current_task()
        assert task is not None
        if call.operation.name in MANY_ITEMS:
            await self._claim_room(call)
        async with call.connection.receiving:
            await self.held.wait_for_room(call.connection)
            seconds = self._limits.stalled_seconds_max
            timer = asyncio.get_running_loop().call_later(seconds, self.held.note_stalled, task)
            try:
                request = await call.context.read()
            except asyncio.CancelledError as cancelled:
                if cancelled.args != (GAVE_WAY,):
                    raise
                raise ServiceUnavailable(GAVE_WAY) from None
            finally:
                timer.cancel()
                self.held.note_received(task)
                self._intake.note_request(number)
        if not isinstance(request, bytes):
            raise SerializationException("The call has no request")
        if len(request) > OWN_BYTES and self.held.is_overdrawn():
            raise ServiceUnavailable(NO_ROOM)
        call.request = request
        self._hold(call, len(request))

    async def _claim_room(self, call: Call) -> None:
        """Wait for room for the largest request, since gRPC does not tell this one's size."""
        await self.held.wait_for_room(call.connection)
        has_room, limits = asyncio.Event(), self._limits
        call.claim = self.admission.arrivals.claim(
            limits.request_bytes_max, has_room.set, is_guess=True
        )
        if call.claim.granted_at is None:
            await has_room.wait()
        # A stalled request has a bound of its own.
        loop = asyncio.get_running_loop()
        call.claim_ends = loop.call_later(limits.stalled_seconds_max, self._release_room, call)

    def _release_room(self, call: Call) -> None:
        if call.claim is not None:
            self.admission.arrivals.release(call.claim)
            call.claim = None
        if call.claim_ends is not None:
            call.claim_ends.cancel()
            call.claim_ends = None

    async def _admit(self, call: Call) -> None:
        """Return when the call may begin. Raises ThrottlingException."""
        name, admission = call.operation.name, self.admission
        call.weight = weigh_message(name, call.request)
        if (under_way := admission.room("unary", call.weight)) is not None:
            self._release_room(call)
            call.begin(under_way)
            return
        since = SLOW_REQUESTS.now()
        decided: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        key: Key = name, table_in(call.request), "unary"
        begin, refuse = partial(_admitted, call, decided), partial(_decide, decided, False)
        admission.enqueue(key, waiter := Waiter(len(call.request), call.weight, begin, refuse))
        self._release_room(call)
        try:
            if not await decided:
                raise ThrottlingException(TOO_MANY_WAIT)
        finally:
            admission.withdraw(waiter)  # if its client has cancelled it
        call.queued_seconds = SLOW_REQUESTS.now() - since

    async def _answer(self, call: Call) -> bytes:
        """Authenticate, execute, and return the serialized answer.

        A deadline that passes while we wait does not undo the work, as with any network.
        """
        name, began = call.operation.name, SLOW_REQUESTS.begin()
        try:
            caller = self._caller_of(call)
            body = await self._messages[name].read(call.request)
        except DynamoDBError as error:
            address = self._callers.origin_of(call.connection.peer, {}).address
            self._turned_away(name, {}, error, stranger_at(address))
            raise
        if call.context.time_remaining() == 0:
            raise DeadlinePassed(TOO_LATE)
        if self.is_stopping:
            raise ServiceUnavailable(STOPPING)
        call.request = b""
        self._hold(call, 0)  # The executor has bounds of its own.
        waiting_since = None
        try:
            result = self._executor.execute(name, body, caller)
            if isinstance(result, Pending):
                waiting_since = SLOW_REQUESTS.now()
                result = await self._wait_for(result, call)
            return await self._serialize(call, result)
        finally:  # A call that its client has cancelled is logged too.
            begun = name, body, call.queued_seconds, began, waiting_since
            SLOW_REQUESTS.end("grpc", begun, sys.exception(), call.receipt, self._request_id)

    def _caller_of(self, call: Call) -> Caller:
        operation, request = call.operation, call.request
        call.metadata = metadata = dict(call.context.invocation_metadata())
        if len(request) > self._limits.request_bytes_max:
            raise RequestEntityTooLargeException
        origin = self._callers.origin_of(call.connection.peer, metadata)
        caller = self._callers.identify(operation.method, request, metadata, origin, call.receipt)
        if self._deduplicate_retries:
            caller = with_invocation(caller, metadata.get(INVOCATION_ID, ""))
        if self._sample is not None:
            caller = with_trace(caller, metadata.get(TRACEPARENT), self._sample)
        if operation.name not in self._executor.operations:
            raise UnknownOperationException(f"{operation.name} is not served here")
        return caller

    async def _wait_for(self, pending: Pending[bytes], call: Call) -> bytes:
        """gRPC itself cancels the call at its client's deadline."""
        loop = asyncio.get_running_loop()
        ended: asyncio.Future[bool] = loop.create_future()
        pending.listen(partial(_settled, ended))
        timer = loop.call_later(self._limits.wait_seconds_max, _decide, ended, False)
        try:
            if not await ended:
                raise DeadlinePassed(NO_ANSWER)
        finally:
            timer.cancel()
            if not pending.done and call.under_way is not None:  # It is still a load.
                call.under_way.add(pending, call.weight)
                pending.listen(call.under_way.discard)
        return pending.result()

    async def _serialize(self, call: Call, answer: bytes) -> bytes:
        messages = self._messages[call.operation.name]
        if len(answer) <= SHORT_ANSWER_BYTES_MAX:
            return messages.write_short(answer)
        async with call.connection.converting:
            if not self.held.has_room(call.connection) or self.held.is_overdrawn():
                raise InternalServerError(DROPPED)
            return await messages.write_long(answer)

    async def _refuse(self, call: Call, error: DynamoDBError) -> None:
        error.forget_frames()
        bytes_max = _detail_bytes_max(call.metadata)
        code, text, details = grpc_errors.pack(error, call.operation.name, bytes_max)
        call.request = b""
        self._hold(call, len(details))
        trailing = (grpc_errors.STATUS_DETAILS, details), *_id_metadata(call.receipt)
        await call.context.abort(code, text, trailing)

    def _hold(self, call: Call, size: int) -> None:
        """From now on the call holds so many bytes."""
        self.held.add(call.connection, size - call.held_bytes)
        call.held_bytes = size

    def _let_go(self, call: Call, _context: object) -> None:
        call.context = None  # which refers to this callback
        self.held.leave(call.connection, call.held_bytes)


def _admitted(call: Call, decided: asyncio.Future[bool], under_way: UnderWay) -> None:
    if not decided.done():
        call.begin(under_way)
        decided.set_result(True)


def _settled(ended: asyncio.Future[bool], _: Pending[bytes]) -> None:
    _decide(ended, True)


def _decide(future: asyncio.Future[bool], outcome: bool) -> None:
    if not future.done():
        future.set_result(outcome)


def _id_metadata(receipt: Receipt) -> tuple[tuple[str, str], ...]:
    return ((REQUEST_ID, receipt.request_id.decode()),) if receipt.request_id else ()


def _detail_bytes_max(metadata: Metadata) -> int:
    """Return the bytes of error details that the client says it can receive, within bounds."""
    asked = metadata.get(grpc_errors.ERROR_BYTES_MAX, "")
    if not isinstance(asked, str) or not asked.isascii() or not asked.isdigit() or len(asked) > 9:
        return grpc_errors.DETAIL_BYTES_DEFAULT
    return max(grpc_errors.DETAIL_BYTES_DEFAULT, min(int(asked), grpc_errors.DETAIL_BYTES_CEILING))
