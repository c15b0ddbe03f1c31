"""Plans the move of a pool's data to volumes of another class or size, and to other zones.

In: a `Pool` and what is there. Out: the pods that the pool needs meanwhile, and actions into the
plan of `plan.py`. A zone gets one spare pod while its volumes are replaced, one after the other:

    outdated -> marked LEAVING -> drained -> claim and pod deleted -> new pod, new volume

The spare pod then leaves as in any scale-in (`scale_in.py`), and so do all pods of a zone that the
spec no longer names.

Invariants: only a volume that holds nothing is deleted, so every partition keeps three copies; no
drain begins before the spare pod serves, which proves the new class; the objects alone say how far
it is, so the operator may restart and the spec may change again at any step.

A few large partitions may pass the check of the size and still not fit. The drain then waits until
the size is raised.
"""

from __future__ import annotations

from dataclasses import replace

from stator_operator import naming
from stator_operator.pools.evidence import copies_elsewhere, lack_of_copies
from stator_operator.pools.observation import Departure, ObservedClaim, ObservedPod, ObservedPool
from stator_operator.pools.planning.actions import AnnotateClaim, DrainNode, MarkClaim, Plan, Reason
from stator_operator.pools.planning.disruption import RECOVERY_SECONDS, absence, unsettled
from stator_operator.pools.planning.replacement import replace_volume
from stator_operator.pools.planning.spares import spares_needed
from stator_operator.pools.planning.volumes import is_outdated, shrink_obstacle
from stator_operator.resources.storage_pool import Pool


class Migration:
    """A pool's migration, for one plan.

    `interim`: the pool with its spare pods, and with the zones that it leaves, which are to have no
    pods. All other planning of storage pods follows that one.
    """

    def __init__(self, pool: Pool, observed: ObservedPool) -> None:
        self._pool, self._observed = pool, observed
        self._claim = self._next_claim()
        present = {each.zone for each in observed.sets} | {each.zone for each in observed.claims}
        pods = {zone: pool.pods_in(zone) + self._spares(zone) for zone in pool.zones}
        pods |= dict.fromkeys(sorted(present - set(pool.zones)), 0)
        self.interim = replace(pool, zones=tuple(pods), pods_by_zone=pods)

    @property
    def drained_claim(self) -> ObservedClaim | None:
        """The claim whose drain goes on. None does in a zone that needs its room for a repair."""
        down = {it.zone for it in self._observed.pods if it.unready_seconds >= RECOVERY_SECONDS}
        return None if self._claim is None or self._claim.zone in down else self._claim

    def mark_spares(self, draft: Plan) -> None:
        """Record which claims the spec never asked for, so that none of them is retained."""
        for claim in self._observed.claims:
            if claim.zone not in self._pool.zones or claim.is_ending:
                continue
            is_spare = claim.ordinal >= self._pool.pods_in(claim.zone)
            if is_spare != claim.is_spare and claim.ordinal < self.interim.pods_in(claim.zone):
                value = "true" if is_spare else None
                draft.do(AnnotateClaim(claim.name, claim.uid, naming.SPARE_ANNOTATION, value))

    def plan_step(self, draft: Plan, *, is_busy: bool) -> bool:
        """Plan the next step of the volume whose turn it is. Return whether its pod goes now.

        `is_busy`: this plan already takes a pod down.
        """
        claim, observed = self._claim, self._observed
        if claim is None:
            return False
        if (obstacle := shrink_obstacle(self._pool, (claim,), observed)) is not None:
            draft.wait_for(obstacle)
            return False
        nodes = observed.nodes_of(claim.pod_name)
        why = "a pod is being recreated" if is_busy else self._obstacle(claim)
        if why is None:
            why = "its replicas move to other pods"
            if claim.departure is Departure.NONE:
                draft.do(MarkClaim(claim.name, claim.uid, Departure.LEAVING))
            elif undrained := [each for each in nodes if not each.is_draining]:
                draft.do(*(DrainNode(each.node_id) for each in undrained))
            elif evidence := copies_elsewhere(claim, observed):
                replace_volume(claim, observed.pod_called(claim.pod_name), evidence, draft)
                return True
            elif observed.unseen_kept or not any(each.replicas for each in nodes):
                why = lack_of_copies(claim, observed)
        left = f"{len(self._outdated())} of {self._pool.pods} volumes are still to be replaced"
        draft.wait(Reason.VOLUMES_MIGRATE, f"{left}, first that of pod {claim.pod_name}: {why}")
        return False

    def _obstacle(self, claim: ObservedClaim) -> str | None:
        observed = self._observed
        spare = self._pod_names(claim.zone)[-1]
        if (pod := observed.pod_called(spare)) is not None and pod.obstacle:
            return (
                f"the spare pod {spare} does not start ({pod.obstacle}): check spec.volume, and"
                f" that zone {claim.zone} has room for one more pod"
            )
        if (pod := observed.pod_called(claim.pod_name)) and (
            pod.is_in_maintenance or pod.is_fenced
        ):
            return "it is fenced or in maintenance"
        if observed.roll_obstacle is not None:
            return observed.roll_obstacle  # The pod comes back with the newest template.
        if why := absence(self.interim, observed) or unsettled(self.interim, observed):
            return why
        for name in self._pod_names(claim.zone):
            if not observed.is_heard(name):
                return f"the supervisor has not heard from pod {name}"
            if name != claim.pod_name and any(it.is_draining for it in observed.nodes_of(name)):
                return f"pod {name} is being drained"
        return None

    def _outdated(self) -> list[ObservedClaim]:
        """Return the outdated claims of the pods that the spec asks for."""
        pool = self._pool
        return [
            each
            for each in self._observed.claims
            if each.zone in pool.zones and each.ordinal < pool.pods_in(each.zone)
            if is_outdated(pool, each) and not each.is_unprovided
        ]

    def _next_claim(self) -> ObservedClaim | None:
        """Go on with the claim that has begun. A spare pod's own outdated volume comes first."""
        first = min(
            self._outdated(),
            key=lambda each: (each.departure is Departure.NONE, each.zone, each.ordinal),
            default=None,
        )
        spare = first and self._observed.claim_of(self._pod_names(first.zone)[-1])
        return spare if spare and is_outdated(self._pool, spare) else first

    def _spares(self, zone: str) -> int:
        is_migrating = self._claim is not None and self._claim.zone == zone
        return max(int(is_migrating), spares_needed(self._pool, zone, self._observed))

    def _pod_names(self, zone: str) -> list[str]:
        """Return the names of a zone's pods, and last that of its spare pod."""
        name = self._pool.set_name(zone)
        return [f"{name}-{ordinal}" for ordinal in range(self._pool.pods_in(zone) + 1)]


def is_superseded(interim: Pool, pod: ObservedPod, observed: ObservedPool) -> bool:
    """Return whether a migration ends this pod anyway, so that a roll should skip it.

    The new template may select machines that cannot reach its volume.
    """
    claim = observed.claim_of(pod.name)
    return not interim.pods_in(pod.zone) or (claim is not None and is_outdated(interim, claim))
