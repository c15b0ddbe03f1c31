"""Decides when statistics that move with every write have moved enough to be published. Pure.

In: statistics as they are, and as a status has them. Out: those that the status is to have. Called
by `tables/status.py` and `objects.py`. Invariant: statistics that grow are written a number of
times that follows their logarithm, so busy tables do not keep the API server busy.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

SHARE: Final = 0.1


def shown_statistics(found: Mapping[str, int], before: Mapping[str, int]) -> dict[str, int]:
    """Return the present statistics once one has moved by a tenth, and until then the old ones."""
    for name, value in found.items():
        old = before.get(name)
        if old is None or abs(value - old) > SHARE * old:
            return dict(found)
    return {name: before[name] for name in found}
