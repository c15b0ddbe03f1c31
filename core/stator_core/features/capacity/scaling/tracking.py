"""Target tracking: computes the desired units from the bounds and the units consumed by minute.

Up after two minutes above the policy's percentage, to what the later one needs. Down after fifteen
minutes more than twenty points below it, to what the busiest of them needed. A throttled table
consumes all that it has, which is above any percentage that a policy can name, so it grows.
Invariants: a policy never leaves the bounds; it lowers nothing for minutes that nobody watched.
AWS: "Managing throughput capacity automatically with DynamoDB auto scaling".
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, replace

from stator_core.errors import LimitExceededException
from stator_core.features.capacity.scaling.targets import Activity, Change, Given, Key, Target
from stator_core.json_types import Members
from stator_core.model.tables.table import Throughput
from stator_core.requests.tables.throughput import Units, changed_throughput

MINUTE = 60
HIGH_MINUTES, LOW_MINUTES = 2, 15
LOW_POINTS, LOW_PERCENT_MIN = 20, 5


@dataclass(frozen=True, slots=True)
class Watch:
    """The units have been `units` or more, and their use has been watched, from `since` on."""

    units: int
    since: float

    def seeing(self, units: int, now: float) -> Watch:
        return Watch(units, now if units > self.units else min(self.since, now))


@dataclass(frozen=True, slots=True)
class Reading:
    """What the last minutes' use shows. `needs` is the units for the policy, ignoring bounds."""

    is_high: bool = False
    is_low: bool = False
    needs: int = 0


def window(now: float) -> tuple[int, int]:
    """Return the start and the end of the whole minutes that `read` looks at."""
    end = int(now // MINUTE) * MINUTE
    return end - LOW_MINUTES * MINUTE, end


def thresholds(percent: float, units: int) -> tuple[float, float]:
    """Return the sums of a minute above which use is high, and below which it is low."""
    low = max(percent - LOW_POINTS, LOW_PERCENT_MIN)
    return percent * MINUTE * units / 100, low * MINUTE * units / 100


def read(target: Target, watch: Watch, consumed: Mapping[int, float], now: float) -> Reading:
    """Judge the use of the last minutes.

    `consumed` has the sums by the start of their minute, and a minute without a sum was idle.
    """
    if target.policy is None:
        return Reading()
    percent, (start, end) = target.policy.tracking.percent, window(now)
    sums = [consumed.get(each, 0) for each in range(start, end, MINUTE)]
    high, low = thresholds(percent, watch.units)
    if min(sums[-HIGH_MINUTES:]) > high:
        return Reading(is_high=True, needs=math.ceil(sums[-1] * 100 / (MINUTE * percent)))
    if max(sums) < low and watch.since <= now - LOW_MINUTES * MINUTE:
        return Reading(is_low=True, needs=math.ceil(max(sums) * 100 / (MINUTE * percent)))
    return Reading()


def settled(target: Target, units: int, now: float) -> Target:
    """Clear `is_owed` if the units are within the bounds, and let no cooldown begin after `now`."""
    changes: Members = {}
    if target.is_owed and target.within(units) == units:
        changes["is_owed"] = False
    for name, began in (("scaled_in", target.scaled_in), ("scaled_out", target.scaled_out)):
        if began is not None and began > now:
            changes[name] = now
    return replace(target, **changes) if changes else target


def wanted(target: Target, units: int, reading: Reading, now: float) -> Change | None:
    """Return the change that the bounds or the policy want, or None.

    Units that were set by hand outside the bounds stay until the bounds are set again or the policy
    acts.
    """
    if target.is_owed and (bounded := target.within(units)) != units:
        cause = f"{'minimum' if bounded > units else 'maximum'} capacity was set to {bounded}"
        return Change(units, bounded, cause, False, now)
    if target.policy is None:
        return None
    tracking, needed = target.policy.tracking, target.within(reading.needs)
    if reading.is_high and needed > units and not target.out_suspended:
        kind, began, seconds = "AlarmHigh", target.scaled_out, tracking.out_cooldown
    elif reading.is_low and needed < units and not (target.in_suspended or tracking.never_in):
        kind, began, seconds = "AlarmLow", target.scaled_in, tracking.in_cooldown
    else:
        return None
    if began is not None and now < began + (seconds or 0):
        return None
    cause = f"monitor alarm {target.alarm_name(kind)} in state ALARM triggered policy "
    return Change(units, needed, cause + tracking.name, True, now)


def refusal(change: Change, throughput: Throughput, now: float) -> str | None:
    """Return DynamoDB's message if the quota of decreases forbids the change, or else None."""
    if change.units < change.before:
        try:
            changed_throughput(throughput, Units(0, 0), now)
        except LimitExceededException as error:
            return error.message
    return None


def update_of(changes: Mapping[Key, Change], throughput: Throughput) -> Members:
    """Build one UpdateTable for both directions of a table or index, to count as one decrease."""
    units = {
        "ReadCapacityUnits": throughput.read_capacity_units,
        "WriteCapacityUnits": throughput.write_capacity_units,
    } | {key.units_member: change.units for key, change in changes.items()}
    table, index = min(changes).table, min(changes).index
    if not index:
        return {"TableName": table, "ProvisionedThroughput": units}
    update = {"IndexName": index, "ProvisionedThroughput": units}
    return {"TableName": table, "GlobalSecondaryIndexUpdates": [{"Update": update}]}


def done(target: Target, change: Change) -> Target:
    """Return the target after its units were set. Scaling out ends the cooldown of scaling in."""
    target = settled(replace(target, under_way=None), change.units, math.inf)
    if not change.by_policy:
        return target
    if change.units > change.before:
        return replace(target, scaled_out=change.started, scaled_in=None)
    return replace(target, scaled_in=change.started)


def activity(key: Key, change: Change, failure: str | None, given: Given) -> Activity:
    what = f"{key.direction} capacity units to {change.units}."
    outcome = "Successful", f"Successfully set {what} Change successfully fulfilled by dynamodb."
    if failure is not None:
        outcome = "Failed", f"Failed to set {what} Reason: {failure}"
    said = f"Setting {what}", change.cause
    return Activity(key, given.fresh(), *said, change.started, given.now, *outcome)
