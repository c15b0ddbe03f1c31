"""The StatefulSet of each zone: how many pods, how large their volumes.

In: a `Pool` and what is there. Out: actions into the plan of `plan.py`. Until all claims of a
zone have grown, or for ever where their class cannot, the set keeps the size that it has, and all
else of it is as wanted. A size that the volumes have not got can be taken back.
Invariants: a volume is never made smaller; a pod whose volume may hold
data is not taken away, except that a suspended pool has none, and all its volumes; a StatefulSet of
somebody else is left alone.
"""

from __future__ import annotations

from dataclasses import replace

from stator_operator import naming
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.pools.observation import Departure, ObservedClaim, ObservedPool, ObservedSet
from stator_operator.pools.planning.actions import (
    Apply,
    DeleteClaim,
    GrowClaim,
    LowerClaim,
    OrphanSet,
    Plan,
    Reason,
    RestartPod,
    taken_text,
)
from stator_operator.resources.quantity import amount
from stator_operator.resources.storage_pool import Pool

SMALLEST_VOLUME = "1Gi"  # that the definition allows


def is_foreign(pool: Pool, present: ObservedSet | None) -> bool:
    """Whether what has our StatefulSet's name is somebody else's."""
    if present is None:
        return False
    return not present.is_ours or present.owner_uid not in (None, pool.uid)


def plan_set(pool: Pool, zone: str, observed: ObservedPool, draft: Plan) -> None:
    """Have the zone's StatefulSet as it is wanted."""
    name = naming.stateful_set_name(pool.name, zone)
    present = observed.set_of(zone)
    if is_foreign(pool, present):
        draft.wait(Reason.NAME_TAKEN, taken_text("StatefulSet", name))
        return
    if present is not None and present.is_ending:
        draft.wait(Reason.SET_IS_ENDING, f"StatefulSet {name} is being deleted")
        return
    too_small = _claims_to_grow(pool, zone, observed)
    draft.do(*(GrowClaim(each.name, pool.volume_size) for each in too_small))
    if present is not None and amount(present.volume_size) < amount(pool.volume_size):
        if not too_small:
            draft.do(OrphanSet(name, present.uid))
            return
        # A set's own claims cannot be changed, and those that there are may take their time.
        pool = replace(pool, volume_size=present.volume_size)
    elif present is not None and amount(present.volume_size) > amount(pool.volume_size):
        if amount(size_given(observed)) <= amount(pool.volume_size):
            _withdraw_size(pool, present, observed, draft)
            return
        draft.wait(
            Reason.VOLUMES_ARE_LARGER,
            f"StatefulSet {name} asks for volumes of {present.volume_size}: set"
            f" spec.volume.size, now {pool.volume_size}, to at least that",
        )
        return
    pods = 0 if pool.is_suspended else pods_to_have(pool, zone, observed)
    draft.do(Apply(stateful_set(pool, zone, pods)))
    _replace_unprovided_claims(pool, zone, observed, draft)
    _say_what_has_not_grown(pool, zone, observed, draft)


def size_given(observed: ObservedPool) -> str:
    """The largest size that the storage class has given to all of the pool's volumes.

    The pool's size may be set back as far as this. A volume that was given more than its claim
    asks for counts by the claim.
    """
    given = (
        min(each.size, each.capacity or each.size, key=amount)
        for each in observed.claims
        if not (each.is_unprovided or each.is_ending)
    )
    return min(given, key=amount, default=SMALLEST_VOLUME)


def _withdraw_size(pool: Pool, present: ObservedSet, observed: ObservedPool, draft: Plan) -> None:
    """Lower the claims first: only the old set tells them from claims that a person has grown."""
    for claim in observed.claims:
        is_ours = claim.zone == present.zone and amount(claim.size) == amount(present.volume_size)
        # Kubernetes refuses a request that is not above what the volume has.
        if is_ours and claim.capacity and amount(claim.capacity) < amount(pool.volume_size):
            draft.do(LowerClaim(claim.name, pool.volume_size))
    draft.do(OrphanSet(naming.stateful_set_name(pool.name, present.zone), present.uid))


def _replace_unprovided_claims(pool: Pool, zone: str, observed: ObservedPool, draft: Plan) -> None:
    """A claim without a volume cannot be changed. The set makes a new one with the next pod."""
    for claim in observed.claims:
        is_too_large = amount(claim.size) > amount(pool.volume_size)
        if claim.zone == zone and claim.is_unprovided and is_too_large and not claim.is_ending:
            draft.do(DeleteClaim(claim.name, claim.uid))
            if (pod := observed.pod_called(claim.pod_name)) is not None:
                draft.do(RestartPod(pod.name, pod.uid, at_once=True))


def _say_what_has_not_grown(pool: Pool, zone: str, observed: ObservedPool, draft: Plan) -> None:
    """A volume that no pod uses may grow only when one does, so it is not waited for."""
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
    """As many as are wanted, and never fewer than may have data.

    A StatefulSet takes away its last pods first, so one that must stay keeps all before it.
    """
    claims = [each for each in observed.claims if each.zone == zone]
    staying = [each.ordinal for each in claims if not is_released(each, observed)]
    claimed = {each.pod_name for each in claims}
    # A pod without a claim is seen where lists are of different moments.
    staying += [
        each.ordinal for each in observed.pods if each.zone == zone and each.name not in claimed
    ]
    return max([pool.pods_in(zone), *(ordinal + 1 for ordinal in staying)])


def is_released(claim: ObservedClaim, observed: ObservedPool) -> bool:
    """Whether the claim's pod may be taken away: its volume was seen to be empty, and still is."""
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
    """Whether Kubernetes is about to start the claim's pod."""
    present = observed.set_of(claim.zone)
    return present is not None and not present.is_ending and claim.ordinal < present.pods


def _claims_to_grow(pool: Pool, zone: str, observed: ObservedPool) -> list[ObservedClaim]:
    """Claims that are too small. One that somebody made larger than the spec says stays so."""
    return [
        each
        for each in observed.claims
        if each.zone == zone and not each.is_ending and amount(each.size) < amount(pool.volume_size)
    ]
