"""Which requests are traced: those that the client traces, a share of the others, never too many.

In: the `traceparent` of every request whose signature was accepted (W3C Trace Context, 3.2). The
SDK's own propagator and sampler would cost each request a tenth of a GetItem, so only those that
are chosen here ever meet the SDK. Invariant: a header that is malformed counts as none.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from stator_node.interfaces import Clock, TraceParent

# Each traced request and each of its tries at a partition takes one. A second's worth is saved up.
SPANS_PER_SECOND: Final = 200.0
# Requests that are traced already may overdraw so many, so that their traces stay whole.
OVERDRAFT: Final = 1_000.0
NEW_TRACE: Final = TraceParent(0, 0)
_BYTES_MAX: Final = 512
_FORM: Final = re.compile(
    rb"(?!ff)([0-9a-f]{2})-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-[0-9a-f]([0-9a-f])"
    rb"(-[^,]*)?[ \t]*"  # Later versions may say more.
)
_SAMPLED: Final = frozenset(b"%x" % flags for flags in range(1, 16, 2))


class Sampler:
    """One per process. `chance` gives numbers in [0, 1)."""

    def __init__(self, ratio: float, clock: Clock, chance: Callable[[], float]) -> None:
        self._ratio = ratio
        self._clock = clock
        self._chance = chance
        self._saved = SPANS_PER_SECOND
        self._counted_at = clock.monotonic()

    def sample(self, traceparent: bytes | None) -> TraceParent | None:
        """Where the request's span belongs. None: it is not traced."""
        if traceparent is not None and len(traceparent) <= _BYTES_MAX:
            found = _FORM.fullmatch(traceparent)
            if found is not None and (found[5] is None or found[1] != b"00"):
                if found[4] in _SAMPLED and self._take(0.0):
                    return TraceParent(int(found[2], 16), int(found[3], 16))
                return None
        return NEW_TRACE if self._chance() < self._ratio and self._take(0.0) else None

    def may_follow(self) -> bool:
        """Whether one more try of a traced request is traced."""
        return self._take(OVERDRAFT)

    def _take(self, overdraft: float) -> bool:
        now = self._clock.monotonic()
        earned = (now - self._counted_at) * SPANS_PER_SECOND
        self._saved, self._counted_at = min(SPANS_PER_SECOND, self._saved + earned), now
        if self._saved + overdraft < 1:
            return False
        self._saved -= 1
        return True
