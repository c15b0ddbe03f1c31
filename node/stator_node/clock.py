"""The real clock behind `interfaces.Clock`.

Leases need time that goes on while the machine sleeps: a leader that wakes must find its lease run
out. `time.monotonic` stands still then. Linux has CLOCK_BOOTTIME; on macOS CLOCK_MONOTONIC, which
`time.monotonic` does not read, counts sleep. Never compare this time with the event loop's.
"""

from __future__ import annotations

import time
from functools import partial

COUNTS_SLEEP: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)


class SystemClock:
    """The machine's clocks."""

    now = staticmethod(time.time)
    monotonic = staticmethod(partial(time.clock_gettime, COUNTS_SLEEP))
