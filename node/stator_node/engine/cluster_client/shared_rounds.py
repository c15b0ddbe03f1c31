"""Rounds of asking, for requests that need an answer from after their own arrival.

Invariants: nobody is given a round that has already begun; one round runs at a time, and a pause
follows it. So any number of requests cause a bounded number of rounds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from stator_node.pending import Pending, Tasks


class SharedRounds:
    def __init__(self, ask: Callable[[], Awaitable[None]], pause: Callable[[], float]) -> None:
        """`pause` gives the seconds between two rounds."""
        self._ask = ask
        self._pause = pause
        self._next: Pending[None] | None = None
        self._is_running = False
        self._tasks = Tasks()

    def next(self) -> Pending[None]:
        """Return the outcome of a round that begins after this call."""
        if self._next is None:
            self._next = Pending()
        if not self._is_running:
            self._is_running = True
            self._tasks.start(self._run_while_wanted())
        return self._next

    async def _run_while_wanted(self) -> None:
        try:
            while (waited_for := self._next) is not None:
                self._next = None
                try:
                    await self._ask()
                except Exception as error:  # noqa: BLE001  # The listeners report it.
                    waited_for.fail(error)
                else:
                    waited_for.resolve(None)
                await asyncio.sleep(self._pause())
        finally:
            self._is_running = False
