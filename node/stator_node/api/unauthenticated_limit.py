"""Rate-limits the work that a gateway does for unauthenticated clients.

A token must be read before it can be refused. So each address, and all together, get a number of
units a second: one for a request, and one more for each 2 KB of it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.bounded_cache import BoundedCache
from stator_core.errors import ThrottlingException
from stator_core.model.policies.principal import Principal, PrincipalType

UNIT_BYTES: Final = 2_048
UNITS_OF_ONE: Final = 50.0  # a second
UNITS_OF_ALL: Final = 250.0
SAVED_SECONDS: Final = 4.0
ADDRESSES_MAX: Final = 4_096
# A caller without a principal would be an administrator. No policy allows this one anything.
NOBODY: Final = Principal(PrincipalType.FEDERATED, "anonymous", "", "")


class UnauthenticatedLimit:
    """Limits the work for each address, and for all together.

    Each allowance is kept as the monotonic time until which it is spent.
    """

    def __init__(self, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._spent: BoundedCache[str, float] = BoundedCache(ADDRESSES_MAX)
        self._all_spent = float("-inf")

    def admit(self, address: str, size: int) -> None:
        """Charge a request, or raise ThrottlingException. A refusal takes nothing from others."""
        now, units = self._monotonic(), 1 + size // UNIT_BYTES
        earliest = now - SAVED_SECONDS
        own = max(self._spent.entries.get(address, earliest), earliest) + units / UNITS_OF_ONE
        everybody = max(self._all_spent, earliest) + units / UNITS_OF_ALL
        if own > now or everybody > now:
            raise ThrottlingException("Rate exceeded")
        self._spent.put(address, own)
        self._all_spent = everybody
