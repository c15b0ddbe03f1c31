"""The StatefulSet of each zone: how many pods, and of which size and class their volumes are.

In: a `Pool` and what is there. Out: actions into the plan of `plan.py`. Until all claims of a
zone have grown, or for ever where their class cannot, the set keeps the size that it has, and all
else of it is as wanted. A size that the volumes have not got can be taken back.
For another class or a smaller size the set is replaced at once, and `migration.py` then replaces
the volumes. Invariants: claims are marked before their set goes, since only the set shows that the
spec has changed; a pod whose volume may hold data is not taken away, except that a suspended pool
has none, and all its volumes; a StatefulSet of somebody else is left alone.
"""

from __future__ import annotations

from dataclasses import replace

from stator_operator import naming
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.pools.evidence import never_provided
from stator_operator.pools.observation import Departure, ObservedClaim, ObservedPool, ObservedSet
from stator_operator.pools.planning.actions import (
    AnnotateClaim,
    Apply,
    Delete,
    DeleteClaim,
    GrowClaim,
    LowerClaim,
    OrphanSet,
    Plan,
    Reason,
    RestartPod,
    taken_text,
)
from stator_operator.pools.planning.volumes import differs, is_outdated, shrink_obstacle
from stator_operator.resources.quantity import amount
from stator_operator.resources.storage_pool import Pool

SMALLEST_VOLUME = "1Gi"  # that the CRD allows


def is_foreign(pool: Pool, present: ObservedSet | None) -> bool:
    """Return whether the object with our StatefulSet's name is somebody else's."""
    if present is None:
        return False
    return not present.is_ours or present.owner_uid not in (None, pool.uid)


def plan_set(pool: Pool, zone: str, pods: int, observed: ObservedPool, draft: Plan) -> None:
    """Plan to bring a zone's StatefulSet to the spec, with so many pods."""
    name = pool.set_name(zone)
    present = observed.set_of(zone)
    if is_foreign(pool, present):
        draft.wait(Reason.NAME_TAKEN, taken_text("StatefulSet", name))
        return
    if present is not None and present.is_ending:
        _mark_claims(pool, present, observed, draft)  # It may have made one more at the last.
        draft.wait(Reason.SET_IS_ENDING, f"StatefulSet {name} is being deleted")
        return
    if not pods and not any(each.zone == zone for each in observed.pods):
        if present is not None:
            _mark_claims(pool, present, observed, draft)  # The zone may be added again.
            draft.do(Delete("StatefulSet", name, present.uid))
        return
    too_small = _claims_to_grow(pool, zone, observed) if zone in pool.zones else []
    if too_small and present is not None and not needs_new_volumes(pool, present):
        _mark_claims(pool, present, observed, draft)  # The size may be set back at once.
    draft.do(*(GrowClaim(each.name, pool.volume_size) for each in too_small))
    if pool.is_suspended:
        pods = 0
    if present is None or not _has_other_template(pool, present):
        draft.do(Apply(stateful_set(pool, zone, pods)))
        if present is not None:
            _follow_template(pool, zone, observed, draft)
        _say_what_has_not_grown(pool, zone, observed, draft)
    elif zone in pool.zones and _may_replace(pool, present, observed, draft):
        _mark_claims(pool, present, observed, draft)
        _lower_claims(pool, present, observed, draft)
        draft.do(OrphanSet(name, present.uid))
    else:
        as_it_is = replace(
            pool, volume_size=present.volume_size, storage_class=present.storage_class
        )
        draft.do(Apply(stateful_set(as_it_is, zone, pods)))


def _has_other_template(pool: Pool, present: ObservedSet) -> bool:
    return present.has_other_class or amount(present.volume_size) != amount(pool.volume_size)


def needs_new_volumes(pool: Pool, present: ObservedSet) -> bool:
    return present.has_other_class or amount(present.volume_size) > amount(pool.volume_size)


def _may_replace(pool: Pool, present: ObservedSet, observed: ObservedPool, draft: Plan) -> bool:
    """Return whether the set may get the spec's claim template now."""
    if not needs_new_volumes(pool, present):
        return not _claims_to_grow(pool, present.zone, observed)
    claims = [each for each in observed.claims if each.zone == present.zone]
    if not observed.hears_any_node and any(each.is_unprovided for each in claims):
        return True  # No supervisor may be able to lead until these pods have volumes.
    if (obstacle := shrink_obstacle(pool, claims, observed)) is not None:
        draft.wait_for(obstacle)
    return obstacle is None


def _mark_claims(pool: Pool, present: ObservedSet, observed: ObservedPool, draft: Plan) -> None:
    """Mark the claims that are to follow the spec, whatever it says once the set is gone."""
    for claim in observed.claims:
        if claim.zone != present.zone or claim.predates_template or claim.is_ending:
            continue
        if needs_new_volumes(pool, present) or not differs(pool, claim):
            draft.do(_former_template(claim, present.storage_class or ""))


