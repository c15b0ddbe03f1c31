"""Plans the recreation of storage pods that do not serve and cannot recover by themselves.

In: a `Pool` and what is there. Out: actions into the plan of `plan.py`. A pod is stuck if it has an
outdated template that may be why it fails, or if it was evicted from a machine that no longer
answers. It comes back with the newest template and the same volume.

Invariants: a pod that is down takes no copy with it, so it never waits for another pod to recover.
No volume is deleted here. A pod that is fenced or in maintenance is left alone.
"""

from __future__ import annotations

from stator_operator.pools.observation import ObservedPod, ObservedPool
from stator_operator.pools.planning.actions import Delete, Plan, Reason, RestartPod
from stator_operator.pools.planning.disruption import RECOVERY_SECONDS, absence_of_pods, unsettled
from stator_operator.resources.storage_pool import Pool

# How long after its grace period a silent pod is deleted without its kubelet's confirmation.
FORCE_AFTER_SECONDS = 60.0


def plan_stuck_pods(pool: Pool, observed: ObservedPool, draft: Plan) -> bool:
    """Recreate the pods that are stuck. Return whether any pod goes now."""
    before = len(draft.actions)
    pods = [each for each in observed.pods if _may_recreate(each, observed)]
    for pod in pods:
        if _is_stranded(pool, pod, observed):
            draft.do(RestartPod(pod.name, pod.uid, at_once=True))
        elif not pod.is_ready and observed.has_old_template(pod):
            if (why := _obstacle(pod, observed)) is not None:
                draft.wait(Reason.RESTARTS_WAIT, f"pod {pod.name} is to be restarted: {why}")
                continue
            draft.do(RestartPod(pod.name, pod.uid))
        else:
            continue
        if observed.is_heard(pod.name):
            break  # It counted as a copy, so the next pod is judged by a new report.
    if len(draft.actions) == before:
        _make_room(pool, observed, draft)
    return len(draft.actions) > before


def _may_recreate(pod: ObservedPod, observed: ObservedPool) -> bool:
    """Return whether a pod may be recreated here.

    A claim that is being deleted goes with its pod, so `replacement.py` decides on that pod.
    """
    claim = observed.claim_of(pod.name)
    takes_data = claim is not None and claim.is_ending and not observed.is_unused(pod.name)
    return not (pod.is_fenced or pod.is_in_maintenance or takes_data)


def _is_stranded(pool: Pool, pod: ObservedPod, observed: ObservedPool) -> bool:
    """Return whether to stop waiting for an unreachable machine to end this pod.

    Only the next pod shows whether the volume can follow it to another machine.
    """
    if not pod.is_ending or pod.lost_seconds is None:
        return False
    if observed.nodes is not None and not observed.is_heard(pod.name):
        return pod.lost_seconds >= FORCE_AFTER_SECONDS
    is_needed = any(each.needed for each in observed.nodes_of(pod.name))
    return pod.lost_seconds >= pool.replace_after_seconds and not is_needed


def _obstacle(pod: ObservedPod, observed: ObservedPool) -> str | None:
    """Return why an unready pod may not get the newest template now."""
    if observed.nodes is None and pod.is_started:
        return "it has begun to serve, and nobody knows which partitions need it"
    away = [each for each in observed.pods if each is not pod and not each.serves]
    if observed.is_heard(pod.name):  # A pod that catches up is unready, but votes.
        if needed := sum(each.needed for each in observed.nodes_of(pod.name)):
            return f"{needed} partitions would have no majority of good copies without it"
        if pod.unready_seconds >= RECOVERY_SECONDS:
            away = [each for each in away if each.is_updated or each.is_ending]
        return f"pod {away[0].name} does not serve" if away else None
    failing = [each for each in away if each.is_updated]
    if failing and not pod.obstacle and pod.unready_seconds < RECOVERY_SECONDS:
        # The newest template may be the broken one, while this pod is only starting again.
        return (
            f"pod {failing[0].name} does not serve with the new template, so this one has"
            f" {RECOVERY_SECONDS:.0f} s to recover with its old one"
        )
    return None


def _make_room(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    """Restart a serving pod whose former, larger requests leave an empty pod no room.

    The disruption budget allows no eviction while a pod is missing, so the pod is deleted. For the
    same reason no drain can take a second pod meanwhile.
    """
    pods = [each for each in observed.pods if not (each.is_fenced or each.is_in_maintenance)]
    crowded_out = {it.name: it.zone for it in pods if it.lacks_room and observed.is_unused(it.name)}
    crowding = [
        each
        for each in pods
        if each.zone in crowded_out.values() and each.requests_more
        if observed.has_old_template(each)
    ]
    if not crowding or observed.roll_obstacle:
        return
    if absence_of_pods(pool, observed, *crowded_out) or unsettled(pool, observed):
        return
    # A pod whose claim is being deleted goes first, because nothing may count on its copies.
    pod = next((each for each in pods if not _may_recreate(each, observed)), crowding[0])
    if not any(each.needed for each in observed.nodes_of(pod.name)):
        draft.do(Delete("Pod", pod.name, pod.uid))
