"""The clock for Leases and tokens, which expire even while this machine is suspended."""

from __future__ import annotations

import time

# On Linux CLOCK_MONOTONIC stands still while the machine sleeps; on macOS it goes on.
_CLOCK: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)


def elapsed() -> float:
    """Return the seconds of a clock that nobody can set, and that goes on during sleep."""
    return time.clock_gettime(_CLOCK)
