"""Plans the replacement of a pod's volume: when it is lost or damaged, or on request.

In: a `Pool` and what is there. Out: actions into the plan of `plan.py`. The new volume is
empty, so the pod becomes another node; the old one is given up as soon as the new one answers, and
the supervisor has the replicas copied. Due after `replaceAfterSeconds`, or at once on request
and for a damaged file. A claim that is being deleted says by itself that its pod must go. What is
leaving anyhow (`scale_in.py`) gets no other volume.

Invariants: those of `evidence.py`, so a volume that may be sound stays until its replicas have been
rebuilt, if need be on a spare pod (`spares.py`); one at a time; a serving pod goes only while all
others serve; a pod that is down loses its volume unasked only if that is its obstacle; a pod that
is fenced or in maintenance is left alone.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.pools.evidence import (
    VolumeEvidence,
    copies_elsewhere,
    lack_of_copies,
    lack_of_leaders,
    lack_of_majority,
    never_provided,
    unusable,
)
from stator_operator.pools.observation import (
    Departure,
    ObservedClaim,
    ObservedPod,
    ObservedPool,
)
from stator_operator.pools.planning.actions import (
    DeleteClaim,
    GiveUpNode,
    Plan,
    Reason,
    RestartPod,
    Waiting,
)
from stator_operator.pools.planning.disruption import (
    RECOVERY_SECONDS,
    absence_of_pods,
    unsettled,
    volume_that_goes,
)
from stator_operator.pools.planning.spares import unplaced_spare
from stator_operator.resources.storage_pool import Pool


def plan_replacement(pool: Pool, observed: ObservedPool, draft: Plan) -> bool:
    """Plan the next step of one replacement.

    Return whether one is under way or wanted, in which case no other pod may go.
    """
    wanted = [each for each in observed.claims if _is_wanted(each, pool, observed)]
    # What cannot be taken back goes first, if it can go.
    wanted.sort(key=lambda each: (not each.is_ending, each.name))
    reasons = []
    for claim in wanted:
        pod = observed.pod_called(claim.pod_name)
        assert pod is not None
        evidence = (
            never_provided(claim)
            or unusable(claim, pod, observed)
            or copies_elsewhere(claim, observed)
        )
        if obstacle := _obstacle(pool, claim, pod, observed):
            text = f"pod {pod.name} is to get another volume: {obstacle}"
            if pod.is_to_be_replaced and not pod.serves and observed.nodes is None:
                text += (
                    ". If the pool has never served, it waits for this pod: delete claim"
                    f" {claim.name} and then the pod. Otherwise this volume may have the last copy"
                )
            reasons.append(Waiting(Reason.REPLACEMENT_WAITS, text))
        elif evidence is None:
            reasons.append(_kept(claim, observed))
        else:
            replace_volume(claim, pod, evidence, draft)
            return True
    for each in reasons:
        draft.wait_for(each)
    return bool(wanted)


def plan_successions(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    """Give up nodes that never come back: another has their pod, or neither pod nor volume is.

    Objects are also missing after a restore of etcd, and a node that was given up cannot return.
    So a node that a partition needs is waited for, and one without a successor until it is empty.
    """
    for node in observed.nodes or ():
        if node.is_given_up or node.is_heard or node.needed or not node.zone:
            continue
        generations = range(pool.storage_generation + 1)
        sets = (naming.stateful_set_name(pool.name, node.zone, number) for number in generations)
        if not any(node.pod.startswith(f"{name}-") for name in sets):
            continue
        pod, claim = observed.pod_called(node.pod), observed.claim_of(node.pod)
        successor = observed.node_of(node.pod)  # If it answers, then from another volume.
        has_left = pod is None and claim is None and not (node.replicas or observed.unseen_kept)
        if has_left or (successor is not None and successor.is_heard):
            draft.do(GiveUpNode(node.node_id))


def _is_wanted(claim: ObservedClaim, pool: Pool, observed: ObservedPool) -> bool:
    """Return whether the volume of this claim is to go, and its pod to get another."""
    pod = observed.pod_called(claim.pod_name)
    if pod is None or pod.is_fenced or pod.is_in_maintenance:
        return False
    if claim.departure is not Departure.NONE and claim.ordinal >= pool.pods_in(claim.zone):
        return False  # It leaves; what it holds has its place elsewhere.
    if claim.is_ending or pod.is_to_be_replaced or pod.damage:
        return True
    if pod.is_ending or not pod.is_updated:
        return False  # `stuck_pods.py` first tries a new pod with the same volume.
    delay: float = pool.replace_after_seconds
    is_added = pool.auto_scaling is not None and pod.ordinal >= pool.auto_scaling.pods_min
    if is_added and observed.is_unused(pod.name):
        if claim.is_unprovided:
            return False  # It was added, and has found no room: `auto_scaling.py` takes it back.
        # Else it would be taken back too, and meet the same retained volume at every new try.
        delay = min(delay, RECOVERY_SECONDS)
    return pod.cut_off_seconds >= delay


def _kept(claim: ObservedClaim, observed: ObservedPool) -> Waiting:
    """Say why a volume that may be sound stays, and what a person can do."""
    reason, why = Reason.REPLACEMENT_WAITS, lack_of_copies(claim, observed)
    if (spare := unplaced_spare(claim.zone, observed)) is not None:
        reason, why = Reason.NO_ROOM, f"no machine takes the spare pod {spare.name}"
    return Waiting(
        reason,
        f"pod {claim.pod_name} cannot reach its volume, which may be sound and is kept until every"
        f" partition has three copies elsewhere ({why}). If that lasts, bring the volume back, add"
        f" a machine or pods to zone {claim.zone}, or give the volume up with"
        f" `kubectl stator replace {claim.pod_name}`",
    )


def _obstacle(
    pool: Pool, claim: ObservedClaim, pod: ObservedPod, observed: ObservedPool
) -> str | None:
    """Return why this volume may not go now, even if it is of no more use."""
    # Claims that are being deleted cannot be saved, and would wait for each other for ever.
    away = None if claim.is_ending else volume_that_goes(observed, pod.name)
    if pod.serves:
        away = absence_of_pods(pool, observed, pod.name) or away or unsettled(pool, observed)
    elif not (pod.is_to_be_replaced or claim.is_ending):
        away = _just_failed(observed) or (lack_of_leaders(observed) if pod.damage else None)
    elif pod.lost_seconds is not None:
        away = None  # It has gone already, and a person knows what else is unavailable.
    return away or lack_of_majority(claim, observed)


def _just_failed(observed: ObservedPool) -> str | None:
    """Name a pod whose copies the supervisor still counts, though it may have just lost them."""
    for pod in observed.pods:
        is_recent = pod.unready_seconds < RECOVERY_SECONDS and pod.lost_seconds is None
        if not pod.serves and is_recent and observed.is_heard(pod.name):
            return f"pod {pod.name} does not serve"
    return None


def replace_volume(
    claim: ObservedClaim, pod: ObservedPod | None, evidence: VolumeEvidence, draft: Plan
) -> None:
    """Plan the next step of a volume that may go. A claim stays for as long as its pod does."""
    if not claim.is_ending:
        draft.do(DeleteClaim(evidence))
    if pod is not None and (not pod.is_ending or pod.lost_seconds is not None):
        draft.do(RestartPod(pod.name, pod.uid, at_once=pod.lost_seconds is not None))
