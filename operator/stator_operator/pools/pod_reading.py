"""What a pod's status says of its machine, its volume and its process. Pure.

In: a Pod as the API gives it. Out: how long it has been out of reach, and why its process refuses
to run. Read by `reading.py`. A namespaced operator sees no machines, so all of it is read off
the pod: Kubernetes says there what it knows of the machine.

Kubernetes: "Pod Lifecycle", "Node conditions", "Determine the Reason for Pod Failure".
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import datetime

from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.kinds import Object
from stator_operator.resources.quantity import amount

MESSAGE_PREFIX = "stator: "  # what the commands begin their reasons with
MESSAGE_CHARACTERS_MAX = 500
# A container waits for these reasons in every ordinary start, and after an end that it explains.
ORDINARY_WAITS = frozenset({"", "ContainerCreating", "PodInitializing", "CrashLoopBackOff"})

# The scheduler names the first check that each machine fails, and checks volumes after taints,
# selectors and resources. So a machine with one of these reasons has room for the pod.
_VOLUME_IS_ELSEWHERE = re.compile(
    "volume node affinity conflict|PersistentVolume's node affinity|no available volume zone"
)
# Some versions of Kubernetes check a local volume's machine before all else (VolumeBinding).
_VOLUME_IS_MISSING = re.compile(
    r"bound to non-existent|persistent volumes to bind|plugin\(s\) \[VolumeBinding]"
)
# A machine with one of these reasons is closed to the pod. Any other may only be full.
_MACHINE_IS_CLOSED = re.compile(r"taint(?!.*-pressure)|were unschedulable|Pod's node affinity")


def lost_seconds(pod: Object, now: datetime) -> float | None:
    """Return how long the pod's machine or volume has been out of reach, or None if it is not.

    A pod that should have ended and is still there stands on a machine that is unreachable. An
    unschedulable pod has lost its volume only if every machine that is open to it fails for that.
    """
    deadline = pod["metadata"].get("deletionTimestamp")
    if deadline is not None:
        late = _seconds_since(deadline, now)
        return late if late > 0 else None
    reasons = _reasons_of_open_machines(pod)
    if reasons and all(
        _VOLUME_IS_ELSEWHERE.search(each) or _VOLUME_IS_MISSING.search(each) for each in reasons
    ):
        return _age(_unplaced(pod), now)
    return None


def blocked_seconds(pod: Object, now: datetime) -> float | None:
    """Return how long a volume that may be sound has kept the pod from starting, or None.

    One machine has room but not the volume, and another is full. The scheduler does not say
    whether the volume is on the full one, or on one that is gone.
    """
    if lost_seconds(pod, now) is not None:
        return None
    if any(map(_VOLUME_IS_ELSEWHERE.search, _reasons_of_open_machines(pod))):
        return _age(_unplaced(pod), now)
    return None


def is_on_silent_machine(pod: Object) -> bool:
    """Return whether Kubernetes has marked the pod unready, because its kubelet has gone silent."""
    ready, containers = condition_of(pod, "Ready"), condition_of(pod, "ContainersReady")
    is_overruled = (ready.get("status"), containers.get("status")) == ("False", "True")
    return is_overruled and ready.get("reason") != "ReadinessGatesNotReady"


def is_being_created(pod: Object) -> bool:
    """Return whether the kubelet is still preparing the pod, which includes mounting its volume."""
    states = (each.get("state", {}) for each in pod.get("status", {}).get("containerStatuses", ()))
    reasons = {each.get("waiting", {}).get("reason") for each in states}
    return not reasons.isdisjoint({"ContainerCreating", "PodInitializing"})


def mount_failure(pod: Object, claim: Object, events: Iterable[Object]) -> str:
    """Return why the claim's volume cannot be attached or mounted. Only Events report that."""
    volume = claim["spec"].get("volumeName")
    for event in events if volume and is_being_created(pod) else ():
        is_failure = event.get("reason") in ("FailedMount", "FailedAttachVolume")
        is_of_pod = event.get("regarding", {}).get("uid") == pod["metadata"]["uid"]
        if is_failure and is_of_pod and f'volume "{volume}"' in event.get("note", ""):
            return f"{event['reason']}: {event['note']}"[:MESSAGE_CHARACTERS_MAX]
    return ""


def _reasons_of_open_machines(pod: Object) -> list[str]:
    """Parse "0/3 nodes are available: 1 REASON, 2 REASON. preemption: ..."."""
    unplaced = _unplaced(pod)
    if unplaced.get("reason") != "Unschedulable":
        return []
    listed = unplaced.get("message", "").partition(". ")[0]
    return [each for each in re.split(r", (?=\d)", listed) if not _MACHINE_IS_CLOSED.search(each)]


def unready_seconds(pod: Object, now: datetime) -> float:
    ready = condition_of(pod, "Ready") or _unplaced(pod)
    return 0.0 if ready.get("status") == "True" else _age(ready, now)


def requests_more(pod: Object, wanted: dict[str, str]) -> bool:
    """Return whether the pod requests more than is wanted of some resource, and less of none."""
    for container in pod.get("spec", {}).get("containers", ()):
        if container.get("name") == "storage":
            has = container.get("resources", {}).get("requests", {})
            excess = [amount(has.get(name, "0")) - amount(each) for name, each in wanted.items()]
            return any(excess) and min(excess) >= 0
    return False


def is_started(pod: Object) -> bool:
    """Return whether the pod's process runs and has answered its startup probe."""
    found = pod.get("status", {}).get("containerStatuses", ())
    return any(each.get("started") and "running" in each.get("state", {}) for each in found)


def refusal_of(pod: Object) -> str:
    """Return what a pod's process said when it ended with an error, if it does not run."""
    for container in pod.get("status", {}).get("containerStatuses", ()):
        if container.get("ready") or "running" in container.get("state", {}):
            continue
        ends = (container.get("state", {}), container.get("lastState", {}))
        for terminated in (each["terminated"] for each in ends if "terminated" in each):
            lines = [
                line.removeprefix(MESSAGE_PREFIX)
                for line in terminated.get("message", "").splitlines()
                if line.startswith(MESSAGE_PREFIX)
            ]
            if lines and terminated.get("exitCode"):
                return str(lines[-1])[:MESSAGE_CHARACTERS_MAX]
    return ""


def obstacle_of(pod: Object) -> str:
    """Return why Kubernetes does not start the pod, such as a lack of room or a missing image."""
    containers = pod.get("status", {}).get("containerStatuses", ())
    for said in (_unplaced(pod), *(it.get("state", {}).get("waiting", {}) for it in containers)):
        if said.get("reason", "") not in ORDINARY_WAITS:
            text = f"{said['reason']}: {said.get('message', '')}".removesuffix(": ")
            return text[:MESSAGE_CHARACTERS_MAX]
    return ""


def _unplaced(pod: Object) -> Object:
    """Return the condition that says why the pod has no machine, or an empty one."""
    scheduled = condition_of(pod, "PodScheduled")
    return scheduled if scheduled.get("status") == "False" else {}


def _age(condition: Object, now: datetime) -> float:
    since: str | None = condition.get("lastTransitionTime")
    return 0.0 if since is None else _seconds_since(since, now)


def _seconds_since(time: str, now: datetime) -> float:
    return (now - datetime.fromisoformat(time)).total_seconds()
