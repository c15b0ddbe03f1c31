"""A token bucket of capacity units: time refills it, and requests drain it.

A request passes while the level is above zero, and may take it below: one request can cost more
than the bucket holds. Times are monotonic seconds, so no wall clock matters.
"""

from __future__ import annotations

from stator_core.engine.throttling.allowance import Allowance


class Bucket:
    """A process' `part` of an allowance; one process has all of it.

    `spent` and `refused` are since the supervisor last asked. `level` is that of the time `at`.
    """

    __slots__ = ("allowance", "at", "level", "part", "rate", "refused", "spent", "top")

    def __init__(self, allowance: Allowance, part: float, saved: float, now: float) -> None:
        """`saved` is of the whole allowance."""
        self.allowance = allowance
        self.spent = 0.0
        self.refused = 0
        self.share(part, saved, now)

    def share(self, part: float, saved: float, now: float) -> None:
        """Have this part of what was saved, less what was spent here since that was reckoned."""
        self.part, self.at = part, now
        self.rate, self.top = self.allowance.units * part, self.allowance.saved_max * part
        self.level = min(saved * part, self.top) - self.spent

    def take_whole(self, now: float) -> None:
        """Have all of the allowance, and of what was saved as far as this part shows it."""
        level = self.level_at(now)
        saved = level / self.part if level > 0 else level
        self.share(1.0, 0.0, now)
        self.level = min(saved, self.top)

    def allow(self, allowance: Allowance, now: float) -> None:
        """From now on. What was saved stays, as far as it fits. Raised units hold at once."""
        level = self.level_at(now)
        if allowance.units > self.allowance.units:
            level = max(level, allowance.units * self.part)
        self.allowance = allowance
        self.share(self.part, 0.0, now)
        self.level = min(level, self.top)

    def level_at(self, now: float) -> float:
        level = self.level + (now - self.at) * self.rate
        return level if level < self.top else self.top

    def spend(self, units: float, now: float) -> None:
        level = self.level + (now - self.at) * self.rate  # `level_at`, without the call
        self.level = (level if level < self.top else self.top) - units
        self.at = now
        self.spent += units
