"""Retries the control operations of a gateway whose supervisor is in the same process.

Like `remote_tables.py`, it waits a few seconds for a control store that is away, and then answers
503. Only StoreAway is retried, because it means that nothing was done.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import partial
from typing import Any

from stator_core.errors import ServiceUnavailable
from stator_node.engine.routing.remote_tables import AGAIN_SECONDS, COMING_SECONDS_MAX
from stator_node.engine.system_partition.client import StoreAway
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, Tasks, as_pending, wait


def waiting_for_store(operations: Mapping[str, ApiOperation]) -> dict[str, ApiOperation]:
    """Wrap operations from `Leadership.confirmed`, whose StoreAway always comes in a `Pending`."""
    tasks = Tasks()

    def answer(
        operation: ApiOperation, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        first = operation(body, caller)
        if isinstance(first, bytes):
            return first
        return tasks.start(_tried(first, partial(operation, body, caller)))

    return {name: partial(answer, each) for name, each in operations.items()}


async def _tried(outcome: Pending[bytes], again: partial[bytes | Pending[bytes]]) -> bytes:
    loop = asyncio.get_running_loop()
    deadline = loop.time() + COMING_SECONDS_MAX
    while True:
        try:
            return await wait(outcome)
        except StoreAway as error:
            if loop.time() >= deadline:
                raise ServiceUnavailable(f"Nothing was done, for {error}.") from None
        await asyncio.sleep(AGAIN_SECONDS)
        outcome = as_pending(again())
