"""Delivers deltas to the supervisor: it pulls them from storage nodes, and gateways push theirs.

While the supervisor is unavailable, a process keeps what it counts, and sends it all on its return.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.errors import DynamoDBError
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.usage.deltas import ROUND_SECONDS, Deltas, Sinks, Sources

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.engine.transport.server import Request

PUSH_DELTAS: Final = (
    "TellUsage"  # from gateways to their supervisor; no server knows this operation
)
FETCH_SECONDS_MAX: Final = 2.0


def answer(sources: Sources, request: Request) -> None:
    """Answer `OperationCode.USAGE` with this storage node's deltas."""
    request.answer(Status.RESULT, orjson.dumps(sources.drain()))


async def fetch(view: ClusterView, sinks: Sinks) -> None:
    """Take the deltas of every storage node that answers."""

    async def of(node_id: str) -> None:
        told = await view.ask(node_id, OperationCode.USAGE, b"", FETCH_SECONDS_MAX)
        if told is not None:
            sinks.take(told)

    await asyncio.gather(*(of(node.node_id) for node in view.fresh()))


async def push(
    sources: Sources, is_there: Callable[[], bool], tell: Callable[[Deltas], Awaitable[object]]
) -> None:
    """Send a gateway's deltas every ROUND_SECONDS while the supervisor `is_there`."""
    while True:
        await asyncio.sleep(ROUND_SECONDS)
        if is_there() and (deltas := sources.drain()):
            with contextlib.suppress(DynamoDBError):
                await tell(deltas)
