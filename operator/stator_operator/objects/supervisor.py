"""The StatefulSet, Service and NetworkPolicy of a pool's supervisor.

In: a `Pool`. Out: the objects. What it must remember is on a small volume; while it is away, items
are read and written all the same, so it is one pod and has no budget. Two of it never run at one
time: a StatefulSet starts a pod again only when the one before is known to be gone.
"""

from __future__ import annotations

from typing import Any

from stator_operator import naming
from stator_operator.objects.archive import with_archive
from stator_operator.objects.encryption import with_encryption
from stator_operator.objects.metadata import metadata
from stator_operator.objects.network_policies import from_components, from_operator, policy
from stator_operator.objects.pod import HEALTH_PORT, container, host_flag, pod_spec, pod_template
from stator_operator.objects.region import with_region
from stator_operator.objects.services import frames_port
from stator_operator.objects.stateful_set import (
    DATA,
    DATA_PATH,
    FOLDER,
    FRAMES_PORT,
    seeds,
    volume_claim,
)
from stator_operator.resources.storage_pool import Pool

Object = dict[str, Any]

OPERATOR_PORT = 8_004  # JSON over HTTP; the operator alone connects there
VOLUME_SIZE = "1Gi"
RESOURCES = {"requests": {"cpu": "100m", "memory": "256Mi"}}
GRACE_SECONDS = 30
PRICES_PATH = "/etc/stator/prices"


def supervisor_set(pool: Pool) -> Object:
    """The StatefulSet of the supervisor."""
    name = naming.supervisor_name(pool.name)
    own = metadata(pool, name, naming.SUPERVISOR)
    selector = naming.selector(pool.name, naming.SUPERVISOR)
    arguments = [
        "supervisor",
        f"--folder={FOLDER}",
        host_flag(pool),
        f"--port={FRAMES_PORT}",
        f"--operator-port={OPERATOR_PORT}",
        "--tables-by-operator",
        f"--health-port={HEALTH_PORT}",
        f"--cluster-id={pool.cluster_id}",
        f"--seeds={seeds(pool)}",
    ]
    if pool.region is not None:
        arguments.append(f"--region={pool.region.name}")
    ports = {"frames": FRAMES_PORT, "operator": OPERATOR_PORT}
    supervisor = container(pool, "supervisor", arguments, ports)
    supervisor["resources"] = RESOURCES
    supervisor["volumeMounts"].append({"name": DATA, "mountPath": DATA_PATH})
    spec = with_region(pool, with_archive(pool, pod_spec(pool, [supervisor], GRACE_SECONDS)))
    spec = with_encryption(pool, spec)
    if pool.prices_config_map is not None:
        _mount_prices(spec, pool.prices_config_map)
    return {
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": own,
        "spec": {
            "replicas": 0 if pool.is_suspended else 1,
            "serviceName": name,
            "revisionHistoryLimit": 3,
            "persistentVolumeClaimRetentionPolicy": {
                "whenDeleted": "Retain",
                "whenScaled": "Retain",
            },
            "selector": {"matchLabels": selector},
            "template": pod_template(pool, own["labels"], spec),
            "volumeClaimTemplates": [volume_claim(pool, VOLUME_SIZE, selector)],
        },
    }


def _mount_prices(spec: Object, config_map: str) -> None:
    """Optional: the supervisor steers without prices, and reads them when they come."""
    (only,) = spec["containers"]
    only["args"].append(f"--prices={PRICES_PATH}/prices.toml")
    only["volumeMounts"].append({"name": "prices", "mountPath": PRICES_PATH, "readOnly": True})
    spec["volumes"].append({"name": "prices", "configMap": {"name": config_map, "optional": True}})


def supervisor_service(pool: Pool) -> Object:
    """Where gateways find it. One that is not ready yet need not be found."""
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": metadata(pool, naming.supervisor_name(pool.name), naming.SUPERVISOR),
        "spec": {
            "clusterIP": "None",
            "selector": naming.selector(pool.name, naming.SUPERVISOR),
            "ports": [frames_port()],
        },
    }


def supervisor_policy(pool: Pool) -> Object:
    """Gateways bring what clients ask of tables; the operator asks, and says what is wanted."""
    name = naming.supervisor_name(pool.name)
    frames = from_components(pool, (naming.GATEWAY,), FRAMES_PORT)
    return policy(pool, name, naming.SUPERVISOR, frames, from_operator(pool, OPERATOR_PORT))
