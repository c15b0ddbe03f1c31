"""Grants turns from a ledger in this process' memory."""

from __future__ import annotations

import asyncio
import math
from contextlib import suppress
from typing import Final, Protocol

from stator_core.features.triggers.turn_ledger import OFFER_SECONDS, Ticket, TurnLedger

ASK_SECONDS: Final = 0.5  # An ask waits so long for its turn. Whoever has a turn repeats as often.


class Keeper(Protocol):
    """Grants turns to call a target. Both methods end in bounded time."""

    async def ask(self, ticket: Ticket) -> bool | None:
        """Return whether the ticket has its turn, or None if no keeper answers."""

    async def tell(self, ticket: Ticket, seconds: float) -> bool:
        """Say for how long its call may still run. Returns whether that is safely known."""


class MemoryKeeper:
    """The `Keeper` of one process, and what each storage node of a cluster has."""

    def __init__(self) -> None:
        self._ledger = TurnLedger()
        self._changed = asyncio.Event()
        self._term: int | None = None
        self._grants_from = -math.inf

    def lead(self, term: int) -> None:
        """Begin to lead. In a new term, grant nothing until the former keeper's turns are known."""
        if term != self._term:
            self._term, self._grants_from = term, _now() + OFFER_SECONDS

    async def ask(self, ticket: Ticket) -> bool:
        until = _now() + ASK_SECONDS
        self._ledger.enqueue(ticket, _now())
        with suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                while _now() < self._grants_from or not self._ledger.grant(ticket, _now()):
                    await self._changed.wait()
            self._wake()  # Another one is first now.
            return True
        return False

    async def tell(self, ticket: Ticket, seconds: float) -> bool:
        self.hold(ticket, seconds)
        return True

    def hold(self, ticket: Ticket, seconds: float) -> None:
        self._ledger.hold(ticket, _now(), seconds)
        if not seconds:
            self._wake()

    def _wake(self) -> None:
        self._changed.set()
        self._changed = asyncio.Event()


def _now() -> float:
    return asyncio.get_running_loop().time()
