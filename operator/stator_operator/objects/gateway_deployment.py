"""The Deployment of a pool's gateways: HTTP and gRPC, no volume, any number of them.

In: a `Pool`. Out: the object. A gateway finds the storage pods by the headless Service's name and
is ready as soon as it has reached them, so it needs neither the operator nor the Kubernetes API.

The spread over zones is only preferred, because a zone without room would stop every rollout.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.pod import (
    HEALTH_PORT,
    HOSTNAME,
    container,
    deployment,
    mount_secret,
    pod_spec,
    secret_volume,
    spread_over,
)
from stator_operator.objects.pod_features import with_pool_key, with_region
from stator_operator.objects.secrets import ACCESS_KEYS_KEY
from stator_operator.objects.stateful_set import FRAMES_PORT, MEMORY_BYTES_MIN, seeds
from stator_operator.resources.pool_schema.placement import PREFERRED, ZONE_KEY_DEFAULT
from stator_operator.resources.quantity import amount, bytes_text
from stator_operator.resources.storage_pool import Audit, Pool, audit_sink

HTTP_PORT = 8_000
GRPC_PORT = 8_001
REGION_PORT = 8_002
SHUTDOWN_SECONDS = 28  # from the end of the delay until the process is killed
HTTPS_PATH = "/etc/stator/https"
ACCESS_KEYS_PATH = "/etc/stator/access-keys"


def gateway_deployment(pool: Pool) -> Object:
    """Return the Deployment of the gateways."""
    own = pool.metadata(naming.gateway_name(pool.name), naming.GATEWAY)
    flags, ports = memory_flags(pool.gateway_resources), {"http": HTTP_PORT, "grpc": GRPC_PORT}
    if pool.region is not None:
        flags.append(f"--region-port={REGION_PORT}")
        ports["region"] = REGION_PORT
    made = serving_deployment(pool, own, naming.selector(pool.name, naming.GATEWAY), flags, ports)
    _prefer_own_zones(pool, made["spec"]["template"]["spec"])
    return made


def memory_flags(resources: Object) -> list[str]:
    """Return the flag that keeps a gateway within the memory that it requests, if it does."""
    requested = resources.get("requests", {}).get("memory")
    if requested is None:
        return []
    return [f"--memory={bytes_text(max(int(amount(requested)), MEMORY_BYTES_MIN))}"]


def _prefer_own_zones(pool: Pool, spec: Object) -> None:
    """Have gateways prefer the pool's zones, because in another zone no replica is nearby.

    The spec's own preference for nodes, or its own spread over zones, replaces this.
    """
    spread_keys = {each["topologyKey"] for each in pool.gateway_pod_options.spread}
    if pool.zone_key != ZONE_KEY_DEFAULT or pool.zone_key in spread_keys:
        return
    in_zones = {"key": pool.zone_key, "operator": "In", "values": sorted(pool.zones)}
    nodes = spec.setdefault("affinity", {}).setdefault("nodeAffinity", {})
    nodes.setdefault(PREFERRED, [{"weight": 100, "preference": {"matchExpressions": [in_zones]}}])


def serving_deployment(
    pool: Pool, own: Object, selector: dict[str, str], flags: list[str], ports: dict[str, int]
) -> Object:
    """Return a Deployment of `stator gateway` with these further flags and the metadata `own`."""
    supervisor = f"{naming.supervisor_name(pool.name)}.{pool.namespace}.svc:{FRAMES_PORT}"
    arguments = [
        "gateway",
        "--host=0.0.0.0",  # both families, and loopback for `kubectl port-forward`
        f"--port={HTTP_PORT}",
        f"--grpc-port={GRPC_PORT}",
        f"--health-port={HEALTH_PORT}",
        f"--cluster-id={pool.cluster_id}",
        f"--seeds={seeds(pool)}",
        f"--supervisor={supervisor}",
        f"--access-keys={ACCESS_KEYS_PATH}/{ACCESS_KEYS_KEY}",
    ]
    if pool.gateway_tls_secret is not None:
        arguments.append(f"--https-certificate={HTTPS_PATH}/tls.crt")
        arguments.append(f"--https-key={HTTPS_PATH}/tls.key")
    if pool.deduplicates_retries:
        arguments.append("--deduplicate-retries")
    arguments += (*_audit_flags(pool.audit), *flags)
    gateway = container(pool, "gateway", arguments, ports)
    gateway["resources"] = pool.gateway_resources
    gateway["lifecycle"] = {"preStop": {"sleep": {"seconds": pool.shutdown_delay_seconds}}}
    # The zone's label comes to the pod with its place, from Kubernetes 1.35 on; before, and under
    # another label of zones than the usual one, nobody knows it and reads go anywhere.
    zone = {"fieldPath": f"metadata.labels['{pool.zone_key}']"}
    gateway["env"].append({"name": "STATOR_ZONE", "valueFrom": {"fieldRef": zone}})
    mount = {"name": ACCESS_KEYS_KEY, "mountPath": ACCESS_KEYS_PATH, "readOnly": True}
    gateway["volumeMounts"].append(mount)
    grace_seconds = pool.shutdown_delay_seconds + SHUTDOWN_SECONDS
    spec = with_pool_key(pool, with_region(pool, pod_spec(pool, [gateway], grace_seconds)))
    keys = naming.access_keys_secret_name(pool.name)
    spec["volumes"].append(secret_volume(ACCESS_KEYS_KEY, keys))
    if pool.gateway_tls_secret is not None:
        mount_secret(spec, pool.gateway_tls_secret, HTTPS_PATH)
    domains = dict.fromkeys((pool.zone_key, HOSTNAME))  # Machines may serve as the zones.
    # If old pods counted, a rollout could end with two gateways in one zone and none in another.
    spec["topologySpreadConstraints"] = [
        spread_over(each, selector) | {"matchLabelKeys": ["pod-template-hash"]} for each in domains
    ]
    return deployment(pool, own, selector, spec, pool.gateways)


def _audit_flags(audit: Audit | None) -> list[str]:
    if audit is None:
        return []
    flags = {"audit": audit_sink(audit)}
    if audit.get("data"):
        flags["audit-data"] = ",".join(sorted(audit["data"]))
        flags["audit-tables"] = ",".join(sorted(audit.get("dataTables", ())))
        flags["audit-values"] = audit.get("values", "")
    return [f"--{name}={value}" for name, value in flags.items() if value]
