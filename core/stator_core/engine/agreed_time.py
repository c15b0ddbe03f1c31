"""Decides what time it is in a cluster, so that one wrong wall clock changes nothing.

A process' time is its monotonic clock plus an offset. Every clock here is given as such an offset
from this process' monotonic clock, in seconds. The storage nodes' wall clocks vote by zone, since a
zone's machines often share their time service. The offset moves only towards the time that most
zones show, and never towards this machine's wall clock alone. So neither a step nor a drift of one
zone's clocks moves anybody's time. Without such a majority, the offset stays as it is.

A process that has just started does not know the time yet, and must timestamp and destroy nothing.
It learns the time from a majority, or from any node that has. See docs/design/replication.md.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from enum import Enum
from typing import Final, NamedTuple

ZONES: Final = 3
TOLERANCE_SECONDS: Final = 1.0  # Clocks that are closer than this agree.
SLEW_RATE: Final = 0.1  # A smaller difference shrinks by this much each second.
STEADY_SECONDS: Final = 0.000_5  # A difference below this is not worth a vote.
FRESH_SECONDS: Final = 2.0  # An older reading is not used.
# A difference must last this long before it causes a step or a problem. Readings differ in age, so
# two clocks that were wrong one after the other may look like a majority for a moment.
LASTING_SECONDS: Final = 2.0


class Bounds(NamedTuple):
    """Another process's clock, as an interval: it was read between the question and the answer."""

    least: float
    most: float

    def nearest(self, offset: float) -> float:
        return min(max(offset, self.least), self.most)


class Reading(NamedTuple):
    """A node's clocks. `agreed` is None until known."""

    heard_at: float
    wall: Bounds
    agreed: Bounds | None = None


class Certainty(Enum):
    UNKNOWN = "unknown"
    AGREED = "agreed"
    DOUBTED = "doubted"  # It was agreed, and may have fallen behind since: see `check`.


class _Majority(NamedTuple):
    offset: float
    is_unanimous: bool


