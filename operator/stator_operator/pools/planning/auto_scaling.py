"""Decides how many storage pods each zone has, in a pool with `spec.autoScaling`. Pure.

In: the record of earlier decisions, what is there, and what this operator remembers of the load.
Out: the next record, which `plan.py` then follows as it follows `podsPerZone`, and a condition.

Invariants: a zone gets no further pod while its last one is awaited; one pod leaves at a time, and
only while all is whole; what is left then is well below the targets, for longer than any growth
looks back; the condition names no figure that moves, so nothing is written at rest. An operator
that remembers nothing waits again, which is slow and never wrong.

An operator that restarts every hour never removes a pod. While replicas are copied, a rise in CPU
time counts only as far as the operations have risen too, or draining a pod would add it again. A
HorizontalPodAutoscaler would know nothing of disks, zones and drains.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace
from typing import Final

from stator_core.times import time_text
from stator_operator.kubernetes.conditions import Condition
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.demand import (
    Demand,
    History,
    fullness_of,
    sampled,
    shared_disks,
)
from stator_operator.pools.planning.disruption import absence, unsettled
from stator_operator.pools.planning.scale_in import FULL_FRACTION
from stator_operator.pools.planning.scaling_record import Decision, ScalingRecord
from stator_operator.resources.pool_schema.scaling import SCALE_OUT_WINDOWS
from stator_operator.resources.storage_pool import Pool

CONDITION: Final = "AutoScaling"
SCALE_IN_FRACTION: Final = 0.7  # of the targets, which the pods that stay may reach
PAUSES: Final = 6  # between two pods that leave lies this part of `scaleInAfterSeconds`
# A cluster's autoscaler brings a machine in less. A pod that is missing holds up every restart,
# replacement and eviction, so it is not waited for longer.
START_SECONDS_MAX: Final = 600.0
RETRY_SECONDS: Final = 1_800.0


@dataclass(frozen=True, slots=True)
class Memory:
    """What an operator remembers of a pool. `awaited_since`: by pod that has not started."""

    history: History = field(default_factory=History)
    awaited_since: dict[str, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Scaled:
    record: ScalingRecord
    memory: Memory
    condition: Condition


def scale(
    pool: Pool, observed: ObservedPool, record: ScalingRecord, memory: Memory, now: float
) -> Scaled:
    """Decide on the number of pods after one look at the pool. `now` is in epoch seconds."""
    if pool.is_suspended or pool.is_in_maintenance:
        text = "the pool is suspended" if pool.is_suspended else "the pool is in maintenance"
        return Scaled(record, Memory(), _waits(f"nothing is decided: {text}"))
    pool = replace(pool, pods_by_zone=record.pods)
    record = replace(record, retry_at={z: at for z, at in record.retry_at.items() if at > now})
    memory = Memory(
        sampled(memory.history, pool, observed, now), _awaited(pool, observed, memory, now)
    )
    rules = _Rules(pool, observed, record, memory, now)
    if record.last is None or record.last.is_announced:
        record = rules.next_record()
    return Scaled(record, memory, rules.condition())


def _awaited(pool: Pool, observed: ObservedPool, memory: Memory, now: float) -> dict[str, float]:
    """Return since when each zone's last pod has been silent and empty, for those that are."""
    if observed.nodes is None:
        return memory.awaited_since
    lasts = (_pod_name(pool, zone, pool.pods_in(zone)) for zone in pool.zones)
    return {pod: memory.awaited_since.get(pod, now) for pod in lasts if observed.is_unused(pod)}


def _pod_name(pool: Pool, zone: str, number: int) -> str:
    """Return the name of a zone's pod, counted from one."""
    return f"{pool.set_name(zone)}-{number - 1}"


def _waits(message: str) -> Condition:
    return Condition(CONDITION, True, "ScalingWaits", message)


