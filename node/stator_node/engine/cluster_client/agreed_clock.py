"""The clock of a cluster's process: it shows the time that most zones agree on.

The promise: wrong wall clocks in one zone change nobody's time. A process that trusted a clock
that runs a day ahead would expire items early, and since timestamps only grow, one write there
would put its partition's timestamps into the future for good.

So `now` is the monotonic clock plus an offset, which `stator_core.engine.agreed_time` moves only
towards the storage nodes' majority. This module collects their clocks. Each is known to within a
round trip, because it was read between a PING and its PONG (`transport/links.py`). Until `known`
is set, the offset is this machine's own, and callers must timestamp and destroy nothing. See
"Agreed time" in docs/design/replication.md. A node appends to its PONGs:

    wall clock f64 | agreed time f64, or NaN while the node does not know it

Both are seconds since the epoch. A later release may append more.

While a zone is down, nothing corrects a machine whose monotonic clock drifts with its wall clock.
If both leap alike, that is believed for up to three seconds.
"""

from __future__ import annotations

import asyncio
import logging
import math
from contextlib import suppress
from struct import Struct
from typing import Final

from stator_core.engine.agreed_time import TOLERANCE_SECONDS, AgreedTime, Bounds, Certainty, Reading
from stator_core.problems import Cause
from stator_node import periodic
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.interfaces import Clock
from stator_node.problems import Problems

logger = logging.getLogger(__name__)

TOLD: Final = Struct(">dd")
LOOK_SECONDS: Final = 0.5
ROUND_TRIP_SECONDS_MAX: Final = 1.0  # A slower answer says too little about the other clock.
READING_SECONDS_MAX: Final = 0.000_1  # for reading both clocks; longer means an interruption
READINGS_MAX: Final = 5
_DOUBTED: Final = Certainty.DOUBTED  # An enumeration's members cost a lookup by name each time.


class AgreedClock:
    """An `interfaces.Clock`. It shows the machine's time until `known` is set."""

    def __init__(self, machine: Clock, own_node: str | None = None) -> None:
        """`own_node` is the node id of a storage node, whose wall clock has a vote."""
        self.monotonic = machine.monotonic
        self.known = asyncio.Event()
        self._machine = machine
        self._time = AgreedTime(*self._read_machine(), own_node)
        self._readings: dict[str, Reading] = {}
        self._view: ClusterView | None = None
        self._problems = Problems()

    def now(self) -> float:
        now, time = self.monotonic(), self._time
        if now > time.check_at:
            time.check(*self._read_machine())
        return now + time.offset

    def is_doubted(self) -> bool:
        """Return whether the time may have fallen behind while the process stood still."""
        time = self._time
        if self.monotonic() > time.check_at:
            time.check(*self._read_machine())
        return time.certainty is _DOUBTED

    def told(self) -> bytes:
        """Return the two times that a storage node appends to a PONG."""
        now = self.now()  # first, since it may find a reason for doubt
        is_agreed = self._time.certainty is Certainty.AGREED
        return TOLD.pack(self._machine.now(), now if is_agreed else math.nan)

    def follow(self, view: ClusterView, problems: Problems) -> asyncio.Task[None]:
        """Start a task that keeps this clock in agreement with the view's nodes."""
        self._view, self._problems = view, problems
        view.links.on_time = self._hear
        return periodic.start(self._run)

    async def until_known(self) -> None:
        """Wait until the time is known. A cluster of one node has nobody to agree with."""
        while not self.known.is_set():
            if self._view is not None and len(self._view.nodes) == 1 and self._readings:
                return
            with suppress(TimeoutError):
                await asyncio.wait_for(self.known.wait(), LOOK_SECONDS)

    async def _run(self) -> None:
        await periodic.every(LOOK_SECONDS, self._look)

    def _hear(self, node_id: str, asked_at: float, told: bytes) -> None:
        """Note a node's clocks, which it read between `asked_at` and now."""
        now = self.monotonic()
        if not told or now - asked_at > ROUND_TRIP_SECONDS_MAX:  # A supervisor tells nothing.
            return
        wall, agreed = TOLD.unpack_from(told)
        is_first = node_id not in self._readings
        self._readings[node_id] = Reading(
            now,
            Bounds(wall - now, wall - asked_at),
            Bounds(agreed - now, agreed - asked_at) if math.isfinite(agreed) else None,
        )
        # Decide at once, so that a process that waits for the time loses no LOOK_SECONDS.
        if is_first or self._time.certainty in (Certainty.UNKNOWN, Certainty.DOUBTED):
            self._look()

    def _look(self) -> None:
        assert self._view is not None
        time, nodes = self._time, self._view.nodes
        for node_id in self._readings.keys() - nodes.keys():
            del self._readings[node_id]
        if time.stays(*self._read_machine(), self._readings.values()):
            return
        zones, before = {node.node_id: node.zone for node in nodes.values()}, time.offset
        time.look(*self._read_machine(), zones, self._readings)
        if self.known.is_set() and abs(time.offset - before) > TOLERANCE_SECONDS:
            logger.warning("the time steps by %+.1f s, as most clocks show", time.offset - before)
        if time.certainty is not Certainty.UNKNOWN:
            self.known.set()
        if time.wrong is None:
            self._problems.clear(Cause.CLOCK_WRONG)
        else:
            self._problems.set(Cause.CLOCK_WRONG, time.wrong)

    def _read_machine(self) -> tuple[float, float]:
        """Return the monotonic time, and the wall clock's offset from it."""
        for _ in range(READINGS_MAX):
            before, wall, after = self.monotonic(), self._machine.now(), self.monotonic()
            if after - before <= READING_SECONDS_MAX:
                break
        return after, wall - (before + after) / 2
