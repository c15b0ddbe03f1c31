"""The load generator: many connections, cheap enough not to be what is measured.

`run.py` hands in requests that were built and signed beforehand and gets back how long each answer
took. One thread, one epoll, no HTTP library: an answer is complete when as many bytes have come as
its Content-Length says. A connection has one request under way at most. In the closed loop of `run`
N connections mean N requests in flight, and a slower server is asked less; in the open loop of
`run_at` requests are due whatever the server does. Nothing is dropped silently: an answer other
than 200 is counted as an error or a cancellation, and a lost connection ends the run.
"""

from __future__ import annotations

import hashlib
import hmac
import http.client
import os
import select
import socket
import ssl
import time
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import cycle
from typing import Any

import orjson

TARGET_PREFIX = "DynamoDB_20120810."
CONTENT_TYPE = "application/x-amz-json-1.0"
# One name for every server, so that one signed request may be sent to all of them.
HOST = "dynamodb.local"
# Below what malloc maps anew for each call: a map and an unmap cost more than the whole answer.
RECEIVE_BYTES = 65_536
POLL_SECONDS = 1.0
NANOSECONDS = 1_000_000_000


@dataclass(frozen=True, slots=True)
class Outcome:
    """What one cell of the matrix came to. Latencies are nanoseconds, sorted."""

    seconds: float
    latencies: Sequence[int]
    errors: int
    first_error: bytes | None
    cancelled: int = 0  # transactions, and batches written in part: no errors, and no latencies

    @property
    def operations_per_second(self) -> float:
        return len(self.latencies) / self.seconds

    def percentile_ms(self, percent: float) -> float:
        """The latency in milliseconds that this percentage of the answers stayed within."""
        if not self.latencies:
            return float("nan")
        rank = min(len(self.latencies) - 1, int(len(self.latencies) * percent / 100))
        return self.latencies[rank] / 1e6


class Signer:
    """Builds whole HTTP requests, signed as AWS's SDKs sign them (Signature Version 4)."""

    SIGNED = "content-type;host;x-amz-date;x-amz-target"

    def __init__(
        self, access_key: str, secret: str, region: str = "us-east-1", token: str = ""
    ) -> None:
        """`token` is that of a temporary key."""
        self.token = token
        self.access_key = access_key
        self.secret = secret
        self.region = region

    def request(self, operation: str, body: dict[str, Any]) -> bytes:
        """The bytes to send for this operation, signed at this moment; good for fifteen minutes."""
        payload = orjson.dumps(body)
        headers = self.headers(operation, payload)
        lines = [f"{name}: {value}\r\n" for name, value in headers.items()]
        return ("POST / HTTP/1.1\r\n" + "".join(lines) + "\r\n").encode() + payload

    def headers(self, operation: str, payload: bytes) -> dict[str, str]:
        moment = datetime.now(UTC).strftime("%Y%m%dT%H%M%SZ")
        scope = f"{moment[:8]}/{self.region}/dynamodb/aws4_request"
        target = operation if "." in operation else TARGET_PREFIX + operation
        signed, token_line, of_session = self.SIGNED, "", {}
        if self.token:
            signed = signed.replace("x-amz-target", "x-amz-security-token;x-amz-target")
            token_line = f"x-amz-security-token:{self.token}\n"
            of_session = {"X-Amz-Security-Token": self.token}
        canonical = (
            f"POST\n/\n\ncontent-type:{CONTENT_TYPE}\nhost:{HOST}\nx-amz-date:{moment}\n"
            f"{token_line}x-amz-target:{target}\n\n{signed}\n{hashlib.sha256(payload).hexdigest()}"
        )
        digest = hashlib.sha256(canonical.encode()).hexdigest()
        to_sign = f"AWS4-HMAC-SHA256\n{moment}\n{scope}\n{digest}"
        signature = hmac.digest(self._key(moment[:8]), to_sign.encode(), "sha256").hex()
        return {
            "Host": HOST,
            "User-Agent": "stator-benchmark",
            "Accept-Encoding": "identity",
            "X-Amz-Target": target,
            "Content-Type": CONTENT_TYPE,
            "X-Amz-Date": moment,
            **of_session,
            "Authorization": (
                f"AWS4-HMAC-SHA256 Credential={self.access_key}/{scope}, "
                f"SignedHeaders={signed}, Signature={signature}"
            ),
            "Content-Length": str(len(payload)),
        }

    def _key(self, day: str) -> bytes:
        key = f"AWS4{self.secret}".encode()
        for part in (day, self.region, "dynamodb", "aws4_request"):
            key = hmac.digest(key, part.encode(), "sha256")
        return key


