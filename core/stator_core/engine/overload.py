"""The limits of one queue at a gateway, while more requests arrive than it can serve.

A long queue serves a burst, but in a lasting overload it only makes every answer late. So once a
queue has proved to be overloaded, it holds no more than it serves in some hundredths of a second,
and the rest is refused on arrival. `api/admission.py` in the node carries that out.

Refusing costs time, and fewer requests under way make smaller batches, so less is served than
before. That must not keep the overload alive: it ends as soon as arrivals fall below `rate`, which
the queue has served without these limits. Where requests wait for a slow disk or another Region,
the limit on those under way is itself the bottleneck. So it is doubled on trial every few seconds.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Final

WAITING_SECONDS: Final = 0.025
UNDER_WAY_SECONDS: Final = 0.04
REQUESTS_MIN: Final = 4
TRIAL_EVERY_SECONDS: Final = 5
TRIAL_GAIN_MIN: Final = 1.5  # A doubled limit stays only if this many times as much is served.


@dataclass(frozen=True, slots=True)
class Overload:
    """An overloaded queue's limits. `rate` is the most requests that it has served in a second."""

    rate: float
    under_way_max: int
    seconds: int = 0  # since it began, or since the last trial
    before_trial: int | None = None  # during a trial: requests begun in the second before it

    @classmethod
    def at(cls, rate: float) -> Overload:
        return cls(rate, _requests_in(UNDER_WAY_SECONDS, rate))

    @property
    def waiting_max(self) -> int:
        return _requests_in(WAITING_SECONDS, self.rate)

    def after_second(self, begun: int, refused: int) -> Overload | None:
        """Return the limits after a second with these counts, or None if the overload is over."""
        if not refused or begun + refused < self.rate:
            return None
        rate, before = max(self.rate, begun), self.before_trial
        if before is not None and begun < TRIAL_GAIN_MIN * max(1, before):
            return Overload(rate, self.under_way_max // 2)
        if before is not None or self.seconds + 1 == TRIAL_EVERY_SECONDS:
            return Overload(rate, 2 * self.under_way_max, before_trial=begun)
        return Overload(rate, self.under_way_max, self.seconds + 1)


def _requests_in(seconds: float, rate: float) -> int:
    return max(REQUESTS_MIN, math.ceil(seconds * rate))
