"""Retries the control operations of a gateway whose supervisor is in the same process.

Like `remote_tables.py`, it waits a few seconds for a control store that is unavailable, and then
answers 503. Only StoreAway is retried, because it means that nothing was done.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from stator_core.errors import ServiceUnavailable
from stator_node.engine.routing.change_queue import ChangeQueue
from stator_node.engine.routing.remote_tables import AGAIN_SECONDS, COMING_SECONDS_MAX
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.tables.lifecycle import CHANGES
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, Tasks, as_pending


def waiting_for_store(
    operations: Mapping[str, ApiOperation], grace: Callable[[], float] = float
) -> dict[str, ApiOperation]:
    """Wrap operations from `Leadership.confirmed`, whose StoreAway always comes in a `Pending`."""
    tasks, queue = Tasks(), ChangeQueue()

    async def change(name: str, ask: partial[bytes | Pending[bytes]], arrived_at: float) -> bytes:
        async with queue.slot(name):
            result = await _tried(as_pending(ask()), ask, queue.waiting_since(arrived_at), grace)
            queue.note_answer(name)
            return result

    def answer(name: str, body: dict[str, Any], caller: Caller) -> bytes | Pending[bytes]:
        ask = partial(operations[name], body, caller)
        if name in CHANGES:
            return tasks.start(change(name, ask, asyncio.get_running_loop().time()))
        first = ask()
        if isinstance(first, bytes):
            return first
        return tasks.start(_tried(first, ask, asyncio.get_running_loop().time(), grace))

    return {name: partial(answer, name) for name in operations}


async def _tried(
    outcome: Pending[bytes],
    again: partial[bytes | Pending[bytes]],
    since: float,
    grace: Callable[[], float],
) -> bytes:
    loop = asyncio.get_running_loop()
    while True:
        try:
            return await outcome
        except StoreAway as error:
            if loop.time() >= since + COMING_SECONDS_MAX + 2 * grace():
                raise ServiceUnavailable(f"Nothing was done, for {error}.") from None
        await asyncio.sleep(AGAIN_SECONDS)
        outcome = as_pending(again())
