"""Says how often the client tries a call, and how long it waits in between."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """Says how often and how soon a failed call is retried.

    A call is tried until its time is up, or at most `attempts_max` times. Each pause is a random
    part of a time that begins at `first_seconds_max`, and doubles with each failure up to
    `seconds_max`.
    """

    attempts_max: int | None = None
    first_seconds_max: float = 0.05
    seconds_max: float = 2.0

    def pause_seconds(self, failures: int, chance: float) -> float:
        """Return how long to wait after so many failures. `chance` is even in [0, 1).

        All of the time is random ("full jitter"), so that clients that failed together do not
        return together.
        """
        assert failures >= 1
        doublings = min(failures - 1, 64)  # More would change nothing, until a float overflows.
        return chance * min(self.seconds_max, self.first_seconds_max * (1 << doublings))
