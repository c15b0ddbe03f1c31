"""Tells a volume that was put back from a copy from one that has only crashed.

The two look alike to the node itself, so others must remember for it. A node stores a *mark* again
and again, and tells it to others once it is durable. A mark is the time in microseconds, but grows
whatever the clock does. Each start leaves a gap: the marks that the volume has skipped.

Invariant: a volume that has kept all its synced writes has every mark that was ever told of it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

MARKS_PER_SECOND: Final = 1_000_000
GAPS_MAX: Final = 32
# While the clock is behind, marks grow by one. A start then skips those of about two months.
GAP_WITHOUT_CLOCK: Final = 10 * MARKS_PER_SECOND


@dataclass(frozen=True, slots=True)
class VolumeHistory:
    """A volume's mark, and the gaps that its starts have left.

    Both ends of a gap were stored. `rewound_to` is the last mark of a detected copy.
    """

    mark: int = 0
    gaps: tuple[tuple[int, int], ...] = ()
    rewound_to: int | None = None

    def started(self, now: float) -> VolumeHistory:
        first = _mark_at(now) if _mark_at(now) > self.mark else self.mark + GAP_WITHOUT_CLOCK
        return replace(self, mark=first, gaps=(*self.gaps, (self.mark, first))[-GAPS_MAX:])

    def advanced(self, now: float) -> VolumeHistory:
        return replace(self, mark=max(self.mark + 1, _mark_at(now)))

    def compared(self, remembered: int) -> VolumeHistory:
        """Return the history as it is, unless it lacks this mark that another process remembers."""
        if remembered > self.mark:  # Adopted, so that it does not count again later.
            return replace(self.rewound(), mark=remembered)
        return self.compared_with_gaps(remembered, self.gaps)

    def compared_with_gaps(self, remembered: int, gaps: Iterable[Sequence[int]]) -> VolumeHistory:
        """Return the history as rewound if a remembered mark lies in a gap.

        The mark and the gaps may be a peer's, because a volume that has followed a copy is no
        better than that copy.
        """
        for last, first in gaps:
            if last < remembered < first and self.rewound_to is None:
                return replace(self, rewound_to=last)
        return self

    def rewound(self) -> VolumeHistory:
        """Note that the volume has gone back, which it most likely did before its latest start."""
        if self.rewound_to is not None:
            return self
        return replace(self, rewound_to=self.gaps[-1][0] if self.gaps else self.mark)


def _mark_at(now: float) -> int:
    return int(now * MARKS_PER_SECOND)
