"""Serves StatorListCallers: asks every gateway for its summary. Runs in the control role.

Invariant: an answer comes within WAIT_SECONDS_MAX, and names the gateways whose counts it lacks.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count
from typing import Final, NamedTuple

import orjson

from stator_core.errors import ThrottlingException
from stator_core.features.monitoring.callers import history, list_callers
from stator_core.features.monitoring.callers.history import MINUTE, Summary
from stator_core.features.monitoring.callers.list_callers import ListCallers
from stator_core.json_types import Body, Members
from stator_node.engine.operations.caller_counts import CallerCounts
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.monitoring.callers.answering import HOLD_SECONDS
from stator_node.interfaces import Caller, Clock
from stator_node.pending import Pending, Tasks

WAIT_SECONDS_MAX: Final = 3.0
QUESTIONS_MAX: Final = 4  # at a time
GATEWAYS_MAX: Final = 1_000  # that are remembered
GATEWAY_NAMES: Final = ("gateway-", "cache-")  # Commands and the operator have links too.
BUSY: Final = f"{QUESTIONS_MAX} listings of callers are under way: try again in a few seconds."


@dataclass(slots=True)
class Question:
    request: ListCallers
    awaited: set[str]  # the gateways that have not answered yet
    summaries: list[Summary] = field(default_factory=list)
    is_answered: asyncio.Event = field(default_factory=asyncio.Event)


class Waiting(NamedTuple):
    """A gateway's request, which is held until there is a question."""

    held: Pending[bytes]
    timer: asyncio.TimerHandle
    lacks: list[str]  # safeguards


class Callers:
    """`own` gives the counts of a gateway in this process, and `connected` who has a link to it."""

    def __init__(
        self, catalog: Catalog, clock: Clock, own: Callable[[], CallerCounts | None]
    ) -> None:
        self.connected: Callable[[], set[str]] = set
        self._catalog = catalog
        self._clock = clock
        self._own = own
        self._tasks = Tasks()
        self._numbers = count(1)
        self._questions: dict[int, Question] = {}
        self._waiting: dict[str, Waiting] = {}  # by gateway
        self._heard_at: dict[str, float] = {}  # by gateway, the longest silent first

    def list_callers(self, body: Body, _: Caller) -> Pending[bytes]:
        request = list_callers.parse(body)
        if request.table_name is not None:
            self._catalog.selected(request.table_name)  # It raises ResourceNotFoundException.
        return self._tasks.start(self._list(request))

    def await_question(self, reply: Members, gateway: Caller) -> Pending[bytes]:
        """Take a gateway's summary, if it brings one, and give it the next question."""
        name = gateway.access_key
        self._release(name)
        self._note_heard(name)
        question = self._questions.get(reply.get("number", 0))
        if question is not None and name in question.awaited:
            question.summaries.append(history.from_json(reply["summary"]))
            question.awaited.remove(name)
            if not question.awaited:
                question.is_answered.set()
        held: Pending[bytes] = Pending()
        timer = asyncio.get_running_loop().call_later(HOLD_SECONDS, self._release, name)
        self._waiting[name] = Waiting(held, timer, reply.get("lacks", []))
        self._put_question(name)
        return held

    def gateways_lack(self) -> set[str]:
        """Return the safeguards that any gateway lacks which is connected now."""
        present = self.connected() & self._waiting.keys()
        return {safeguard for name in present for safeguard in self._waiting[name].lacks}

    def close(self) -> None:
        for name in list(self._waiting):
            self._release(name)

    async def _list(self, request: ListCallers) -> bytes:
        if len(self._questions) >= QUESTIONS_MAX:
            raise ThrottlingException(BUSY)
        gateways = {name for name in self.connected() if name.startswith(GATEWAY_NAMES)}
        gone = self._heard_within((request.minutes + 1) * MINUTE) - gateways
        number, question = next(self._numbers), Question(request, gateways)
        if (own := self._own()) is not None:
            question.summaries.append(own.summary(request.minutes, request.table_name))
        self._questions[number] = question
        try:
            for name in list(self._waiting):
                self._put_question(name)
            if question.awaited:
                with suppress(TimeoutError):
                    await asyncio.wait_for(question.is_answered.wait(), WAIT_SECONDS_MAX)
        finally:
            del self._questions[number]
        return orjson.dumps(request.answer(question.summaries, question.awaited | gone))

    def _put_question(self, name: str) -> None:
        """Send a waiting gateway the oldest question that it has not answered, if there is one."""
        for number, question in self._questions.items():
            if name in question.awaited:
                table, minutes, _ = question.request
                asked = {"number": number, "minutes": minutes, "table": table}
                self._release(name, orjson.dumps(asked))
                return

    def _release(self, name: str, question: bytes = b"{}") -> None:
        if name in self._waiting:
            held, timer, _ = self._waiting.pop(name)
            timer.cancel()
            held.resolve(question)

    def _note_heard(self, name: str) -> None:
        self._heard_at.pop(name, None)
        self._heard_at[name] = self._clock.monotonic()
        if len(self._heard_at) > GATEWAYS_MAX:
            del self._heard_at[next(iter(self._heard_at))]

    def _heard_within(self, seconds: float) -> set[str]:
        since = self._clock.monotonic() - seconds
        return {name for name, at in self._heard_at.items() if at >= since}
