"""Decides how many spare pods a zone needs, to rebuild the replicas of volumes out of reach. Pure.

A zone gets one spare pod that can run, and keeps it until all its regular pods take replicas again.
A further one is added only if the volume of the one before is out of reach too, as a retained
volume on the same lost machine is.

The unreachable node is not given up to speed the repair, because its volume could then not return.

A spare pod may take a zone's last room. The regular pod then waits for another machine.
"""

from __future__ import annotations

from stator_operator.pools.evidence import lack_of_copies, may_be_sound
from stator_operator.pools.observation import Departure, ObservedClaim, ObservedPod, ObservedPool
from stator_operator.pools.planning.actions import Plan, Reason
from stator_operator.pools.planning.disruption import RECOVERY_SECONDS
from stator_operator.resources.storage_pool import Pool

SPARES_MAX = 4  # While a zone's storage driver is down, every new volume is out of reach.


def spares_needed(pool: Pool, zone: str, observed: ObservedPool) -> int:
    pods, set_name = pool.pods_in(zone), pool.set_name(zone)
    names = [f"{set_name}-{ordinal}" for ordinal in range(pods + SPARES_MAX)]
    regular, spares = names[:pods], list(enumerate(names[pods:], 1))
    if all(_takes_replicas(name, observed) for name in regular):
        return 0
    in_use = max(
        (count for count, name in spares if _is_in_use(observed.claim_of(name))), default=0
    )
    if not any(_awaits_copies(pool, name, observed) for name in regular):
        return in_use or int(_has_taken_room(pool, names[pods], regular, observed))
    usable = (count for count, name in spares if not _awaits_copies(pool, name, observed))
    return max(in_use, next(usable, SPARES_MAX))


def _awaits_copies(pool: Pool, pod_name: str, observed: ObservedPool) -> bool:
    pod, claim = observed.pod_called(pod_name), observed.claim_of(pod_name)
    if pod is None or claim is None or pod.is_fenced or pod.is_in_maintenance:
        return False
    if pod.cut_off_seconds < pool.replace_after_seconds:
        return False
    return may_be_sound(claim, pod, observed) and lack_of_copies(claim, observed) is not None


def _has_taken_room(pool: Pool, spare: str, regular: list[str], observed: ObservedPool) -> bool:
    """Return whether a spare pod may have taken the room of a regular pod that cannot be placed.

    A spare pod may fill its machine before its claim is marked, which hides why it was added.
    """
    claim = observed.claim_of(spare)
    if claim is None or claim.is_unprovided or claim.departure is not Departure.NONE:
        return False
    return any(
        pod.is_unschedulable and pod.unready_seconds >= pool.replace_after_seconds
        for pod in observed.pods
        if pod.name in regular and not observed.is_unused(pod.name)
    )


def _takes_replicas(pod_name: str, observed: ObservedPool) -> bool:
    claim = observed.claim_of(pod_name)
    stays = claim is not None and claim.departure is Departure.NONE and not claim.is_ending
    return stays and observed.is_heard(pod_name)


def _is_in_use(claim: ObservedClaim | None) -> bool:
    if claim is None or not claim.is_spare or claim.is_unprovided:
        return False
    return claim.departure is Departure.NONE


def unplaced_spare(zone: str, observed: ObservedPool) -> ObservedPod | None:
    """Return the zone's last spare pod, if no machine has taken it for longer than one may boot."""
    spares = (each for each in observed.claims if each.zone == zone and each.is_spare)
    last = max(spares, key=lambda each: each.ordinal, default=None)
    pod = None if last is None else observed.pod_called(last.pod_name)
    return pod if pod is not None and _is_unplaced(pod) else None


def report_crowding(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    """Report regular pods that find no room beside the spare pod, which waits for them."""
    spares = (it for it in observed.claims if _is_in_use(it) and observed.is_heard(it.pod_name))
    by_zone = {each.zone: each.pod_name for each in spares if each.zone in pool.zones}
    for pod in observed.pods:
        claim = observed.claim_of(pod.name)
        is_cut_off = pod.cut_off_seconds and claim is not None and not claim.is_unprovided
        if pod.zone in by_zone and _is_unplaced(pod) and not is_cut_off:
            draft.wait(
                Reason.NO_ROOM,
                f"no machine takes pod {pod.name}, and the spare pod {by_zone[pod.zone]} holds its"
                f" replicas until it runs: add a machine to zone {pod.zone} for that time",
            )


def _is_unplaced(pod: ObservedPod) -> bool:
    return pod.is_unschedulable and pod.unready_seconds >= RECOVERY_SECONDS