class _Rules:
    """The rules of one look."""

    def __init__(
        self, pool: Pool, observed: ObservedPool, record: ScalingRecord, memory: Memory, now: float
    ) -> None:
        assert pool.auto_scaling is not None
        self.pool, self.scaling, self.observed = pool, pool.auto_scaling, observed
        self.record, self.pods, self.now = record, record.pods, now
        self.history, self.awaited_since = memory.history, memory.awaited_since
        self.shortage = self._shortage()
        self.needed = min(math.ceil(self.shortage.pods), self.scaling.pods_max)
        self.surplus = self._surplus()

    def next_record(self) -> ScalingRecord:
        """Return the record with at most one more decision."""
        least = self.scaling.pods_min
        if small := [zone for zone, pods in self.pods.items() if pods < least]:
            return self._decide("ScaledOut", dict.fromkeys(small, least), "that is the minimum")
        if self.observed.nodes is None:
            return self.record
        if growing := [zone for zone in self._short() if self._growth_obstacle(zone) is None]:
            changes = dict.fromkeys(growing, self.needed)
            return self._decide("ScaledOut", changes, self.shortage.cause)
        if changes := self._taken_back():
            why = f"added pods have not started in {START_SECONDS_MAX:.0f} s, and are tried again"
            retry_at = self.record.retry_at | dict.fromkeys(changes, self.now + RETRY_SECONDS)
            return replace(self._decide("ScaleOutFailed", changes, why), retry_at=retry_at)
        if self.surplus is not None and self._shrink_obstacle(self.surplus[0]) is None:
            zone, why = self.surplus
            return self._decide("ScaledIn", {zone: self.pods[zone] - 1}, why)
        return self.record

    def _decide(self, reason: str, changes: dict[str, int], why: str) -> ScalingRecord:
        steps = (f"{zone} from {self.pods[zone]} to {pods}" for zone, pods in changes.items())
        decision = Decision(self.now, reason, f"pods of {', '.join(steps)}: {why}")
        return replace(self.record, pods=self.pods | changes, last=decision)

    # More pods.

    def _shortage(self) -> Demand:
        """Return the greatest demand that a zone's pods do not meet.

        Data counts at once, because it stays.
        """
        if not self.history.samples:
            return Demand()
        seconds = self.scaling.scale_out_seconds
        since = self.now - SCALE_OUT_WINDOWS * seconds
        # A zone that has missed a growth follows. One that has given up a pod is small on purpose.
        is_shrinking = self.record.last is not None and self.record.last.reason == "ScaledIn"
        demands = (
            demand
            for zone, pods in self.pods.items()
            for demand in (
                self.history.load_reached(zone, seconds, since),
                self.history.samples[-1].disk[zone],
            )
            if demand.pods > (pods if is_shrinking else min(self.pods.values()))
        )
        return max(demands, default=Demand())

    def _short(self) -> list[str]:
        """Return the zones with too few pods.

        All zones grow alike, because each must be able to stand in for another.
        """
        return [zone for zone, pods in self.pods.items() if pods < self.needed]

    def _growth_obstacle(self, zone: str) -> str | None:
        if zone in self.record.retry_at:
            return f"it had no room, and is tried again at {time_text(self.record.retry_at[zone])}"
        last = _pod_name(self.pool, zone, self.pods[zone])
        node = self.observed.node_of(last)
        return None if node is not None and node.is_heard else f"pod {last} is not heard"

    def _taken_back(self) -> dict[str, int]:
        """Return the zones whose added pods do not start, each with the pods that it does have."""
        changes = {}
        for zone, wanted in self.pods.items():
            since = self.awaited_since.get(_pod_name(self.pool, zone, wanted), self.now)
            pods = wanted
            while (
                self.now - since >= START_SECONDS_MAX
                and pods > self.scaling.pods_min
                and self.observed.is_unused(_pod_name(self.pool, zone, pods))
            ):
                pods -= 1
            if pods < wanted:
                changes[zone] = pods
        return changes

    # Fewer pods.

    def _surplus(self) -> tuple[str, str] | None:
        """Return one of the largest zones that can do with a pod less, and why, or None."""
        most, seconds = max(self.pods.values()), self.scaling.scale_in_seconds
        largest = [zone for zone in reversed(self.pods) if self.pods[zone] == most]
        if most > self.scaling.pods_max:
            return largest[0], f"the maximum is {self.scaling.pods_max}"
        since = self.history.whole_since
        if most <= self.scaling.pods_min or since is None or self.now - since < seconds:
            return None
        if not all(self._is_ample(zone, pods) for zone, pods in self.pods.items()):
            return None  # What the pod leads would go to other zones too.
        why = f"for {seconds} s, the rest would have been under {SCALE_IN_FRACTION:.0%} of target"
        return next(((zone, why) for zone in largest if self._is_ample(zone, most - 1)), None)

    def _is_ample(self, zone: str, pods: int) -> bool:
        """Return whether so many pods would have done, but for peaks too short to add one."""
        most, history = SCALE_IN_FRACTION * pods, self.history
        return (
            history.samples[-1].load[zone].pods <= most
            and history.fullest(zone) <= most
            and history.seconds_over(zone, most) < self.scaling.scale_out_seconds
        )

    def _shrink_obstacle(self, zone: str) -> str | None:
        observed, last = self.observed, self.record.last
        for pod in observed.pods:
            if pod.ordinal >= self.pool.pods_in(pod.zone):
                return f"pod {pod.name} leaves first"
        if why := absence(self.pool, observed, "") or unsettled(self.pool, observed):
            return why
        for pod in observed.pods:
            if not pod.is_updated or pod.is_in_maintenance or pod.is_to_be_replaced:
                return f"pod {pod.name} is to be restarted or replaced, or is in maintenance"
        for node in observed.nodes or ():
            if node.is_heard and node.is_draining:
                return f"pod {node.pod} is being drained"
        fullness = self.history.fullest(zone) * self.scaling.target_disk / (self.pods[zone] - 1)
        if fullness > FULL_FRACTION:
            return "its data would not fit: raise spec.autoScaling.maxPodsPerZone or the volumes"
        if last is not None and self.now < (at := last.at + self.scaling.scale_in_seconds / PAUSES):
            return f"not before {time_text(at)}"
        return None

    # What is said.

    def condition(self) -> Condition:
        """Return the condition that says whether the pool follows its load, and what it awaits."""
        if self.observed.nodes is None:
            text = "the supervisor does not answer: the pods stay as they are"
            return Condition(CONDITION, None, "LoadUnknown", text)
        if (trouble := self._trouble()) is not None:
            return trouble
        for pod in self.awaited_since:
            return _waits(f"pod {pod} has not started yet: see `kubectl describe pod {pod}`")
        for zone in self._short():
            if (why := self._growth_obstacle(zone)) is not None:
                return _waits(f"zone {zone} is to get more pods: {why}")
        if self.surplus is not None and (why := self._shrink_obstacle(self.surplus[0])):
            return _waits(f"a pod is to leave zone {self.surplus[0]}: {why}")
        heard = {each.zone for each in self.observed.nodes if each.is_heard}
        if silent := [zone for zone in self.pods if zone not in heard]:
            text = f"no pod of zone {silent[0]} reports its load"
            return Condition(CONDITION, None, "LoadUnknown", text)
        text = f"a pod leaves when it has not been needed for {self.scaling.scale_in_seconds} s"
        return Condition(CONDITION, True, "WithinTargets", text)

    def _trouble(self) -> Condition | None:
        """Return the condition for what a person must change, or None."""
        unplaced = {each.name for each in self.observed.pods if each.is_unschedulable}
        for zone, pods in self.pods.items():
            pod = _pod_name(self.pool, zone, pods)
            if zone in self.record.retry_at:
                text = f"it is tried again at {time_text(self.record.retry_at[zone])}"
            elif pod in unplaced and pod in self.awaited_since:
                text = f"pod {pod} cannot be scheduled"
            else:
                continue
            text = f"zone {zone} has no room for another pod, {text}: add machines or raise quotas"
            return Condition(CONDITION, False, "NoRoomForPods", text)
        for group in shared_disks(self.observed.nodes or ()):
            if fullness_of(*group) > self.scaling.target_disk:
                first, second = sorted(each.pod for each in group)[:2]
                text = (
                    f"the volumes of pods {first} and {second} share one disk, which is fuller than"
                    " the target: more pods would not help, so make room on that disk"
                )
                return Condition(CONDITION, False, "DiskShared", text)
        most, history = self.scaling.pods_max, self.history
        # Over the whole history, so that a load near the bound is not reported again and again.
        if any(
            history.fullest(zone) > most
            or history.seconds_over(zone, most) >= self.scaling.scale_out_seconds
            for zone in self.pods
        ):
            text = (
                f"load or data have needed more than {most} pods in a zone: raise"
                " spec.autoScaling.maxPodsPerZone, spec.resources or spec.volume.size"
            )
            return Condition(CONDITION, False, "AtMaximum", text)
        return None
