"""Plans the replacement of a pod's volume: when it is lost or damaged, or on request.

In: a `Pool` and what is there. Out: actions into the plan of `plan.py`. The new volume is
empty, so the pod becomes another node; the old one is given up as soon as the new one answers, and
the supervisor has the replicas copied. Begun after `replaceAfterSeconds`, or at once for a pod with
the annotation `stator.dev/replace`, for one whose claim somebody deletes, and for one that has
ended because a file is damaged. A claim that is being deleted
says by itself that its pod must go: no other record is needed. What is leaving anyhow
(`scale_in.py`) gets no other volume.

Invariants: one at a time; a serving pod goes only while all others serve; a pod that is down loses
its volume unasked only if that is its obstacle, and waits for no other pod that is down; no volume
is deleted while a partition would have no majority of good copies without it; a pod that is fenced
or in maintenance is left alone. The volumes of nodes that a quorum recovery has excluded wait
only until every partition has a leader.
"""

from __future__ import annotations

from stator_core.problems import NODE_EXCLUDED
from stator_operator import naming
from stator_operator.pools.observation import (
    Departure,
    ObservedClaim,
    ObservedPod,
    ObservedPool,
)
from stator_operator.pools.planning.actions import DeleteClaim, GiveUpNode, Plan, Reason, RestartPod
from stator_operator.pools.planning.disruption import (
    RECOVERY_SECONDS,
    absence_of_pods,
    unsettled,
    volume_that_goes,
)
from stator_operator.resources.storage_pool import Pool


def plan_replacement(pool: Pool, observed: ObservedPool, draft: Plan) -> bool:
    """The next step of one replacement. True: one is under way or wanted, so nothing else goes."""
    wanted = [each for each in observed.claims if _is_wanted(each, pool, observed)]
    # What cannot be taken back goes first, if it can go.
    wanted.sort(key=lambda each: (not each.is_ending, each.name))
    obstacles = {each.name: _obstacle(pool, each, observed) for each in wanted}
    free = next((each for each in wanted if obstacles[each.name] is None), None)
    if free is not None:
        replace_volume(free, observed.pod_called(free.pod_name), draft)
        return True
    for claim in wanted:
        text = f"pod {claim.pod_name} is to get another volume: {obstacles[claim.name]}"
        draft.wait(Reason.REPLACEMENT_WAITS, text)
    return bool(wanted)


def plan_successions(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    """Give up nodes that never come back: another has their pod, or neither pod nor volume is."""
    for node in observed.nodes or ():
        if node.is_given_up or node.is_heard or not node.zone:
            continue
        if not node.pod.startswith(f"{naming.stateful_set_name(pool.name, node.zone)}-"):
            continue
        pod, claim = observed.pod_called(node.pod), observed.claim_of(node.pod)
        successor = observed.node_of(node.pod)  # If it answers, then from another volume.
        if (pod is None and claim is None) or (successor is not None and successor.is_heard):
            draft.do(GiveUpNode(node.node_id))


def _is_wanted(claim: ObservedClaim, pool: Pool, observed: ObservedPool) -> bool:
    """Whether the volume of this claim is to go, and its pod to get another."""
    pod = observed.pod_called(claim.pod_name)
    if pod is None or pod.is_fenced or pod.is_in_maintenance:
        return False
    if claim.departure is not Departure.NONE and claim.ordinal >= pool.pods_in(claim.zone):
        return False  # It leaves; what it holds has its place elsewhere.
    if claim.is_ending or pod.is_to_be_replaced or pod.damage or _is_excluded(claim, observed):
        return True
    if pod.is_ending or not pod.is_updated:
        return False  # `stuck_pods.py` first tries a new pod with the same volume.
    delay: float = pool.replace_after_seconds
    if not observed.is_unused(pod.name):
        return pod.lost_seconds is not None and pod.lost_seconds >= delay
    if pool.auto_scaling is not None and pod.ordinal >= pool.auto_scaling.pods_min:
        if claim.is_unprovided:
            return False  # It was added, and has found no room: `auto_scaling.py` takes it back.
        # Else it would be taken back too, and meet the same retained volume at every new try.
        delay = min(delay, RECOVERY_SECONDS)
    # This volume holds nothing, so it may go even if it is sound.
    return (pod.lost_seconds or pod.blocked_seconds or 0) >= delay


def _is_excluded(claim: ObservedClaim, observed: ObservedPool) -> bool:
    """Whether the volume is that of a node which a quorum recovery has excluded."""
    pod = observed.pod_called(claim.pod_name)
    if pod is None or claim.is_unprovided:
        return False
    if pod.refusal.startswith(NODE_EXCLUDED):
        return True
    has_no_successor = pod.name in observed.excluded_pods and not observed.nodes_of(pod.name)
    is_down = pod.lost_seconds is not None or pod.is_unschedulable or bool(pod.damage)
    return has_no_successor and is_down


def _obstacle(pool: Pool, claim: ObservedClaim, observed: ObservedPool) -> str | None:
    """Why this volume may not go now."""
    if _is_excluded(claim, observed):
        return _unseen(observed)  # It never serves again, so no other pod needs to be there.
    pod = observed.pod_called(claim.pod_name)
    assert pod is not None
    # Claims that are being deleted cannot be saved, and would wait for each other for ever.
    away = None if claim.is_ending else volume_that_goes(observed, pod.name)
    if pod.serves:
        away = absence_of_pods(pool, observed, pod.name) or away or unsettled(pool, observed)
    elif not (pod.is_to_be_replaced or claim.is_ending):
        away = _just_failed(observed) or (_unseen(observed) if pod.damage else None)
    elif pod.lost_seconds is not None:
        away = None  # It has gone already, and a person knows what else is unavailable.
    if away is not None:
        return away
    if observed.nodes is None:
        return "the supervisor does not answer"
    node = observed.node_of(claim.pod_name)
    needed = sum(each.needed for each in observed.nodes if not each.is_heard or each is node)
    if needed:
        return f"{needed} partitions would have no majority of good copies without it"
    return None


def _just_failed(observed: ObservedPool) -> str | None:
    """Name a pod whose copies the supervisor still counts, though it may have just lost them."""
    for pod in observed.pods:
        is_recent = pod.unready_seconds < RECOVERY_SECONDS and pod.lost_seconds is None
        if not pod.serves and is_recent and observed.is_heard(pod.name):
            return f"pod {pod.name} does not serve"
    return None


def _unseen(observed: ObservedPool) -> str | None:
    """A partition that no running node tells of may have its only copy on the damaged volume."""
    if observed.leaderless is None:
        return "the supervisor does not answer"
    return f"{observed.leaderless} partitions have no leader" if observed.leaderless else None


def replace_volume(claim: ObservedClaim, pod: ObservedPod | None, draft: Plan) -> None:
    """The next step of a volume that may go. A claim stays for as long as its pod does."""
    if not claim.is_ending:
        draft.do(DeleteClaim(claim.name, claim.uid))
    if pod is not None and (not pod.is_ending or pod.lost_seconds is not None):
        draft.do(RestartPod(pod.name, pod.uid, at_once=pod.lost_seconds is not None))
