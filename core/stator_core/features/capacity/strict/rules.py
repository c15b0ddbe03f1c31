"""The two sets of rules: `EASY` by default, and `STRICT` with `stator local --strict`.

`TableLifecycle` holds one of the two. What can be decided at the gateway is the node's `strict/`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from stator_core.clock import stamp_at
from stator_core.features.backups.archive.timelines import Window
from stator_core.features.backups.archive.unsure_times import span_around


@dataclass(frozen=True, slots=True)
class Rules:
    table_delay_seconds: float = 0.02  # of a passing state, unless a flag says otherwise
    time_to_live_pause_seconds: float = 0.0  # between two switches
    count_seconds: float = 0.0  # between two updates of ItemCount and the sizes
    recovery_lag_seconds: float = 0.0  # of the latest restorable time
    has_quotas: bool = False  # those of `quotas.py` and `change_limits.py`
    names_replica_keys: bool = False  # A customer's key is set for each replica, by ReplicaUpdates.

    def restorable(self, window: Window | None, now: float) -> Window | None:
        """Return the part of a window that clients may restore: at least its first moment."""
        if window is None or not self.recovery_lag_seconds:
            return window
        lagging = stamp_at(int((now - self.recovery_lag_seconds) * 1000))
        if span_around(window.unsure, lagging):
            return window  # Only the order of its writes is known, and not what it held then.
        return window._replace(latest=max(window.earliest, min(window.latest, lagging)))


EASY: Final = Rules()
STRICT: Final = Rules(
    table_delay_seconds=1.0,
    time_to_live_pause_seconds=3_600.0,
    count_seconds=6 * 3_600.0,
    recovery_lag_seconds=300.0,
    has_quotas=True,
    names_replica_keys=True,
)
