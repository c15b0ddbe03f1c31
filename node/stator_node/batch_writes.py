"""Sends a BatchWriteItem again until it has no UnprocessedItems. For Stator's own clients."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from stator_core.json_types import Body, Json
from stator_node.pending import doubling_pauses

FIRST_PAUSE_SECONDS: Final = 0.05
PAUSE_SECONDS_MAX: Final = 1.0

Send = Callable[[Body], Awaitable[Body]]
Pause = Callable[[float], Awaitable[None]]


async def write_batch(
    send: Send, table: str, writes: list[Json], pause: Pause | None = None
) -> None:
    """Write one batch of up to 25 write requests. `send` makes one BatchWriteItem request.

    `pause` replaces the sleep before a retry, so that a caller can report throttling or give up.
    """
    await retry_unprocessed(send, await send({"RequestItems": {table: writes}}), pause)


async def retry_unprocessed(send: Send, answer: Body, pause: Pause | None = None) -> None:
    """Finish the batch whose first answer this is. It may span several tables."""
    pauses = doubling_pauses(FIRST_PAUSE_SECONDS, PAUSE_SECONDS_MAX)
    while any((left := answer.get("UnprocessedItems") or {}).values()):
        await (pause or asyncio.sleep)(next(pauses))
        answer = await send({"RequestItems": left})


def unprocessed(answer: Body, table: str) -> list[Json]:
    left: list[Json] = answer.get("UnprocessedItems", {}).get(table, [])
    return left
