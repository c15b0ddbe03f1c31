"""The pods that try the new image before an old pool is stopped, and what they found. Pure.

Beside each storage pod one runs `stator upgrade check` on that pod's volume, read-only and with its
keys. On the pool's other machines one runs without a volume. All read the gateways' access keys,
and leave the image on their machine, which keeps the stop short.

Invariant: a pod's name is a digest of its spec, so no result counts for another image, volume or
machine.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from stator_operator import naming
from stator_operator.kubernetes.applied import digest
from stator_operator.kubernetes.kinds import Object, is_ending, new_object
from stator_operator.objects.gateway_deployment import ACCESS_KEYS_PATH
from stator_operator.objects.pod import container, mount_secret, pod_spec
from stator_operator.objects.pod_features import with_encryption
from stator_operator.objects.secrets import ACCESS_KEYS_KEY
from stator_operator.objects.stateful_set import DATA, DATA_PATH, FOLDER
from stator_operator.pools.planning.actions import Create, Delete, Plan, Reason
from stator_operator.pools.pod_reading import MESSAGE_CHARACTERS_MAX, MESSAGE_PREFIX, obstacle_of
from stator_operator.resources.storage_pool import Pool

CHECK = "upgrade-check"  # the pods' component, and their container
# A pool may wait long for its turn, so a check that has ended is made again after this time.
VALID_SECONDS = 600.0
_FOR_SERVERS = ("ports", "startupProbe", "livenessProbe", "readinessProbe")


@dataclass(frozen=True, slots=True)
class Check:
    """A check of a claim's volume, or of a machine alone.

    It runs on the machine of the pod `beside`. Without one, the scheduler finds the volume's.
    """

    claim: str | None
    beside: Object | None

    @property
    def machine(self) -> str | None:
        return None if self.beside is None else self.beside["spec"]["nodeName"]

    @property
    def subject(self) -> str:
        return f"machine {self.machine}" if self.claim is None else f"claim {self.claim}"


def plan_checks(pool: Pool, checks: list[Check], pods: Iterable[Object], now: datetime) -> Plan:
    """Plan a pod for each check. The plan has no reason to wait once all have passed."""
    plan, awaited = Plan(), []
    present = {pod["metadata"]["name"]: pod for pod in pods}
    missing = []
    for check in checks:
        wanted = check_pod(pool, check)
        name = wanted["metadata"]["name"]
        pod = present.pop(name, None)
        if pod is None:
            missing.append(wanted)
            awaited.append(check)
        elif is_ending(pod):
            awaited.append(check)
        elif _is_outdated(pod, now):
            plan.do(Delete("Pod", name, pod["metadata"]["uid"]))
            awaited.append(check)
        elif failure := _failure(pod):
            if not plan.waiting:  # One is enough: the others mostly say the same.
                plan.wait(
                    Reason.UPGRADE_REFUSED,
                    f"nothing is stopped, because the check of {check.subject} with {pool.image}"
                    f" fails: {failure}. It is tried again, at once if you delete pod {name}",
                )
        elif not _end_of(pod):
            awaited.append(check)
    unwanted = (pod["metadata"] for pod in present.values() if not is_ending(pod))
    plan.do(*(Delete("Pod", own["name"], own["uid"]) for own in unwanted))
    plan.do(*map(Create, missing))  # Last, because a quota may need the room of those that go.
    if awaited:
        text = f"the pool stops once {pool.image} has passed the check of {awaited[0].subject}"
        plan.wait(Reason.UPGRADE_CHECKS, text)
    return plan


def check_pod(pool: Pool, check: Check) -> Object:
    """Return the pod of a check. Its kubelet runs it again until it passes."""
    keys = f"--access-keys={ACCESS_KEYS_PATH}/{ACCESS_KEYS_KEY}"
    only = container(pool, CHECK, [], {})
    only["args"] = [
        "upgrade",
        "check",
        f"--folder={FOLDER}",
        "--may-be-missing",
        f"--cluster-id={pool.cluster_id}",
        keys,
    ]
    for member in _FOR_SERVERS:
        del only[member]
    # It must fit on a full machine, and a ResourceQuota may demand both requests and limits.
    only["resources"] = pool.resources | {"requests": {"cpu": "0", "memory": "0"}}
    spec = pod_spec(pool, [only], grace_seconds=1) | {"restartPolicy": "OnFailure"}
    mount_secret(spec, naming.access_keys_secret_name(pool.name), ACCESS_KEYS_PATH)
    if check.claim is not None:
        _mount_claim(spec, check.claim)
        spec = with_encryption(pool, spec)
    if check.beside is not None:
        spec.pop("nodeSelector", None)
        spec["nodeName"] = check.machine
        spec["tolerations"] = check.beside["spec"].get("tolerations", [])
    own = pool.metadata(f"{pool.name}-{CHECK}-{digest(spec).hex()[:10]}", CHECK)
    own["labels"] = pool.pod_options.labels | own["labels"] | naming.NOT_BACKED_UP
    own["annotations"] = pool.pod_options.annotations
    return new_object("Pod", own, spec=spec)


def _mount_claim(spec: Object, claim: str) -> None:
    (only,) = spec["containers"]
    only["volumeMounts"].append({"name": DATA, "mountPath": DATA_PATH, "readOnly": True})
    spec["volumes"].append({"name": DATA, "persistentVolumeClaim": {"claimName": claim}})


def _status_of(pod: Object) -> Object:
    """Return the status of the check's own container, because a sidecar may never end."""
    containers = pod.get("status", {}).get("containerStatuses", ())
    return next((each for each in containers if each["name"] == CHECK), {})


def _end_of(pod: Object) -> Object:
    """Return how the check's latest run has ended, or nothing if none has."""
    status = _status_of(pod)
    states = status.get("state", {}), status.get("lastState", {})
    return next((each["terminated"] for each in states if "terminated" in each), {})


def _failure(pod: Object) -> str:
    """Return why a check has not passed, or an empty text if it has or still may."""
    status, end = pod.get("status", {}), _end_of(pod)
    if end.get("exitCode") == 0:
        return ""
    if status.get("phase") == "Failed":  # Its kubelet has refused or evicted it.
        return str(status.get("message", "its pod has failed"))
    if not end:
        return obstacle_of(pod)
    lines = end.get("message", "").splitlines()
    reasons = [
        line.removeprefix(MESSAGE_PREFIX) for line in lines if line.startswith(MESSAGE_PREFIX)
    ]
    text = "; ".join(reasons or lines[-1:]) or f"it has ended with code {end['exitCode']}"
    return text[:MESSAGE_CHARACTERS_MAX].removesuffix(".")


def _is_outdated(pod: Object, now: datetime) -> bool:
    """Return whether a check that its kubelet will not run again has ended long ago."""
    if (end := _end_of(pod)).get("exitCode") == 0:
        ended = end["finishedAt"]
    elif pod.get("status", {}).get("phase") == "Failed":
        ended = pod["metadata"]["creationTimestamp"]
    else:
        return False
    return (now - datetime.fromisoformat(ended)).total_seconds() >= VALID_SECONDS
