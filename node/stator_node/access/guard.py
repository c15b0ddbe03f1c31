"""The executor in front of everything: it passes on what the caller may do, and refuses the rest.

Only the doors ask it, and Regions for what they forward, so what processes ask of each other is not
judged again. The usual request on items takes a lane (`lanes.py`), which can only let through.
Whatever it does not goes to `hearing.py`, which is not even imported until it is needed.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from stator_core.permissions.glances import OF_BATCHES, OF_ONE_TABLE, UNUSUAL
from stator_core.services import SCALING, named
from stator_node.access.definitions import POLICY_MEMBERS, QUESTIONS, KnownTables, LookUp, Place
from stator_node.accounts.directory import Directory
from stator_node.doors import Caller, Clock, Executor, TurnedAway, untold
from stator_node.pending import Pending

if TYPE_CHECKING:
    from stator_core.policies.principal import Principal
    from stator_node.access.hearing import Hearing
    from stator_node.access.lanes import Lane

__all__ = ["Guard", "KnownTables", "LookUp", "Place"]

KEPT_MAX: Final = 8_192  # lanes, and as many plans
# These can touch a table in another Region, whose policy binds administrators too.
_ACROSS_REGIONS: Final = frozenset(
    (
        *("UpdateTable", "UpdateTimeToLive", "UpdateTableReplicaAutoScaling"),
        *("CreateGlobalTable", "UpdateGlobalTable", "UpdateGlobalTableSettings"),
        *("RestoreTableToPointInTime", "StatorRestore", "StatorUpdateReplication"),
        *named(SCALING, "RegisterScalableTarget", "PutScalingPolicy", "PutScheduledAction"),
        *named(SCALING, "DeregisterScalableTarget", "DeleteScalingPolicy", "DeleteScheduledAction"),
    )
)


class Guard:
    """A `doors.Executor`."""

    def __init__(
        self,
        executor: Executor,
        known: KnownTables,
        directory: Directory,
        place: Place,
        clock: Clock,
        turned_away: TurnedAway = untold,
        look_up: LookUp | None = None,
        kept_max: int = KEPT_MAX,
    ) -> None:
        self._look_up = look_up
        self._kept_max = kept_max
        self.operations = executor.operations | QUESTIONS
        self._execute = executor.execute
        self._known = known
        self._directory = directory
        self._place = place
        self._others = place.others or ()
        self._heard_of_all = QUESTIONS.union(POLICY_MEMBERS)
        if place.others is not None:
            self._heard_of_all |= _ACROSS_REGIONS
        self._clock = clock
        self._turned_away = turned_away
        self._lanes: dict[tuple[Principal | None, str, str, str | None], Lane] = {}
        directory.watch(self._lanes.clear)

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        principal = caller.principal
        if principal is None and not self._known.with_policies:
            if operation not in self._heard_of_all or (
                operation in POLICY_MEMBERS and POLICY_MEMBERS[operation] not in body
            ):
                return self._execute(operation, body, caller)
        try:
            if caller.region in self._others:
                passes = False
            elif operation in OF_ONE_TABLE:
                name, index = body["TableName"], body.get("IndexName")
                lane = self._lanes.get((principal, operation, name, index))
                if lane is None or lane.table is not self._known.tables[name]:
                    lane = self._lane(principal, operation, name, index)
                passes = lane.passes(body, caller)
            else:
                passes = operation in OF_BATCHES and self._batch_passes(operation, body, caller)
        except UNUSUAL:
            passes = False
        if passes:
            return self._execute(operation, body, caller)
        return self._hearing.execute(operation, body, caller)

    def _batch_passes(self, operation: str, body: dict[str, Any], caller: Caller) -> bool:
        parts = body["RequestItems"].items()
        return bool(parts) and all(
            self._lane(caller.principal, operation, name, None).passes(part, caller)
            for name, part in parts
        )

    def _lane(self, who: Principal | None, operation: str, name: str, index: str | None) -> Lane:
        """Raises KeyError for what is not the name of a table, or of an index that is read."""
        table, lane = self._known.tables[name], self._lanes.get((who, operation, name, index))
        if lane is None or lane.table is not table:
            lane = self._hearing.lane(who, operation, table, index)
            if len(self._lanes) >= self._kept_max:
                del self._lanes[next(iter(self._lanes))]
            self._lanes[who, operation, name, index] = lane
        return lane

    @cached_property
    def _hearing(self) -> Hearing:
        from stator_node.access.hearing import Hearing

        parts = self._known, self._directory, self._place, self._clock
        return Hearing(self._execute, *parts, self._turned_away, self._kept_max, self._look_up)
