"""Plans rolling restarts for a new pod template: zone by zone, one pod at a time.

In: a `Pool` and what is there. Out: at most one RestartPod into the plan of `plan.py`. What
the pod leads is led by others before it ends: its preStop hook sees to it. Pods that do not serve
get the template from `stuck_pods.py`. Invariants: those of `disruption.py`, so a roll stops at a
pod that does not come back; a pod that is fenced or in maintenance is not restarted.
"""

from __future__ import annotations

from stator_operator.pools.observation import ObservedPod, ObservedPool
from stator_operator.pools.planning.actions import Plan, Reason, RestartPod
from stator_operator.pools.planning.disruption import absence, unsettled
from stator_operator.pools.planning.migration import is_superseded
from stator_operator.resources.storage_pool import Pool


def plan_restart(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    """Plan the restart of the one pod with an old template that may go now."""
    outdated = [
        each
        for each in observed.pods
        if each.serves and not (each.is_updated or each.is_fenced or each.is_in_maintenance)
        if not is_superseded(pool, each, observed)
    ]
    if not outdated:
        return
    chosen = min(outdated, key=lambda pod: _rank(pool, pod))
    obstacle = (
        observed.roll_obstacle or absence(pool, observed, chosen.name) or unsettled(pool, observed)
    )
    if obstacle is None:
        draft.do(RestartPod(chosen.name, chosen.uid))
    else:
        draft.wait(Reason.RESTARTS_WAIT, f"pod {chosen.name} is to be restarted: {obstacle}")


def _rank(pool: Pool, pod: ObservedPod) -> tuple[int, int]:
    """Return a pod's place in a roll: zone by zone, and in a zone the newest pod first."""
    place = pool.zones.index(pod.zone) if pod.zone in pool.zones else len(pool.zones)
    return place, -pod.ordinal
