"""Decides which pool may upgrade, so that an operator's pools do it one at a time. Pure.

An upgrade is a change of a pool's image, of the operator, or of what the operator is told of all
pods. The gateways' Deployment notes the release that the pool's templates were written for. Until
it is a pool's turn, its workloads keep their pod templates, and everything else is reconciled.

The turn is the condition `Upgrading`. Invariant: it is written before any template is, so an
operator that restarts finds the pool that was rolling.

A Lease for the turn could contradict the conditions, and a rollback would leave it behind. Waiting
pools are not rendered with their old image, because a new operator's other changes would restart
them twice. Other changes of a spec are not queued, or one pool's mistake would freeze all others.

Two operators do not know of each other's pools, and the queue does not wait for Caches. A stalled
pool that recovers may roll beside another. A StatefulSet that is created while its pool waits has
the new template. Nothing is rolled back automatically, because Helm and Argo CD own the image.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from stator_operator import naming
from stator_operator.kubernetes.applied import digest
from stator_operator.kubernetes.conditions import condition_of, is_true
from stator_operator.kubernetes.kinds import Object, is_ending, kind_and_name
from stator_operator.pools.planning.actions import Action, Apply, Plan, Reason
from stator_operator.pools.planning.inventory import lost_conditions
from stator_operator.resources.storage_pool import Pool

UPGRADING = "Upgrading"
RELEASE_ANNOTATION = f"{naming.GROUP_LABEL}/release"
# On a pool: it neither waits for other pools nor holds them back.
SKIP_QUEUE_ANNOTATION = f"{naming.GROUP_LABEL}/skip-upgrade-queue"

Present = Mapping[tuple[str, str], Object]  # by kind and name


@dataclass(frozen=True, slots=True)
class QueueEntry:
    """What the queue needs to know of a pool. `image` is the one that it is to run."""

    name: str
    image: str
    is_exempt: bool
    is_well: bool
    is_outdated: bool
    is_upgrading: bool
    is_stalled: bool


def queue_entry(body: Object, default_image: str) -> QueueEntry:
    """Read a StoragePool object."""
    metadata, spec = body["metadata"], body["spec"]
    image = spec.get("image") or default_image
    is_set_aside = any(
        naming.is_asked(metadata.get("annotations", {}), each)
        for each in (SKIP_QUEUE_ANNOTATION, naming.MAINTENANCE_ANNOTATION)
    )
    # A pod in maintenance keeps its old image, though its pool has had its turn.
    has_pod_set_aside = condition_of(body, "Progressing").get("reason") == Reason.MAINTENANCE
    lost = (each.reason for each in lost_conditions(body) if each.type == UPGRADING)
    upgrade = next(lost, condition_of(body, UPGRADING).get("reason"))
    return QueueEntry(
        name=f"{metadata['namespace']}/{metadata['name']}",
        image=image,
        is_exempt=is_set_aside or spec["suspend"] or is_ending(body),
        is_well=all(is_true(body, each) for each in ("Accepted", "Ready", "FullyReplicated")),
        is_outdated=body.get("status", {}).get("image", image) != image and not has_pod_set_aside,
        is_upgrading=upgrade in (Reason.UPGRADE_ROLLS, Reason.ROLL_STALLED),
        is_stalled=upgrade == Reason.ROLL_STALLED,
    )


def why_queued(own: QueueEntry, pools: Iterable[QueueEntry]) -> str | None:
    """Return why a pool may not begin its upgrade now, or None if it may."""
    others = [each for each in pools if each.name != own.name and not each.is_exempt]
    if own.is_exempt or (ahead := _ahead(own, others)) is None:
        return None
    return (
        f"the pods stay as they are, because pools upgrade one at a time and {ahead}. To go ahead"
        f" anyway, annotate either pool with {SKIP_QUEUE_ANNOTATION}=true"
    )


def _ahead(own: QueueEntry, others: list[QueueEntry]) -> str | None:
    for other in others:
        if other.is_upgrading and not other.is_stalled:
            return f"it is the turn of pool {other.name}"
        # A pool that goes to another image may be on its way back from the faulty one.
        if other.is_upgrading and other.image == own.image:
            return f"the roll of pool {other.name} has stalled: see its condition {UPGRADING}"
    # A pool that is unwell already may never finish, and would then hold back all the others.
    for other in () if own.is_well else others:
        if other.is_well and other.is_outdated:
            return f"healthy ones go first, such as {other.name}"
    return None


def is_upgrade_due(pool: Pool, present: Present) -> bool:
    """Return whether the pool's templates were written for another release. A new pool has none."""
    if (gateways := present.get(release_carrier(pool))) is None:
        return False
    noted: str | None = gateways["metadata"].get("annotations", {}).get(RELEASE_ANNOTATION)
    return noted != _release(pool)


def release_carrier(pool: Pool) -> tuple[str, str]:
    """Return the kind and name of the child that notes the release."""
    return "Deployment", naming.gateway_name(pool.name)


def with_release(pool: Pool, plan: Plan, present: Present, *, is_queued: bool) -> Plan:
    """Return the plan of a pool that takes its release, or of one that keeps what it has."""
    annotations = present.get(release_carrier(pool), {}).get("metadata", {}).get("annotations", {})
    release = annotations.get(RELEASE_ANNOTATION, "") if is_queued else _release(pool)

    def changed(action: Action) -> Action:
        if not isinstance(action, Apply):
            return action
        body = with_present_template(action.body, present) if is_queued else action.body
        if kind_and_name(body) == release_carrier(pool):
            noted = body["metadata"].get("annotations", {}) | {RELEASE_ANNOTATION: release}
            body = body | {"metadata": body["metadata"] | {"annotations": noted}}
        return replace(action, body=body)

    return Plan(tuple(map(changed, plan.actions)), plan.waiting)


def with_present_template(body: Object, present: Present) -> Object:
    """Return a workload as it is wanted, but with the pod template that it has now."""
    template = present.get(kind_and_name(body), {}).get("spec", {}).get("template")
    return body if template is None else body | {"spec": body["spec"] | {"template": template}}


def _release(pool: Pool) -> str:
    """Return a digest of the images and pod settings that a pool is to run.

    The operator's image counts even where a pool names its own: it writes the templates.
    """
    settings = pool.settings
    pulling = settings.image_pull_policy, settings.image_pull_secrets
    parts = {"images": (pool.image, settings.image), "pulling": pulling, "group": settings.group}
    return digest(parts).hex()[:16]
