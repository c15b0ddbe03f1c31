"""The children of a Cache. Its nodes are gateways with further ports, and labels of their own.

Invariant: no child of the pool changes for a cache. NetworkPolicies add up, so the cache has its
own, by which the pool's pods admit its nodes.
"""

from __future__ import annotations

from dataclasses import replace
from math import ceil

from stator_core.features.cache.rules import HTTP_PORT
from stator_operator import naming
from stator_operator.caches.object import Cache
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.gateway_deployment import memory_flags, serving_deployment
from stator_operator.objects.network_policies import ingress_policy, metrics_rule, tcp_port
from stator_operator.objects.pod_disruption_budgets import gateway_budget
from stator_operator.objects.services import clients_service
from stator_operator.objects.stateful_set import FRAMES_PORT
from stator_operator.resources.custom_resource import controller_reference
from stator_operator.resources.pool_schema.gateway import SHUTDOWN_DELAY_SECONDS
from stator_operator.resources.quantity import amount, bytes_text
from stator_operator.resources.storage_pool import Pool


def cache_deployment(cache: Cache, pool: Pool) -> Object:
    spec = cache.spec
    flags = {
        "dax-port": cache.dax_port,
        "cache-port": HTTP_PORT,
        "dax-address": f"[$(POD_IP)]:{cache.dax_port}",  # DAX's clients connect to each node
        "cache-name": cache.name,
        "cache-memory": bytes_text(spec.memory_bytes),
        "cache-item-ttl-seconds": spec.item_ttl_millis / 1_000,
        "cache-query-ttl-seconds": spec.query_ttl_millis / 1_000,
        "cache-staleness": "fresh" if cache.is_fresh else "dax",
    }
    resources = cache.resources or pool.gateway_resources
    as_gateways = replace(
        pool,
        gateways=spec.nodes,
        gateway_tls_secret=cache.tls_secret,
        gateway_resources=_with_memory(resources, cache),
        shutdown_delay_seconds=SHUTDOWN_DELAY_SECONDS,  # A cache has no load balancer.
    )
    arguments = [f"--{name}={value}" for name, value in flags.items()] + memory_flags(resources)
    own = _metadata(cache, cache.service)
    return serving_deployment(as_gateways, own, cache.selector, arguments, _ports(cache))


def other_children(cache: Cache, pool: Pool) -> list[Object]:
    """Return all children but the Deployment.

    They come first, so that a node can reach its pool.
    """
    own, nodes = _metadata(cache, cache.service), {"matchLabels": cache.selector}
    budget = gateway_budget(pool) | {"metadata": own}
    budget["spec"]["selector"] = nodes
    if not pool.has_network_policies:  # The pool's reconcile removes those that are there.
        return [_service(cache, pool), budget]
    clients = {"ports": [tcp_port(each) for each in _ports(cache).values()]}
    of_clients = ingress_policy(own, nodes, clients, metrics_rule(pool))
    return [_service(cache, pool), budget, of_clients, _pool_policy(cache)]


def _service(cache: Cache, pool: Pool) -> Object:
    own = _metadata(cache, cache.service)
    if cache.shows_pool_certificate:
        own["labels"][naming.CERTIFIED_LABEL] = "true"
    return clients_service(pool, own, cache.selector, _ports(cache), cache.tls_secret)


def _pool_policy(cache: Cache) -> Object:
    components = [naming.STORAGE, naming.SUPERVISOR]
    heard = [{"podSelector": {"matchLabels": cache.selector}}]
    pods = {
        "matchLabels": naming.pool_selector(cache.pool),
        "matchExpressions": [
            {"key": naming.COMPONENT_LABEL, "operator": "In", "values": components}
        ],
    }
    own = _metadata(cache, f"{cache.service}-to-pool")
    return ingress_policy(own, pods, {"from": heard, "ports": [tcp_port(FRAMES_PORT)]})


def _ports(cache: Cache) -> dict[str, int]:
    return {"dax": cache.dax_port, "http": HTTP_PORT}


def _with_memory(resources: Object, cache: Cache) -> Object:
    def larger(amounts: Object) -> Object:
        if "memory" not in amounts:
            return amounts
        total = ceil(amount(amounts["memory"])) + cache.spec.memory_bytes
        return amounts | {"memory": bytes_text(total)}

    return {name: larger(amounts) for name, amounts in resources.items()}


def _metadata(cache: Cache, name: str) -> Object:
    return {
        "name": name,
        "namespace": cache.namespace,
        "labels": naming.labels(cache.pool, naming.CACHE) | cache.selector,
        "ownerReferences": [controller_reference("Cache", cache.name, cache.uid)],
    }
