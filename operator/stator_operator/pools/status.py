"""What a StoragePool's status says: numbers, zones, and conditions that say what to change.

In: what `plan.py` was given and what it decided. Out: the status. Invariant: the same world
gives the same status, so that nothing is written while nothing changes.
"""

from __future__ import annotations

from collections.abc import Iterable

from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition, is_true, merged
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.health import health_conditions
from stator_operator.pools.observation import (
    Departure,
    ObservedArchive,
    ObservedPod,
    ObservedPool,
)
from stator_operator.pools.planning.actions import (
    ASKED_FOR,
    PASSING,
    Delete,
    DeleteClaim,
    GrowClaim,
    MarkClaim,
    OrphanSet,
    Plan,
    Reason,
    RestartPod,
    Waiting,
)
from stator_operator.pools.planning.auto_scaling import Scaled
from stator_operator.pools.planning.birth import how_to_discard, incarnation_for_status
from stator_operator.pools.planning.encryption import encryption_conditions
from stator_operator.pools.planning.gateways import gateway_conditions
from stator_operator.pools.planning.scaling_record import record_status
from stator_operator.pools.planning.sets import needs_new_volumes, size_given
from stator_operator.resources.quantity import amount
from stator_operator.resources.storage_pool import Archive, Pool

ARCHIVE_LAG_SECONDS_MAX = 300


def pool_status(
    pool: Pool,
    observed: ObservedPool,
    plan: Plan,
    before: Object,
    now: str,
    scaled: Scaled | None = None,
    further: Iterable[Condition] = (),
) -> Object:
    """Return a pool's status. `before` is the present one, and `now` a time in RFC 3339."""
    conditions = (
        _accepted(plan),
        _progressing(pool, observed, plan),
        _replicated(observed),
        _ready(pool, observed, before),
        _suspended(pool, observed),
        *_standby(pool, observed),
        *(() if pool.archive is None else (_archiving(pool.archive, observed.archive),)),
        *encryption_conditions(pool, observed),
        *(() if scaled is None else (scaled.condition,)),
        *gateway_conditions(pool, observed),
        *health_conditions(pool, observed, before),
        *further,
    )
    zones = [_zone(pool, observed, zone) for zone in pool.zones]
    status: Object = {
        "observedGeneration": pool.generation,
        "clusterId": pool.cluster_id,
        "podsPerZone": min(zone["pods"] for zone in zones),
        "selector": naming.storage_selector_text(pool.name),
        "pods": len(observed.pods),
        "readyPods": sum(each.serves for each in observed.pods),
        "zones": zones,
        "conditions": merged(conditions, before.get("conditions", []), pool.generation, now),
    }
    if incarnation := incarnation_for_status(pool, observed):
        status["incarnation"] = incarnation
    if amount(least := size_given(observed)) < amount(pool.volume_size):
        status["volumeSizeMin"] = least
    if observed.partitions is not None:
        status["hasTables"] = observed.partitions > 0
    elif "hasTables" in before:  # A pool that is suspended or down stays protected.
        status["hasTables"] = before["hasTables"]
    elif pool.cluster_id != pool.uid:  # Its volumes are older than the object, and may have tables.
        status["hasTables"] = True
    if scaled is not None:
        status["autoScaling"] = record_status(scaled.record)
    is_queued = any(each.reason == Reason.UPGRADE_QUEUED for each in plan.waiting)
    if observed.pods and not is_queued and all(each.is_updated for each in observed.pods):
        status["image"] = pool.image
    elif "image" in before:
        status["image"] = before["image"]
    return status


def _zone(pool: Pool, observed: ObservedPool, zone: str) -> Object:
    pods = [each for each in observed.pods if each.zone == zone]
    return {
        "name": zone,
        "statefulSet": pool.set_name(zone),
        "pods": len(pods),
        "readyPods": sum(each.serves for each in pods),
        "updatedPods": sum(each.is_updated for each in pods),
    }


def _standby(pool: Pool, observed: ObservedPool) -> tuple[Condition, ...]:
    """Return the condition StandbyReady, unless the pool is to have no standby."""
    if pool.is_suspended:
        return ()
    found = observed.supervisors
    cause = _why_not_started(found.pods)
    if found.leader is None:
        text = (
            "no supervisor leads: they need the storage pods of two zones, or of all three for a"
            " birth, and the pool key"
        )
        way_out = how_to_discard(pool, observed)
        return (Condition("StandbyReady", False, "NoLeader", text + cause + way_out),)
    if not any(each.serves and each.name != found.leader for each in found.pods):
        text = f"pod {found.leader} leads, and no other supervisor is ready"
        return (Condition("StandbyReady", False, "NoStandby", text + cause),)
    return (Condition("StandbyReady", True, "SupervisorStandsBy", f"pod {found.leader} leads"),)


