"""One HTTP connection: requests in, answers out in the same order, both within their limits.

Made by `server.py` for each client and called by the event loop. A complete request goes through
`Admission` and `RequestReader` to the `Executor`; the answer is written from where it became known,
without a task. Invariants: at most one request is with them, the others wait in a bounded queue; a
client that does not read is not read from; after a refusal nothing more is parsed; no exception
leaves a callback.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections import deque
from dataclasses import replace
from functools import partial
from typing import Final, Protocol, cast

from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_node.api.http.admission import Admission, Queue, UnderWay
from stator_node.api.http.codings import compress
from stator_node.api.http.cors import REFUSED, Cors
from stator_node.api.http.limits import (
    GZIP_ANSWER_BYTES_MIN,
    GZIP_IN_THREAD_BYTES,
    LONG_READ_BYTES,
    PARSE_SLICE_BYTES,
    QUEUED_REQUEST_BYTES,
    STALLED_SECONDS,
    HttpLimits,
)
from stator_node.api.http.parser import Phase, Refused, RequestParser
from stator_node.api.http.read_batch import ANSWER_BYTES_MAX, ReadBatch
from stator_node.api.http.request import (
    ForAnotherService,
    NotAnOperation,
    RequestReader,
    coding_of_answer,
)
from stator_node.api.http.response import (
    CONTINUE,
    JSON_TYPE,
    OVERLOADED,
    Answer,
    Answers,
    error_body,
    json_type,
)
from stator_node.api.http.skimmer import Skimmer
from stator_node.api.origins import Peer
from stator_node.api.sigv4_claim import Body, Headers
from stator_node.interfaces import CachePort, Executor, RefusalCallback
from stator_node.pending import Pending, after_others
from stator_node.telemetry.slow_requests import SLOW_REQUESTS, Begun

TOO_SLOW: Final = Answer(408, content_type=b"")
NO_ROOM: Final = Answer(503, error_body(ServiceUnavailable()))
SKIMMED_HEADERS: Final[Headers] = {b"content-type": JSON_TYPE}
NO_REQUEST: Final[Begun] = ("", {}, 0.0, 0.0, None)

log = logging.getLogger(__name__)


class ConnectionOwner(Protocol):
    """What a connection needs of the server that made it."""

    limits: HttpLimits
    admission: Admission
    executor: Executor
    turned_away: RefusalCallback
    answers: Answers
    reader: RequestReader
    skimmer: Skimmer
    batch: ReadBatch
    cache: CachePort
    cors: Cors
    held_bytes: int  # of all connections; each adds its own
    tick: float  # the monotonic time of the last sweep

    def admit(self, connection: HttpConnection) -> bool:
        """Count a new connection in. False: there are too many."""

    def forget(self, connection: HttpConnection) -> None:
        """Count a lost connection out."""

    def make_room(self) -> None:
        """Have the connection that holds most give way."""


class HttpConnection(asyncio.Protocol):
    """The event loop's protocol object of one client."""

    __slots__ = (
        "_busy", "_closing", "_continue_due", "_drained_bytes", "_headers", "_is_old", "_old_at",
        "_parser", "_paused", "_peer", "_queue", "_queued_bytes", "_refusal", "_request", "_server",
        "_since", "_transport", "_under_way", "_unparsed", "_unread_bytes", "_unsent_bytes",
        "_write_paused", "held_bytes",
    )  # fmt: skip

    def __init__(self, server: ConnectionOwner, age_seconds: float = math.inf) -> None:
        self._server = server
        self._transport: asyncio.Transport | None = None  # None: lost, or not made yet
        self._parser: RequestParser | None = None  # None: nothing more is parsed
        self._queue: deque[tuple[bytes, bytes, Headers, Body]] = deque()
        self._queued_bytes = 0
        self._busy = False  # a request waits for admission, or is with the executor
        self._headers: Headers = {}  # of the request that is being answered
        self._request = NO_REQUEST  # while the executor has it
        self._continue_due = False
        self._unparsed = b""  # what came while the queue was full, or waits for its `ReadBatch`
        self.held_bytes = 0  # as counted in the server's sum
        self._paused = False
        self._write_paused = False
        self._unsent_bytes = 0  # of answers, when the client last made progress in reading them
        self._unread_bytes = 0  # of answers that it has stopped reading; these count as held
        self._closing = False  # no further request; closed when all answers are out
        self._refusal: Answer | None = None  # the last answer, not yet written
        self._drained_bytes = 0
        self._since = server.tick  # of the last step forward
        self._old_at = server.tick + age_seconds
        # The next answer is the last. Closing between requests could cut off one in transit.
        self._is_old = False

    # ------------------------------------------------------------- called by the event loop

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        stream = cast(asyncio.Transport, transport)  # uvloop's has no base class in common
        if not self._server.admit(self):
            stream.abort()
            return
        self._transport = stream
        address = (stream.get_extra_info("peername") or ("",))[0]
        is_secure = stream.get_extra_info("sslcontext") is not None
        self._peer = Peer(address, is_secure, self._server.cache)
        bound = self._server.limits.write_buffer_bytes_max
        stream.set_write_buffer_limits(high=bound, low=bound // 4)
        self._parser = RequestParser(self, self._server.limits)

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = None
        self._let_go()
        self._server.forget(self)

    def data_received(self, data: bytes) -> None:
        parser = self._parser
        if parser is None or self._closing:
            self._drain(len(data))
            return
        server = self._server
        if len(data) > PARSE_SLICE_BYTES or self._paused or self._unparsed:
            self._parse_slices(self._unparsed + data)
            if len(data) >= LONG_READ_BYTES and not self._paused and self._transport is not None:
                self._paused = True  # until the loop's next iteration
                self._transport.pause_reading()
                self._work_soon()
        elif server.admission.is_refusing and (queue := self._full_queue(parser, data)):
            self._busy, self._headers = True, SKIMMED_HEADERS
            server.admission.turn_away(queue, self._not_admitted)
        elif (batch := server.batch.received) is not None:
            self._unparsed = data
            batch.append(self)
        else:
            self._parse(parser, data)

    def eof_received(self) -> bool:
        """The client has finished sending; it may still wait for answers."""
        self.parse_received()
        self._closing = True
        owed = self._busy or bool(self._queue)
        # TLS knows no half-closed connection.
        return owed and self._transport is not None and self._transport.can_write_eof()

    def pause_writing(self) -> None:
        """The client does not read its answers: none of its requests is taken now."""
        self._write_paused = True
        self._unsent_bytes = self._transport.get_write_buffer_size() if self._transport else 0
        self._since = self._server.tick
        self._govern_reading()

    def resume_writing(self) -> None:
        self._write_paused, self._unread_bytes = False, 0
        self._since = self._server.tick
        self._work_soon()

    # ------------------------------------------------------------------------------ receiving

    def parse_received(self) -> None:
        """Go on with what waits for its batch, unless that was done."""
        if self._unparsed and not self._paused:
            data, self._unparsed = self._unparsed, b""
            if self._parser is not None and not self._closing:
                self._parse(self._parser, data)

    def _full_queue(self, parser: RequestParser, data: bytes) -> Queue | None:
        """Return the queue that refuses `data` unparsed, if that is the next request to answer."""
        if self._busy or self._queue or self._write_paused or parser.received_bytes:
            return None
        server = self._server
        if self._is_old or (skimmed := server.skimmer.skim(data)) is None:
            return None
        target, body = skimmed
        operation = server.reader.operation_in({b"x-amz-target": target})
        return server.admission.full_queue(operation, body)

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
                self._since = self._server.tick  # A request began in this slice.
            self._count_held()
            self._govern_reading()
            if self._server.held_bytes > self._server.limits.held_bytes_max:
                self._server.make_room()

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
        if self._parser is not None:
            held += self._parser.received_bytes
        self._server.held_bytes += held - self.held_bytes
        self.held_bytes = held

    def _govern_reading(self) -> None:
        """Read from the client only while there is room for what it sends."""
        transport = self._transport
        if transport is None:
            return
        limits = self._server.limits
        full = self._parser is not None and (
            self._write_paused
            or len(self._queue) >= limits.pipelined_requests_max
            or self._queued_bytes >= limits.body_bytes_max
        )
        if full and not self._paused:
            self._paused = True
            transport.pause_reading()
        elif not full and self._paused:
            self._paused = False
            self._since = self._server.tick
            if self._unparsed:
                self._parse_slices(self._unparsed)
            if not self._paused and not transport.is_closing():
                transport.resume_reading()

    # ------------------------------------------------------------------------------ answering

    def _serve(self, method: bytes, url: bytes, headers: Headers, body: Body) -> None:
        server = self._server
        self._headers = headers
        if b"origin" in headers and not server.cors.admits(headers[b"origin"]):
            self._answer(replace(REFUSED, send_body=method != b"HEAD"))
            return
        under_way = server.admission.room()
        if under_way is not None:
            self._begin(method, url, body, under_way)
        elif not (operation := server.reader.operation_in(headers)):  # A probe, or another service.
            self._begin(method, url, body, set())
        else:
            self._busy = True
            begin = partial(self._admitted, method, url, body, SLOW_REQUESTS.now())
            server.admission.enqueue(operation, body, begin, self._not_admitted)

    def _not_admitted(self) -> None:
        self._busy = False
        if self._closing or b"origin" in self._headers:
            self._answer(OVERLOADED)
        elif self._transport is not None:
            self._since, asked_in = self._server.tick, self._headers.get(b"content-type")
            self._transport.write(self._server.answers.overloaded(asked_in))
        self._work_soon()

    def _admitted(self, method: bytes, url: bytes, body: Body, at: float, into: UnderWay) -> None:
        self._busy = False
        if self._transport is not None:
            self._begin(method, url, body, into, SLOW_REQUESTS.now() - at)
            if not self._busy:
                self._work_soon()

    def _begin(
        self, method: bytes, url: bytes, body: Body, under_way: UnderWay, queued: float = 0.0
    ) -> None:
        server, headers, slow = self._server, self._headers, SLOW_REQUESTS
        operation, began = "", slow.begin()
        try:
            operation, document, caller = server.reader.read(method, url, headers, body, self._peer)
            if len(body) <= LONG_READ_BYTES:
                result = server.executor.execute(operation, document, caller)
            else:  # Parsing it was a long step already.
                result = after_others(server.executor.execute, operation, document, caller)
            if not isinstance(result, Pending):
                if slow.now() - began + queued >= slow.seconds:
                    self._log_slow((operation, document, queued, began, None), None)
                self._succeed(result)
                server.batch.open()
            else:
                self._busy = True
                self._request = operation, document, queued, began, slow.now()
                self._under_way = under_way
                under_way.add(result)
                result.listen(self._settle)
        except NotAnOperation as other:
            self._answer(other.answer)
        except ForAnotherService as taken:
            self._busy = True
            taken.answer.listen(self._settle_other)
        except Exception as error:  # noqa: BLE001  # _fail logs it
            if not operation:
                server.turned_away(server.reader.operation_in(headers), {}, error)
            elif slow.now() - began + queued >= slow.seconds:
                self._log_slow((operation, document, queued, began, None), error)
            self._fail(error, operation)

    def _settle(self, pending: Pending[bytes]) -> None:
        """The executor has finished the request that it was given."""
        self._busy = False
        self._under_way.discard(pending)
        request, self._request = self._request, NO_REQUEST
        operation, _, queued, began, _ = request
        if SLOW_REQUESTS.now() - began + queued >= SLOW_REQUESTS.seconds:
            self._log_slow(request, pending.error)
        if self._transport is None:
            return
        try:
            self._succeed(pending.result())
        except Exception as error:  # noqa: BLE001  # _fail logs it
            self._fail(error, operation)
        self._work_soon()

    def _log_slow(self, request: Begun, error: BaseException | None) -> None:
        new_id = self._server.answers.new_request_id
        SLOW_REQUESTS.end("http", request, error, self._peer.receipt, new_id)

    def _settle_other(self, pending: Pending[Answer]) -> None:
        self._busy = False
        if self._transport is not None:
            self._answer(pending.result())
            self._work_soon()

    def _succeed(self, body: bytes) -> None:
        transport = self._transport
        headers = self._headers
        if (
            transport is None
            or self._closing
            or self._peer.receipt.request_id
            or b"origin" in headers
            or (len(body) >= GZIP_ANSWER_BYTES_MIN and coding_of_answer(headers))
        ):
            self._answer(Answer(200, body))
            return
        server = self._server
        answer = server.answers.usual(body, headers.get(b"content-type"))
        self._since = server.tick
        if (batch := server.batch.answers) is None or len(body) > ANSWER_BYTES_MAX:
            transport.write(answer)
        else:
            self._busy = True
            batch.append((self, answer))

    def send(self, answer: bytes) -> None:
        """Write the answer that has waited for its batch."""
        self._busy = False
        if self._transport is not None:
            self._transport.write(answer)
            self._work_soon()

    def _fail(self, error: BaseException, operation: str) -> None:
        if isinstance(error, DynamoDBError):
            try:
                self._answer(Answer(error.http_status, error_body(error)))
                return
            except TypeError as unwritable:  # a member that is no JSON
                error = unwritable
        request_id = self._peer.receipt.request_id or self._server.answers.new_request_id()
        log.error("request %s, %s, failed", request_id.decode(), operation, exc_info=error)
        internal = InternalServerError("Internal server error")
        self._write(self._as_asked(Answer(internal.http_status, error_body(internal))), request_id)

    def _as_asked(self, answer: Answer) -> Answer:
        """With the headers that follow from those of the request."""
        headers = self._headers
        if (origin := headers.get(b"origin")) is not None:
            answer = replace(answer, headers=answer.headers + self._server.cors.headers_for(origin))
        asked_in = headers.get(b"content-type")
        if answer.content_type == JSON_TYPE and asked_in != JSON_TYPE:
            answer = replace(answer, content_type=json_type(asked_in))
        return answer

    def _answer(self, answer: Answer) -> None:
        answer = self._as_asked(answer)
        body = answer.body
        coding = coding_of_answer(self._headers) if len(body) >= GZIP_ANSWER_BYTES_MIN else None
        if coding is None:
            self._write(answer)
            return
        answer = replace(answer, headers=answer.headers + b"Content-Encoding: %b\r\n" % coding)
        if len(body) < GZIP_IN_THREAD_BYTES:
            self._write(replace(answer, body=compress(body, coding)))
            return
        self._busy = True
        compressing = asyncio.get_running_loop().run_in_executor(None, compress, body, coding)
        compressing.add_done_callback(partial(self._compressed, answer))

    def _compressed(self, answer: Answer, compressing: asyncio.Future[bytes]) -> None:
        self._busy = False
        self._write(replace(answer, body=compressing.result()))
        self._work_soon()

    def _write(self, answer: Answer, request_id: bytes | None = None) -> None:
        transport = self._transport
        if transport is None:
            return
        last = self._closing and not self._queue and self._refusal is None
        receipt = self._peer.receipt
        request_id, receipt.request_id = request_id or receipt.request_id, None
        if last:
            answer = replace(answer, close=True)
        transport.write(self._server.answers.write(answer, request_id))
        self._since = self._server.tick
        if last:
            transport.close()

    def _work_soon(self) -> None:
        """Go on with what waits, if anything does, in a turn of its own: never nested."""
        if self._queue or self._closing or self._paused or self._continue_due or self._refusal:
            asyncio.get_running_loop().call_soon(self._work)

    def _work(self) -> None:
        if self._is_old and self._queue and self.held_bytes == self._queued_bytes:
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
        if self._parser is not None:
            self._parser.close()
            self._parser = None
        self._count_held()

    def _write_refusal(self, answer: Answer) -> None:
        transport = self._transport
        assert transport is not None
        self._refusal = None
        self._since = self._server.tick
        transport.write(self._server.answers.write(replace(answer, close=True)))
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
        if self._drained_bytes > self._server.limits.linger_bytes_max and self._transport:
            self._transport.abort()

    def stop(self) -> None:
        """Finish what was received, then close."""
        self.parse_received()
        self._closing = True
        if self._transport is not None and not self._busy and not self._queue:
            self._since = self._server.tick
            self._transport.close()

    def abort(self) -> None:
        """Close now, whatever is under way."""
        if self._transport is not None:
            self._transport.abort()

    def sweep(self, tick: float) -> None:
        """Called about once a second with the monotonic time: ends what has waited too long."""
        transport = self._transport
        if transport is None:
            return
        limits = self._server.limits
        waited, self._is_old = tick - self._since, tick >= self._old_at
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
                self._refuse(TOO_SLOW)
        elif waited > limits.idle_seconds_max:
            self.stop()

    def _count_unread(self, unsent: int, tick: float) -> None:
        """Count unsent answers as held, unless the client keeps reading them."""
        server = self._server
        if self._unsent_bytes - unsent >= server.limits.write_buffer_bytes_max:
            self._unsent_bytes, self._since = unsent, tick
        self._unread_bytes = unsent if tick - self._since > STALLED_SECONDS else 0
        self._count_held()
        if server.held_bytes > server.limits.held_bytes_max:
            server.make_room()
