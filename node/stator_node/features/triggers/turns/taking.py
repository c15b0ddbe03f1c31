"""Takes a turn for each call of this process, and gives it back."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Final
from weakref import WeakValueDictionary

from xxhash import xxh3_128_hexdigest

from stator_core.features.triggers.trigger import Target
from stator_core.features.triggers.turn_ledger import OFFER_SECONDS, Ticket
from stator_node import periodic
from stator_node.features.triggers.turns.keeper import ASK_SECONDS, Keeper
from stator_node.pending import Tasks

START_SECONDS: Final = 0.75 * OFFER_SECONDS  # The rest is for clocks that run apart.
SPARE_SECONDS: Final = 2 * ASK_SECONDS  # A request may begin after the last repeat of its turn.
LOOK_SECONDS: Final = 0.25
NO_KEEPER: Final = "No slot to call the target is granted: the system partition has no leader"


class Turns:
    """Takes turns from a keeper. `process` is a name that no other process has or had."""

    def __init__(self, keeper: Keeper, process: str) -> None:
        self._keeper = keeper
        self._names = (f"{process} {number}" for number in itertools.count())
        # One call of a process waits at the keeper, and the others queue here, by URL.
        self._queues = WeakValueDictionary[str, asyncio.Lock]()
        self._is_keeper_away = self._is_stopped = False
        self._tasks = Tasks()

    @asynccontextmanager
    async def turn(
        self, target: Target, waiting: Callable[[str | None], Awaitable[None]]
    ) -> AsyncIterator[None]:
        """Wait for a turn, if the target has a limit, and keep it within the block.

        `waiting` is awaited four times a second until then, and may raise to give up. Once the wait
        is longer than the target's timeout, it gets the reason.
        """
        if target.limit is None:
            yield
            return
        now = asyncio.get_running_loop().time
        late = now() + target.timeout_seconds
        taking = asyncio.create_task(self._take(target, target.limit))
        try:
            while not (await asyncio.wait([taking], timeout=LOOK_SECONDS))[0]:
                await waiting(self._reason(target) if now() >= late else None)
        except BaseException:
            if not taking.cancel():
                self._give_back(taking.result(), target)
            raise
        ticket = taking.result()
        repeating = periodic.start(self._repeat, ticket, target)
        is_abandoned = False
        try:
            yield
        except asyncio.CancelledError:
            is_abandoned = True  # The function may still be at work, so the turn has to expire.
            raise
        finally:
            repeating.cancel()
            if not is_abandoned:
                self._give_back(ticket, target)

    def stop(self) -> None:
        self._is_stopped = True
        self._tasks.cancel()

    def _reason(self, target: Target) -> str:
        busy = f"The target is busy with other calls, of which it gets {target.limit} at once"
        return NO_KEEPER if self._is_keeper_away else busy

    async def _take(self, target: Target, limit: int) -> Ticket:
        digest = xxh3_128_hexdigest(target.url.encode())  # A URL may have a password.
        queue = self._queues.setdefault(digest, asyncio.Lock())
        async with queue:
            while True:
                ticket, is_taken = Ticket(digest, next(self._names), limit), False
                try:
                    is_taken = await self._try(ticket, target)
                finally:
                    if not is_taken:
                        self._give_back(ticket, target)
                if is_taken:
                    return ticket

    async def _try(self, ticket: Ticket, target: Target) -> bool:
        """Wait for a ticket's turn.

        Return False if the turn came but was not safely known in time, so that it may be another's
        now.
        """
        now = asyncio.get_running_loop().time
        while True:
            asked_at, is_granted = now(), await self._keeper.ask(ticket)
            self._is_keeper_away = is_granted is None
            if is_granted:
                is_known = await self._keeper.tell(ticket, target.timeout_seconds + SPARE_SECONDS)
                return is_known and now() - asked_at < START_SECONDS
            if is_granted is None:
                await asyncio.sleep(LOOK_SECONDS)

    async def _repeat(self, ticket: Ticket, target: Target) -> None:
        while True:
            await asyncio.sleep(ASK_SECONDS)
            await self._keeper.tell(ticket, target.timeout_seconds + SPARE_SECONDS)

    def _give_back(self, ticket: Ticket, target: Target) -> None:
        async def tell() -> None:
            now = asyncio.get_running_loop().time
            expired = now() + target.timeout_seconds + SPARE_SECONDS
            while not await self._keeper.tell(ticket, 0) and now() < expired:  # noqa: ASYNC110
                await asyncio.sleep(ASK_SECONDS)

        if not self._is_stopped:
            self._tasks.start(tell())
