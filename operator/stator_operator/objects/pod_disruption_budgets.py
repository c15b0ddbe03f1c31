"""A pool's PodDisruptionBudgets: one storage pod of all zones at a time, one of each other kind.

Two storage pods in different zones may hold two replicas of one partition, so a budget for each
zone would allow what must not happen. Kubernetes counts pods that are ready, and a pod is ready
with an empty volume too: so the operator itself says when no storage pod may go at all.

The storage pods' budget has no `maxUnavailable`, with which Kubernetes would overlook a zone whose
only pod has gone.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.resources.storage_pool import Pool


def storage_budget(pool: Pool, staying: int) -> Object:
    """Return the budget that keeps so many storage pods serving (`disruption.pods_to_stay`).

    Not `maxUnavailable`: Kubernetes takes that from the StatefulSets of the pods that exist, so a
    zone whose only pod has just gone would not be missed. A budget cannot have both, and the null
    takes it away whoever has set it. A pod that does not serve may always go: it disturbs no more.
    """
    bound = {"minAvailable": staying, "maxUnavailable": None}
    budget = _budget(pool, naming.storage_service_name(pool.name), naming.STORAGE, bound)
    selector = naming.generation_selector(pool.name, pool.storage_generation)
    budget["spec"]["selector"] = {"matchLabels": selector}
    return budget


def gateway_budget(pool: Pool) -> Object:
    return _budget(pool, naming.gateway_name(pool.name), naming.GATEWAY, {"maxUnavailable": 1})


def supervisor_budget(pool: Pool) -> Object:
    name = naming.supervisor_name(pool.name)
    return _budget(pool, name, naming.SUPERVISOR, {"maxUnavailable": 1})


def _budget(pool: Pool, name: str, component: str, bound: Object) -> Object:
    spec = {
        **bound,
        "unhealthyPodEvictionPolicy": "AlwaysAllow",
        "selector": {"matchLabels": naming.selector(pool.name, component)},
    }
    return new_object("PodDisruptionBudget", pool.metadata(name, component), spec=spec)
