"""Writes times in UTC and reads them, in the form of RFC 3339 that AWS and Kubernetes use."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Literal

# "auto" is microseconds, or seconds if the time has no fraction.
Precision = Literal["seconds", "milliseconds", "microseconds", "auto"]


def time_text(time: datetime | float, precision: Precision = "seconds") -> str:
    """Format a time as `2026-10-09T23:23:37Z`, cutting finer digits. A number is epoch seconds."""
    if not isinstance(time, datetime):
        time = datetime.fromtimestamp(time, UTC)
    return time.astimezone(UTC).isoformat(timespec=precision).replace("+00:00", "Z")


def epoch_seconds(text: str) -> float:
    """Read a time that has a zone. RFC 3339 allows `t` and `z` too. Raises ValueError."""
    return datetime.fromisoformat(text.upper()).timestamp()