class AgreedTime:
    """The time of one process. `own_node` is its node id if it is a storage node.

    `wrong` says what is wrong with this machine's wall clock, if anything is.
    """

    def __init__(self, now: float, wall: float, own_node: str | None = None) -> None:
        self.offset = wall
        self.certainty = Certainty.UNKNOWN
        self.wrong: str | None = None
        self._own_node = own_node
        self._looked_at = now
        self.check_at = now + FRESH_SECONDS  # From then on, call `check` before using the offset.
        self._checked = now, wall
        self._doubted_at = now  # Readings from before may be of another monotonic time.
        self._step_due_since: float | None = None
        self._wrong_since: float | None = None

    def check(self, now: float, wall: float) -> None:
        """Take back a leap of the monotonic clock that the wall clock has not made.

        The cause may also be a wall clock that was set back while the process was paused. The
        earlier of the two times destroys nothing. But it is a guess, so it is not passed on and
        timestamps no client's write. The first node that knows the time corrects it, as at a start.
        """
        checked_at, wall_then = self._checked
        if now > self.check_at and wall_then - wall > TOLERANCE_SECONDS:
            self.offset -= min(wall_then - wall, now - checked_at)
            if self.certainty in (Certainty.AGREED, Certainty.DOUBTED):
                self.certainty, self._doubted_at = Certainty.DOUBTED, now
        self._checked, self.check_at = (now, wall), now + FRESH_SECONDS

    def look(
        self, now: float, wall: float, zones: Mapping[str, str], readings: Mapping[str, Reading]
    ) -> None:
        """Move the offset. `zones` names the zone of every storage node, heard or not."""
        self.check(now, wall)
        passed, self._looked_at = now - self._looked_at, now
        since = max(now - FRESH_SECONDS, self._doubted_at)
        heard = {
            node: reading
            for node, reading in readings.items()
            if node in zones and reading.heard_at >= since
        }
        if self._own_node is not None:
            heard[self._own_node] = Reading(now, Bounds(wall, wall))
        if self.certainty is Certainty.UNKNOWN:
            self.offset = wall
        walls = {node: self._point(each.wall, wall) for node, each in heard.items()}
        majority = self._majority(walls, zones) or self._passed_on(heard.values(), wall)
        if majority is None:
            self._step_due_since = None
        elif self.certainty is Certainty.AGREED:
            self._follow(majority, now, passed)
        else:
            self.offset, self.certainty = majority.offset, Certainty.AGREED
        disputed = {} if self.certainty is Certainty.AGREED else self._disputed(walls, wall)
        self._judge(now, self._complaint(wall, disputed))

    def stays(self, now: float, wall: float, readings: Iterable[Reading]) -> bool:
        """Return whether every clock shows the agreed time. This call then replaces a `look`."""
        self.check(now, wall)
        if self._step_due_since is not None or self._wrong_since is not None:
            return False
        least, most = self.offset - STEADY_SECONDS, self.offset + STEADY_SECONDS
        for _, shown, agreed in readings:
            for each in (shown, agreed):
                if each is None or each.most < least or most < each.least:
                    return False
        if is_steady := least <= wall <= most and self.certainty is Certainty.AGREED:
            self._looked_at = now
        return is_steady

    def _point(self, bounds: Bounds, wall: float) -> float:
        """Pick an offset within `bounds`, one of ours if possible, so that delays move nothing."""
        return wall if bounds.nearest(wall) == wall else bounds.nearest(self.offset)

    def _middle(self, offsets: Iterable[float]) -> float:
        """Return the median.

        Between two in the middle it stays put, since either may be drifting.
        """
        ordered = sorted(offsets)
        low, high = ordered[(len(ordered) - 1) // 2], ordered[len(ordered) // 2]
        return Bounds(low, high).nearest(self.offset)

    def _majority(self, walls: Mapping[str, float], zones: Mapping[str, str]) -> _Majority | None:
        """Return the time that most zones show, and at least two, or None.

        A zone shows a time if half of its nodes that were heard do.
        """
        if self._own_node is not None and len(set(zones.values())) < ZONES:
            zones = {node: node for node in zones}  # A node knows all members, so each can vote.
        by_zone = defaultdict(list)
        for node, offset in walls.items():
            if node in zones:
                by_zone[zones[node]].append(offset)
        count = len(set(zones.values()))
        for candidate in sorted(set(walls.values()), key=lambda each: abs(each - self.offset)):
            votes = []
            for offsets in by_zone.values():
                near = [each for each in offsets if abs(each - candidate) <= TOLERANCE_SECONDS]
                if 2 * len(near) >= len(offsets):
                    votes.append(self._middle(near))
            if len(votes) > max(1, count // 2):
                return _Majority(self._middle(votes), len(votes) == count)
        return None

    def _passed_on(self, heard: Iterable[Reading], wall: float) -> _Majority | None:
        """Return the time that other nodes agreed on earlier. A node that has one keeps its own."""
        if self._own_node is not None and self.certainty is Certainty.AGREED:
            return None
        agreed = [self._point(each.agreed, wall) for each in heard if each.agreed]
        return _Majority(self._middle(agreed), False) if agreed else None

    def _follow(self, majority: _Majority, now: float, passed: float) -> None:
        distance = majority.offset - self.offset
        if abs(distance) <= TOLERANCE_SECONDS:
            self._step_due_since = None
            self.offset += Bounds(-SLEW_RATE * passed, SLEW_RATE * passed).nearest(distance)
            return
        if self._step_due_since is None:
            self._step_due_since = now
        if majority.is_unanimous or now - self._step_due_since >= LASTING_SECONDS:
            self.offset, self._step_due_since = majority.offset, None

    @staticmethod
    def _disputed(walls: Mapping[str, float], wall: float) -> dict[str, float]:
        """Return, by node that disagrees, how far this machine's wall clock is ahead of its."""
        ahead = {node: wall - offset for node, offset in walls.items()}
        return {node: by for node, by in ahead.items() if abs(by) > TOLERANCE_SECONDS}

    def _complaint(self, wall: float, disputed: Mapping[str, float]) -> str | None:
        if disputed:
            node = min(disputed)
            return (
                f"this machine's clock is {_distance(disputed[node])} that of node {node}, and too "
                "few clocks agree to tell which is right"
            )
        # A clock near the limit must not be reported and cleared in turns.
        limit = TOLERANCE_SECONDS if self.wrong is None else TOLERANCE_SECONDS / 2
        if abs(wall - self.offset) <= limit or self._step_due_since is not None:
            return None
        return (
            f"this machine's clock is {_distance(wall - self.offset)} the cluster's time, which "
            "this process uses instead"
        )

    def _judge(self, now: float, complaint: str | None) -> None:
        if complaint is None:
            self.wrong = self._wrong_since = None
        elif self._wrong_since is None:
            self._wrong_since = now
        elif now - self._wrong_since >= LASTING_SECONDS:
            self.wrong = complaint


def _distance(seconds: float) -> str:
    return f"{abs(seconds):,.1f} s {'ahead of' if seconds > 0 else 'behind'}"
