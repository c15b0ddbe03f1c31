"""One stream of calls, from each call's arrival to its answer. It does no I/O, and has no task.

`streams.py` hands it the batches, and sends the messages that it makes. A call waits in its lane
(`stream_lanes.py`) until there is room for its answer, and then for `Admission`. Its JSON is
checked as HTTP's is, and the `Executor` answers it, at once or through a listener.

Invariants: each call gets one answer, unless the stream is closed. A call that is answered with
ServiceUnavailable or a throttle was not begun, and never will be. No call begins after its deadline
or after the stream's last moment, by a clock that counts a freeze.
"""

from __future__ import annotations

import asyncio
import logging
import os
from collections import deque
from functools import partial
from typing import Any, Final

from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    RequestEntityTooLargeException,
    SerializationException,
    ServiceUnavailable,
    UnknownOperationException,
    ValidationException,
)
from stator_node.api.admission import Admission, UnderWay, Waiter, queue_key
from stator_node.api.grpc import stream_lanes
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.stream_outbox import Budget, Outbox
from stator_node.api.invocations import CHARACTERS_MAX
from stator_node.api.json_body import (
    LONG_READ_BYTES,
    NOT_ADMITTED,
    dynamodb_operations,
    error_body,
    parse_json,
)
from stator_node.api.request_ids import RequestIds
from stator_node.api.trace_context import Sample
from stator_node.api.weights import LIGHT, weigh_json
from stator_node.interfaces import Caller, Clock, Executor, Receipt, RefusalCallback
from stator_node.pending import Pending, after_others
from stator_node.telemetry.slow_requests import SLOW_REQUESTS, Begun

SLICE_SECONDS: Final = 0.004  # A stream begins calls for so long, and then others have a turn.
CALL_BYTES: Final = 1_024  # what a call holds beside its request
OWN_BYTES: Final = 512 * 1_024  # of requests, which a stream may hold whatever the others do

TOO_LATE: Final = "The call's time was up before it could begin. Nothing was done: try again."
TOO_OLD: Final = "This stream has ended. Nothing was done: send the call on a new stream."
NO_ANSWER: Final = error_body(
    InternalServerError("No answer in time; a write may have happened or may yet")
)
FAILED: Final = error_body(InternalServerError("Internal server error"))
NO_MEMORY: Final = "This server holds too many requests and answers. Nothing was done: try again."
REPEATED_ID: Final = "An unanswered call of this stream has the same id: give each call its own"
LONG_INVOCATION: Final = f"invocation_id is too long: use at most {CHARACTERS_MAX} characters"

log = logging.getLogger(__name__)


class Gateway:
    """What the streams of one server share."""

    def __init__(
        self,
        executor: Executor,
        admission: Admission,
        clock: Clock,
        limits: GrpcLimits,
        sample: Sample | None,
        turned_away: RefusalCallback,
    ) -> None:
        self.executor = executor
        self.admission = admission
        self.now = clock.now
        self.monotonic = clock.monotonic
        self.limits = limits
        self.sample = sample
        self.turned_away = turned_away
        self.operations = dynamodb_operations(executor.operations)
        self.new_request_id = RequestIds(os.urandom).next
        self.budget = Budget(limits.held_bytes_max)


class Lane:
    """The calls of one stream whose answers are of like size."""

    def __init__(self, is_budgeted: bool) -> None:
        self.is_budgeted = is_budgeted
        self.waiting: deque[Call] = deque()
        self.reserved_bytes = 0


class Call:
    """One call. It is open until it is answered; the executor may have it for longer."""

    def __init__(
        self, number: int, operation: str, request: bytes, caller: Caller, lane: Lane
    ) -> None:
        self.id = number
        self.operation = operation
        self.request = request  # until it is parsed
        self.held_bytes = len(request) + CALL_BYTES
        self.caller = caller
        self.lane = lane
        self.answer_bytes_max = 0
        self.weight = LIGHT
        self.waiter: Waiter | None = None  # while it waits for admission
        self.deadline = 0.0  # monotonic
        self.arrived = 0.0  # by the clock of the slow requests' log
        self.is_open = True
        self.has_reserved = False
        self.is_begun = False


