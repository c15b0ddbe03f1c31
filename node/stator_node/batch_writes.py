"""Sends a BatchWriteItem again until it has no UnprocessedItems. For Stator's own clients."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from stator_core.json_types import Body, Json
from stator_node.pending import doubling_pauses

FIRST_PAUSE_SECONDS: Final = 0.05
PAUSE_SECONDS_MAX: Final = 1.0


async def write_batch(
    send: Callable[[Body], Awaitable[Body]],
    table: str,
    writes: list[Json],
    pause: Callable[[float], Awaitable[None]] | None = None,
) -> None:
    """Write one batch of up to 25 write requests. `send` makes one BatchWriteItem request.

    `pause` replaces the sleep before a retry, so that a caller can report throttling or give up.
    """
    pauses = doubling_pauses(FIRST_PAUSE_SECONDS, PAUSE_SECONDS_MAX)
    while writes := unprocessed(await send({"RequestItems": {table: writes}}), table):
        await (pause or asyncio.sleep)(next(pauses))


def unprocessed(answer: Body, table: str) -> list[Json]:
    left: list[Json] = answer.get("UnprocessedItems", {}).get(table, [])
    return left
