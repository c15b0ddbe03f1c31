"""Plans the supervisor's volume that versions 0.1.0 and 0.1.1 need, and its removal.

Their supervisor keeps the control records on its volume. With a newer image it moves them to the
storage pods, and then reports an epoch. A new pool comes here only if it names an image whose tag
is not a later version, because then only that epoch shows what the image can do.

    StatefulSet -(an epoch)-> StatefulSet and Deployment -(one of its pods is ready)-> Deployment

Invariants: the objects alone say how far it is; no Deployment is made beside a claim whose record
has not moved; such a claim is replaced only on request or with its machine, and never while the
storage pods of two zones do not serve, for the catalog is rebuilt from them.
"""

from __future__ import annotations

import re
from dataclasses import replace

from stator_operator import naming
from stator_operator.objects.supervisor import supervisor_set
from stator_operator.pools.evidence import (
    copies_elsewhere,
    lack_of_copies,
    never_provided,
    unusable,
)
from stator_operator.pools.observation import (
    ObservedClaim,
    ObservedPod,
    ObservedPool,
    ObservedSupervisors,
)
from stator_operator.pools.planning.actions import (
    Apply,
    Delete,
    DeleteClaim,
    Plan,
    Reason,
    RestartPod,
)
from stator_operator.pools.planning.disruption import volume_that_goes
from stator_operator.pools.planning.replacement import replace_volume
from stator_operator.resources.quantity import amount
from stator_operator.resources.storage_pool import Pool

SMALL_VOLUME = "20Gi"
PROVISIONING_SECONDS = 120.0
FIRST_WITHOUT_VOLUME = (0, 2)  # the major and minor version
_VERSION_TAG = re.compile(r":v?(\d+)\.(\d+)\.\d+(?:-[\w.-]+)?(?:@[\w:]+)?$")


def is_needed(pool: Pool, found: ObservedSupervisors) -> bool:
    """Return whether the control records may be on a supervisor's volume, now or once it runs."""
    if found.has_deployment or found.epoch:
        return False
    return bool(found.set_uid or found.claim) or _may_be_version_0_1(pool)


def _may_be_version_0_1(pool: Pool) -> bool:
    if pool.image == pool.settings.image:
        return False
    tag = _VERSION_TAG.search(pool.image)
    return tag is None or (int(tag[1]), int(tag[2])) < FIRST_WITHOUT_VOLUME


def plan_until_moved(pool: Pool, observed: ObservedPool, draft: Plan) -> bool:
    """Plan the one supervisor with a volume. Return whether that volume is being replaced."""
    _plan_set(pool, observed, draft)
    if observed.supervisors.epoch == 0:
        text = "the supervisor's record moves to the storage pods when all run the new image"
        draft.wait(Reason.RECORD_MOVES, text)
    return not pool.is_suspended and _plan_replacement(pool, observed, draft)


