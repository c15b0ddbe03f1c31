"""What a pool that sizes itself has decided: `status.autoScaling`, read and written. Pure.

A decision is written into the status before anything follows from it, its Event too. So an operator
that is killed has either decided nothing, or its successor goes on with the same.

It is not written into `podsPerZone`, because Helm and Argo CD would put that back. The samples of
the load are not recorded, because an idle pool would keep writing to Kubernetes.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from stator_core.times import epoch_seconds, time_text
from stator_operator.kubernetes.event_reasons import EVENTS, Announcement
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.observation import Departure, ObservedPool
from stator_operator.resources.storage_pool import Pool


@dataclass(frozen=True, slots=True)
class Decision:
    """A change of the number of pods, and why. `at`: epoch seconds."""

    at: float
    reason: str
    message: str
    is_announced: bool = False

    def announcement(self) -> Announcement:
        type_ = EVENTS.get(self.reason, "Normal")
        return Announcement(type_, self.reason, self.message, time_text(self.at))


@dataclass(frozen=True, slots=True)
class ScalingRecord:
    """The decisions so far.

    `pods` says how many each zone is to have, and `retry_at` when a zone without room may get more
    again.
    """

    pods: dict[str, int]
    retry_at: dict[str, float] = field(default_factory=dict)
    last: Decision | None = None


def record_of(pool: Pool, observed: ObservedPool, status: Object) -> ScalingRecord:
    """Read the record from a status. A zone that is not in it keeps the pods that it has."""
    scaling = pool.auto_scaling
    assert scaling is not None
    said = status.get("autoScaling", {})
    zones = [each for each in said.get("zones", ()) if each["name"] in pool.zones]
    staying = [
        each for each in observed.claims if each.departure is Departure.NONE and not each.is_spare
    ]
    pods = {each.zone: each.ordinal + 1 for each in sorted(staying, key=lambda c: c.ordinal)}
    pods |= {each["name"]: each["pods"] for each in zones}
    at_first = max(pods.values(), default=pool.pods_per_zone)
    at_first = min(max(at_first, scaling.pods_min), scaling.pods_max)
    last = said.get("lastDecision")
    return ScalingRecord(
        {zone: pods.get(zone, at_first) for zone in pool.zones},
        {each["name"]: epoch_seconds(each["retryAt"]) for each in zones if "retryAt" in each},
        last
        and Decision(
            epoch_seconds(last["time"]), last["reason"], last["message"], last["announced"]
        ),
    )


def record_status(record: ScalingRecord) -> Object:
    """Return the record as a status has it."""
    zones: list[Object] = [{"name": zone, "pods": pods} for zone, pods in record.pods.items()]
    for zone in zones:
        if zone["name"] in record.retry_at:
            zone["retryAt"] = time_text(record.retry_at[zone["name"]])
    if (last := record.last) is None:
        return {"zones": zones}
    said = {"time": time_text(last.at), "reason": last.reason, "message": last.message}
    return {"zones": zones, "lastDecision": {**said, "announced": last.is_announced}}
