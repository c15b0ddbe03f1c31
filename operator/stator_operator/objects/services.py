"""The Services of a pool: the names of its storage pods, and the address that clients use."""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.objects.gateway_deployment import GRPC_PORT, HTTP_PORT, REGION_PORT
from stator_operator.objects.stateful_set import FRAMES_PORT
from stator_operator.resources.storage_pool import Pool, Region

# Meshes and gateways read a port's appProtocol before its name. The names stay the same under TLS,
# because users' Ingresses and monitors refer to them.
OPAQUE = "tcp"  # for connections that a proxy must pass on untouched, with TLS or without
PLAIN_PROTOCOLS = {"http": "http", "grpc": "kubernetes.io/h2c", "dax": OPAQUE}
TLS_PROTOCOLS = {"http": "https", "grpc": "https", "dax": "tls"}
_PASSED_ON = (
    "type",
    "loadBalancerClass",
    "loadBalancerSourceRanges",
    "externalTrafficPolicy",
    "sessionAffinity",
)


def storage_service(pool: Pool) -> Object:
    """Return the headless Service of all storage pods.

    It includes those that are not ready, because their peers need them.
    """
    return headless_service(pool, naming.storage_service_name(pool.name), naming.STORAGE)


def headless_service(pool: Pool, name: str, component: str) -> Object:
    """Return a Service under which the pods of a component are found for frames."""
    spec = {
        "clusterIP": "None",
        "publishNotReadyAddresses": True,
        "selector": naming.selector(pool.name, component),
        "ports": [_port("frames", FRAMES_PORT, OPAQUE)],
    }
    return new_object("Service", pool.metadata(name, component), spec=spec)


def gateway_service(pool: Pool) -> Object:
    wanted = pool.gateway_service
    own = pool.metadata(naming.gateway_name(pool.name), naming.GATEWAY)
    selector = naming.selector(pool.name, naming.GATEWAY)
    ports = {"http": HTTP_PORT, "grpc": GRPC_PORT}
    service = clients_service(pool, own, selector, ports, pool.gateway_tls_secret)
    if not wanted.get("preferSameZone", True):
        del service["spec"]["trafficDistribution"]
    return _exposed(service, wanted, wanted.get("nodePorts", {}))


def clients_service(
    pool: Pool, own: Object, selector: dict[str, str], ports: dict[str, int], tls_secret: str | None
) -> Object:
    """Return a Service for clients, which prefers a pod of their own zone."""
    protocols = PLAIN_PROTOCOLS if tls_secret is None else TLS_PROTOCOLS
    spec = {
        "type": "ClusterIP",
        "trafficDistribution": "PreferClose",
        "selector": selector,
        "ports": [_port(name, port, protocols[name]) for name, port in ports.items()],
        **_families(pool),
    }
    return new_object("Service", own, spec=spec)


def region_service(pool: Pool, region: Region) -> Object:
    """Return the Service for other Regions. It is apart, so that the clients' ports stay inside."""
    wanted = region["service"]
    own = pool.metadata(naming.region_service_name(pool.name), naming.GATEWAY)
    selector = naming.selector(pool.name, naming.GATEWAY)
    spec = {
        "selector": selector,
        "ports": [_port("region", REGION_PORT, OPAQUE)],
        **_families(pool),
    }
    service = new_object("Service", own, spec=spec)
    return _exposed(service, wanted, {"region": wanted.get("nodePort")})


def _exposed(service: Object, wanted: Object, node_ports: Object) -> Object:
    """Give a Service what its part of the pool's spec asks for. `node_ports` are by port name."""
    if wanted.get("annotations"):
        service["metadata"]["annotations"] = wanted["annotations"]
    service["spec"] |= {name: wanted[name] for name in _PASSED_ON if wanted.get(name)}
    for port in service["spec"]["ports"]:
        if node_port := node_ports.get(port["name"]):
            port["nodePort"] = node_port
    return service


def _families(pool: Pool) -> Object:
    """Return the IP family policy.

    Headless Services lack it, so that peers find each pod at one address.
    """
    return {} if pool.ip_family_policy is None else {"ipFamilyPolicy": pool.ip_family_policy}


def _port(name: str, port: int, protocol: str) -> Object:
    return {
        "name": name,
        "port": port,
        "targetPort": name,
        "protocol": "TCP",
        "appProtocol": protocol,
    }
