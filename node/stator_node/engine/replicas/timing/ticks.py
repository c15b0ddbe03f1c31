"""One timer for the deadlines of all replicas of a pod.

Only replicas that may have a deadline are looked at. The others are quiet and cost nothing, since
an idle pod may have thousands. `replica_host.py` adds a replica whenever it does any work.
"""

from __future__ import annotations

import asyncio
from typing import Final

from stator_node import periodic
from stator_node.engine.replicas.host import Host
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.rebuilding import SnapshotRequests

TICK_SECONDS: Final = 0.02
LATE_TICK_SECONDS: Final = 0.25
TICK_SECONDS_EACH: Final = 0.002  # for each partition that is awake
STARVED_TICK_SECONDS_MAX: Final = 0.5  # below the election timeout of a peer that gives no grace
# A merge waits this long for its right side on this pod, which may be behind. After that the left
# replica is rebuilt from a snapshot instead.
HELD_MILLISECONDS_MAX: Final = 10_000


class Ticks:
    """Ticks the replicas that are awake, and sets the host's `is_busy` by their number."""

    def __init__(self, host: Host, snapshot_requests: SnapshotRequests) -> None:
        self._host = host
        self._snapshot_requests = snapshot_requests
        self.timed: set[int] = set()  # the partitions that may have a deadline
        self.is_asleep = False  # No tick is scheduled, because all partitions are quiet.
        self._late_tick: asyncio.TimerHandle | None = None  # for followers, while `is_asleep`
        self._gone_quiet: set[int] = set()  # since `take_active`
        self._stopped = False

    def start(self) -> None:
        self._tick()

    def stop(self) -> None:
        self._stopped = True

    def take_active(self) -> set[int]:
        """Return the partitions that have done any work since the last call."""
        active, self._gone_quiet = self.timed | self._gone_quiet, set()
        return active

    def add(self, partition_id: int) -> None:
        """Have each tick look at a replica, until it is quiet."""
        self.timed.add(partition_id)
        if self.is_asleep:
            self.is_asleep = False
            self._host.loop.call_later(TICK_SECONDS / 2, self._tick)

    def add_follower(self, partition_id: int) -> None:
        """Stay asleep for a follower that has just heard its leader: it has no deadline soon."""

        def tick() -> None:
            self._late_tick = None
            if self.is_asleep:
                self.is_asleep = False
                self._tick()

        self.timed.add(partition_id)
        if self._late_tick is None:
            self._late_tick = self._host.loop.call_later(
                periodic.seconds_to_tick(LATE_TICK_SECONDS), tick
            )

    @periodic.timer
    def _tick(self) -> None:
        if self._stopped:
            return
        now = self._host.now()
        for partition_id in tuple(self.timed):
            hosted = self._host.partitions.get(partition_id)
            try:
                if hosted is None:
                    self.timed.discard(partition_id)
                elif hosted.rebuilding:
                    self._tick_rebuilding(hosted, now)
                else:
                    self._tick_one(hosted, now)
            except Exception as error:  # noqa: BLE001  # The other replicas must get their ticks.
                periodic.report(f"the tick of partition {partition_id}", error)
        self._host.is_busy = len(self.timed) >= self._host.settings.busy_groups
        if not self.timed:
            self.is_asleep = True
            return
        # Tick less often the more are awake. Commit indexes then ride on appends more often, too.
        seconds = min(
            len(self.timed) * TICK_SECONDS_EACH, self._host.settings.heartbeat_interval / 1000
        )
        # On a starved pod, the heartbeats of so many would take all the time.
        if self._host.is_busy:
            seconds += min(self._host.links.grace_seconds / 4, STARVED_TICK_SECONDS_MAX)
        self._host.loop.call_later(max(TICK_SECONDS, seconds), self._tick)

    def _tick_rebuilding(self, hosted: HostedReplica, now: int) -> None:
        self._snapshot_requests.ask(hosted, now)
        if hosted.witness.raft is not None:
            self._host.guard(hosted, hosted.tick)
            self._snapshot_requests.ask_for_position(self._host, hosted, now)

    def _tick_one(self, hosted: HostedReplica, now: int) -> None:
        held_since, deadline = hosted.held_since, hosted.deadline()
        if held_since is not None:
            self._retry_held(hosted, now - held_since)
        if deadline is not None and deadline <= now:
            self._host.guard(hosted, hosted.tick, int(self._host.links.grace_seconds * 1000))
            if hosted.raft.quiesced:
                self._host.process_now(hosted)  # Done later, it would cause another tick.
                deadline = hosted.deadline()
        if deadline is None and held_since is None:
            self.timed.discard(hosted.partition_id)
            self._gone_quiet.add(hosted.partition_id)

    def _retry_held(self, hosted: HostedReplica, held: int) -> None:
        """Retry an entry that has waited `held` milliseconds, or rebuild if that is too long."""
        if held < HELD_MILLISECONDS_MAX or hosted.ingestions:
            self._host.process_soon(hosted)
        else:
            self._host.guard(hosted, self._host.rebuild, hosted)
