"""One HTTP connection: reads requests, queues those that must wait, and keeps its limits.

`server.py` makes one for each client, and the event loop calls it. Its base class answers one
request at a time (`responder.py`), so answers leave in the order of their requests.

Invariants: waiting requests are in a bounded queue; a client that does not read is not read from;
a large body is read only when it has room; after a refusal nothing more is parsed; no exception
leaves a callback.
"""

from __future__ import annotations

import asyncio
import math
import socket
from collections import deque
from dataclasses import replace
from typing import Final, Protocol, cast

from stator_core.errors import ServiceUnavailable
from stator_node.api.arrivals import LARGE_BYTES, Claim
from stator_node.api.http.limits import (
    PARSE_SLICE_BYTES,
    QUEUED_REQUEST_BYTES,
    STALLED_SECONDS,
    HttpLimits,
)
from stator_node.api.http.parser import Phase, Refused, RequestParser
from stator_node.api.http.responder import Responder, ResponderOwner
from stator_node.api.http.response import CONTINUE, Answer
from stator_node.api.json_body import LONG_READ_BYTES, error_body
from stator_node.api.origins import Peer
from stator_node.api.sigv4_claim import Body, Headers
from stator_node.api.weights import LIGHT, Weight
from stator_node.interfaces import CachePort

TOO_SLOW: Final = Answer(408, content_type=b"")
NO_ROOM: Final = Answer(503, error_body(ServiceUnavailable()))


class ConnectionOwner(ResponderOwner, Protocol):
    """What a connection needs of the server that made it."""

    limits: HttpLimits
    cache: CachePort
    held_bytes: int  # of all connections; each adds its own

    def admit(self, connection: HttpConnection) -> bool:
        """Count a new connection in. False: there are too many."""

    def is_full(self) -> bool:
        """Return whether a further connection would be too many."""

    def forget(self, connection: HttpConnection) -> None:
        """Count a lost connection out."""

    def make_room(self) -> None:
        """Have the connection that holds most give way."""