def _accepted(plan: Plan) -> Condition:
    """Return the condition Accepted, which says whether the spec can be carried out."""
    refused = [each for each in plan.waiting if each.reason not in PASSING | ASKED_FOR]
    if not refused:
        return Condition("Accepted", True, "Accepted")
    return Condition("Accepted", False, refused[0].reason, _text(refused))


def _progressing(pool: Pool, observed: ObservedPool, plan: Plan) -> Condition:
    """Return the condition Progressing, which says whether something is being changed."""
    doing = _doing(pool, plan, observed)
    if doing is not None:
        return Condition("Progressing", True, *doing)
    waits = [each for each in plan.waiting if each.reason in PASSING]
    if waits:
        return Condition("Progressing", True, waits[0].reason, _text(waits))
    wanted = 0 if pool.is_suspended else pool.pods
    if pool.is_suspended and observed.pods:
        return Condition("Progressing", True, "PodsEnd", "not all pods have ended yet")
    if len(observed.pods) < wanted:
        return Condition("Progressing", True, Reason.PODS_START, "not all pods are there yet")
    if len(observed.pods) > wanted and not plan.waiting:
        return Condition("Progressing", True, "PodsLeave", "there are more pods than the spec has")
    asked = [each for each in plan.waiting if each.reason in ASKED_FOR]
    if asked:
        return Condition("Progressing", False, asked[0].reason, _text(asked))
    return Condition("Progressing", False, "AsWanted")


def _doing(pool: Pool, plan: Plan, observed: ObservedPool) -> tuple[str, str] | None:
    """Return the reason and the message for the most telling action of the plan."""
    emptied = {each.name for each in observed.claims if each.departure is Departure.EMPTY}
    emptied |= {each.name for each in observed.earlier_claims}
    migrating = {each.uid for each in observed.sets if needs_new_volumes(pool, each)}
    for action in plan.actions:
        match action:
            case Delete("StatefulSet", name):
                return "PodsLeave", f"StatefulSet {name} is needed no more"
            case DeleteClaim(evidence):
                text = f"claim {evidence.claim} is deleted, because {evidence.reason}"
                return ("PodsLeave" if evidence.claim in emptied else "VolumeReplaced"), text
            case OrphanSet(name, uid) if uid in migrating:
                return Reason.VOLUMES_MIGRATE, f"StatefulSet {name} gets a new claim template"
            case GrowClaim() | OrphanSet():
                return "VolumesGrow", f"to {pool.volume_size} each"
            case RestartPod(name) | Delete("Pod", name):
                return "PodRestarts", f"pod {name}"
            case MarkClaim(name, _, departure) if departure is not Departure.NONE:
                return "PodsLeave", f"claim {name}"
    return None


def _replicated(observed: ObservedPool) -> Condition:
    if observed.lacking is None or not (observed.lacking or observed.hears_any_node):
        return Condition("FullyReplicated", None, "NotAsked", "no storage pod has answered yet")
    if observed.lacking:
        text = f"{observed.lacking} partitions lack a replica"
        return Condition("FullyReplicated", False, "ReplicasLacking", text)
    return Condition("FullyReplicated", True, "AllReplicas")


def _archiving(archive: Archive, observed: ObservedArchive | None) -> Condition:
    """Return the condition Archiving, which says whether changes and backups reach the store."""
    if observed is None:
        return Condition("Archiving", None, "NotAsked", "no supervisor with an archive answers")
    if observed.trouble is not None:
        reason, message = observed.trouble
        where = {
            "KeyMissing": f"the entry `keys` of Secret {archive['keysSecretName']}",
            "AccessRefused": "the Secret of spec.archive.credentialsSecretName",
        }.get(reason, "spec.archive")
        return Condition("Archiving", False, reason, f"{message} (see {where})")
    behind = sorted(name for name, lag in observed.lags.items() if lag > ARCHIVE_LAG_SECONDS_MAX)
    if behind:
        text = (
            f"the archive of {', '.join(behind[:10])} is more than {ARCHIVE_LAG_SECONDS_MAX} s"
            " behind: see the logs of the storage pods"
        )
        return Condition("Archiving", False, "ArchiveLags", text)
    if observed.awaited is not None:
        return Condition("Archiving", None, "ArchiveAwaited", observed.awaited)
    return Condition("Archiving", True, "StoreAnswers")


