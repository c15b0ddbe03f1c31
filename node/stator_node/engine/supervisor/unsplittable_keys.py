"""Turns the planner's findings of partition keys that no split spreads into problems.

A problem names the table and the partition, and never the key: everybody who sees the status or
the alerts would see it. `stator hot` shows the key to whoever may see hot keys.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from stator_core.engine.placement.types import Unsplittable
from stator_core.problems import Cause
from stator_node.interfaces import Clock
from stator_node.problems import Problems

# A new leader needs two windows of traffic to find a cut, so a key is named only after that.
BEGIN_SECONDS: Final = 30.0
END_SECONDS: Final = 60.0  # So a rate around the threshold makes one problem, and not many.
CAUSES: Final = Cause.COLLECTION_TOO_LARGE, Cause.KEY_TOO_HOT


def cause_of(key: Unsplittable) -> Cause:
    return Cause.COLLECTION_TOO_LARGE if key.hot_hash is None else Cause.KEY_TOO_HOT


@dataclass(slots=True)
class _Seen:
    key: Unsplittable
    first_at: float
    last_at: float


class UnsplittableKeys:
    """`named` are the keys that are problems now, the worst first."""

    def __init__(self, problems: Problems, clock: Clock) -> None:
        self._problems = problems
        self._clock = clock
        self._seen: dict[tuple[int, Cause], _Seen] = {}  # by partition id
        self.named: list[Unsplittable] = []

    def note(self, found: Iterable[Unsplittable]) -> None:
        """Take the findings of a plan."""
        now, before = self._clock.monotonic(), self._seen
        self._seen = {
            name: each
            for name, each in before.items()
            if each.last_at - each.first_at >= BEGIN_SECONDS and now - each.last_at < END_SECONDS
        }
        for key in found:
            known = before.get(name := (key.partition.partition_id, cause_of(key)))
            self._seen[name] = _Seen(key, now if known is None else known.first_at, now)
        named = [it.key for it in self._seen.values() if it.last_at - it.first_at >= BEGIN_SECONDS]
        self.named = sorted(named, key=_figure, reverse=True)
        for cause in CAUSES:
            if keys := [each for each in self.named if cause_of(each) is cause]:
                more = f" {len(keys) - 1} more partitions have such a key." * (len(keys) > 1)
                self._problems.set(cause, self._detail(keys[0]) + more)
            else:
                self._problems.clear(cause)

    def clear(self) -> None:
        """End the problems, because another supervisor is to lead."""
        self._seen = {}
        self.note(())

    def _detail(self, key: Unsplittable) -> str:
        partition = key.partition
        table_name = partition.table_name.partition("/")[0]
        if key.hot_hash is None:
            what = f"has {key.size_bytes / 2**30:,.1f} GiB of items"
            remedy = "Spread its items over several partition keys, or delete or expire some."
        else:
            what = f"takes {key.heat:.0%} of the requests that a partition is meant to serve"
            remedy = "Cache its reads, or spread its writes over several partition keys."
        return (
            f"one partition key of {partition.table_name} {what}, and partition "
            f"{partition.partition_id} cannot be split further. {remedy} "
            f"`stator hot {table_name}` shows the key."
        )


def _figure(key: Unsplittable) -> float:
    return key.size_bytes if key.hot_hash is None else key.heat
