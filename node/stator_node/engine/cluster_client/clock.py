"""Broadcasts the offset of `--test-clock` to the storage processes of three zones.

The gateway's process (`local_zones.py`) sends MOVE_CLOCK to every pod when the clock is moved, and
every second for pods that have restarted. The request carries the total offset, so repeating it is
harmless. Frames arrive in order, so a request sent after a move sees the new time.
"""

from __future__ import annotations

import asyncio

import orjson

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.movable_clock import MovableClock

BROADCAST_SECONDS = 1.0
ANSWER_SECONDS_MAX = 1.0


class ClusterClock:
    """Notifies every pod of a view how far the clock is ahead."""

    def __init__(self, clock: MovableClock, view: ClusterView) -> None:
        self._clock = clock
        self._view = view
        clock.on_moved = self.tell

    def tell(self) -> None:
        """Send the offset to every pod. `run` repeats it for those that miss it."""
        body = orjson.dumps(self._clock.ahead_seconds)
        for node_id in self._view.nodes:
            self._view.links.request(
                node_id, 0, OperationCode.MOVE_CLOCK, 0, body, ANSWER_SECONDS_MAX
            )

    async def run(self) -> None:
        """Send the offset every second, until cancelled."""
        while True:
            await asyncio.sleep(BROADCAST_SECONDS)
            if self._clock.ahead_seconds:
                self.tell()