def _former_template(claim: ObservedClaim, storage_class: str | None) -> AnnotateClaim:
    return AnnotateClaim(claim.name, claim.uid, naming.FORMER_TEMPLATE_ANNOTATION, storage_class)


def size_given(observed: ObservedPool) -> str:
    """Return the largest size that the storage class has given to all of the pool's volumes.

    The pool's size can be set back as far as this without replacing that volume. A volume that was
    given more than its claim asks for counts by the claim.
    """
    given = (
        each.size_given for each in observed.claims if not (each.is_unprovided or each.is_ending)
    )
    return min(given, key=amount, default=SMALLEST_VOLUME)


def _lower_claims(pool: Pool, present: ObservedSet, observed: ObservedPool, draft: Plan) -> None:
    """Lower the claims first: only the old set tells them from claims that a person has grown."""
    for claim in observed.claims:
        is_ours = claim.zone == present.zone and amount(claim.size) == amount(present.volume_size)
        # Kubernetes refuses a request that is not above what the volume has.
        if (
            is_ours
            and claim.capacity
            and amount(claim.capacity) < amount(pool.volume_size) < amount(claim.size)
        ):
            draft.do(LowerClaim(claim.name, pool.volume_size))


def _follow_template(pool: Pool, zone: str, observed: ObservedPool, draft: Plan) -> None:
    """Unmark the claims that match the spec, and delete others that never got a volume.

    A claim without a volume cannot be changed. The set makes a new one with the next pod.
    """
    for claim in observed.claims:
        if claim.zone != zone or claim.is_ending:
            continue
        has_other_size = amount(claim.size) != amount(pool.volume_size)
        if (evidence := never_provided(claim)) and (has_other_size or is_outdated(pool, claim)):
            draft.do(DeleteClaim(evidence))
            if (pod := observed.pod_called(claim.pod_name)) is not None:
                draft.do(RestartPod(pod.name, pod.uid, at_once=True))
        elif claim.predates_template and not differs(pool, claim):
            draft.do(_former_template(claim, None))


def _say_what_has_not_grown(pool: Pool, zone: str, observed: ObservedPool, draft: Plan) -> None:
    """Report the volumes that have not grown yet.

    One that no pod uses may grow only when a pod does, so it is not waited for.
    """
    for claim in observed.claims:
        if claim.zone != zone or not claim.capacity or observed.pod_called(claim.pod_name) is None:
            continue
        if amount(claim.capacity) < amount(pool.volume_size) <= amount(claim.size):
            draft.wait(
                Reason.VOLUMES_GROW,
                f"claim {claim.name} has {claim.capacity} of {pool.volume_size}: if that lasts, see"
                " its Events, or set spec.volume.size back",
            )


def pods_to_have(pool: Pool, zone: str, observed: ObservedPool) -> int:
    """Return a zone's number of pods: as many as are wanted, and at least all that may have data.

    A StatefulSet takes away its last pods first, so one that must stay keeps all before it.
    """
    return max(pool.pods_in(zone), _pods_that_stay(zone, observed))


def _pods_that_stay(zone: str, observed: ObservedPool) -> int:
    claims = [each for each in observed.claims if each.zone == zone]
    staying = [each.ordinal for each in claims if not is_released(each, observed)]
    claimed = {each.pod_name for each in claims}
    # A pod without a claim is seen where lists are of different moments.
    staying += [
        each.ordinal for each in observed.pods if each.zone == zone and each.name not in claimed
    ]
    return max(staying, default=-1) + 1


def is_released(claim: ObservedClaim, observed: ObservedPool) -> bool:
    """Return whether a claim's pod may be taken away, as its volume was and still is empty."""
    if claim.is_ending and observed.pod_called(claim.pod_name) is None:
        return True  # Nothing comes back with it.
    if claim.departure is not Departure.EMPTY:
        return False
    nodes = observed.nodes_of(claim.pod_name)
    if any(node.replicas or (node.is_heard and not node.is_draining) for node in nodes):
        return False
    # Unless something runs on it, it cannot have been given anything since.
    runs = observed.pod_called(claim.pod_name) is not None or _is_due(claim, observed)
    return observed.nodes is not None or not runs


def _is_due(claim: ObservedClaim, observed: ObservedPool) -> bool:
    """Return whether Kubernetes is about to start the claim's pod."""
    present = observed.set_of(claim.zone)
    return present is not None and not present.is_ending and claim.ordinal < present.pods


def _claims_to_grow(pool: Pool, zone: str, observed: ObservedPool) -> list[ObservedClaim]:
    """Return the claims that are too small. One that somebody has made larger stays so.

    One whose class changes is replaced instead, as that class may be unable to grow. So is one
    without a volume, which Kubernetes does not let grow.
    """
    present = observed.set_of(zone)
    if present is not None and present.has_other_class:
        return []
    return [
        each
        for each in observed.claims
        if each.zone == zone and not each.is_ending and amount(each.size) < amount(pool.volume_size)
        if not (each.is_unprovided or is_outdated(pool, each))
    ]
