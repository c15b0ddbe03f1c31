"""Answers one HTTP request at a time, for the connection that has read it (`connection.py`).

A request goes through `Admission` and `RequestReader` to the `Executor`. Its answer is written from
where it became known, without a task. This is the connection's base class, and not an object of its
own, because both use the same few flags for every request.

Invariants: no further request begins while `_busy` is set; no exception leaves a callback.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace
from functools import partial
from typing import Final, Protocol

from stator_core.errors import DynamoDBError, InternalServerError
from stator_node.api.admission import Admission, UnderWay, Waiter, queue_key
from stator_node.api.http.codings import compress
from stator_node.api.http.cors import REFUSED, Cors
from stator_node.api.http.limits import (
    GZIP_ANSWER_BYTES_MIN,
    GZIP_IN_THREAD_BYTES,
)
from stator_node.api.http.read_batch import ANSWER_BYTES_MAX, ReadBatch
from stator_node.api.http.request import (
    ForAnotherService,
    NotAnOperation,
    RequestReader,
    coding_of_answer,
)
from stator_node.api.http.response import (
    JSON_TYPE,
    OVERLOADED,
    Answer,
    Answers,
    json_type,
)
from stator_node.api.json_body import LONG_READ_BYTES, error_body
from stator_node.api.origins import Peer
from stator_node.api.sigv4_claim import Body, Headers
from stator_node.api.weights import COMPRESSED, LIGHT, Weight, weigh_json
from stator_node.interfaces import Executor, RefusalCallback, stranger_at
from stator_node.pending import Pending, after_others
from stator_node.telemetry.slow_requests import SLOW_REQUESTS, Begun
from stator_node.web_pages import page_of

NO_REQUEST: Final[Begun] = ("", {}, 0.0, 0.0, None)

log = logging.getLogger(__name__)


class ResponderOwner(Protocol):
    """What answering a request needs of the server."""

    admission: Admission
    executor: Executor
    turned_away: RefusalCallback
    answers: Answers
    reader: RequestReader
    batch: ReadBatch
    cors: Cors
    tick: float  # the monotonic time of the last sweep


class Responder(asyncio.Protocol):
    """The half of a connection that executes a request and writes its answer."""

    __slots__ = (
        "_busy", "_closing", "_headers", "_peer", "_request", "_server", "_since", "_transport",
        "_under_way", "_waiter",
    )  # fmt: skip

    _peer: Peer  # known once the connection is made

    def __init__(self, server: ResponderOwner) -> None:
        self._server = server
        self._transport: asyncio.Transport | None = None  # None: lost, or not made yet
        self._busy = False  # a request waits for admission, or is with the executor
        self._headers: Headers = {}  # of the request that is being answered
        self._waiter: Waiter | None = None  # while it waits for admission
        self._request = NO_REQUEST  # while the executor has it
        self._closing = False  # no further request; closed when all answers are out
        self._since = server.tick  # of the last step forward

    def _owes_more(self) -> bool:
        """Return whether another answer must follow the present one."""
        raise NotImplementedError

    def _work_soon(self) -> None:
        """Go on with whatever has waited for the present answer."""
        raise NotImplementedError

    def _serve(self, method: bytes, url: bytes, headers: Headers, body: Body) -> None:
        server = self._server
        self._headers = headers
        if b"origin" in headers or method != b"POST":
            page = page_of(method, headers)
            if page is not None and not server.cors.admits(page):
                self._answer(replace(REFUSED, send_body=method != b"HEAD"))
                return
        operation = server.reader.operation_in(headers)
        weight = COMPRESSED if b"content-encoding" in headers else weigh_json(operation, body)
        under_way = server.admission.room("http", weight)
        if under_way is not None:
            self._begin(method, url, body, weight, under_way)
        elif not operation:  # A probe, or another service.
            self._begin(method, url, body, LIGHT, UnderWay(server.admission.load))
        else:
            begin = partial(self._admitted, method, url, body, weight, SLOW_REQUESTS.now())
            self._busy = True
            self._waiter = waiter = Waiter(len(body), weight, begin, self._not_admitted)
            server.admission.enqueue(queue_key(operation, body, "http"), waiter)

    def _not_admitted(self) -> None:
        self._busy, self._waiter = False, None
        self._answer(OVERLOADED)
        self._work_soon()

    def _admitted(
        self, method: bytes, url: bytes, body: Body, weight: Weight, at: float, into: UnderWay
    ) -> None:
        self._busy, self._waiter = False, None
        self._begin(method, url, body, weight, into, SLOW_REQUESTS.now() - at)
        if not self._busy:
            self._work_soon()

    def _begin(
        self,
        method: bytes,
        url: bytes,
        body: Body,
        weight: Weight,
        under_way: UnderWay,
        queued: float = 0.0,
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
                under_way.add(result, server.reader.inflated if weight is COMPRESSED else weight)
                result.listen(self._settle)
        except NotAnOperation as other:
            self._answer(other.answer)
        except ForAnotherService as taken:
            self._busy = True
            taken.answer.listen(self._settle_other)
        except Exception as error:  # noqa: BLE001  # _fail logs it
            if not operation:
                stranger = stranger_at(self._peer.address)
                server.turned_away(server.reader.operation_in(headers), {}, error, stranger)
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
            error.forget_frames()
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
        last = self._closing and not self._owes_more()
        receipt = self._peer.receipt
        request_id, receipt.request_id = request_id or receipt.request_id, None
        if last:
            answer = replace(answer, close=True)
        transport.write(self._server.answers.write(answer, request_id))
        self._since = self._server.tick
        if last:
            transport.close()
