"""Rates how well this supervisor can lead, and makes it resign when another could do better.

The core's `system_partition/candidates.py` has the rules. A standby does not listen, so only a
leader can learn that gateways do not reach it. It remembers that until they reach another
supervisor.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Final

from stator_core.engine.system_partition.candidates import (
    LOOK_SECONDS,
    RETRY_SECONDS,
    Candidate,
    Pool,
    Resigning,
)
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.problems import Cause
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.disk_watch import DiskWatch
from stator_node.engine.system_partition.client import LeaseState, StoreAway, SystemClient
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.interfaces import Clock
from stator_node.problems import Problems

SILENT_LOOKS: Final = 4  # Each gateway asks for the account every second.
DEFER_SECONDS: Final = 3.0  # how long a free lease is left to a better supervisor
SERVED_SECONDS: Final = 3.0  # A new leader of the system partition has heard all gateways by then.


class Fitness:
    """One per process, because what it knows outlasts each term as the leader."""

    def __init__(self, disk: DiskWatch, problems: Problems, clock: Clock, name: str) -> None:
        """`name` is what problems call this supervisor."""
        self.disk = disk
        self._problems = problems
        self._clock = clock
        self._name = name
        self._resigning = Resigning()
        self._resigned_at = self._gateway_waited_at = 0.0
        self._is_unreached = False
        self._free_since: float | None = None

    def candidate(self, view: ClusterView, *, has_key: bool = True) -> Candidate:
        name, nodes = view.links.hello.sender_id, frozenset(filter(view.links.is_up, view.nodes))
        return Candidate(name, has_key, self.disk.trouble, self._is_unreached, nodes)

    def stand_by(self, view: ClusterView, lease: LeaseState) -> None:
        """Note the lease's state, and forget the reasons for a resignation that have passed."""
        now, own = self._clock.monotonic(), self.candidate(view)
        if lease.gateway_waits:
            self._gateway_waited_at = now
        if not lease.is_free:
            self._free_since = None
        is_long_ago = now - self._resigned_at > RETRY_SECONDS
        if is_long_ago or now - self._gateway_waited_at > SERVED_SECONDS:
            self._is_unreached = False
        if is_long_ago and not own.disk and _pool(view).has_majority(own):
            self._problems.clear(Cause.SUPERVISOR_RESIGNED)

    def defers(self, view: ClusterView, lease: LeaseState) -> bool:
        """Return whether to leave a free lease to a better supervisor for now."""
        now = self._clock.monotonic()
        self._free_since = now if self._free_since is None else self._free_since
        better = _pool(view).better(self.candidate(view), lease.candidates)
        return bool(better) and now - self._free_since < DEFER_SECONDS

    async def lead(self, leadership: Leadership, client: SystemClient) -> None:
        """Watch the leadership, and end it when another supervisor would do better."""
        self._problems.clear(Cause.SUPERVISOR_RESIGNED)
        self._free_since, view = None, client.view
        requests = silent_looks = 0
        while not leadership.ended.is_set():
            await asyncio.sleep(LOOK_SECONDS)
            silent_looks = 0 if leadership.gateway_requests > requests else silent_looks + 1
            requests = leadership.gateway_requests
            with contextlib.suppress(StoreAway):  # Then the lease ends by itself.
                lease = await client.lease(leadership.epoch)
                self._is_unreached = lease.gateway_waits and silent_looks >= SILENT_LOOKS
                own, now = self.candidate(view), self._clock.monotonic()
                if why := self._resigning.look(own, lease.candidates, _pool(view), now):
                    self._resigned_at = self._gateway_waited_at = now
                    detail = f"The {self._name} has resigned, because {why}."
                    self._problems.set(Cause.SUPERVISOR_RESIGNED, detail)
                    leadership.ended.set()


def _pool(view: ClusterView) -> Pool:
    system = view.partition_of(SYSTEM_IDENTIFIER, 0)
    voters = () if system is None else system.voters
    return Pool(set(view.nodes), {each.node_id for each in voters})
