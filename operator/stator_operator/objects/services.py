"""The Services of a pool: the names of its storage pods, and the address that clients use."""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.objects.gateway_deployment import GRPC_PORT, HTTP_PORT, REGION_PORT
from stator_operator.objects.stateful_set import FRAMES_PORT
from stator_operator.resources.storage_pool import Pool, Region


def storage_service(pool: Pool) -> Object:
    """The headless Service of all storage pods, those too that are not ready: peers need them."""
    return headless_service(pool, naming.storage_service_name(pool.name), naming.STORAGE)


def headless_service(pool: Pool, name: str, component: str) -> Object:
    """The name under which the pods of a component are found for frames."""
    spec = {
        "clusterIP": "None",
        "publishNotReadyAddresses": True,
        "selector": naming.selector(pool.name, component),
        "ports": [_port("frames", FRAMES_PORT)],
    }
    return new_object("Service", pool.metadata(name, component), spec=spec)


def gateway_service(pool: Pool) -> Object:
    own = pool.metadata(naming.gateway_name(pool.name), naming.GATEWAY)
    selector = naming.selector(pool.name, naming.GATEWAY)
    return clients_service(pool, own, selector, {"http": HTTP_PORT, "grpc": GRPC_PORT})


def clients_service(
    pool: Pool, own: Object, selector: dict[str, str], ports: dict[str, int]
) -> Object:
    """Where clients connect: a pod of their own zone, if there is one."""
    spec = {
        "type": "ClusterIP",
        "trafficDistribution": "PreferClose",
        "selector": selector,
        "ports": [_port(*each) for each in ports.items()],
        **_families(pool),
    }
    return new_object("Service", own, spec=spec)


def region_service(pool: Pool, region: Region) -> Object:
    """Where other Regions connect. It is apart, so that the clients' ports stay inside."""
    wanted = region["service"]
    own = pool.metadata(naming.region_service_name(pool.name), naming.GATEWAY)
    port = _port("region", REGION_PORT)
    selector = naming.selector(pool.name, naming.GATEWAY)
    spec = {"type": wanted["type"], "selector": selector, "ports": [port], **_families(pool)}
    for part, name in (
        (own, "annotations"),
        (port, "nodePort"),
        (spec, "loadBalancerSourceRanges"),
    ):
        if wanted.get(name):
            part[name] = wanted[name]
    return new_object("Service", own, spec=spec)


def _families(pool: Pool) -> Object:
    """Not for headless Services: peers are to find each pod at one address."""
    return {} if pool.ip_family_policy is None else {"ipFamilyPolicy": pool.ip_family_policy}


def _port(name: str, port: int) -> Object:
    return {"name": name, "port": port, "targetPort": name, "protocol": "TCP"}
