"""Reports whether the event loop's thread has had to wait for a CPU. Only Linux says so."""

from __future__ import annotations

from pathlib import Path
from typing import Final

# Nanoseconds that the thread has run, and that it has been ready but has waited; a count follows.
SCHEDSTAT: Final = Path("/proc/thread-self/schedstat")
LOOK_SECONDS: Final = 0.1
WAITED_PART_MAX: Final = 0.15  # of the time in which it wanted to run
REMEMBERED_SECONDS: Final = 3.0


class ProcessorWaits:
    """Only the loop's thread may ask it."""

    def __init__(self, path: Path = SCHEDSTAT) -> None:
        self._path = path
        self._look_at = 0.0
        self._ran = self._waited = 0
        self._are_long = False
        self._long_at = float("-inf")

    def are_long(self, now: float) -> bool:
        """Return whether they were between its last two looks."""
        if now >= self._look_at:
            self._look_at = now + LOOK_SECONDS
            try:
                ran, waited, _ = map(int, self._path.read_bytes().split())
            except OSError, ValueError:
                ran, waited = self._ran, self._waited
            wanted = ran - self._ran + waited - self._waited
            self._are_long = waited - self._waited > WAITED_PART_MAX * wanted
            self._ran, self._waited = ran, waited
            self._long_at = now if self._are_long else self._long_at
        return self._are_long

    def were_long(self, now: float) -> bool:
        """Return whether they were lately.

        Work that slows down for them also makes them shorter.
        """
        return self.are_long(now) or now - self._long_at < REMEMBERED_SECONDS
