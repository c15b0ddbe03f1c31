"""Counts the bytes of a snapshot as they arrive, for the replica's report."""

from __future__ import annotations

from stator_core.engine.placement.types import Receiving

WINDOW_MILLISECONDS = 5_000  # The rate covers the last one or two such windows.


class Arrival:
    """Times are monotonic milliseconds."""

    def __init__(self, now: int, sender: str, expected_bytes: int, bytes_before: int = 0) -> None:
        self.sender, self.expected_bytes, self.bytes = sender, expected_bytes, bytes_before
        self._older = self._newer = now, bytes_before

    @property
    def bytes_left(self) -> int:
        """At least one, because the expected size is an estimate."""
        return max(self.expected_bytes - self.bytes, 1)

    def add(self, now: int, size: int) -> None:
        if now - self._newer[0] >= WINDOW_MILLISECONDS:
            self._older, self._newer = self._newer, (now, self.bytes)
        self.bytes += size

    def report(self, now: int) -> Receiving:
        since, had = self._older
        rate = (self.bytes - had) * 1000 // max(now - since, 1_000)
        return Receiving(self.bytes, max(self.bytes, self.expected_bytes), rate, self.sender)
