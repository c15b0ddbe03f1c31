"""Plans the upgrade of a pool of 0.5.0 or earlier, which takes a short stop. Pure.

Today's workloads have `naming.MIN_RELEASE` in their selectors, so their pods and claims have it
too. A pool is *old* while anything of it lacks that label. No other record is kept, so an operator
that is killed goes on from what the objects show:

    waiting -(consent, all checks pass, its turn: a claim is labelled)-> stopping
    stopping -(all claims are labelled, and no old workload or pod is left)-> an ordinary pool

The ordinary planner then finds claims without workloads, and starts pods on them, which migrate
their directories.

Invariants: while a pool waits, only the checks' own pods come and go. No pod is stopped before all
claims are labelled, and none is started before all old storage pods are gone. No claim is ever
deleted, and no stop begins while a pod is all that keeps one from going.

Operators of those releases cannot change the new workloads. The API server refuses their selectors,
and they take a StatefulSet without the zone's label for somebody else's.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from datetime import datetime

from stator_core.engine.system_partition.birth import incarnation_of_migrated
from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, has_labels, is_ending, is_live
from stator_operator.migrations.checks import CHECK, Check, plan_checks
from stator_operator.pools.observation import Departure, ObservedPool
from stator_operator.pools.planning.actions import (
    Delete,
    LabelClaim,
    Plan,
    Reason,
    RestartPod,
    StopPod,
    Waiting,
)
from stator_operator.pools.planning.sets import needs_new_volumes
from stator_operator.resources.storage_pool import Pool

RELEASE = "0.6.0"  # what `--allow-stop-for` must name
# Directories open whole after a kill, and nobody is left to take over a leadership or a client.
GRACE_SECONDS = 3
# A pod that is still there by then stands on a machine that does not answer. Should it live on, it
# holds its directory's lock, and the new pods refuse it at its HELLO.
FORCE_AFTER_SECONDS = 20.0
CLAIM = "PersistentVolumeClaim"
_COMPONENTS = (naming.STORAGE, naming.SUPERVISOR, naming.GATEWAY, naming.CACHE)


@dataclass(frozen=True, slots=True)
class OldParts:
    """What a pool has that lacks the label, and the pods of its checks."""

    claims: tuple[Object, ...]
    workloads: tuple[Object, ...]
    pods: tuple[Object, ...]
    check_pods: tuple[Object, ...]
    has_new_claim: bool

    @property
    def is_old(self) -> bool:
        return bool(self.claims or self.workloads or self.pods or self.check_pods)

    @property
    def is_stopping(self) -> bool:
        """Whether the stop is decided, or there is no data to decide on."""
        has_sets = any(each["kind"] == "StatefulSet" for each in self.workloads)
        return self.has_new_claim or not (self.claims or has_sets)


def old_parts(pool_name: str, children: Collection[Object]) -> OldParts:
    """Sort out a pool's children. What a person has made does not count, whatever its labels."""
    ours = [each for each in children if has_labels(each, naming.pool_selector(pool_name))]
    claims = [each for each in ours if _is_our_claim(each)]
    made = [each for each in ours if has_labels(each, naming.MANAGED_BY_US)]
    serving = [each for each in made if _component(each) in _COMPONENTS]
    workloads = [each for each in serving if each["kind"] in ("StatefulSet", "Deployment")]
    pods = [each for each in serving if each["kind"] == "Pod" and _is_in_the_way(each)]
    return OldParts(
        claims=tuple(each for each in claims if not has_labels(each, naming.MIN_RELEASE)),
        workloads=tuple(each for each in workloads if not naming.selects_min_release(each)),
        pods=tuple(each for each in pods if not has_labels(each, naming.MIN_RELEASE)),
        check_pods=tuple(each for each in made if _component(each) == CHECK),
        has_new_claim=any(has_labels(each, naming.MIN_RELEASE) for each in claims),
    )


def plan_waiting(
    pool: Pool,
    old: OldParts,
    observed: ObservedPool,
    now: datetime,
    *,
    is_allowed: bool,
    obstacle: Waiting | None,
) -> Plan:
    """Plan the checks. The pool may stop if the plan has no reason to wait.

    `obstacle` is why the ordinary planner could not start the new pods.
    """
    if not is_allowed:
        text = (
            f"the upgrade to {RELEASE} stops the pool for about a minute, and cannot be rolled"
            f" back. To allow that, set the chart's value allowStopFor to {RELEASE}"
        )
        held = Waiting(Reason.STOP_NOT_ALLOWED, text)
    elif why := next(_refusals(pool, old, observed), obstacle.message if obstacle else None):
        held = Waiting(Reason.UPGRADE_REFUSED, f"nothing is stopped, because {why}")
    else:
        return plan_checks(pool, _checks(old, observed), old.check_pods, now)
    unwanted = (each for each in old.check_pods if not is_ending(each))
    return Plan(tuple(Delete("Pod", *_name_and_uid(each)) for each in unwanted), (held,))


