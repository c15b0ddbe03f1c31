"""How often a table's class, encryption, billing mode and deletion protection may change.

In: a table before and after a change. Out: the table with the change in `limited_changes`, or
the refusal. AWS: Service, account, and table quotas. Invariant: that has no more entries than the
rules still look at, seven of a kind at most.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final

from stator_core.errors import LimitExceededException, ResourceInUseException, ThrottlingException
from stator_core.model.tables.description import DAY_SECONDS
from stator_core.model.tables.history import LimitedChange, LimitedSetting
from stator_core.model.tables.status import IN_USE
from stator_core.model.tables.table import Table
from stator_core.requests.tables.settings import STANDARD
from stator_core.times import time_text

CLASS_CHANGES_MAX: Final = 2
CLASS_DAYS: Final = 30
ON_DEMAND_SWITCHES_MAX: Final = 4  # in a day
ENCRYPTION_CHANGES_AT_ONCE_MAX: Final = 4  # in the day that the first of them begins
ENCRYPTION_PAUSE_SECONDS: Final = 21_600  # before each further one
PROTECTION_PAUSE_SECONDS: Final = 15
EXCEEDED: Final = "Subscriber limit exceeded: "


@dataclass(frozen=True, slots=True)
class ChangeLimit:
    is_changed: Callable[[Table, Table], bool]
    # Of the table's name, the earlier times and now: those that still count. Raises the refusal.
    counted: Callable[[str, list[float], float], list[float]]


def noted(before: Table, after: Table, now: float) -> Table:
    """Return `after` with its changes noted. Raises DynamoDBError if too soon."""
    _check_encryption_rests(before, after)
    changes = after.limited_changes
    for setting, pace in _PACES.items():
        if pace.is_changed(before, after):
            earlier = [change.at for change in changes if change.setting == setting]
            times = *pace.counted(after.name, earlier, now), now
            others = (change for change in changes if change.setting != setting)
            changes = (*others, *(LimitedChange(setting, at) for at in times))
    return after.changed(limited_changes=changes)


def _check_encryption_rests(before: Table, after: Table) -> None:
    """Refuse a deletion or another change of encryption while one is under way.

    The source is ACK's captures DDB-TABLE-120 and -444 (see docs/differences.md).
    """
    if before.change_under_way != "ENCRYPTION":
        return
    if after.status == "DELETING":
        raise ResourceInUseException(
            f"{IN_USE}: Table: {before.name} is in the process of being updated."
        )
    if after.sse != before.sse:
        raise ResourceInUseException(f"{IN_USE}: Server-Side Encryption is still being updated")


def _of_class(_name: str, times: list[float], now: float) -> list[float]:
    times = [at for at in times if now - at < CLASS_DAYS * DAY_SECONDS]
    if len(times) >= CLASS_CHANGES_MAX:
        raise LimitExceededException(
            f"{EXCEEDED}Updates to TableClass are limited to {CLASS_CHANGES_MAX} times in "
            f"{CLASS_DAYS} day(s)."
        )
    return times


def _of_on_demand(_name: str, times: list[float], now: float) -> list[float]:
    times = [at for at in times if now - at < DAY_SECONDS]
    if len(times) >= ON_DEMAND_SWITCHES_MAX:
        raise LimitExceededException(
            f"{EXCEEDED}Update to PayPerRequest mode are limited to {ON_DEMAND_SWITCHES_MAX} times "
            f"in 1 day(s). Last update at {_spoken(times[-1])}. Next update can be made at "
            f"{_spoken(times[0] + DAY_SECONDS)}."
        )
    return times


def _of_encryption(_name: str, times: list[float], now: float) -> list[float]:
    if not times or now >= (end := times[0] + DAY_SECONDS):
        return []
    free = min(end, times[-1] + ENCRYPTION_PAUSE_SECONDS)
    if len(times) >= ENCRYPTION_CHANGES_AT_ONCE_MAX and now < free:
        raise LimitExceededException(
            f"{EXCEEDED}Encryption mode changes are limited in the 24h window ending at "
            f"{_iso(end)}. After the first {ENCRYPTION_CHANGES_AT_ONCE_MAX} change, each "
            "subsequent change in the same window can be performed at most once every "
            f"{ENCRYPTION_PAUSE_SECONDS} seconds. Number of updates today: {len(times)}. Last "
            f"change at {_iso(times[-1])}. Next changes can be made at {_iso(free)}."
        )
    return times


def _of_protection(name: str, times: list[float], now: float) -> list[float]:
    if times and now < (free := times[-1] + PROTECTION_PAUSE_SECONDS):
        raise ThrottlingException(  # ACK's DDB-TABLE-445
            f"Deletion protection setting for table {name} modified within the previous "
            f"{PROTECTION_PAUSE_SECONDS * 1000} milliseconds. Please try again after {_iso(free)}"
        )
    return []


def _changes_encryption(before: Table, after: Table) -> bool:
    """Return whether the encryption changes. Naming the present key again counts too."""
    has_begun = before.change_under_way != "ENCRYPTION" and after.change_under_way == "ENCRYPTION"
    return has_begun or before.sse != after.sse


_PACES: Final[dict[LimitedSetting, ChangeLimit]] = {
    "class": ChangeLimit(
        lambda a, b: (a.table_class or STANDARD) != (b.table_class or STANDARD), _of_class
    ),
    "on-demand": ChangeLimit(
        lambda a, b: a.billing_mode != "PAY_PER_REQUEST" and b.billing_mode == "PAY_PER_REQUEST",
        _of_on_demand,
    ),
    "encryption": ChangeLimit(_changes_encryption, _of_encryption),
    "protection": ChangeLimit(
        lambda a, b: a.deletion_protection != b.deletion_protection, _of_protection
    ),
}


def _spoken(seconds: float) -> str:
    """Format a time as in `Sat Feb 23 03:07:45 UTC 2019`."""
    return f"{datetime.fromtimestamp(seconds, UTC):%a %b %d %H:%M:%S UTC %Y}"


def _iso(seconds: float) -> str:
    return time_text(seconds, "milliseconds")
