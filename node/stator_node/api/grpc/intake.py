"""Tells `Admission` whether unary calls wait inside gRPC, where nobody can see or count them.

grpc.aio hands over one call at a time, and asks for the next one before this one is read. So if
another waits, it follows within a few iterations after this one's request has come, because
gRPC reports both events in their order. If none follows, gRPC has caught up.

A request that is slow to arrive, right after another, can delay other unary calls by 40 ms. Asking
gRPC for several calls at once needs its private API. Its own limit on concurrent calls is of no
use: idle streams and health watchers use it up, and its refusals have no details.
"""

from __future__ import annotations

import asyncio
from typing import Final

from stator_node.api.admission import Admission

ITERATIONS_TO_NEXT_CALL: Final = 7  # It passes a chain of grpc.aio's tasks, one in each.
QUIET_SECONDS: Final = 0.02  # ends a backlog whose last request is slow to arrive, or never does


class Intake:
    """The unary calls that one server has been handed."""

    def __init__(self, admission: Admission) -> None:
        self._admission = admission
        self._calls = 0
        self._may_have_more = False
        self._is_watching = False

    def note_call(self) -> int:
        """Note that gRPC has handed over a call, and return its number."""
        self._calls += 1
        if self._may_have_more:
            self._admission.note_backlog()
            if not self._is_watching:
                self._watch()
        self._may_have_more = True
        return self._calls

    def note_request(self, number: int) -> None:
        """Note that this call's request has been read."""
        self._look(number, ITERATIONS_TO_NEXT_CALL)

    def _look(self, number: int, iterations: int) -> None:
        if number != self._calls:
            return
        if iterations:
            asyncio.get_running_loop().call_soon(self._look, number, iterations - 1)
        else:
            self._may_have_more = False
            self._admission.end_backlog()

    def _watch(self) -> None:
        self._is_watching = True
        asyncio.get_running_loop().call_later(QUIET_SECONDS, self._end_if_quiet, self._calls)

    def _end_if_quiet(self, number: int) -> None:
        self._is_watching = False
        if number == self._calls:
            self._look(number, 0)
        elif self._may_have_more:
            self._watch()