def plan_stop(pool: Pool, old: OldParts, observed: ObservedPool, now: datetime) -> Plan:
    """Label the claims, or once they all are, take away all that is old."""
    plan = Plan()
    left = [each["metadata"]["name"] for each in (*old.pods, *old.check_pods)]
    text = f"the pool stops, to start again with {pool.image}"
    plan.wait(Reason.UPGRADE_ROLLS, f"{text}: pod {left[0]} has not ended yet" if left else text)
    if old.claims:
        plan.do(*(_labelling(pool, claim, observed) for claim in old.claims))
        return plan
    # Pods go before their workloads, whose deletion would give them their whole grace period: a
    # kubelet does not shorten one that has begun. Unlike an eviction, this asks no budget.
    for pod in (*old.check_pods, *old.pods):
        if not is_ending(pod):
            plan.do(StopPod(*_name_and_uid(pod), GRACE_SECONDS))
        elif _ending_seconds(pod, now) >= FORCE_AFTER_SECONDS:
            plan.do(RestartPod(*_name_and_uid(pod), at_once=True))
    plan.do(*(Delete(each["kind"], *_name_and_uid(each)) for each in old.workloads))
    return plan


def _refusals(pool: Pool, old: OldParts, observed: ObservedPool) -> Iterator[str]:
    """Yield what the objects alone say against the upgrade, each with its remedy."""
    if pool.is_in_maintenance:
        yield f"the pool has the annotation {naming.MAINTENANCE_ANNOTATION}: remove it"
    if pool.is_suspended:
        yield "the pool is suspended: set spec.suspend to false, and it starts upgraded"
    if pool.image != pool.settings.image and any(_image(each) == pool.image for each in old.pods):
        yield f"spec.image keeps the pool at {pool.image}: remove that field"
    for claim in old.claims:
        if _component(claim) == naming.SUPERVISOR:
            yield (
                f"claim {claim['metadata']['name']} may hold the control store of 0.1: move that"
                ' first, as docs/production/upgrade.md says under "From 0.1"'
            )
    for pod in observed.pods:
        if pod.is_fenced:
            yield f"pod {pod.name} is fenced: remove its annotation {naming.FENCED_ANNOTATION}"
        if pod.is_in_maintenance:
            yield f"pod {pod.name} has the annotation {naming.MAINTENANCE_ANNOTATION}: remove it"
        if not pod.serves:
            yield (
                f"pod {pod.name} does not serve: bring it back or, if its volume is lost, delete"
                " its claim and then the pod"
            )
        if (own := observed.claim_of(pod.name)) is not None and own.is_ending:
            yield (
                f"claim {own.name} is being deleted, and its data would go with its pod: roll back"
                f" and let the old operator replace it, or delete pod {pod.name} while every"
                " partition has three replicas"
            )
    # A roll leaves a pod on its machine until its data has moved. The stop would not.
    for body in old.pods:
        lacking = pool.node_selector.items() - body["spec"].get("nodeSelector", {}).items()
        if lacking and _component(body) == naming.STORAGE:
            yield (
                f"pod {body['metadata']['name']} was placed without {'='.join(min(lacking))}, and"
                " might not reach its volume with it: take that out of spec.nodeSelector until the"
                " pool is upgraded"
            )
    for found in observed.sets:
        if sum(pod.zone == found.zone for pod in observed.pods) < found.pods:
            name = pool.set_name(found.zone)
            yield f"StatefulSet {name} lacks a pod: `kubectl describe` says why"


def _checks(old: OldParts, observed: ObservedPool) -> list[Check]:
    """Return a check for each volume with data, and for each other machine of the pool's pods."""
    placed = {
        pod["metadata"]["name"]: pod
        for pod in old.pods
        if is_live(pod) and "nodeName" in pod["spec"]
    }
    checks = [
        Check(claim.name, placed.get(claim.pod_name))
        for claim in observed.claims
        if not (claim.is_ending or claim.is_unprovided or claim.departure is Departure.EMPTY)
    ]
    covered = {check.machine for check in checks}
    others = {pod["spec"]["nodeName"]: pod for pod in placed.values()}
    return checks + [Check(None, pod) for machine, pod in others.items() if machine not in covered]


def _labelling(pool: Pool, claim: Object, observed: ObservedPool) -> LabelClaim:
    annotations = {naming.BIRTH_ANNOTATION: incarnation_of_migrated(pool.cluster_id)}
    # Only the old StatefulSet shows that the spec has asked for other volumes meanwhile.
    found = observed.set_of(claim["metadata"]["labels"].get(naming.ZONE_LABEL, ""))
    if found is not None and needs_new_volumes(pool, found):
        annotations[naming.FORMER_TEMPLATE_ANNOTATION] = found.storage_class or ""
    return LabelClaim(*_name_and_uid(claim), naming.MIN_RELEASE, annotations)


def _ending_seconds(pod: Object, now: datetime) -> float:
    """Return how long ago a pod was deleted. Its timestamp is the end of its grace period."""
    own = pod["metadata"]
    overdue = now - datetime.fromisoformat(own["deletionTimestamp"])
    return overdue.total_seconds() + int(own.get("deletionGracePeriodSeconds", 0))


def _is_in_the_way(pod: Object) -> bool:
    """Return whether new pods must wait for this one. Only a storage pod holds a volume."""
    return _component(pod) == naming.STORAGE or not is_ending(pod)


def _is_our_claim(body: Object) -> bool:
    annotations = body["metadata"].get("annotations", {})
    return body["kind"] == CLAIM and naming.CLUSTER_ANNOTATION in annotations


def _component(body: Object) -> str | None:
    component: str | None = body["metadata"]["labels"].get(naming.COMPONENT_LABEL)
    return component


def _image(pod: Object) -> str:
    image: str = pod["spec"]["containers"][0]["image"]
    return image


def _name_and_uid(body: Object) -> tuple[str, str]:
    return body["metadata"]["name"], body["metadata"]["uid"]
