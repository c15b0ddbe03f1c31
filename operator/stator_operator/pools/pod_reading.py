"""What a pod's status says of its machine, its volume and its process. Pure.

In: a Pod as the API gives it. Out: how long it has been out of reach, and why its process refuses
to run. Read by `reading.py`. A namespaced operator sees no machines, so all of it is read off
the pod: Kubernetes says there what it knows of the machine.

Kubernetes: "Pod Lifecycle", "Node conditions", "Determine the Reason for Pod Failure".
"""

from __future__ import annotations

from datetime import datetime

from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.kinds import Object

MESSAGE_PREFIX = "stator: "  # what the commands begin their reasons with
MESSAGE_CHARACTERS_MAX = 500
# A container waits for these reasons in every ordinary start, and after an end that it explains.
ORDINARY_WAITS = frozenset({"", "ContainerCreating", "PodInitializing", "CrashLoopBackOff"})


def lost_seconds(pod: Object, now: datetime) -> float | None:
    """How long the pod's machine or volume has been out of reach; None: it is not.

    A pod that should have ended and is still there stands on a machine that is unreachable; one
    that Kubernetes finds no place for has its volume where nothing can run.
    """
    deadline = pod["metadata"].get("deletionTimestamp")
    if deadline is not None:
        late = _seconds_since(deadline, now)
        return late if late > 0 else None
    if (unplaced := _unplaced(pod)).get("reason") == "Unschedulable":
        since: str | None = unplaced.get("lastTransitionTime")
        return 0.0 if since is None else _seconds_since(since, now)
    return None


def is_started(pod: Object) -> bool:
    """Whether its process runs and has answered its startup probe."""
    found = pod.get("status", {}).get("containerStatuses", ())
    return any(each.get("started") and "running" in each.get("state", {}) for each in found)


def refusal_of(pod: Object) -> str:
    """Why the process of a pod does not run: what it said when it ended with an error."""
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
    """Why Kubernetes does not start the pod, such as a lack of room or an image that is missing."""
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


def _seconds_since(time: str, now: datetime) -> float:
    return (now - datetime.fromisoformat(time)).total_seconds()
