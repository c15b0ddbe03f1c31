"""Serves proto/stator/v1/stream.proto: reads each stream's batches, writes its answers, ends it.

A stream has two tasks, which read and write, and one timer for its heartbeat, its age and all its
deadlines. Read next: `stream.py`, which has the calls.

Invariants: no call is believed before its batch's signature is. A stream whose client reads ends
only when all calls that were read from it are answered.

No timer waits to fill a message, because a quick call would pay for it.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

import grpc
import grpc.aio

from stator_core.errors import DynamoDBError, SerializationException
from stator_node.api.arrivals import LARGE_BYTES, Claim
from stator_node.api.grpc.callers import Callers
from stator_node.api.grpc.signing import DATE, SIGNATURE
from stator_node.api.grpc.stream import Gateway, Stream
from stator_node.api.grpc.stream_wire import IS_ENDING, METHOD, BadBatch, read_batch
from stator_node.interfaces import stranger_at
from stator_node.pending import wait_until_set

TIMER_SECONDS_MIN: Final = 0.005  # Deadlines that are closer to each other share a timer.
GATHERING_POLLS: Final = 2  # They put half as many answers again into a busy stream's messages.
GATHERED_BYTES: Final = 64 * 1_024  # Beside so many, a message's own cost is small.
GRPC_COPIES: Final = 2  # of a message, while it is handed over
SIGNING_CHARACTERS_MAX: Final = 128  # of a date or signature, since every refusal may quote it

Status = tuple[grpc.StatusCode, str]

OK: Final[Status] = grpc.StatusCode.OK, ""
STOPPING: Final[Status] = grpc.StatusCode.UNAVAILABLE, "This server is stopping: connect again"
TOO_MANY: Final[Status] = (
    grpc.StatusCode.RESOURCE_EXHAUSTED,
    "This server has too many open streams: share one stream among calls, or add gateways",
)
ENDED: Final[Status] = grpc.StatusCode.UNAVAILABLE, "This stream has ended: open another"
UNREAD: Final[Status] = (
    grpc.StatusCode.RESOURCE_EXHAUSTED,
    "The answers were not read, and are dropped: read the stream while writing to it",
)
FAILED: Final[Status] = grpc.StatusCode.INTERNAL, "Internal server error"

log = logging.getLogger(__name__)


class CallStreams:
    """The streams of one server."""

    def __init__(self, gateway: Gateway, callers: Callers) -> None:
        self.gateway = gateway
        # Without (de)serializers gRPC hands over bytes, and takes them.
        self.handler = grpc.stream_stream_rpc_method_handler(self._serve)
        self.open: set[Exchange] = set()
        self._callers = callers
        self._is_stopping = False
        self._all_ended = asyncio.Event()

    def stop(self) -> None:
        """Refuse new streams, and ask the clients of the others to end them."""
        self._is_stopping = True
        for exchange in self.open:
            exchange.end_within(self.gateway.limits.stream_stop_seconds)

    async def finish(self, grace_seconds: float) -> None:
        """Wait so long for the streams to end."""
        if self.open:
            self._all_ended.clear()
            await wait_until_set(self._all_ended, grace_seconds)

    async def _serve(self, _: object, context: grpc.aio.ServicerContext) -> None:
        if self._is_stopping:
            code, text = STOPPING
        elif len(self.open) >= self.gateway.limits.streams_max:
            code, text = TOO_MANY
        else:
            exchange = Exchange(self.gateway, self._callers, context)
            self.open.add(exchange)
            try:
                code, text = await exchange.run()
            finally:
                self.open.remove(exchange)
                if not self.open:
                    self._all_ended.set()
        context.set_code(code)
        context.set_details(text)


class Exchange:
    """One open stream."""

    def __init__(
        self, gateway: Gateway, callers: Callers, context: grpc.aio.ServicerContext
    ) -> None:
        now = gateway.monotonic()
        self._gateway = gateway
        self._callers = callers
        self._context = context
        self._metadata = dict(context.invocation_metadata())
        self._origin = callers.origin_of(context.peer(), self._metadata)
        self._stream = Stream(gateway)
        self._status: Status | None = None  # Once it is known, no further batch is taken.
        self._claim: Claim | None = None  # for the next message, if that was announced
        self._has_room = asyncio.Event()  # wakes the reader
        self._ending_at = now + gateway.limits.stream_ending_seconds
        self._has_asked_to_end = False
        self._has_read = False  # since the last heartbeat
        self._must_send = True  # a message, even without answers; the first is the greeting
        self._writing_since: float | None = None
        self._heartbeat_at = self._timer_at = now + gateway.limits.heartbeat_seconds
        self._timer = asyncio.get_running_loop().call_later(self._timer_at - now, self._tick)

    async def run(self) -> Status:
        """Serve the stream to its end, and return the status for that."""
        reading = asyncio.create_task(self._read())
        try:
            return await self._write()
        except grpc.aio.BaseError:  # The client is gone.
            return ENDED
        finally:
            reading.cancel()
            self._release_room()
            self._timer.cancel()
            self._stream.close()
            self._stream.outbox.written()

    def end_within(self, seconds: float) -> None:
        """Ask the client to close its side, and begin its calls for so much longer."""
        now = self._gateway.monotonic()
        self._ending_at = now
        self._stream.last_moment = min(self._stream.last_moment, now + seconds)
        self._send_now()

    async def _read(self) -> None:
        try:
            while self._status is None:
                if self._may_read():
                    self._receive(await self._context.read())
                else:
                    self._has_room.clear()
                    await self._has_room.wait()
        except BadBatch as bad:
            self._gateway.turned_away("", {}, SerializationException(str(bad)))
            self._end_with((grpc.StatusCode.INVALID_ARGUMENT, str(bad)))
        except grpc.aio.BaseError:
            self._end_with(ENDED)
        except Exception:
            log.exception("a stream of calls failed")
            self._end_with(FAILED)

    def _may_read(self) -> bool:
        if self._claim is not None:
            return self._claim.granted_at is not None
        return self._stream.has_room_for_calls()

    def _release_room(self) -> None:
        if self._claim is not None:
            self._gateway.admission.arrivals.release(self._claim)
            self._claim = None

    def _receive(self, message: object) -> None:
        if not isinstance(message, bytes):  # The client has closed its side.
            self._end_with(OK)
            return
        if self._status is not None:
            return
        self._has_read = True
        self._end_if_paused(self._gateway.monotonic())
        batch, date, signature, calls, next_bytes = read_batch(message)
        del message  # It may have megabytes, and so may each of its copies.
        metadata = self._metadata
        if date or signature:
            most = SIGNING_CHARACTERS_MAX
            metadata = {**metadata, DATE: date[:most], SIGNATURE: signature[:most]}
        try:
            signer = self._callers.identify(METHOD, batch, metadata, self._origin)
        except DynamoDBError as error:
            self._stream.refuse(calls, error, stranger_at(self._origin.address))
            self._release_room()
            return
        del batch
        self._stream.take(calls, signer)
        self._release_room()
        if next_bytes > LARGE_BYTES:
            size = GRPC_COPIES * min(next_bytes, self._gateway.limits.request_bytes_max)
            self._claim = self._gateway.admission.arrivals.claim(size, self._has_room.set)
        if self._stream.next_deadline < self._timer_at:
            self._set_timer()

    async def _write(self) -> Status:
        stream, outbox = self._stream, self._stream.outbox
        while True:
            if self._must_send or not outbox.is_empty():
                await self._gather_answers()
                await self._context.write(self._next_message())
                self._writing_since = None
                outbox.written()
                self._has_room.set()
                stream.go_on_soon()
            elif self._status is not None and stream.is_idle():
                return self._status
            else:
                outbox.has_news.clear()
                await outbox.has_news.wait()

    async def _gather_answers(self) -> None:
        """Let the loop poll its sockets, which may have further answers. It waits for nothing."""
        for _ in range(GATHERING_POLLS):
            if not self._stream.is_idle() and self._stream.outbox.unsent_bytes < GATHERED_BYTES:
                await asyncio.sleep(0)

    def _next_message(self) -> bytes:
        self._must_send = False
        self._writing_since = now = self._gateway.monotonic()
        self._stream.go_on_soon()  # These answers have made room in their lanes.
        message = self._stream.outbox.take_message()
        if now >= self._ending_at and not self._has_asked_to_end:
            self._has_asked_to_end = True
            return message + IS_ENDING
        return message

    def _send_now(self) -> None:
        self._must_send = True
        self._stream.outbox.has_news.set()

    def _end_with(self, status: Status) -> None:
        """Take no further batch, and end the stream when its calls are answered."""
        self._status = self._status or status
        self._stream.outbox.has_news.set()

    def _tick(self) -> None:
        stream, now = self._stream, self._gateway.monotonic()
        self._end_if_paused(now)
        if now >= stream.next_deadline or now >= stream.last_moment:
            stream.expire()
        if now >= self._heartbeat_at - TIMER_SECONDS_MIN:  # A timer may fire a little early.
            self._heartbeat_at = now + self._gateway.limits.heartbeat_seconds
            self._beat(now)
        self._set_timer()

    def _end_if_paused(self, now: float) -> None:
        """A timeout counts from a call's reading, and a pause may have used up its client's."""
        if now > self._heartbeat_at + self._gateway.limits.paused_seconds_max:
            self.end_within(0)

    def _beat(self, now: float) -> None:
        self._send_now()
        if self._is_unread(now):
            self._status = UNREAD
            self._stream.close()
        elif now >= self._stream.last_moment and self._stream.is_idle() and not self._has_read:
            self._end_with(ENDED)
        self._has_read = False
        if self._claim is not None:  # gRPC does not tell how much of a message has come.
            self._gateway.admission.arrivals.release_if_slow(
                self._claim, self._claim.size // GRPC_COPIES
            )

    def _is_unread(self, now: float) -> bool:
        """Return whether the client has left a message unread for too long."""
        if self._writing_since is None:
            return False
        limits, unread_seconds = self._gateway.limits, now - self._writing_since
        if self._gateway.budget.is_spent():
            return unread_seconds > limits.stalled_seconds_max
        return unread_seconds > limits.unread_seconds_max

    def _set_timer(self) -> None:
        self._timer.cancel()
        self._timer_at = min(self._heartbeat_at, self._stream.next_deadline)
        seconds = max(self._timer_at - self._gateway.monotonic(), TIMER_SECONDS_MIN)
        self._timer = asyncio.get_running_loop().call_later(seconds, self._tick)