def _plan_set(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    """Plan the StatefulSet of the supervisor with a volume.

    The volume is temporary, so it keeps its class and size unless it was never provided.
    """
    found, claim = observed.supervisors, observed.supervisors.claim
    wanted = _volume_size(pool, found)
    size = found.volume_size or wanted
    has_size = amount(size) in (amount(wanted), amount(pool.volume_size))
    is_as_wanted = has_size and found.storage_class == pool.storage_class
    if found.set_uid is None:
        if claim is not None and (evidence := never_provided(claim)):
            draft.do(DeleteClaim(evidence))  # The former set has left it.
        draft.do(Apply(supervisor_set(replace(pool, volume_size=wanted))))
    elif claim is not None and claim.is_unprovided and not is_as_wanted:
        draft.do(Delete("StatefulSet", naming.supervisor_name(pool.name), found.set_uid))
    else:
        as_it_is = replace(pool, storage_class=found.storage_class, volume_size=size)
        draft.do(Apply(supervisor_set(as_it_is)))


def _volume_size(pool: Pool, found: ObservedSupervisors) -> str:
    """Return the size of the supervisor's volume.

    A small one spares quotas and bills, but the storage class may provide only the pool's size.
    """
    pod, claim = found.pod_with_volume, found.claim
    has_waited = pod is not None and pod.unready_seconds >= PROVISIONING_SECONDS
    if claim is not None and claim.is_unprovided and (has_waited or found.set_uid is None):
        return pool.volume_size
    return min(pool.volume_size, SMALL_VOLUME, key=amount)


def plan_removal(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    """Plan to delete the StatefulSet and its claim, once another supervisor can lead."""
    found = observed.supervisors
    pod, claim = found.pod_with_volume, found.claim
    if found.epoch and any(each.serves for each in found.pods):
        if found.set_uid is not None:
            draft.do(Delete("StatefulSet", naming.supervisor_name(pool.name), found.set_uid))
        if claim is not None and not claim.is_ending:
            if evidence := never_provided(claim) or copies_elsewhere(claim, observed):
                draft.do(DeleteClaim(evidence))
            else:
                text = f"claim {claim.name} is kept for now: {lack_of_copies(claim, observed)}"
                draft.wait(Reason.RECORD_MOVES, text)
        if pod is not None and pod.lost_seconds is not None:
            draft.do(RestartPod(pod.name, pod.uid, at_once=True))  # It would hold its claim.
    elif found.set_uid is not None:
        _plan_set(pool, observed, draft)
        if not pool.is_suspended:
            text = "the supervisor's volume goes when a supervisor without one is ready"
            draft.wait(Reason.RECORD_MOVES, text)


def _plan_replacement(pool: Pool, observed: ObservedPool, draft: Plan) -> bool:
    """Plan a step if the volume is lost before its record has moved.

    Return whether one is taken.
    """
    pod, claim = observed.supervisors.pod_with_volume, observed.supervisors.claim
    if pod is not None and _is_stuck(pod):
        draft.do(RestartPod(pod.name, pod.uid))
        return False
    if pod is None or claim is None or not _is_wanted(pool, pod, claim):
        return False
    if (evidence := never_provided(claim) or unusable(claim, pod, observed)) is None:
        obstacle: str | None = (
            "its volume may be sound, and has the only copy of the supervisor's record: bring its"
            f" machine back, or give the volume up by deleting claim {claim.name}"
        )
    elif (obstacle := _obstacle(pool, pod, observed)) is None:
        replace_volume(claim, pod, evidence, draft)
        return True
    draft.wait(Reason.REPLACEMENT_WAITS, f"pod {pod.name} is to get another volume: {obstacle}")
    return False


def _is_stuck(pod: ObservedPod) -> bool:
    """Return whether the pod is down with an old template, and so must be deleted.

    A StatefulSet's rolling update waits for its pod to be ready, even with a broken template.
    """
    is_down = not (pod.is_ready or pod.is_started or pod.is_ending)
    return is_down and not (pod.is_updated or pod.is_in_maintenance)


def _is_wanted(pool: Pool, pod: ObservedPod, claim: ObservedClaim) -> bool:
    """Return whether the volume is to go. The supervisor cannot be fenced."""
    if pod.is_in_maintenance:
        return False
    if claim.is_ending or pod.is_to_be_replaced:
        return True
    return pod.lost_seconds is not None and pod.lost_seconds >= pool.replace_after_seconds


def _obstacle(pool: Pool, pod: ObservedPod, observed: ObservedPool) -> str | None:
    """Return why the volume may not go now."""
    serving = {zone: [e.serves for e in observed.pods if e.zone == zone] for zone in pool.zones}
    away = [zone for zone, pods in serving.items() if not pods or not all(pods)]
    if len(away) > 1:
        return f"storage pods of zones {', '.join(away)} do not serve, and could not report all"
    # One that has gone has nobody to wait for: without it no volume of a storage pod goes either.
    return volume_that_goes(observed, pod.name) if pod.serves else None
