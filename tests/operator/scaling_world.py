"""A pool that sizes itself, for days: pods take their time to start and to leave, and cost load.

`planning/test_auto_scaling.py` drives it. The load is shared evenly by the pods that serve, as
leaders are, so a zone with more pods gets more of it. The record passes through a status at every
look.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any

from samples.sample_pool import GIBIBYTE, a_pool
from stator_operator.kubernetes.conditions import Condition
from stator_operator.pools.observation import (
    ObservedClaim,
    ObservedNode,
    ObservedPod,
    ObservedPool,
    ObservedSet,
)
from stator_operator.pools.planning.auto_scaling import Memory, scale
from stator_operator.pools.planning.scaling_record import Decision, record_of, record_status
from stator_operator.resources.storage_pool import Pool

MINUTE, HOUR, DAY = 60, 3_600, 86_400
BEGIN = 1_800_000_000
STEP_SECONDS = 30
START_SECONDS, DRAIN_SECONDS = 90, 480
TARGET_CORES = 0.35  # 70 % of 500m
IDLE_CORES, COPYING_CORES = 0.01, 1.2
OPERATIONS_PER_CORE = 3_000
VOLUME_BYTES = 10 * GIBIBYTE
# What the API server fills in.
DEFAULTS = {
    "targetCpuPercent": 70,
    "targetDiskPercent": 60,
    "scaleOutAfterSeconds": 120,
    "scaleInAfterSeconds": 3_600,
}


def scaling(least: int = 1, most: int = 10, **more: int) -> dict[str, int]:
    """`spec.autoScaling`."""
    return {"minPodsPerZone": least, "maxPodsPerZone": most, **DEFAULTS, **more}


@dataclass
class ScalingWorld:
    """`load`: by seconds since the beginning, how many pods a zone would have at their target.

    `data`: likewise, how many volumes a zone's data would fill. `room`: the pods that a zone takes.
    """

    pool: Pool = field(default_factory=lambda: a_pool(autoScaling=scaling()))
    load: Callable[[int], float] = lambda _: 0.0
    data: Callable[[int], float] = lambda _: 0.0
    room: dict[str, int] = field(default_factory=dict)
    lost_zone: str | None = None
    is_answered: bool = True
    seconds: int = 0
    memory: Memory = field(default_factory=Memory)
    status: dict[str, Any] = field(default_factory=dict)
    condition: Condition | None = None
    decisions: list[Decision] = field(default_factory=list)
    writes: int = 0
    fullest: float = 0.0
    _serves_at: dict[str, list[int]] = field(default_factory=dict)  # by zone and ordinal
    _gone_at: dict[str, int] = field(default_factory=dict)  # by zone: its last pod

    def __post_init__(self) -> None:
        self._serves_at = {zone: [0] * self.pool.pods_per_zone for zone in self.pool.zones}

    @property
    def pods(self) -> list[int]:
        return [len(each) for each in self._serves_at.values()]

    @property
    def reasons(self) -> list[str]:
        return [each.reason for each in self.decisions]

    def run(self, seconds: int) -> None:
        for _ in range(seconds // STEP_SECONDS):
            self.seconds += STEP_SECONDS
            self._look()

    def _look(self) -> None:
        observed = self._observed()
        record = record_of(self.pool, observed, self.status)
        scaled = scale(self.pool, observed, record, self.memory, BEGIN + self.seconds)
        self.memory, after = scaled.memory, scaled.record
        if record.last is not None and not record.last.is_announced:
            self.decisions.append(record.last)
            after = replace(after, last=replace(record.last, is_announced=True))
        status = {"autoScaling": record_status(after)}
        self.writes += (status, scaled.condition) != (self.status, self.condition)
        self.status, self.condition = status, scaled.condition
        for zone, wanted in record.pods.items():
            self._follow(zone, wanted)
        assert len(self._gone_at) <= 1, "one pod is drained at a time"

    def _follow(self, zone: str, wanted: int) -> None:
        pods = self._serves_at[zone]
        pods += [self.seconds + START_SECONDS] * (wanted - len(pods))
        while len(pods) > max(wanted, self.room.get(zone, 100)):
            pods.pop()  # It never ran.
        if len(pods) == wanted:
            self._gone_at.pop(zone, None)
        elif self._gone_at.setdefault(zone, self.seconds + DRAIN_SECONDS) <= self.seconds:
            pods.pop()
            del self._gone_at[zone]

    def _serving(self, zone: str) -> int:
        started = sum(at <= self.seconds for at in self._serves_at[zone])
        return 0 if zone == self.lost_zone else min(started, self.room.get(zone, 100))

    def _observed(self) -> ObservedPool:
        zones = self.pool.zones
        serving = {zone: self._serving(zone) for zone in zones}
        cores = self.load(self.seconds) * TARGET_CORES * len(zones) / sum(serving.values())
        pods, claims, nodes = [], [], []
        for zone, started in self._serves_at.items():
            full = self.data(self.seconds) / max(1, serving[zone])
            self.fullest = max(self.fullest, full if serving[zone] else 0.0)
            for number in range(len(started)):
                name, serves = f"default-{zone}-{number}", number < serving[zone]
                why = "Unschedulable" if number >= self.room.get(zone, 100) else ""
                pods.append(ObservedPod(name, name, zone, serves, True, obstacle=why))
                claims.append(ObservedClaim(f"data-{name}", zone, "10Gi"))
                if serves or zone == self.lost_zone:
                    copying = COPYING_CORES if zone in self._gone_at and number == 0 else 0.0
                    taken = min(1.0, cores) + IDLE_CORES + copying
                    used = int(full * VOLUME_BYTES)
                    nodes.append(
                        ObservedNode(
                            *(name, name, zone, serves),
                            replicas=4,
                            used_bytes=used,
                            free_bytes=VOLUME_BYTES - used,
                            cores=taken,
                            operations_per_second=min(1.0, cores) * OPERATIONS_PER_CORE,
                        )
                    )
        sets = (
            ObservedSet(zone, zone, "u-1", True, len(started), "10Gi")
            for zone, started in self._serves_at.items()
        )
        return ObservedPool(
            *(tuple(sets), tuple(pods), tuple(claims)),
            lacking=(4 if self.lost_zone else 0) if self.is_answered else None,
            whole_seconds=60,
            nodes=tuple(nodes) if self.is_answered else None,
            moving=len(self._gone_at),
        )
