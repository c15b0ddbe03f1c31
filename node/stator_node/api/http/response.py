"""Serializes HTTP responses: status line, headers and body, in one piece.

Called by `connection.py` once per request; the server's sweep calls `set_date` once a second.
The usual answer (200, JSON, connection kept) is one formatting of a prepared head.
Invariant: the CRC-32 and the length are those of the bytes as sent, after compression (SDKs retry
on a mismatch).
"""

from __future__ import annotations

import time
import zlib
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final

from stator_node.api.json_body import NOT_ADMITTED

JSON_TYPE: Final = b"application/x-amz-json-1.0"
PLAIN_JSON_TYPE: Final = b"application/json"
TEXT_TYPE: Final = b"text/plain"
PHRASES: Final = {status.value: status.phrase.encode() for status in HTTPStatus}
CONTINUE: Final = b"HTTP/1.1 100 Continue\r\n\r\n"


@dataclass(frozen=True, slots=True)
class Answer:
    """An answer that is not the usual one: `headers` are whole lines, each with its CRLF."""

    status: int
    body: bytes = b""
    content_type: bytes = JSON_TYPE  # empty: no such header
    headers: bytes = b""
    send_body: bool = True  # False for HEAD: the length is told, the body is not sent
    close: bool = False
    request_id: bytes | None = None  # where the body names it too


OVERLOADED: Final = Answer(400, NOT_ADMITTED)


class Answers:
    """Writes answers. `request_id()` gives a new id each time."""

    def __init__(self, request_id: Callable[[], bytes]) -> None:
        self.new_request_id = request_id
        self._date = b""
        self._usual: dict[bytes | None, bytes] = {}  # by content type

    def set_date(self, now: float) -> None:
        """Date every following answer `now`, in seconds since the epoch."""
        self._date = time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(now)).encode()
        for content_type in (JSON_TYPE, PLAIN_JSON_TYPE):
            self._usual[content_type] = (
                b"HTTP/1.1 200 OK\r\nServer: Server\r\nDate: %b\r\nContent-Type: %b\r\n"
                b"Content-Length: %%d\r\nConnection: keep-alive\r\nx-amzn-RequestId: %%b\r\n"
                b"x-amz-crc32: %%d\r\n\r\n%%b" % (self._date, content_type)
            )

    def usual(self, body: bytes, asked_in: bytes | None = JSON_TYPE) -> bytes:
        """Serialize a result for a request of this content type. The connection stays open."""
        form = self._usual.get(asked_in) or self._usual[json_type(asked_in)]
        return form % (len(body), self.new_request_id(), zlib.crc32(body), body)

    def write(self, answer: Answer, request_id: bytes | None = None) -> bytes:
        """Serialize any other answer."""
        body = answer.body
        head = (
            b"HTTP/1.1 %d %b\r\nServer: Server\r\nDate: %b\r\n%b"
            b"Content-Length: %d\r\nConnection: %b\r\nx-amzn-RequestId: %b\r\nx-amz-crc32: %d\r\n"
            b"%b\r\n"
        ) % (
            answer.status,
            PHRASES[answer.status],
            self._date,
            b"Content-Type: %b\r\n" % answer.content_type if answer.content_type else b"",
            len(body),
            b"close" if answer.close else b"keep-alive",
            request_id or answer.request_id or self.new_request_id(),
            zlib.crc32(body),
            answer.headers,
        )
        return head + body if answer.send_body else head


def json_type(asked_in: bytes | None) -> bytes:
    """Return the content type of a JSON answer, which is that of its request."""
    is_plain = asked_in is not None and asked_in.lower().startswith(PLAIN_JSON_TYPE)
    return PLAIN_JSON_TYPE if is_plain else JSON_TYPE
