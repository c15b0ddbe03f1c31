"""Judges a roll: which new pod is unhealthy, whether it stays so, and what is left to do. Pure.

`planning/restarts.py` takes no serving storage pod while another is unavailable. An upgrade also
stops for a new gateway or supervisor that does not get ready, and for a new storage pod with a
problem that the old ones do not have. Time decides only what is reported: a roll goes on once its
pod is well.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import dataclass
from datetime import datetime

from stator_core.problems import Cause
from stator_operator import naming
from stator_operator.kubernetes.conditions import condition_of, is_true
from stator_operator.kubernetes.kinds import Object, has_labels, is_live
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.actions import Reason, Waiting
from stator_operator.pools.planning.disruption import unsettled
from stator_operator.pools.pod_reading import obstacle_of, refusal_of, unready_seconds
from stator_operator.pools.reading import is_current
from stator_operator.pools.upgrade_queue import Present, is_upgrade_due
from stator_operator.resources.storage_pool import Pool

# A pod that crashes, or whose image cannot be pulled, has stalled the roll after this long.
FAILING_SECONDS = 60.0
# Any other may be replaying its logs or waiting for a machine. Deployments wait as long by default.
UNREADY_SECONDS = 600.0


@dataclass(frozen=True, slots=True)
class UnhealthyPod:
    """A pod that a roll has made. `stops_restarts`: no serving storage pod goes meanwhile."""

    description: str
    has_stalled: bool = False
    stops_restarts: bool = True


def unhealthy_pods(
    pool: Pool, observed: ObservedPool, present: Present, now: datetime, *, is_upgrade: bool
) -> Iterator[UnhealthyPod]:
    """Yield the new pods that are unhealthy. There are none unless a roll is under way."""
    if is_upgrade or any(each.serves and not each.is_updated for each in observed.pods):
        for pod in observed.pods:
            is_left_alone = pod.is_ending or pod.is_fenced or pod.is_in_maintenance
            if pod.is_updated and not pod.is_ready and not is_left_alone:
                yield _unready(present["Pod", pod.name], now)
    if not is_upgrade:
        return
    for deployment in _deployments(pool, present):
        selector = deployment["spec"]["selector"]["matchLabels"]
        new = [
            body
            for (kind, _), body in present.items()
            if kind == "Pod" and has_labels(body, selector) and _is_new(pool, body)
        ]
        for body in new:
            # Any other is not the roll's, such as one that the autoscaler has just added.
            if not is_true(body, "Ready") and (_is_rolling(deployment) or _has_crashed(body)):
                yield _unready(body, now)
        if _awaits_first_pod(deployment, new):
            yield UnhealthyPod(f"Deployment {deployment['metadata']['name']} has no new pod yet")
    yield from _with_new_problems(observed)


def stall_message(pod: UnhealthyPod) -> str:
    return (
        f"the roll has stopped, because {pod.description}. It goes on when that pod is ready: read"
        " its log and Events, and then fix the cause, correct the spec or roll back"
    )


def why_paused(observed: ObservedPool) -> str | None:
    """Return why an upgrade is paused, if a pod is fenced.

    A fence stops a roll for as long as a person likes, so other pools need not wait for it.
    """
    for pod in observed.pods:
        if pod.is_fenced:
            return (
                f"the upgrade is paused while pod {pod.name} is fenced, and other pools go ahead:"
                f" remove the pod's annotation {naming.FENCED_ANNOTATION} to continue"
            )
    return None


def what_is_left(
    pool: Pool, observed: ObservedPool, present: Present, *, has_new_templates: bool
) -> str | None:
    """Return what an upgrade still waits for, or None if it is complete."""
    if pool.is_suspended:
        return None
    if has_new_templates or is_upgrade_due(pool, present):
        return "its workloads get new pod templates"
    pods = [each for each in observed.pods if not each.is_in_maintenance]
    if len(observed.pods) < pool.pods or not all(it.is_updated and it.serves for it in pods):
        return "not all storage pods are new and ready yet"
    if rolling := [each for each in _deployments(pool, present) if _is_rolling(each)]:
        return f"Deployment {rolling[0]['metadata']['name']} still has old pods"
    return unsettled(pool, observed)


def awaited_deployments(
    pool: Pool, present: Present, retemplated: Container[tuple[str, str]]
) -> Iterator[Waiting]:
    """Yield why gateways or supervisors do not run the spec yet, as their Deployments report it."""
    for deployment in _deployments(pool, present):
        name = deployment["metadata"]["name"]
        is_changed = ("Deployment", name) in retemplated
        refusal = condition_of(deployment, "ReplicaFailure").get("message")
        if not (is_changed or refusal or _is_rolling(deployment)):
            continue
        text = f"Deployment {name} does not have all its new pods yet"
        if is_changed or not is_current(deployment):  # Its conditions are of the spec before.
            yield Waiting(Reason.PODS_START, text)
        elif condition_of(deployment, "Progressing").get("reason") == "ProgressDeadlineExceeded":
            yield Waiting(Reason.ROLL_STALLED, f"{text}: {refusal or 'see their Events and logs'}")
        else:
            yield Waiting(Reason.PODS_START, f"{text}: {refusal}" if refusal else text)


def _deployments(pool: Pool, present: Present) -> list[Object]:
    names = naming.gateway_name(pool.name), naming.supervisor_name(pool.name)
    return [present["Deployment", name] for name in names if ("Deployment", name) in present]


def _is_rolling(deployment: Object) -> bool:
    """Return whether a Deployment still has old pods.

    It ends the last one only when the new ones are ready.
    """
    if not (status := deployment.get("status")):
        return False  # It was just created, and has no old pods.
    return not is_current(deployment) or status.get("updatedReplicas") != status.get("replicas")


def _awaits_first_pod(deployment: Object, new: list[Object]) -> bool:
    """Return whether a rolling Deployment has yet to create its first new pod.

    A StatefulSet may report its new revision before that. A pod that a quota refuses is not
    awaited, because a lack of room says nothing about the new version.
    """
    if not _is_rolling(deployment) or is_true(deployment, "ReplicaFailure"):
        return False
    return not (new and is_current(deployment) and deployment["status"].get("updatedReplicas"))


def _is_new(pool: Pool, pod: Object) -> bool:
    images = {each["image"] for each in pod["spec"]["containers"]}
    return pool.image in images and is_live(pod)


def _has_crashed(pod: Object) -> bool:
    containers = pod.get("status", {}).get("containerStatuses", ())
    return any(each.get("restartCount") for each in containers)


def _unready(pod: Object, now: datetime) -> UnhealthyPod:
    seconds = unready_seconds(pod, now)
    cause = refusal_of(pod) or obstacle_of(pod) or ("it has crashed" if _has_crashed(pod) else "")
    # A lack of room says nothing about a release, and the storage pods' restarts may make room.
    is_placed = condition_of(pod, "PodScheduled").get("status") != "False"
    return UnhealthyPod(
        f"the new pod {pod['metadata']['name']} is not ready" + (cause and f" ({cause})"),
        has_stalled=seconds >= (FAILING_SECONDS if cause and is_placed else UNREADY_SECONDS),
        stops_restarts=is_placed,
    )


def _with_new_problems(observed: ObservedPool) -> Iterator[UnhealthyPod]:
    """Yield the new pods that report a problem which the new version may have caused.

    A slow disk is the machine's problem, and one that old pods have too is not the new version's.
    """
    problems = observed.problems or ()
    old = {each.name for each in observed.pods if not each.is_updated}
    new = {each.name for each in observed.pods if each.is_updated and not each.is_in_maintenance}
    excused = {Cause.DISK_SLOW.value, *(each.cause for each in problems if each.pod in old)}
    for problem in problems:
        if problem.pod in new and problem.cause not in excused:
            yield UnhealthyPod(
                f"the new pod {problem.pod} reports {problem.cause}: fix that, or annotate the pod"
                f" with {naming.MAINTENANCE_ANNOTATION}=true to go on anyway"
            )