class Stream:
    """The calls of one stream. `expire` must be called when `next_deadline` has come."""

    def __init__(self, gateway: Gateway) -> None:
        self.outbox = Outbox(gateway.budget)
        self.last_moment = gateway.monotonic() + gateway.limits.stream_seconds_max
        self.next_deadline = float("inf")  # No open call has an earlier one.
        self._gateway = gateway
        self._open: dict[int, Call] = {}
        self._request_bytes = 0  # of the open calls
        self._lanes = [Lane(lane >= stream_lanes.PAGES) for lane in range(stream_lanes.LANE_COUNT)]
        self._will_go_on = False  # `go_on` is scheduled

    def is_idle(self) -> bool:
        return not self._open

    def held_bytes(self) -> int:
        return self._request_bytes + self.outbox.unsent_bytes

    def has_room_for_calls(self) -> bool:
        """Return whether another batch may be read."""
        if self._gateway.budget.is_spent():
            return self.held_bytes() == 0
        is_full = self._request_bytes >= self._gateway.limits.stream_request_bytes_max
        return not is_full and not self.outbox.is_full()

    def take(self, calls: Any, signer: Caller) -> None:
        """Take the `Call` messages of a batch, and begin what can begin."""
        gateway = self._gateway
        now, arrived = gateway.monotonic(), SLOW_REQUESTS.now()
        invoked_at = gateway.now()  # before the stream's age is checked, so it is never too late
        seconds_max = gateway.limits.wait_seconds_max
        gateway.admission.note_batch(len(calls))
        for sent in calls:
            try:
                call = self._checked(sent, signer, invoked_at)
            except DynamoDBError as error:
                self.refuse([sent], error)
                continue
            milliseconds: int = sent.timeout_milliseconds
            seconds = min(milliseconds / 1_000, seconds_max) if milliseconds else seconds_max
            call.deadline, call.arrived = now + seconds, arrived
            self.next_deadline = min(self.next_deadline, call.deadline)
            self._open[call.id] = call
            self._hold(call.held_bytes)
            call.lane.waiting.append(call)
        self.go_on()

    def refuse(self, calls: Any, error: DynamoDBError, caller: Caller | None = None) -> None:
        """Answer these `Call` messages with an error, without looking at their requests."""
        gateway, body = self._gateway, error_body(error)
        for sent in calls:
            operation = sent.operation
            gateway.turned_away(
                operation if operation in gateway.operations else "", {}, error, caller
            )
            self.outbox.add(sent.id, body, True, None)

    def go_on(self) -> None:
        """Begin waiting calls, one of each lane in turn, while there is room and time."""
        until = SLOW_REQUESTS.now() + SLICE_SECONDS
        has_moved = True
        while has_moved:
            has_moved = False
            for lane in self._lanes:
                if lane.waiting and self._has_room_in(lane):
                    has_moved = True
                    self._admit(lane.waiting.popleft())
            if has_moved and SLOW_REQUESTS.now() >= until:
                self.go_on_soon()
                return

    def go_on_soon(self) -> None:
        """Have `go_on` called in the loop's next iteration, if any call waits."""
        if not self._will_go_on:
            for lane in self._lanes:
                if lane.waiting:
                    self._will_go_on = True
                    asyncio.get_running_loop().call_soon(self._resume)
                    return

    def expire(self) -> None:
        """Answer the calls whose time is up, and those that can no longer begin."""
        now = self._gateway.monotonic()
        self.next_deadline = float("inf")
        for call in list(self._open.values()):
            if call.is_begun and now >= call.deadline:
                self._answer(call, NO_ANSWER, True)
            elif call.is_begun or self._may_begin(call, now):
                self.next_deadline = min(self.next_deadline, call.deadline)
        for lane in self._lanes:
            lane.waiting = deque([call for call in lane.waiting if call.is_open])

    def close(self) -> None:
        """Drop all calls and answers. What is under way goes on, but nobody hears of it."""
        for call in list(self._open.values()):
            self._release(call)
        for lane in self._lanes:
            lane.waiting.clear()
        self.outbox.close()

    def _checked(self, sent: Any, signer: Caller, invoked_at: float) -> Call:
        gateway = self._gateway
        number: int = sent.id
        operation: str = sent.operation
        request: bytes = sent.request
        invocation: str = sent.invocation_id
        if len(request) > gateway.limits.request_bytes_max:
            raise RequestEntityTooLargeException
        if gateway.budget.is_spent() and self._request_bytes + len(request) > OWN_BYTES:
            raise ServiceUnavailable(NO_MEMORY)
        if operation not in gateway.operations:
            raise UnknownOperationException
        if number in self._open:
            raise ValidationException(REPEATED_ID)
        if len(invocation) > CHARACTERS_MAX:  # Ignored, it would let a write count twice.
            raise ValidationException(LONG_INVOCATION)
        sample = gateway.sample
        trace = None if sample is None else sample(sent.traceparent.encode() or None)
        caller = Caller(
            signer.access_key,
            signer.account,
            signer.region,
            signer.endpoint,
            invocation,
            trace,
            signer.origin,
            signer.principal,
            Receipt(),
            is_resent=sent.is_resent,
            invoked_at=invoked_at,
        )
        lane = stream_lanes.lane_of(operation, request)
        call = Call(number, operation, request, caller, self._lanes[lane])
        call.answer_bytes_max = stream_lanes.answer_bytes_max(lane, operation, request)
        return call

    def _resume(self) -> None:
        self._will_go_on = False
        self.go_on()

    def _has_room_in(self, lane: Lane) -> bool:
        """Return whether the lane's next call may go on now. It may join the budget's line."""
        budget = self._gateway.budget
        # Like a connection of HTTP, a client that reads may always have one call under way.
        if lane.reserved_bytes == 0 and self.outbox.unsent_bytes == 0 and not lane.is_budgeted:
            return True
        if self.outbox.is_full() or lane.reserved_bytes >= self._gateway.limits.lane_bytes_max:
            return False
        if not lane.is_budgeted:
            return not budget.is_spent()
        if lane.reserved_bytes:
            return budget.has_room_for_more()
        call = lane.waiting[0]
        if budget.has_room_at_once(call.answer_bytes_max):
            return True
        if not budget.is_in_line(call):
            budget.line_up(call, call.answer_bytes_max, partial(self._take_turn, lane))
        return False

    def _take_turn(self, lane: Lane) -> None:
        self._admit(lane.waiting.popleft())
        self.go_on_soon()

    def _admit(self, call: Call) -> None:
        admission = self._gateway.admission
        self._reserve(call, True)
        call.weight = weigh_json(call.operation, call.request)
        under_way = admission.room("stream", call.weight)
        if under_way is not None:
            self._begin(call, under_way)
        else:
            begin, refuse = partial(self._begin, call), partial(self._not_admitted, call)
            call.waiter = waiter = Waiter(len(call.request), call.weight, begin, refuse)
            admission.enqueue(queue_key(call.operation, call.request, "stream"), waiter)

    def _not_admitted(self, call: Call) -> None:
        self._answer(call, NOT_ADMITTED, True)

    def _may_begin(self, call: Call, now: float) -> bool:
        """Return whether it is early enough for a call. If not, the call is answered."""
        if now < call.deadline and now < self.last_moment:
            return True
        refusal = ServiceUnavailable(TOO_LATE if now >= call.deadline else TOO_OLD)
        self._gateway.turned_away(call.operation, {}, refusal)
        self._fail(call, refusal)
        return False

    def _begin(self, call: Call, under_way: UnderWay) -> None:
        gateway, operation, slow = self._gateway, call.operation, SLOW_REQUESTS
        if not self._may_begin(call, gateway.monotonic()):
            return
        call.is_begun = True
        began = slow.begin()
        try:
            document = parse_json(call.request, operation)
            if type(document) is not dict:
                raise SerializationException
        except DynamoDBError as refusal:
            gateway.turned_away(operation, {}, refusal)
            self._fail(call, refusal)
            return
        queued, call.request = began - call.arrived, b""
        try:
            if call.held_bytes <= LONG_READ_BYTES:
                result = gateway.executor.execute(operation, document, call.caller)
            else:  # Parsing it was a long step already.
                result = after_others(gateway.executor.execute, operation, document, call.caller)
        except Exception as error:  # noqa: BLE001  # _fail logs it
            self._end(call, (operation, document, queued, began, None), b"", error)
            return
        if isinstance(result, Pending):
            under_way.add(result, call.weight)
            begun = operation, document, queued, began, slow.now()
            result.listen(partial(self._settle, call, begun, under_way))
        else:
            self._end(call, (operation, document, queued, began, None), result, None)

    def _settle(self, call: Call, begun: Begun, under_way: UnderWay, done: Pending[bytes]) -> None:
        under_way.discard(done)
        self._end(call, begun, done.value or b"", done.error)

    def _end(self, call: Call, begun: Begun, body: bytes, error: BaseException | None) -> None:
        """The executor has finished a call."""
        if SLOW_REQUESTS.now() - call.arrived >= SLOW_REQUESTS.seconds:
            new_id = self._gateway.new_request_id
            SLOW_REQUESTS.end("grpc", begun, error, call.caller.receipt, new_id)
        if error is not None:
            self._fail(call, error)
        elif call.is_open:
            self._answer(call, body, False)

    def _fail(self, call: Call, error: BaseException) -> None:
        body = FAILED
        if isinstance(error, DynamoDBError):
            error.forget_frames()
            try:
                body = error_body(error)
            except TypeError as unwritable:  # a member that is no JSON
                error = unwritable
        if body is FAILED:  # The client learns nothing of our insides; the log learns all.
            receipt = call.caller.receipt or Receipt()
            receipt.request_id = request_id = receipt.request_id or self._gateway.new_request_id()
            log.error("request %s, %s, failed", request_id.decode(), call.operation, exc_info=error)
        if call.is_open:
            self._answer(call, body, True)

    def _answer(self, call: Call, body: bytes, is_error: bool) -> None:
        self._release(call)
        receipt = call.caller.receipt
        self.outbox.add(call.id, body, is_error, None if receipt is None else receipt.request_id)

    def _release(self, call: Call) -> None:
        call.is_open = False
        del self._open[call.id]
        self._hold(-call.held_bytes)
        call.request = b""
        if call.waiter is not None:
            self._gateway.admission.withdraw(call.waiter)
            call.waiter = None
        if call.has_reserved:
            self._reserve(call, False)
        self._gateway.budget.forget(call)

    def _hold(self, request_bytes: int) -> None:
        self._request_bytes += request_bytes
        self._gateway.budget.held_bytes += request_bytes

    def _reserve(self, call: Call, has_reserved: bool) -> None:
        call.has_reserved = has_reserved
        change = call.answer_bytes_max if has_reserved else -call.answer_bytes_max
        call.lane.reserved_bytes += change
        if call.lane.is_budgeted:
            self._gateway.budget.reserved_bytes += change