def _suspended(pool: Pool, observed: ObservedPool) -> Condition:
    """Return the condition Suspended, which says whether the pool has no pods on purpose."""
    if not pool.is_suspended:
        return Condition("Suspended", False, "NotAsked")
    if observed.pods:
        return Condition("Suspended", False, "PodsEnd", "not all pods have ended yet")
    return Condition("Suspended", True, "AsAsked", "set spec.suspend to false to have it serve")


def _ready(pool: Pool, observed: ObservedPool, before: Object) -> Condition:
    """Return the condition Ready, which says whether the pool serves.

    It becomes ready when every gateway can make a table. It stays so while all storage pods and one
    gateway serve: items need no supervisor, whose absence `FullyReplicated` tells.
    """
    if pool.is_suspended:
        return Condition("Ready", False, "Suspended", "spec.suspend is true")
    for zone in pool.zones:
        serving = _zone(pool, observed, zone)["readyPods"]
        if serving < (needed := _pods_needed(pool, observed, zone)):
            text = f"zone {zone}: {serving} of {needed} pods serve"
            pods = [each for each in observed.pods if each.zone == zone]
            why = _why_not_started(pods) or _problem_of(pods, observed)
            return Condition(
                "Ready", False, "PodsNotReady", text + why + _lack(pool, zone, observed)
            )
    was_ready = is_true({"status": before}, "Ready")
    if observed.gateways < (1 if was_ready else pool.gateways):
        text = f"{observed.gateways} of {pool.gateways} gateways serve"
        cause = observed.gateway_obstacle and f"; {observed.gateway_obstacle}"
        return Condition("Ready", False, "PodsNotReady", text + cause)
    if not was_ready and (unmet := _unmet(pool, observed)) is not None:
        return Condition("Ready", False, "SupervisorAwaited", unmet)
    return Condition("Ready", True, "AllPodsServe")


def _why_not_started(pods: Iterable[ObservedPod]) -> str:
    """Return a clause for a message, about the first pod whose obstacle is known."""
    for pod in pods:
        if why := pod.refusal or pod.obstacle:
            return f"; pod {pod.name} does not start: {why}"
    return ""


def _lack(pool: Pool, zone: str, observed: ObservedPool) -> str:
    """Return a clause for a message, about a pod or volume whose refusal only Events explain."""
    pods, present = [each for each in observed.pods if each.zone == zone], observed.set_of(zone)
    if present is not None and len(pods) < present.pods:
        name = pool.set_name(zone)
        return f"; if a pod stays missing, `kubectl describe statefulset {name}` says why"
    for pod in pods:
        if (
            (claim := observed.claim_of(pod.name))
            and claim.is_unprovided
            and not pod.is_unschedulable
        ):
            return (
                f"; if claim {claim.name} gets no volume, see its Events: the storage class may"
                " need a larger spec.volume.size"
            )
    return ""


def _problem_of(pods: Iterable[ObservedPod], observed: ObservedPool) -> str:
    """Return a clause for a message, about the first pod that runs and is not ready."""
    unready = {each.name for each in pods if not each.is_ready}
    found = (f"; {each.headline}" for each in observed.problems if each.pod in unready)
    return next(found, "")


def _pods_needed(pool: Pool, observed: ObservedPool, zone: str) -> int:
    """Return how many pods of a zone must serve.

    A pod that auto scaling has added is not missed before it holds something.
    """
    if pool.auto_scaling is None:
        return pool.pods_in(zone)
    holding = {each.pod for each in observed.nodes or () if each.zone == zone and each.replicas}
    return min(pool.pods_in(zone), max(pool.auto_scaling.pods_min, len(holding)))


def _unmet(pool: Pool, observed: ObservedPool) -> str | None:
    """Return why no table can be made although pods serve.

    They find each other by names, which DNS may tell late.
    """
    if observed.nodes is None:
        return "no supervisor answers" + _why_not_started(observed.supervisors.pods)
    for zone in pool.zones:
        if not any(each.is_heard and each.zone == zone for each in observed.nodes):
            return f"the supervisor has heard no storage pod of zone {zone}"
    if observed.linked_gateways < pool.gateways:
        return f"{observed.linked_gateways} of {pool.gateways} gateways have found the supervisor"
    return None


def _text(waiting: list[Waiting]) -> str:
    return "; ".join(each.message for each in waiting)
