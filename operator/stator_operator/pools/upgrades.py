"""The part of a pool's reconcile that takes the turn to upgrade, and reports how the roll goes.

`upgrade_queue.py` and `roll_progress.py` decide. Only the operator that holds the Lease writes, so
a lock in this process is enough to give the turn to one pool.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.observe import Observer
from stator_operator.pools.planning.actions import Plan, Reason
from stator_operator.pools.roll_progress import UnhealthyPod, stall_message
from stator_operator.pools.upgrade_queue import UPGRADING, QueueEntry, queue_entry, why_queued

# Pools that wait share one list of all pools for this long. No pool begins by such an old list.
LIST_SECONDS = 5.0


@dataclass(slots=True)
class UpgradeTurns:
    """Gives pools their turns.

    Hold `lock` from asking `why_queued` until the turn is in the pool's status.
    """

    observer: Observer
    namespaces: tuple[str, ...] | None  # None: all
    default_image: str
    clock: Callable[[], float]
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    _pools: list[QueueEntry] = field(default_factory=list)
    _listed_at: float = 0.0

    async def why_queued(self, body: Object) -> str | None:
        """Return why this pool must wait, or None if it is its turn. Raises ApiError."""
        own = queue_entry(body, self.default_image)
        if self.clock() - self._listed_at < LIST_SECONDS and (why := why_queued(own, self._pools)):
            return why
        listed = await self.observer.all_pools(self.namespaces)
        self._pools = [queue_entry(each, self.default_image) for each in listed]
        self._listed_at = self.clock()
        return why_queued(own, self._pools)


@dataclass(frozen=True, slots=True)
class Roll:
    """Where a pool stands. `queued`: why its upgrade may not begin yet.

    `paused`: why it has its new templates but not the turn.
    """

    is_upgrading: bool = False
    queued: str | None = None
    paused: str | None = None
    has_old_templates: bool = False  # as observed, before this reconcile writes the new ones
    unhealthy: tuple[UnhealthyPod, ...] = ()

    @property
    def obstacle(self) -> str | None:
        """Why no serving storage pod may be restarted for a new template."""
        if self.queued is not None:
            return "it is not this pool's turn to upgrade"
        if self.paused is not None:
            return "the upgrade is paused"
        if self.has_old_templates:
            return "the new gateways and supervisors start first"
        return next((each.description for each in self.unhealthy if each.stops_restarts), None)

    def conditions(self, image: str, left: str | None, report: Plan) -> tuple[Condition, ...]:
        """Return `Upgrading`, unless nothing is `left` to do. `report` gets the reason to wait."""
        if self.queued is not None:
            report.wait(Reason.UPGRADE_QUEUED, self.queued)
            return (Condition(UPGRADING, False, Reason.UPGRADE_QUEUED, self.queued),)
        if self.paused is not None:
            report.wait(Reason.UPGRADE_PAUSED, self.paused)
            return (Condition(UPGRADING, False, Reason.UPGRADE_PAUSED, self.paused),)
        if stalled := [each for each in self.unhealthy if each.has_stalled]:
            reason, text = Reason.ROLL_STALLED, stall_message(stalled[0])
        elif self.is_upgrading and left is not None:
            reason, text = Reason.UPGRADE_ROLLS, f"the pool upgrades to {image}: {left}"
        else:
            return ()
        report.wait(reason, text)
        return (Condition(UPGRADING, True, reason, text),) if self.is_upgrading else ()