class HttpConnection(Responder):
    """The event loop's protocol object of one client."""

    __slots__ = (
        "_claim", "_continue_due", "_drained_bytes", "_is_old", "_old_at", "_owner", "_parser",
        "_paused", "_queue", "_queued_bytes", "_refusal", "_unparsed", "_unread_bytes", "_unsent",
        "_unsent_bytes", "_write_paused", "held_bytes",
    )  # fmt: skip

    def __init__(self, server: ConnectionOwner, age_seconds: float = math.inf) -> None:
        super().__init__(server)
        self._owner = server
        self._parser: RequestParser | None = None  # None: nothing more is parsed
        self._queue: deque[tuple[bytes, bytes, Headers, Body]] = deque()
        self._queued_bytes = 0
        self._claim: Claim | None = None  # for a large body that is being received
        self._continue_due = False
        self._unparsed = b""  # what came while the queue was full, or waits for its `ReadBatch`
        self.held_bytes = 0  # as counted in the server's sum
        self._paused = False
        self._write_paused = False
        self._unsent = LIGHT  # the answers at which writing was paused
        self._unsent_bytes = 0  # of answers, when the client last made progress in reading them
        self._unread_bytes = 0  # of answers that it has stopped reading; these count as held
        self._refusal: Answer | None = None  # the last answer, not yet written
        self._drained_bytes = 0
        self._old_at = server.tick + age_seconds
        # The next answer is the last. Closing between requests could cut off one in transit.
        self._is_old = False

    # ------------------------------------------------------------- called by the event loop

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        stream = cast(asyncio.Transport, transport)  # uvloop's has no base class in common
        if not self._owner.admit(self):
            stream.abort()
            return
        self._transport = stream
        address = (stream.get_extra_info("peername") or ("",))[0]
        is_secure = stream.get_extra_info("sslcontext") is not None
        self._peer = Peer(address, is_secure, self._owner.cache)
        bound = self._owner.limits.write_buffer_bytes_max
        stream.set_write_buffer_limits(high=bound, low=bound // 4)
        self._parser = RequestParser(self, self._owner.limits)

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = None
        self._let_go()
        self._weigh_unsent(LIGHT)
        if self._waiter is not None:
            self._owner.admission.withdraw(self._waiter)
            self._waiter = None
        self._owner.forget(self)

    def data_received(self, data: bytes) -> None:
        parser = self._parser
        if parser is None or self._closing:
            self._drain(len(data))
            return
        server = self._owner
        if len(data) > PARSE_SLICE_BYTES or self._paused or self._unparsed:
            self._parse_slices(self._unparsed + data)
            if len(data) >= LONG_READ_BYTES and not self._paused and self._transport is not None:
                self._paused = True  # until the loop's next iteration
                self._transport.pause_reading()
                self._work_soon()
        elif (batch := server.batch.received) is not None:
            self._unparsed = data
            batch.append(self)
        else:
            self._parse(parser, data)

    def eof_received(self) -> bool:
        """The client has finished sending; it may still wait for answers.

        So it is when a client gives up. A request that has had to wait is therefore refused.
        """
        self.parse_received()
        self._closing = True
        admission, waiter = self._owner.admission, self._waiter
        if waiter is not None and admission.has_waited(waiter):
            admission.withdraw(waiter)
            self._not_admitted()
        owed = self._busy or bool(self._queue)
        # TLS knows no half-closed connection.
        return owed and self._transport is not None and self._transport.can_write_eof()

    def pause_writing(self) -> None:
        """The client does not read its answers: none of its requests is taken now."""
        self._write_paused = True
        self._unsent_bytes = self._transport.get_write_buffer_size() if self._transport else 0
        self._weigh_unsent(Weight(self._unsent_bytes))
        self._since = self._owner.tick
        self._govern_reading()

    def resume_writing(self) -> None:
        self._write_paused, self._unread_bytes = False, 0
        self._weigh_unsent(LIGHT)
        self._since = self._owner.tick
        self._work_soon()

    def _weigh_unsent(self, unsent: Weight) -> None:
        load = self._owner.admission.load
        load.remove(self._unsent)
        load.add(unsent)
        self._unsent = unsent

    # ------------------------------------------------------------------------------ receiving

    def parse_received(self) -> None:
        """Go on with what waits for its batch, unless that was done."""
        if self._unparsed and not self._paused:
            data, self._unparsed = self._unparsed, b""
            if self._parser is not None and not self._closing:
                self._parse(self._parser, data)

    def _parse(self, parser: RequestParser, data: bytes | memoryview) -> None:
        """Parse one slice; its complete requests are answered or queued on the way."""
        try:
            parser.feed(data)
        except Refused as refused:
            self._refuse(refused.answer)
            return
        received = parser.received_bytes
        if received or self._queue or self.held_bytes:
            if received == len(data):
                self._since = self._owner.tick  # A request began in this slice.
            elif parser.phase is Phase.BODY and self._claim is None:
                self._claim_room(parser)
            self._count_held()
            self._govern_reading()
            if self._owner.held_bytes > self._owner.limits.held_bytes_max:
                self._owner.make_room()

    def _claim_room(self, parser: RequestParser) -> None:
        arrivals, body_bytes = self._owner.admission.arrivals, parser.body_bytes_expected()
        if body_bytes is None:
            if parser.received_bytes > LARGE_BYTES:
                most = self._owner.limits.body_bytes_max
                self._claim = arrivals.claim(most, self._work, is_guess=True)
        elif body_bytes > LARGE_BYTES:
            self._claim = arrivals.claim(body_bytes, self._work)

    def _waits_for_room(self) -> bool:
        return self._claim is not None and self._claim.granted_at is None

    def _release_room(self) -> None:
        if self._claim is not None:
            self._owner.admission.arrivals.release(self._claim)
            self._claim = None

    def _parse_slices(self, data: bytes) -> None:
        view = memoryview(data)
        self._unparsed = b""
        for start in range(0, len(view), PARSE_SLICE_BYTES):
            parser = self._parser
            if parser is None or self._closing:
                return
            if self._paused:
                self._unparsed = bytes(view[start:])
                break
            self._parse(parser, view[start : start + PARSE_SLICE_BYTES])
        self._count_held()

    def request_received(
        self, method: bytes, url: bytes, headers: Headers, body: Body, keep_alive: bool
    ) -> None:
        """Called by the parser for each complete request."""
        self._continue_due = False
        if self._closing:
            return
        if not keep_alive:
            self._closing = True
        if self._busy or self._queue or self._write_paused or self._is_old:
            if self._busy or self._queue:  # It pipelines, so no answer is safe to close after.
                self._is_old, self._old_at = False, math.inf
            elif self._is_old:  # Wait for the rest of this read, which may show that it does.
                asyncio.get_running_loop().call_soon(self._work)
            self._queue.append((method, url, headers, body))
            self._queued_bytes += len(body) + QUEUED_REQUEST_BYTES
        else:
            self._serve(method, url, headers, body)
        self._release_room()

    def continue_expected(self) -> None:
        """Called by the parser when the client waits for leave to send its body."""
        self._continue_due = True
        self._continue()

    def _continue(self) -> None:
        # An interim answer must not come between the answers to earlier requests.
        if self._continue_due and not self._busy and not self._queue and self._transport:
            self._continue_due = False
            self._transport.write(CONTINUE)

    def _count_held(self) -> None:
        held = self._queued_bytes + len(self._unparsed) + self._unread_bytes
        if self._parser is not None and (self._claim is None or self._claim.is_released):
            held += self._parser.received_bytes
        self._owner.held_bytes += held - self.held_bytes
        self.held_bytes = held

    def _govern_reading(self) -> None:
        """Read from the client only while there is room for what it sends."""
        transport = self._transport
        if transport is None:
            return
        limits = self._owner.limits
        full = self._parser is not None and (
            self._write_paused
            or len(self._queue) >= limits.pipelined_requests_max
            or self._queued_bytes >= limits.body_bytes_max
            or self._waits_for_room()
        )
        if full and not self._paused:
            self._paused = True
            transport.pause_reading()
        elif not full and self._paused:
            self._paused = False
            self._since = self._owner.tick
            if self._unparsed:
                self._parse_slices(self._unparsed)
            if not self._paused and not transport.is_closing():
                transport.resume_reading()

    # -------------------------------------------------------------------------------- waiting

    def _owes_more(self) -> bool:
        return bool(self._queue) or self._refusal is not None

    def _not_admitted(self) -> None:
        makes_way = self._owner.is_full() and not self._queue
        self._closing = self._closing or makes_way
        super()._not_admitted()
        if makes_way and self._transport and not self._transport.get_write_buffer_size():
            self._owner.forget(self)  # The loop reports its end only later.

    def _work_soon(self) -> None:
        """Go on with what waits, if anything does, in a turn of its own: never nested."""
        if self._queue or self._closing or self._paused or self._continue_due or self._refusal:
            asyncio.get_running_loop().call_soon(self._work)

    def _work(self) -> None:
        has_more = self.held_bytes > self._queued_bytes or self._claim is not None
        if self._is_old and self._queue and not has_more:
            self._closing = True  # No part of a further request has come.
        while self._queue and not self._busy and not self._write_paused:
            method, url, headers, body = self._queue.popleft()
            self._queued_bytes -= len(body) + QUEUED_REQUEST_BYTES
            self._serve(method, url, headers, body)
        if self._transport is None:
            return
        self._count_held()
        self._govern_reading()
        if self._busy or self._queue:
            return
        if self._refusal is not None:
            self._write_refusal(self._refusal)
        elif self._closing:
            self._transport.close()
        else:
            self._continue()

    # --------------------------------------------------------------------------------- ending

    def _refuse(self, answer: Answer) -> None:
        """Take no further byte from this client; tell it why after the answers it is owed."""
        if self._closing or self._parser is None:
            return
        self._parser.close()
        self._parser = None
        self._unparsed = b""
        self._release_room()
        self._count_held()
        self._refusal = answer
        if not self._busy and not self._queue:
            self._write_refusal(answer)

    def give_way(self) -> None:
        """Called on the connection that holds most, when all hold too much together."""
        self._queue.clear()
        if self._unread_bytes:
            self.abort()
        else:
            self._refuse(NO_ROOM)
        self._let_go()

    def _let_go(self) -> None:
        self._queue.clear()
        self._queued_bytes = self._unread_bytes = 0
        self._unparsed = b""
        self._release_room()
        if self._parser is not None:
            self._parser.close()
            self._parser = None
        self._count_held()

    def _write_refusal(self, answer: Answer) -> None:
        transport = self._transport
        assert transport is not None
        self._refusal = None
        self._since = self._owner.tick
        transport.write(self._owner.answers.write(replace(answer, close=True)))
        if self._closing or not transport.can_write_eof():
            transport.close()
            return
        # Closing now would reset the connection and with it the answer, since the client may still
        # be sending. It sees our end of the stream, and has some seconds to reach its own.
        self._closing = True
        transport.write_eof()
        self._govern_reading()

    def _drain(self, received_bytes: int) -> None:
        self._drained_bytes += received_bytes
        if self._drained_bytes > self._owner.limits.linger_bytes_max and self._transport:
            self._transport.abort()

    def stop(self) -> None:
        """Finish what was received, then close."""
        self.parse_received()
        self._closing = True
        if self._transport is not None and not self._busy and not self._queue:
            self._since = self._owner.tick
            self._transport.close()

    def hand_over(self) -> socket.socket | None:
        """Stop unless a request is half read, and return a duplicate of the socket.

        The state of TLS cannot be passed on, so such a connection only stops.
        """
        transport, parser = self._transport, self._parser
        if transport is None or parser is None or transport.is_closing() or self._closing:
            return None
        if self._paused or self._unparsed or parser.received_bytes:
            return None
        duplicate: socket.socket | None = None
        if not transport.get_extra_info("sslcontext"):
            duplicate = transport.get_extra_info("socket").dup()
            transport.pause_reading()  # The next request is for whoever has the duplicate.
        self.stop()
        return duplicate

    def abort(self) -> None:
        """Close now, whatever is under way."""
        if self._transport is not None:
            self._transport.abort()

    def sweep(self, tick: float) -> None:
        """Called about once a second with the monotonic time: ends what has waited too long."""
        transport = self._transport
        if transport is None:
            return
        limits = self._owner.limits
        waited, self._is_old = tick - self._since, tick >= self._old_at
        if self._claim is not None and self._parser is not None:
            self._owner.admission.arrivals.release_if_slow(self._claim, self._parser.received_bytes)
        if self._write_paused:
            if waited > limits.unread_answer_seconds_max:
                transport.abort()
            elif not transport.is_closing():
                self._count_unread(transport.get_write_buffer_size(), tick)
        elif self._busy or self._queue:
            return
        elif self._closing:
            if waited > limits.linger_seconds_max:
                transport.abort()
        elif self._parser is not None and self._parser.phase is Phase.HEADERS:
            if waited > limits.header_seconds_max:
                self._refuse(TOO_SLOW)
        elif self._parser is not None and self._parser.phase is Phase.BODY:
            if waited > limits.body_seconds_max:
                self._refuse(NO_ROOM if self._waits_for_room() else TOO_SLOW)
        elif waited > limits.idle_seconds_max:
            self.stop()

    def _count_unread(self, unsent: int, tick: float) -> None:
        """Count unsent answers as held, unless the client keeps reading them."""
        server = self._owner
        if self._unsent_bytes - unsent >= server.limits.write_buffer_bytes_max:
            self._unsent_bytes, self._since = unsent, tick
        self._unread_bytes = unsent if tick - self._since > STALLED_SECONDS else 0
        self._count_held()
        if server.held_bytes > server.limits.held_bytes_max:
            server.make_room()
