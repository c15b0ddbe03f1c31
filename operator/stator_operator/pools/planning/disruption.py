"""Decides when a storage pod may be taken down, for a restart or a replacement.

In: what is there. Out: None, or the reason why not, for people; and how many pods must stay.
Invariants: never two pods of a pool at one time; none while a partition lacks a replica, except one
that serves nothing anyhow; a partition that has just become whole is given time before the operator
itself takes the next pod.
"""

from __future__ import annotations

from stator_operator.pools.observation import ObservedPod, ObservedPool
from stator_operator.pools.planning.sets import pods_to_have
from stator_operator.resources.storage_pool import Pool

# A pod that has been unready for this long is not just starting again. Kubernetes waits as long
# before it evicts the pods of an unreachable machine.
RECOVERY_SECONDS = 300.0


def absence(pool: Pool, observed: ObservedPool, *besides: str) -> str | None:
    """Say which pod is unavailable or about to lose its volume, apart from those of these names."""
    return absence_of_pods(pool, observed, *besides) or volume_that_goes(observed, *besides)


def absence_of_pods(pool: Pool, observed: ObservedPool, *besides: str) -> str | None:
    """Say which pod is unavailable, apart from those of these names."""
    for zone in pool.zones:
        present, due = observed.set_of(zone), _pods_due(pool, zone, observed)
        if due and (present is None or present.is_ending):
            return f"zone {zone} has no StatefulSet at this moment"
        for pod in due:
            if pod not in besides and observed.pod_called(pod) is None:
                return f"pod {pod} is not there"
    for each in observed.pods:
        if each.name not in besides and not each.serves:
            return _why_away(each)
    return None


def _pods_due(pool: Pool, zone: str, observed: ObservedPool) -> list[str]:
    """Return the pods of a zone's set, and those that the same plan is about to add."""
    present, name = observed.set_of(zone), pool.set_name(zone)
    count = max(0 if present is None else present.pods, pods_to_have(pool, zone, observed))
    return [f"{name}-{ordinal}" for ordinal in range(count)]


def volume_that_goes(observed: ObservedPool, *besides: str) -> str | None:
    """Say which claim is being deleted, apart from those of the pods of these names."""
    for claim in observed.claims:
        if claim.pod_name not in besides and claim.is_ending:
            return f"claim {claim.name} is being deleted"
    return None


def unsettled(pool: Pool, observed: ObservedPool) -> str | None:
    """Return why the state of the data does not let a serving pod go, or None if it does."""
    if observed.lacking is None:
        return "nobody knows whether all partitions have their replicas"
    if observed.lacking:
        return f"{observed.lacking} partitions lack a replica"
    seconds = pool.settings.settled_seconds
    if observed.whole_seconds < seconds:
        return f"all partitions must have had their replicas for {seconds:g} s"
    return None


def pods_to_stay(pool: Pool, observed: ObservedPool) -> int:
    """Return how many storage pods must still serve after an eviction.

    Those that are about to come or go count too: none of them stands in for one that is
    unavailable.
    """
    names = {each.name for each in observed.pods}
    for zone in pool.zones:
        names.update(_pods_due(pool, zone, observed))
    return len(names) - _evictable(pool, observed)


def _evictable(pool: Pool, observed: ObservedPool) -> int:
    """Return how many storage pods whoever drains machines may evict: one, or none.

    None while a pod is unavailable, so that none may go either when it is back with an empty
    volume: it is ready then, and what was on its volume has not been copied yet. A pod whose volume
    is to go may: the operator evicts it. While nobody can say what is lacking, pods that are ready
    count alone: a drain that took the supervisor first would wait for it, and it for the drain's
    end.
    """
    is_lacking = observed.lacking is not None and observed.lacking > 0
    return 0 if is_lacking or absence_of_pods(pool, observed) is not None else 1


def _why_away(pod: ObservedPod) -> str:
    if pod.is_fenced:
        return f"pod {pod.name} is fenced"
    return f"pod {pod.name} " + ("is ending" if pod.is_ending else "does not serve")