def ask(
    port: int,
    signer: Signer,
    operation: str,
    body: dict[str, Any],
    tls: ssl.SSLContext | None = None,
) -> dict[str, Any]:
    """One request on a connection of its own. Raises OSError, or RuntimeError for an error."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    if tls is not None:
        connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=tls)
    try:
        payload = orjson.dumps(body)
        connection.request("POST", "/", payload, signer.headers(operation, payload))
        response = connection.getresponse()
        text = response.read()
    finally:
        connection.close()
    if response.status != http.HTTPStatus.OK:
        raise RuntimeError(f"{operation}: {response.status} {text.decode(errors='replace')}")
    answer: dict[str, Any] = orjson.loads(text)
    return answer


class Connections:
    """N connections to one server, or to several in turn. Each has one request under way."""

    def __init__(self, port: int | Sequence[int], count: int) -> None:
        self.poller = select.epoll()
        self.sockets: dict[int, socket.socket] = {}
        self._ports = cycle([port] if isinstance(port, int) else port)
        for _ in range(count):
            opened = self._connect()
            self.sockets[opened.fileno()] = opened
            self.poller.register(opened.fileno(), select.EPOLLIN)

    def _connect(self) -> socket.socket:
        opened = socket.create_connection(("127.0.0.1", next(self._ports)))
        opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        opened.setblocking(False)
        return opened

    def _reconnect_if_last(self, descriptor: int, answer: bytes) -> None:
        """Replace a connection that the server has ended for its age, under the same descriptor."""
        if answer.find(b"\r\nConnection: close", 0, 256) >= 0:
            self.poller.unregister(descriptor)
            with self._connect() as opened:
                os.dup2(opened.fileno(), descriptor, inheritable=False)
            self.poller.register(descriptor, select.EPOLLIN)

    def close(self) -> None:
        self.poller.close()
        for opened in self.sockets.values():
            opened.close()

    def run(self, requests: Sequence[bytes], seconds: float, limit: int | None = None) -> Outcome:
        """Send requests in turn, over and over, for that long, or until `limit` were sent."""
        sent_at: dict[int, int] = {}
        partial: dict[int, bytes] = {}
        latencies: list[int] = []
        errors, first_error, cursor, total = 0, None, 0, len(requests)
        length_header, cancelled = b"", 0
        clock = time.perf_counter_ns
        started = clock()
        deadline = started + int(seconds * NANOSECONDS)
        for descriptor in self.sockets:
            sent_at[descriptor] = clock()
            self._send(descriptor, requests[cursor % total])
            cursor += 1
        now = started
        while sent_at:
            for descriptor, _ in self._poll():
                data = self.sockets[descriptor].recv(RECEIVE_BYTES)
                if not data:
                    raise ConnectionError("the server closed a connection under load")
                if partial and descriptor in partial:
                    data = partial.pop(descriptor) + data
                if not length_header:
                    length_header = spelling_of_content_length(data)
                if not is_complete(data, length_header):
                    partial[descriptor] = data
                    continue
                self._reconnect_if_last(descriptor, data)
                now = clock()
                latencies.append(now - sent_at[descriptor])
                if data[9:12] != b"200":
                    if b"#TransactionCanceledException" in data:
                        cancelled += 1
                        latencies.pop()
                    else:
                        errors += 1
                        first_error = first_error or data
                elif data.find(b'"UnprocessedItems":{"', 0, 512) >= 0:
                    cancelled += 1
                    latencies.pop()
                if now >= deadline or (limit is not None and cursor >= limit):
                    del sent_at[descriptor]
                    continue
                sent_at[descriptor] = now
                self._send(descriptor, requests[cursor % total])
                cursor += 1
        latencies.sort()
        return Outcome((now - started) / NANOSECONDS, latencies, errors, first_error, cancelled)

    def run_at(self, requests: Sequence[bytes], seconds: float, rate: float) -> Outcome:
        """An open loop: send requests in turn, `rate` a second at even intervals, for that long."""
        return self.run_due(requests, [each / rate for each in range(int(seconds * rate))])

    def run_due(self, requests: Sequence[bytes], moments: Sequence[float]) -> Outcome:
        """An open loop: send requests in turn, so many seconds from now.

        A latency counts from when its request was due, so it includes any wait for a free
        connection. Returns when all are answered.
        """
        count, offsets = len(moments), [int(each * NANOSECONDS) for each in moments]
        free = deque(self.sockets)
        due_at: dict[int, int] = {}
        partial: dict[int, bytes] = {}
        latencies: list[int] = []
        errors, first_error, sent, length_header = 0, None, 0, b""
        clock = time.perf_counter_ns
        started = clock()
        while len(latencies) < count:
            while free and sent < count and (due := started + offsets[sent]) <= clock():
                descriptor = free.popleft()
                due_at[descriptor] = due
                self._send(descriptor, requests[sent % len(requests)])
                sent += 1
            for descriptor, _ in self._poll_until(due) if free and sent < count else self._poll():
                data = self.sockets[descriptor].recv(RECEIVE_BYTES)
                if not data:
                    raise ConnectionError("the server closed a connection under load")
                data = partial.pop(descriptor, b"") + data
                length_header = length_header or spelling_of_content_length(data)
                if not is_complete(data, length_header):
                    partial[descriptor] = data
                    continue
                latencies.append(clock() - due_at[descriptor])
                self._reconnect_if_last(descriptor, data)
                free.append(descriptor)
                if data[9:12] != b"200":
                    errors += 1
                    first_error = first_error or data
        return Outcome((clock() - started) / NANOSECONDS, sorted(latencies), errors, first_error)

    def _poll_until(self, moment: int) -> list[tuple[int, int]]:
        """Waits with `select`, since epoll rounds up to a millisecond."""
        select.select([self.poller], [], [], max(0, moment - time.perf_counter_ns()) / NANOSECONDS)
        return self.poller.poll(0)

    def _poll(self) -> list[tuple[int, int]]:
        for _ in range(30):
            if ready := self.poller.poll(POLL_SECONDS):
                return ready
        raise TimeoutError("no answer in thirty seconds")

    def _send(self, descriptor: int, request: bytes) -> None:
        opened = self.sockets[descriptor]
        sent = opened.send(request)
        if sent < len(request):
            opened.setblocking(True)
            opened.sendall(request[sent:])
            opened.setblocking(False)


def spelling_of_content_length(data: bytes) -> bytes:
    """How this server spells the header: it does so alike in each answer."""
    start = data.lower().find(b"content-length:")
    if start < 0:
        raise ValueError(f"an answer without Content-Length: {data[:300]!r}")
    end = start + len(b"content-length:")
    return data[start : end + (data[end : end + 1] == b" ")]


def is_complete(data: bytes, length_header: bytes) -> bool:
    """Whether the bytes are one whole answer."""
    head_end = data.find(b"\r\n\r\n")
    if head_end < 0:
        return False
    start = data.find(length_header) + len(length_header)
    length = int(data[start : data.find(b"\r", start)])
    return len(data) >= head_end + 4 + length
