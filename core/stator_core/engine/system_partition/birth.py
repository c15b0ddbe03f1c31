"""A pool's birth: the one act that names its incarnation and the system partition's first nodes.

An incarnation is the time of the birth and a random number, so the later of two is the greater.
The birth takes effect with one write, on the first of its nodes. Of two births that name the same
nodes, that node accepts one. See docs/design/birth.md.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from xxhash import xxh3_64_hexdigest

REPLICAS: Final = 3
_OWN_PART: Final = r"[0-9]{8}T[0-9]{6}\.[0-9]{3}Z-[0-9a-f]{16}"
_INCARNATION: Final = re.compile(rf"{_OWN_PART}(\+{_OWN_PART})?")


@dataclass(frozen=True, slots=True)
class Birth:
    """Raises ValueError unless it has an incarnation and distinct nodes."""

    incarnation: str
    node_ids: tuple[str, ...]

    def __post_init__(self) -> None:
        if not _INCARNATION.fullmatch(self.incarnation):
            raise ValueError(f"{self.incarnation!r} is no incarnation")
        if not self.node_ids or len(set(self.node_ids)) < len(self.node_ids):
            raise ValueError("a birth names some nodes, each of them once")


def new_incarnation(now: float, random_hex: str, predecessor: str = "") -> str:
    """Return a fresh incarnation. `now` is in epoch seconds; `random_hex` has 16 digits or more.

    It is greater than its predecessor, whatever the clocks said.
    """
    moment = datetime.fromtimestamp(now, UTC)
    with suppress(ValueError, OverflowError):  # There is none, or it is of a migrated pool.
        born = datetime.strptime(predecessor.partition("-")[0], "%Y%m%dT%H%M%S.%f%z")
        moment = max(moment, born + timedelta(milliseconds=1))
    return f"{moment:%Y%m%dT%H%M%S}.{moment.microsecond // 1000:03}Z-{random_hex[-16:]}"


def successor_of(predecessor: str, now: float, random_hex: str) -> str:
    """Return a fresh incarnation that is to take over the data of another, and names that."""
    return f"{new_incarnation(now, random_hex, predecessor)}+{own_part(predecessor)}"


def own_part(incarnation: str) -> str:
    return incarnation.partition("+")[0]


def predecessor_of(incarnation: str) -> str:
    """Return the `own_part` of the incarnation whose data it takes over, or nothing."""
    return incarnation.partition("+")[2]


def are_siblings(one: str, other: str) -> bool:
    """Return whether two incarnations were born to take over the same data."""
    return (
        one != other and bool(predecessor_of(one)) and predecessor_of(one) == predecessor_of(other)
    )


def incarnation_of_migrated(cluster_id: str) -> str:
    """Return the incarnation of a pool that had no birth. Each directory arrives at it alone."""
    return f"00000000T000000.000Z-{xxh3_64_hexdigest(cluster_id.encode())}"


def first_nodes(zones: Mapping[str, str]) -> tuple[str, ...]:
    """Choose a node in each of three zones. `zones` has the zone of each node."""
    first_of_zone: dict[str, str] = {}
    for node_id in sorted(zones):
        first_of_zone.setdefault(zones[node_id], node_id)
    return tuple(first_of_zone.values())[:REPLICAS]
