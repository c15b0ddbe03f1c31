"""Times the syncs of storage nodes and their round trips to other zones, for StatorDescribePool.

Nothing is measured until somebody asks. All who ask within REST_SECONDS share one measurement.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.json_types import Members
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from stator_node.pending import Pending, Tasks

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.engine.replicas.replica_host import ReplicaHost
    from stator_node.engine.transport.links import Links
    from stator_node.engine.transport.server import Request

ECHO: Final = b""  # Any other request names a node of each zone, and asks for a measurement.
SAMPLES: Final = 5
SAMPLING_SECONDS_MAX: Final = 2.0
ANSWER_SECONDS_MAX: Final = 5.0
REST_SECONDS: Final = 10.0


class PoolTimings:
    """Asks the storage nodes for their timings. It runs in the supervisor."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._turn = asyncio.Lock()
        self._last: dict[str, Members] = {}
        self._good_until = -math.inf

    async def by_node(self) -> dict[str, Members]:
        now = asyncio.get_running_loop().time
        async with self._turn:
            if now() >= self._good_until:
                self._last = await self._measure()
                self._good_until = now() + REST_SECONDS
            return self._last

    async def _measure(self) -> dict[str, Members]:
        links = self._view.links
        nodes = [
            each
            for each in self._view.nodes.values()
            if each.has_reported and links.is_up(each.node_id)
        ]
        body = orjson.dumps({each.zone: each.node_id for each in nodes})
        answers = await asyncio.gather(*(_request(links, each.node_id, body) for each in nodes))
        return {
            node.node_id: orjson.loads(answer)
            for node, answer in zip(nodes, answers, strict=True)
            if answer
        }


class NodeTimings:
    """Measures one storage node's timings when the supervisor asks."""

    def __init__(self, host: ReplicaHost) -> None:
        self._host = host
        self.tasks = Tasks()

    def answer(self, request: Request) -> None:
        if request.body == ECHO:
            request.answer(Status.RESULT, ECHO)
        else:
            self.tasks.start(self._measure(request, orjson.loads(request.body)))

    async def _measure(self, request: Request, peers: dict[str, str]) -> None:
        peers.pop(self._host.links.hello.zone, None)
        echoes = (self._median_seconds(partial(self._echo, each)) for each in peers.values())
        timings = {
            "RoundTripSeconds": dict(zip(peers, await asyncio.gather(*echoes), strict=True)),
            "SyncSeconds": await self._median_seconds(self._sync),
        }
        request.answer(Status.RESULT, orjson.dumps(timings))

    async def _echo(self, node_id: str) -> bool:
        return await _request(self._host.links, node_id, ECHO) is not None

    async def _sync(self) -> bool:
        synced: Pending[bool] = Pending()
        self._host.sync.probe(lambda: synced.resolve(True))
        return await synced

    async def _median_seconds(self, attempt: Callable[[], Awaitable[bool]]) -> float | None:
        """Return the median time of the attempts that succeed in time, or None if none does."""
        now = self._host.clock.monotonic  # The event loop's own clock counts whole milliseconds.
        samples: list[float] = []
        with suppress(TimeoutError):
            async with asyncio.timeout(SAMPLING_SECONDS_MAX):
                for _ in range(SAMPLES):
                    began = now()
                    if await attempt():
                        samples.append(now() - began)
        return round(sorted(samples)[len(samples) // 2], 6) if samples else None


async def _request(links: Links, node_id: str, body: bytes) -> bytes | None:
    answer = await links.request(node_id, 0, OperationCode.TIMINGS, 0, body, ANSWER_SECONDS_MAX)
    return answer.body if answer.status is Status.RESULT else None
