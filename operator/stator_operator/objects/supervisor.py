"""The Deployment, Service and NetworkPolicy of a pool's supervisors.

In: a `Pool`. Out: the objects. Two pods stand in different zones, and one of them leads. What they
must remember is on the storage pods, so their directories are scratch copies.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.network_policies import from_components, from_operator, policy
from stator_operator.objects.pod import (
    HEALTH_PORT,
    container,
    deployment,
    host_flag,
    mount_secret,
    pod_spec,
    spread_over,
)
from stator_operator.objects.pod_features import (
    with_archive,
    with_encryption,
    with_pool_key,
    with_region,
)
from stator_operator.objects.services import headless_service
from stator_operator.objects.stateful_set import (
    DATA,
    DATA_PATH,
    FOLDER,
    FRAMES_PORT,
    seeds,
)
from stator_operator.resources.pool_schema.resources import SUPERVISOR_REQUESTS
from stator_operator.resources.storage_pool import Kinesis, Pool

OPERATOR_PORT = 8_004  # JSON over HTTP; the operator alone connects there
SUPERVISORS = 2
GRACE_SECONDS = 30
PRICES_PATH = "/etc/stator/prices"
FUNCTIONS_PATH = "/etc/stator/function-credentials"
KINESIS_PATH = "/etc/stator/kinesis-credentials"


def supervisor_deployment(pool: Pool) -> Object:
    """Return the Deployment of the supervisors."""
    own = pool.metadata(naming.supervisor_name(pool.name), naming.SUPERVISOR)
    selector = naming.selector(pool.name, naming.SUPERVISOR)
    spec = _pod(pool)
    spec["volumes"].append({"name": DATA, "emptyDir": {}})
    spec["topologySpreadConstraints"] = [
        {
            **spread_over(pool.zone_key, selector),
            "whenUnsatisfiable": "DoNotSchedule",
            # Pods of the last template, and zones that are lost or drained, do not count.
            "matchLabelKeys": ["pod-template-hash"],
            "nodeTaintsPolicy": "Honor",
        }
    ]
    return deployment(pool, own, selector, spec, SUPERVISORS)


def _pod(pool: Pool) -> Object:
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
        arguments.append(f"--region={pool.region['name']}")
    if pool.moves_per_pod is not None:
        arguments.append(f"--moves-per-pod={pool.moves_per_pod}")
    if pool.archive is not None and "intervalSeconds" in pool.archive:
        arguments.append(f"--archive-interval={pool.archive['intervalSeconds']}")
    secrets = {name for each in pool.functions if (name := each.get("credentialsSecretName"))}
    folders = {secret: f"{FUNCTIONS_PATH}-{at}" for at, secret in enumerate(sorted(secrets))}
    for function in sorted(pool.functions, key=lambda each: each["name"]):
        url = function["url"]
        if (secret := function.get("credentialsSecretName")) is not None:
            url += f"{'&' if '?' in url else '?'}credentials={folders[secret]}"
        arguments.append(f"--function={function['name']}={url}")
    ports = {"frames": FRAMES_PORT, "operator": OPERATOR_PORT}
    supervisor = container(pool, "supervisor", arguments, ports)
    supervisor["resources"] = pool.supervisor_resources or {"requests": SUPERVISOR_REQUESTS}
    supervisor["volumeMounts"].append({"name": DATA, "mountPath": DATA_PATH})
    spec = with_region(pool, with_archive(pool, pod_spec(pool, [supervisor], GRACE_SECONDS)))
    spec = with_pool_key(pool, with_encryption(pool, spec))
    if pool.prices_config_map is not None:
        _mount_prices(spec, pool.prices_config_map)
    for secret, folder in folders.items():
        mount_secret(spec, secret, folder, optional=True)
    if pool.kinesis is not None:
        _add_kinesis(spec, pool.kinesis)
    return spec


def _add_kinesis(spec: Object, kinesis: Kinesis) -> None:
    """Add Kinesis' endpoint and key.

    Storage pods get the key from the supervisor. A supervisor that lacks it ends, and says so.
    """
    (only,) = spec["containers"]
    only["args"].append(f"--kinesis-endpoint={kinesis['endpoint']}")
    only["args"].append(f"--kinesis-credentials={KINESIS_PATH}")
    mount_secret(spec, kinesis["credentialsSecretName"], KINESIS_PATH, optional=True)


def _mount_prices(spec: Object, config_map: str) -> None:
    """Mount the prices as optional.

    The supervisor works without them, and reads them when they come.
    """
    (only,) = spec["containers"]
    only["args"].append(f"--prices={PRICES_PATH}/prices.toml")
    only["volumeMounts"].append({"name": "prices", "mountPath": PRICES_PATH, "readOnly": True})
    spec["volumes"].append({"name": "prices", "configMap": {"name": config_map, "optional": True}})


def supervisor_service(pool: Pool) -> Object:
    """Return the Service at which gateways find the leader.

    Only that listens, so they need not wait for Kubernetes.
    """
    return headless_service(pool, naming.supervisor_name(pool.name), naming.SUPERVISOR)


def supervisor_policy(pool: Pool) -> Object:
    """Return the supervisors' policy, which admits the gateways and the operator."""
    name = naming.supervisor_name(pool.name)
    frames = from_components(pool, (naming.GATEWAY,), FRAMES_PORT)
    return policy(pool, name, naming.SUPERVISOR, frames, from_operator(pool, OPERATOR_PORT))
