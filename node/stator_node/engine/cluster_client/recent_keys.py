"""Remembers what a gateway has just written or seen at a leader, to route its eventual reads.

A follower learns of a commit up to 200 ms after its leader has answered the write. DynamoDB allows
such stale reads, but they are so rare there that many programs depend on not meeting one. So:

- A partition key that the gateway has just written is read at the leader, and so is a Scan of its
  partition.
- The leader may also show writes of other gateways. After that the nearest replica answers for the
  key only if it has applied its whole log, or else the client could see an older item next.
- Every other read goes to the nearest replica, and so stays in its zone.

Keys share a fixed number of slots. A collision only sends a read to the leader needlessly.
"""

from __future__ import annotations

import math
from array import array
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Final

from stator_node.engine.cluster_client.recent_index_keys import RecentIndexKeys

RECENT_SECONDS: Final = 0.5
BEHIND_SECONDS: Final = 0.05  # how long a replica that was behind is not asked again
SLOTS: Final = 1 << 16
PARTITIONS_MIN: Final = 1_024  # With fewer, the idle ones are not worth removing.


class Route(Enum):
    """Where a read goes that the nearest replica may not simply answer."""

    LEADER = auto()
    NEAREST_IF_CAUGHT_UP = auto()


@dataclass(slots=True)
class _Times:
    """When these things last happened to one partition, in monotonic seconds."""

    written: float = -math.inf  # any of its keys
    seen: float = -math.inf  # any of its keys, at a replica that may be ahead of the nearest
    scanned: float = -math.inf  # all of its keys, likewise
    caught_up: float = -math.inf  # the nearest replica had everything
    behind: float = -math.inf  # it had not


class RecentKeys:
    """One per gateway. `places` are hashes of partition keys, or None for a whole partition."""

    def __init__(self) -> None:
        self.index_keys = RecentIndexKeys()
        self._written = array("d", [-math.inf]) * SLOTS
        self._seen = array("d", [-math.inf]) * SLOTS
        self._partitions: dict[int, _Times] = {}
        self._partitions_max = PARTITIONS_MIN

    def route(self, partition_id: int, places: Sequence[int] | None, now: float) -> Route | None:
        """Return where an eventual read must go, or None if the nearest replica will do."""
        times, since = self._partitions.get(partition_id), now - RECENT_SECONDS
        if times is None:
            return None
        if times.written > since:
            if places is None:
                return Route.LEADER
            for place in places:
                if self._written[place % SLOTS] > since:
                    return Route.LEADER
        if since < times.caught_up:
            since = times.caught_up
        if times.seen < since:
            return None
        if places is not None and times.scanned < since:
            for place in places:
                if self._seen[place % SLOTS] >= since:
                    break
            else:
                return None
        return Route.LEADER if now - times.behind < BEHIND_SECONDS else Route.NEAREST_IF_CAUGHT_UP

    def note_written(self, partition_id: int, places: Sequence[int], now: float) -> None:
        (self._partitions.get(partition_id) or self._add(partition_id, now)).written = now
        for place in places:
            self._written[place % SLOTS] = now

    def note_seen(self, partition_id: int, places: Sequence[int] | None, now: float) -> None:
        """Note an answer of a replica that may be ahead of the nearest one."""
        times = self._partitions.get(partition_id) or self._add(partition_id, now)
        times.seen = now
        if places is None:
            times.scanned = now
        else:
            for place in places:
                self._seen[place % SLOTS] = now

    def note_caught_up(self, partition_id: int, asked_at: float) -> None:
        """Note that the nearest replica has everything that was seen before `asked_at`."""
        if (times := self._partitions.get(partition_id)) is not None:
            times.caught_up = asked_at

    def note_behind(self, partition_id: int, now: float) -> None:
        if (times := self._partitions.get(partition_id)) is not None:
            times.behind = now

    def forget(self, partition_id: int) -> None:
        """Let the nearest replica answer for a partition whose leader may hang."""
        self._partitions.pop(partition_id, None)

    def _add(self, partition_id: int, now: float) -> _Times:
        if len(self._partitions) >= self._partitions_max:
            known, since = self._partitions.items(), now - RECENT_SECONDS
            self._partitions = {key: it for key, it in known if max(it.written, it.seen) > since}
            self._partitions_max = max(PARTITIONS_MIN, 2 * len(self._partitions))
        times = self._partitions[partition_id] = _Times()
        return times
