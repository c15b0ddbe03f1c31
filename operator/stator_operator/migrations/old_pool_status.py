"""The status of a pool of 0.5.0 or earlier, whose supervisor is not asked. Pure."""

from __future__ import annotations

from stator_operator.kubernetes.conditions import Condition, conditions_of, merged
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.finalizing import FINALIZED, level_condition
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.actions import PASSING, Reason, Waiting
from stator_operator.pools.planning.missing_objects import OBJECTS_PRESENT, OBJECTS_RECORDED
from stator_operator.pools.upgrade_queue import UPGRADING
from stator_operator.resources.storage_pool import Pool

LEVEL = 4  # that the migration gives
# Other reconciles, the chart's policies and alerts rely on these. The rest would be out of date.
_KEPT = (FINALIZED, OBJECTS_PRESENT, OBJECTS_RECORDED, "Suspended")
_UNMANAGED = Condition(
    "Managed",
    False,
    "OldRelease",
    "the pool is of 0.5.0 or earlier. Its pods serve items, but until it is upgraded no user, key"
    " or policy object is applied or revoked, no scheduled backup or export is made, no pod or"
    " volume is repaired or scaled, and no table, trigger, cache or Region is changed. Its"
    f" condition {UPGRADING} says what that waits for",
)


def old_pool_status(
    pool: Pool, observed: ObservedPool, body: Object, waiting: Waiting, now: str, *, stops: bool
) -> Object:
    """Return the status. A pool that `stops` has the turn to upgrade, and its data's new level."""
    said = waiting.reason, waiting.message
    is_passing = waiting.reason in PASSING
    conditions = [
        _UNMANAGED,
        Condition(UPGRADING, stops, Reason.UPGRADE_ROLLS if stops else said[0], waiting.message),
        Condition("Accepted", True, "Accepted")
        if is_passing
        else Condition("Accepted", False, *said),
        Condition("Progressing", is_passing, *said),
        _ready(observed, stops=stops),
    ]
    if stops:
        conditions.append(level_condition(LEVEL, LEVEL))
    new_types = {each.type for each in conditions}
    before = conditions_of(body)
    kept = [each for each in before if each["type"] in _KEPT and each["type"] not in new_types]
    return {
        "hasTables": True,  # unless it is known
        **body.get("status", {}),
        "observedGeneration": pool.generation,
        "clusterId": pool.cluster_id,
        "pods": len(observed.pods),
        "readyPods": sum(each.serves for each in observed.pods),
        "conditions": [*merged(conditions, before, pool.generation, now), *kept],
    }


def _ready(observed: ObservedPool, *, stops: bool) -> Condition:
    if stops:
        return Condition("Ready", False, "PodsEnd", "the pool stops for its upgrade")
    serving, wanted = sum(pod.serves for pod in observed.pods), sum(it.pods for it in observed.sets)
    if observed.gateways and serving >= max(wanted, 1):
        return Condition("Ready", True, "AllPodsServe")
    text = f"{serving} of {wanted} storage pods and {observed.gateways} gateways serve"
    return Condition("Ready", False, "PodsNotReady", text)
