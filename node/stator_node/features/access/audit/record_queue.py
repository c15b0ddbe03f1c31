"""A bounded queue of audit records, and one task that writes them to the sink in batches.

A record that is insisted on goes with the next batch, however long the queue is. A batch that fails
is written again, so a sink may get a record twice; its eventID tells.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Sequence
from typing import Final, Protocol

from stator_core.exposition import Family, one
from stator_core.features.access.audit.records import Record
from stator_node import periodic
from stator_node.pending import rest, wait_until_set

log = logging.getLogger(__name__)

QUEUE_BYTES_MAX: Final = 16 * 2**20
BATCH_BYTES_MAX: Final = 2**20
GATHER_SECONDS: Final = 0.05
RETRY_SECONDS: Final = 1.0
PATIENCE_SECONDS: Final = 5.0
CLOSE_SECONDS: Final = 2.0


class NotRecorded(Exception):
    """A record could not be written. Clients get the message, so it names no path."""


class Sink(Protocol):
    async def write(self, records: Sequence[Record]) -> None:
        """Return when the records are as durable as this sink can make them. Raises NotRecorded."""


class RecordQueue:
    """Queues records and writes them to a sink. It must be created on the event loop."""

    def __init__(self, sink: Sink) -> None:
        self.written = self.dropped = 0
        self._sink = sink
        self._room = QUEUE_BYTES_MAX
        self._queue: deque[Record] = deque()  # A batch stays in it until it is written.
        self._urgent: dict[asyncio.Future[str | None], Record] = {}  # told why not, or None
        self._owed: list[Record] = []  # outcomes of changes, which are never dropped
        self._problem: str | None = None
        self._dropped_logged = 0
        self._any, self._hurry, self._idle = asyncio.Event(), asyncio.Event(), asyncio.Event()
        self._writing = periodic.start(self._run)

    def offer(self, record: Record) -> None:
        """Queue a record, or drop it if the queue is full."""
        if len(record.line) > self._room:
            if self.dropped == self._dropped_logged:
                log.error("the audit's queue is full: records of items and reads are dropped")
            self.dropped += 1
            return
        self._room -= len(record.line)
        self._queue.append(record)
        self._any.set()

    async def insist(self, record: Record, *, keeps: bool = False) -> None:
        """Wait until the sink has it. Raises NotRecorded; with `keeps` it is then written later."""
        told: asyncio.Future[str | None] = asyncio.get_running_loop().create_future()
        self._urgent[told] = record
        self._any.set()
        self._hurry.set()
        await asyncio.wait([told], timeout=PATIENCE_SECONDS)
        self._urgent.pop(told, None)
        if not told.done():
            self._fails(f"the audit has taken nothing for {PATIENCE_SECONDS:g} seconds")
        if (why := told.result() if told.done() else self._problem) is not None:
            if keeps:
                self._owed.append(record)
                self._any.set()
            raise NotRecorded(why)

    async def close(self) -> None:
        """Write what waits, if that can be done soon."""
        self._idle.clear()
        self._any.set()
        self._hurry.set()
        await wait_until_set(self._idle, CLOSE_SECONDS)
        self._writing.cancel()
        self.dropped += self._waiting()
        self._tell_of_dropped()

    def families(self) -> list[Family]:
        fails = int(self._problem is not None)
        return [
            Family("stator_audit_written_total", "counter", "Records written.", one(self.written)),
            Family("stator_audit_dropped_total", "counter", "Records lost.", one(self.dropped)),
            Family("stator_audit_waiting", "gauge", "Records not written.", one(self._waiting())),
            Family("stator_audit_failing", "gauge", "1 while nothing is written.", one(fails)),
        ]

    def _waiting(self) -> int:
        return len(self._queue) + len(self._urgent) + len(self._owed)

    async def _run(self) -> None:
        while True:
            await self._any.wait()
            self._any.clear()
            await rest(self._hurry, GATHER_SECONDS)
            while self._waiting():
                if not await self._write_batch():
                    await rest(self._hurry, RETRY_SECONDS)
                elif 0 < QUEUE_BYTES_MAX - self._room < BATCH_BYTES_MAX:
                    await rest(self._hurry, GATHER_SECONDS)
            self._idle.set()

    async def _write_batch(self) -> bool:
        queued, size = [], 0
        for record in self._queue:
            if size >= BATCH_BYTES_MAX:
                break
            queued.append(record)
            size += len(record.line)
        urgent, self._urgent = self._urgent, {}
        owed, why = [*self._owed], None
        try:
            await self._sink.write([*owed, *queued, *urgent.values()])
        except NotRecorded as error:
            why = str(error)
        except Exception:  # Without this task no table could ever be changed again.
            log.exception("the audit's sink failed")
            why = "the audit has met an internal error"
        for told in urgent:
            told.set_result(why)
        if why is not None:
            self._fails(why)
            return False
        del self._owed[: len(owed)]
        for _ in queued:
            self._queue.popleft()
        self._room += size
        self.written += len(owed) + len(queued) + len(urgent)
        if self._problem is not None:
            log.warning("the audit is written again")
        if self._problem is not None or not self._queue:
            self._tell_of_dropped()
        self._problem = None
        return True

    def _fails(self, why: str) -> None:
        if self._problem is None:
            log.error("management changes are refused until the audit can be written: %s", why)
        self._problem = why

    def _tell_of_dropped(self) -> None:
        if self.dropped > self._dropped_logged:
            log.error("%d records of the audit were dropped", self.dropped - self._dropped_logged)
            self._dropped_logged = self.dropped
