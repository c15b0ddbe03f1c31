"""The StatefulSet of a pool's storage pods in one zone.

In: a `Pool`, a zone and how many pods. Out: the object. Invariants: its pods stand in that zone and
nowhere else, as their volumes do; a new template restarts nothing by itself: `planning/plan.py`
says which pod goes next, when the data allows it.
"""

from __future__ import annotations

from stator_core.format_level import OLDEST
from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.objects.pod import (
    HEALTH_PORT,
    HOSTNAME,
    container,
    host_flag,
    pod_spec,
    pod_template,
    spread_over,
)
from stator_operator.objects.pod_features import with_archive, with_encryption, with_region
from stator_operator.resources.quantity import amount, bytes_text
from stator_operator.resources.storage_pool import Pool

FRAMES_PORT = 8_002
DATA = "data"
DATA_PATH = "/data"
# Not the volume itself: some file systems begin with a directory of their own.
FOLDER = f"{DATA_PATH}/stator"
VOLUMES_STAY = {"whenDeleted": "Retain", "whenScaled": "Retain"}
POD_INFO = "pod-info"
POD_INFO_PATH = "/etc/stator/pod"
FENCE_FILE = "fenced"
# Leaders go within seconds; the rest is for a disk that takes its time.
GRACE_SECONDS = 60
MEMORY_BYTES_MIN = 128 * 2**20  # that `--memory-request` takes


def stateful_set(pool: Pool, zone: str, pods: int) -> Object:
    """Return the StatefulSet of a zone."""
    name = pool.set_name(zone)
    own = pool.metadata(name, naming.STORAGE)
    own["annotations"] = {naming.CLUSTER_ANNOTATION: pool.cluster_id}
    of_generation = naming.generation_selector(pool.name, pool.storage_generation)
    # The set's own labels must lack the zone, for the reason in `migrations/short_stop.py`.
    selector = {**of_generation, naming.ZONE_LABEL: zone, **naming.MIN_RELEASE}
    # Pods keep away only from those of their own generation, so that the next finds a place.
    peers = of_generation | {naming.GENERATION_LABEL: str(pool.storage_generation)}
    labels = own["labels"] | selector | peers
    spec = {
        "replicas": pods,
        "serviceName": naming.storage_service_name(pool.name),
        "podManagementPolicy": "Parallel",
        "updateStrategy": {"type": "OnDelete"},
        "revisionHistoryLimit": 3,
        "persistentVolumeClaimRetentionPolicy": VOLUMES_STAY,
        "selector": {"matchLabels": selector},
        "template": pod_template(pool, labels, peers, _pod(pool, zone, peers)),
        "volumeClaimTemplates": [volume_claim(pool, pool.volume_size, selector)],
    }
    return new_object("StatefulSet", own, spec=spec)


def _pod(pool: Pool, zone: str, peers: dict[str, str]) -> Object:
    # The machine keeps a pod's request for it, but perhaps not up to its limit.
    requested = max(int(amount(pool.resources["requests"]["memory"])), MEMORY_BYTES_MIN)
    arguments = [
        "node",
        f"--folder={FOLDER}",
        host_flag(pool),
        f"--port={FRAMES_PORT}",
        f"--health-port={HEALTH_PORT}",
        f"--cluster-id={pool.cluster_id}",
        f"--zone={zone}",
        f"--seeds={seeds(pool)}",
        f"--fence-file={POD_INFO_PATH}/{FENCE_FILE}",
        f"--needs-format-level={OLDEST}",  # An image that this operator cannot steer makes no data.
        f"--memory-request={bytes_text(requested)}",
    ]
    if pool.move_bytes_per_second is not None:
        arguments.append(f"--move-bytes-per-second={pool.move_bytes_per_second}")
    storage = container(pool, "storage", arguments, {"frames": FRAMES_PORT})
    storage["resources"] = pool.resources
    storage["volumeMounts"] += [
        {"name": DATA, "mountPath": DATA_PATH},
        {"name": POD_INFO, "mountPath": POD_INFO_PATH, "readOnly": True},
    ]
    drain = ["stator", "drain", f"--health-port={HEALTH_PORT}"]
    storage["lifecycle"] = {"preStop": {"exec": {"command": drain}}}
    spec = with_region(pool, with_archive(pool, pod_spec(pool, [storage], GRACE_SECONDS)))
    spec = with_encryption(pool, spec)
    spec["volumes"].append(_pod_info())
    in_zone = {"key": pool.zone_key, "operator": "In", "values": [zone]}
    spec["affinity"] = {
        "nodeAffinity": {
            "requiredDuringSchedulingIgnoredDuringExecution": {
                "nodeSelectorTerms": [{"matchExpressions": [in_zone]}]
            }
        }
    }
    spec["topologySpreadConstraints"] = [spread_over(HOSTNAME, peers)]
    return spec


def _pod_info() -> Object:
    """Return the volume from which a pod reads its own annotations. Kubelets keep it up to date."""
    field = {"fieldPath": f"metadata.annotations['{naming.FENCED_ANNOTATION}']"}
    items = [{"path": FENCE_FILE, "fieldRef": field}]
    return {"name": POD_INFO, "downwardAPI": {"items": items}}


def seeds(pool: Pool) -> str:
    """Return the address under which every storage pod of a pool is found."""
    return f"{naming.storage_service_name(pool.name)}.{pool.namespace}.svc:{FRAMES_PORT}"


def volume_claim(pool: Pool, size: str, labels: dict[str, str]) -> Object:
    """Return the claim of a pod's data."""
    spec: Object = {
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": size}},
    }
    if pool.storage_class is not None:
        spec["storageClassName"] = pool.storage_class
    # A volume outlives pods and StatefulSets, so whose data it holds stands here, too.
    annotations = {naming.CLUSTER_ANNOTATION: pool.cluster_id}
    metadata = {"name": DATA, "labels": labels, "annotations": annotations}
    return new_object("PersistentVolumeClaim", metadata, spec=spec)
