"""The limits of one queue at a gateway, while more comes than it can serve.

A long queue serves a burst, but in a lasting overload it only makes every answer late. So once a
queue has proved to be overloaded, it holds no more than it serves in some hundredths of a second,
and the rest is refused on arrival. `api/http/admission.py` in the node carries that out.

Refusing costs time, and fewer requests under way make smaller batches, so less is served than
before. That must not keep the overload alive: it ends as soon as less comes than `rate`, which the
queue has served without these limits.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import Final

WAITING_SECONDS: Final = 0.025
UNDER_WAY_SECONDS: Final = 0.04
REQUESTS_MIN: Final = 4
# If it serves less than this part of its rate, its requests wait for a slow disk or another Region.
SERVED_PART_MIN: Final = 0.5


@dataclass(frozen=True, slots=True)
class Overload:
    """`rate` is in requests a second."""

    rate: float
    under_way_max: int

    @classmethod
    def at(cls, rate: float) -> Overload:
        return cls(rate, _requests_in(UNDER_WAY_SECONDS, rate))

    @property
    def waiting_max(self) -> int:
        return _requests_in(WAITING_SECONDS, self.rate)

    def after_second(self, begun: int, refused: int, share: int) -> Overload | None:
        """None: it is over. Without an overload, the queue may have `share` requests under way."""
        if not refused or begun + refused < self.rate:
            return None
        if begun > self.rate:
            faster = Overload.at(begun)
            return replace(faster, under_way_max=max(faster.under_way_max, self.under_way_max))
        if begun >= SERVED_PART_MIN * self.rate:
            return self
        if self.under_way_max < share:
            return replace(self, under_way_max=min(share, 2 * self.under_way_max))
        return Overload.at(begun)  # The limits are not the cause: the pool has become slower.


def _requests_in(seconds: float, rate: float) -> int:
    return max(REQUESTS_MIN, math.ceil(seconds * rate))
