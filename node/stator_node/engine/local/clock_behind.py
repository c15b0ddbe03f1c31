"""Reports a problem when a single process's clock is behind the timestamps that it has given.

The process has no peer to ask for the time, so it follows its clock and goes on serving.
"""

from __future__ import annotations

import asyncio
from typing import Final

from stator_core.clock import HybridClock, milliseconds_of
from stator_core.engine.agreed_time import TOLERANCE_SECONDS
from stator_core.problems import Cause
from stator_node.interfaces import Clock
from stator_node.problems import Problems

LOOK_SECONDS: Final = 1.0


async def run(stamps: HybridClock, clock: Clock, problems: Problems) -> None:
    """Compare the clock with the newest timestamp every second, until cancelled."""
    while True:
        behind = milliseconds_of(stamps.last) / 1000 - clock.now()
        if behind > TOLERANCE_SECONDS:
            problems.set(
                Cause.CLOCK_WRONG,
                f"this machine's clock is {behind:,.1f} s behind the newest write: it was set "
                "back, or was ahead before. Writes go on, but no table can be restored to a time "
                "among them until the clock has caught up",
            )
        else:
            problems.clear(Cause.CLOCK_WRONG)
        await asyncio.sleep(LOOK_SECONDS)
