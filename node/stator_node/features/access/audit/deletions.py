"""Brings the control role's deletions into the audit, which only gateways write.

    deletion/ID       {"name", "members", "at"} of an event that no gateway has confirmed yet
    deletion/audited  {}: some gateway has asked for events, so they are worth storing

No deletion waits for the audit, because a purge may be what frees the audit's disk.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import math
import uuid
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import orjson

from stator_core.errors import DynamoDBError
from stator_core.json_types import Members
from stator_node import periodic
from stator_node.engine.storage.records import Record, Records
from stator_node.features.access.audit.record_queue import NotRecorded
from stator_node.interfaces import ApiOperation, Caller, Clock, StorageFailed
from stator_node.pending import answer_to

logger = logging.getLogger(__name__)

KIND: Final = "deletion"
TAKE: Final = "StatorTakeDeletions"  # {"Written": [ID]} -> {ID: event}
EVENTS_MAX: Final = 2_000  # of about 400 bytes each
BATCH_EVENTS_MAX: Final = 100
LOOK_SECONDS: Final = 5.0
LEASE_SECONDS: Final = 30.0  # until an event that was taken is offered again
_AUDITED: Final = "audited"


class UnauditedDeletions:
    """Keeps deletions in the control role until a gateway audits them. Raises StorageFailed."""

    def __init__(self, records: Records, clock: Clock) -> None:
        self._records = records
        self._clock = clock
        stored = (each for each in records.items() if each[0] != _AUDITED)
        self._events = dict(sorted(stored, key=lambda each: each[1]["at"]))
        self._taken_at: dict[str, float] = {}

    def add(self, name: str, members: Members) -> None:
        """Store a deletion for the audit. One that is tried again gets the same event id."""
        event_id = str(uuid.uuid5(uuid.NAMESPACE_OID, orjson.dumps([name, members]).decode()))
        changes: dict[str, Record | None] = {}
        if len(self._events) >= EVENTS_MAX:
            changes[oldest := next(iter(self._events))] = None
            if _AUDITED in self._records:
                logger.warning("no gateway has audited this deletion: %s", self._events[oldest])
        changes[event_id] = {"name": name, "members": members, "at": self._clock.now()}
        self._change(changes)

    def take(self, body: Members, _caller: Caller) -> bytes:
        if _AUDITED not in self._records:
            self._records.save({_AUDITED: {}, **self._events})
        self._change({each: None for each in body["Written"] if each in self._events})
        now, taken_at = self._clock.monotonic(), self._taken_at
        free = (it for it in self._events if now - taken_at.get(it, -math.inf) >= LEASE_SECONDS)
        batch = {each: self._events[each] for each in itertools.islice(free, BATCH_EVENTS_MAX)}
        taken_at.update(dict.fromkeys(batch, now))
        return orjson.dumps(batch)

    def _change(self, changes: dict[str, Record | None]) -> None:
        if _AUDITED in self._records:
            self._records.save(changes)
        for event_id, event in changes.items():
            if event is None:
                del self._events[event_id]
                self._taken_at.pop(event_id, None)
            else:
                self._events[event_id] = event


class DeletionAuditor:
    """Fetches deletions at a gateway and audits them. `write` takes id, name, members and time."""

    def __init__(
        self,
        take: ApiOperation,
        caller: Caller,
        write: Callable[[str, str, Members, float], Awaitable[None]],
    ) -> None:
        self._take = take
        self._caller = caller
        self._write = write

    async def run(self, can_ask: Callable[[], bool]) -> None:
        while True:
            if can_ask():
                await self.round()
            await periodic.tick(LOOK_SECONDS)

    async def round(self) -> None:
        """Write all events that wait. Those that fail are offered again later."""
        with suppress(DynamoDBError, StorageFailed, NotRecorded):
            events: dict[str, Record] = {}
            while events := await self._next(written=list(events)):
                await asyncio.gather(
                    *(
                        self._write(event_id, each["name"], each["members"], each["at"])
                        for event_id, each in events.items()
                    )
                )

    async def _next(self, written: list[str]) -> dict[str, Record]:
        answer = await answer_to(self._take({"Written": written}, self._caller))
        events: dict[str, Record] = orjson.loads(answer)
        return events
