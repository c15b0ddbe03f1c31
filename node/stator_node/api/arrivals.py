"""Lets a large request be read only when there is room for it. Until then its client keeps it.

HTTP and gRPC claim the room before they read, and release it when they have handed the request to
`admission.py`, which counts it here while it waits. Claims are granted in the order in which they
would have arrived at `BYTES_PER_SECOND`. So a small one passes large ones, but not for ever.

Invariant: the room is passed by at most the one claim that reaches it.
"""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Callable
from typing import Final

LARGE_BYTES: Final = 256 * 1024  # A smaller request may have come before anybody could stop it.
BYTES_PER_SECOND: Final = 1_048_576
GRACE_SECONDS: Final = 3.0


class Claim:
    """The room for one request."""

    def __init__(self, size: int, granted: Callable[[], None], due: float) -> None:
        self.size = size
        self.granted = granted
        self.due = due
        self.granted_at: float | None = None
        self.is_released = False

    def __lt__(self, other: Claim) -> bool:
        return self.due < other.due


class Arrivals:
    """The large requests of one gateway that are being read, or have not begun."""

    def __init__(self, bytes_max: int) -> None:
        self.taken_bytes = 0
        self.waiting = 0
        self._bytes_max = bytes_max
        self._claims: list[Claim] = []  # a heap of those that wait, and some released ones

    def claim(self, size: int, granted: Callable[[], None], *, is_guess: bool = False) -> Claim:
        """Ask for room, and `release` it in any case. `granted` is called if it had to wait.

        A request whose size is a guess may be tiny, so no later one passes it.
        """
        now = asyncio.get_running_loop().time()
        claim = Claim(size, granted, now if is_guess else now + size / BYTES_PER_SECOND)
        if self.taken_bytes < self._bytes_max:  # Then nobody waits.
            self._take(claim)
        else:
            self.waiting += 1
            heapq.heappush(self._claims, claim)
        return claim

    def release(self, claim: Claim) -> None:
        if claim.is_released:
            return
        claim.is_released = True
        if claim.granted_at is not None:
            self.add(-claim.size)
            return
        self.waiting -= 1
        if len(self._claims) > 2 * self.waiting:
            self._claims = sorted(waiting for waiting in self._claims if not waiting.is_released)

    def add(self, size: int) -> None:
        """Count bytes in or out that are here already."""
        self.taken_bytes += size
        while self._claims and self.taken_bytes < self._bytes_max:
            claim = heapq.heappop(self._claims)
            if not claim.is_released:
                self.waiting -= 1
                self._take(claim)
                asyncio.get_running_loop().call_soon(claim.granted)

    def release_if_slow(self, claim: Claim, received_bytes: int) -> None:
        """Take the room from a request that arrives slowly, if others wait. It may still arrive."""
        if claim.granted_at is not None and self.waiting:
            seconds = asyncio.get_running_loop().time() - claim.granted_at
            if seconds > GRACE_SECONDS + received_bytes / BYTES_PER_SECOND:
                self.release(claim)

    def _take(self, claim: Claim) -> None:
        claim.granted_at = asyncio.get_running_loop().time()
        self.taken_bytes += claim.size
