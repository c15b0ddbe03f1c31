"""Logs each slow request with its table and where its time went.

A server calls `begin` before a request, and `end` before it sends the answer, so a fast request
costs a few readings of the clock. Nothing follows a request through the engine, because requests
share syncs, log entries and disk reads. Those parts note their own long waits here instead, and a
line says how much of the request's time each kind of wait overlapped.

A process has one `SLOW_REQUESTS`, as it has one log, and only its event loop may use it.
Invariant: a line has no text that a client chose, except the names of existing tables and indexes.
"""

from __future__ import annotations

import logging
import time
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Mapping
from math import inf
from typing import Any, Final, Literal, NamedTuple

from stator_core.errors import DynamoDBError
from stator_node.interfaces import Receipt

logger = logging.getLogger(__name__)

LINES_AT_ONCE: Final = 10
LINES_PER_SECOND: Final = 1
TABLES_SHOWN_MAX: Final = 5
RESOLUTION: Final = 0.05  # A wait shorter than this share of the threshold is not noted.
NOTES_MAX: Final = 1_024  # of each kind

Wait = Literal["disk_read", "replication", "sync", "write_stall"]
Fields = Mapping[str, object]  # A float is a number of seconds.
# A request's operation and body, its seconds in the admission queue, when it began, and when it
# first had to wait. It is a plain tuple because one is made for every write.
Begun = tuple[str, dict[str, Any], float, float, float | None]


class Named(NamedTuple):
    """The existing tables that a request names. `identifiers` include those of their indexes."""

    tables: Collection[str] = ()
    index_name: str = ""
    identifiers: Collection[int] = ()


NamedBy = Callable[[str, dict[str, Any]], Named]  # of an operation and its body


class SlowRequests:
    """Off until it is configured. All moments are those of `now`."""

    def __init__(
        self,
        now: Callable[[], float] = time.monotonic,
        cpu_time: Callable[[], float] = time.thread_time,
    ) -> None:
        self.now, self._cpu_time = now, cpu_time
        self.configure(0)

    def configure(self, seconds: float, named_by: NamedBy = lambda *_: Named()) -> None:
        """Log the requests that take at least so long, or none for 0."""
        self.seconds = seconds or inf
        self.noted_seconds = self.seconds * RESOLUTION
        self._named_by = named_by
        self._waits: dict[Wait, deque[tuple[float, float]]] = defaultdict(
            lambda: deque(maxlen=NOTES_MAX)
        )
        self._calls: deque[tuple[float, int, Fields]] = deque(maxlen=NOTES_MAX)
        self._cpu_readings: deque[tuple[float, float]] = deque(maxlen=NOTES_MAX)
        self._read_cpu_at = self._paid_until = -inf
        self._suppressed = 0

    def begin(self) -> float:
        """Return the present moment. The CPU time needs a system call, so it is seldom read."""
        now = self.now()
        if now >= self._read_cpu_at:
            self._read_cpu_at = now + self.noted_seconds
            self._cpu_readings.append((now, self._cpu_time()))
        return now

    def note_wait(self, kind: Wait, seconds: float) -> None:
        """Note a wait that ends now. Waits of one kind that overlap are merged."""
        if seconds >= self.noted_seconds:
            logger.debug("long wait: %s_ms=%.0f", kind, seconds * 1000)
            waits, now = self._waits[kind], self.now()
            began = now - seconds
            while waits and waits[-1][1] >= began:
                began = min(began, waits.pop()[0])
            waits.append((began, now))

    def note_call(self, identifier: int, fields: Fields) -> None:
        """Note a long call to a partition of this table or index, before its answer is used."""
        self._calls.append((self.now(), identifier, fields))

    def admits_line(self) -> bool:
        """Count a slow request, and return whether it is to be logged."""
        now = self.now()
        if self._paid_until - now > (LINES_AT_ONCE - 1) / LINES_PER_SECOND:
            self._suppressed += 1
            return False
        self._paid_until = max(now, self._paid_until) + 1 / LINES_PER_SECOND
        return True

    def end(
        self,
        protocol: str,
        request: Begun,
        error: BaseException | None,
        receipt: Receipt | None,
        new_id: Callable[[], bytes],
    ) -> None:
        """Log a client's request if it was slow. Its `receipt` then has the id for its answer."""
        operation, body, queued, began, waiting_since = request
        now = self.now()
        seconds, waiting = now - began, 0.0 if waiting_since is None else now - waiting_since
        # DescribeTable waits on purpose while a table changes its state.
        if queued + seconds < self.seconds or operation == "DescribeTable":
            return
        if not self.admits_line():
            return
        named, receipt = self._named_by(operation, body), receipt or Receipt()
        receipt.request_id = request_id = receipt.request_id or new_id()
        outcome = error.name() if isinstance(error, DynamoDBError) else type(error).__name__
        fields = {
            "operation": operation,
            "table": ",".join(sorted(named.tables)[:TABLES_SHOWN_MAX]),
            "index": named.index_name,
            "request_id": request_id.decode(),
            "protocol": protocol,
            "outcome": "ok" if error is None else outcome,
            "total": queued + seconds,
            "admission": queued,
            "running": seconds - waiting,
            "waiting": waiting,
        }
        calls = [
            call
            for ended, identifier, call in reversed(self._calls)
            if ended >= began and identifier in named.identifiers
        ]
        self.write("slow request", {**fields, **(calls[0] if calls else {})}, began)

    def write(self, title: str, fields: Fields, began: float) -> None:
        """Write these fields, and what the process has spent its time on since `began`."""
        shown = dict(fields)
        before = next((cpu for at, cpu in reversed(self._cpu_readings) if at <= began), None)
        if before is not None:
            shown["loop_cpu"] = min(self._cpu_time() - before, self.now() - began)
        for kind, waits in sorted(self._waits.items()):
            if overlap := sum(end - max(start, began) for start, end in waits if end > began):
                shown[kind] = overlap
        if self._suppressed:
            shown["suppressed"], self._suppressed = self._suppressed, 0
        words = [
            f"{name}_ms={value * 1000:.0f}" if isinstance(value, float) else f"{name}={value}"
            for name, value in shown.items()
            if value != ""
        ]
        logger.info("%s: %s", title, " ".join(words))


SLOW_REQUESTS: Final = SlowRequests()
