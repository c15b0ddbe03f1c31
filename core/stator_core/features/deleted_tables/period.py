"""How long a deleted table is kept."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from stator_core.model.tables.deletion import Cause, Deletion

KEPT_SECONDS: Final = 86_400
KEPT_SECONDS_MAX: Final = 35 * 86_400
OVERDUE_SECONDS: Final = 3_600


def kept_seconds(cause: Cause, setting: int | None) -> int:
    """Return how long a table that was deleted for this cause is kept.

    Only `stator local` may lack a setting. There, tests delete tables and expect them to be gone.
    """
    if cause == "SCRATCH":
        return 0
    if setting is not None:
        return setting
    return 0 if cause == "REQUESTED" else KEPT_SECONDS


def seconds_to_wait(deletion: Deletion, now: float) -> float:
    """Return how much monotonic time must pass for a process that first sees this deletion.

    A table is purged only when that time and the wall clock agree. If it seems overdue already, the
    process may have started with a wrong clock, so there is time to correct that.
    """
    assert deletion.kept_until is not None
    left, period = deletion.kept_until - now, deletion.kept_until - deletion.time
    return min(period, left if left > 0 else OVERDUE_SECONDS)
