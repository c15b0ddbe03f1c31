"""Plans a Cache: its children, what holds them up, and its status. Pure.

Invariant: the status has nothing that changes by itself, so nothing is written at rest.
"""

from __future__ import annotations

import base64
from contextlib import suppress
from dataclasses import replace

from stator_core.features.cache.rules import HTTP_PORT
from stator_operator import naming
from stator_operator.backups.outcome import HELD_SECONDS, Blocked, Outcome
from stator_operator.caches.object import Cache
from stator_operator.caches.resource import PODS_SHOWN_MAX
from stator_operator.certificates.x509 import Unreadable, names_of
from stator_operator.kubernetes.conditions import Condition, condition_of, is_true, with_cause
from stator_operator.kubernetes.kinds import Object, is_ending, is_live, kind_and_name
from stator_operator.pools.observe import Children
from stator_operator.pools.planning.ownership import is_foreign
from stator_operator.pools.pod_reading import obstacle_of, refusal_of
from stator_operator.pools.reading import is_current
from stator_operator.resources.pool_schema.placement import ZONE_KEY_DEFAULT
from stator_operator.resources.storage_pool import PodSettings, Pool, pool_of

SERVES = "AllPodsServe"


def usable_pool(cache: Cache, body: Object | None, settings: PodSettings) -> Pool:
    """Return the cache's pool. Raises Blocked if that is missing, starts or is in maintenance."""
    if body is None or is_ending(body):
        raise Blocked(
            "PoolUnknown",
            f"namespace {cache.namespace} has no StoragePool {cache.pool}: make it, or recreate"
            " this Cache with another spec.pool",
        )
    if "zones" not in body["spec"] or "clusterId" not in body.get("status", {}):
        text = with_cause(f"StoragePool {cache.pool} has no pods yet", body)
        raise Blocked("PoolStarts", text, passes=True)
    pool = pool_of(body, settings, None)
    if pool.is_in_maintenance:
        text = f"nothing is changed while its pool has {naming.MAINTENANCE_ANNOTATION}"
        raise Blocked("Maintenance", text, passes=True)
    # Policies that were just switched on come after the pool's own. Without those, the cache's
    # would let only cache nodes reach the pool's pods.
    # Ready is written only by a reconcile that has got that far.
    applied = condition_of(body, "Ready") or body["status"]
    if applied.get("observedGeneration", pool.generation) < pool.generation:
        return replace(pool, has_network_policies=False)
    return pool


def check_gateways(cache: Cache, pool: Object | None, deployment: Object | None) -> None:
    """Raise Blocked unless the pool has gateways that this operator manages."""
    if deployment is None or not naming.selects_min_release(deployment):
        text = with_cause(f"the gateways of StoragePool {cache.pool} are awaited", pool)
        raise Blocked("PoolStarts", text, passes=True)


def check_names(children: list[Object], present: Children) -> None:
    """Raise Blocked if somebody else's object has the name of a child."""
    for each in children:
        kind, name = kind_and_name(each)
        if (kind, name) in present and is_foreign(each, present[kind, name]):
            raise Blocked(
                "NameTaken",
                f"{kind} {name} belongs to somebody else and is left alone: give this Cache"
                f" another name, or delete the {kind}",
            )


def check_certificate(cache: Cache, pool: Pool, secret: Object | None) -> None:
    """Raise Blocked unless the Secret is usable, so no node starts that clients would refuse."""
    data = (secret or {}).get("data") or {}
    if not cache.shows_pool_certificate:
        if not (data.get("tls.crt") and data.get("tls.key")):
            raise Blocked(
                "SecretUnusable",
                f"Secret {cache.tls_secret} is not there or has no tls.crt and tls.key: make it"
                f" for the name {cache.host}, or leave spec.tls.secretName out",
            )
        return
    if not pool.tls.is_wanted:
        raise Blocked(
            "SecretUnusable",
            f"StoragePool {pool.name} has no certificate: name a Secret in spec.tls.secretName",
        )
    with suppress(Unreadable):
        if cache.host in names_of(base64.b64decode(data.get("tls.crt", ""))):
            return
    text = f"the pool's certificate in Secret {cache.tls_secret} does not name {cache.host} yet"
    raise Blocked("CertificateAwaited", text, passes=True)


def outcome(
    cache: Cache,
    body: Object,
    pool: Object | None,
    deployment: Object | None,
    pods: list[Object],
    held: Blocked | None,
) -> Outcome:
    """Return a Cache's outcome.

    `held` says why its children are not as the spec says. Nodes that run go on meanwhile.
    """
    pods = sorted(filter(is_live, pods), key=lambda each: each["metadata"]["name"])
    zone_key = ZONE_KEY_DEFAULT if pool is None else pool["spec"]["zoneKey"]
    secure = "s" * cache.spec.is_tls
    fields = {
        "endpoint": f"dax{secure}://{cache.host}",
        "httpEndpoint": f"http{secure}://{cache.host}:{HTTP_PORT}",
        "nodes": len(pods),
        "readyNodes": sum(map(_serves, pods)),
        "selector": naming.selector_text(cache.selector),
        "pods": [_shown(each, zone_key) for each in pods[:PODS_SHOWN_MAX]],
    }
    if held is not None and not (held.reason == "Maintenance" and pods):
        ready = Condition("Ready", False, "NotAccepted", held.message)
    elif pool is not None and pool["spec"]["suspend"]:
        ready = Condition("Ready", False, "Suspended", f"StoragePool {cache.pool} is suspended")
    else:
        ready = _ready(cache, pool, deployment, pods, condition_of(body, "Ready").get("reason"))
    if held is None:
        return Outcome((ready,), fields)
    return Outcome((held.condition("Accepted"), ready), fields, HELD_SECONDS)


def _ready(
    cache: Cache,
    pool: Object | None,
    deployment: Object | None,
    pods: list[Object],
    reason_before: str | None,
) -> Condition:
    wanted, serving = cache.spec.nodes, sum(map(_serves, pods))
    said = (deployment or {}).get("status", {})
    is_seen = deployment is not None and is_current(deployment)
    is_updated = is_seen and said.get("updatedReplicas", 0) == said.get("replicas", 0)
    if is_updated and serving == len(pods) == wanted:
        return Condition("Ready", True, SERVES)
    for pod in pods:
        name = pod["metadata"]["name"]
        if refusal := refusal_of(pod):
            text = f"pod {name} does not start: {refusal}"
            return Condition("Ready", False, "PodRefuses", text)
        if (placed := condition_of(pod, "PodScheduled")).get("reason") == "Unschedulable":
            text = f"pod {name} has no room: lower spec.memory or spec.resources, or add a machine"
            return Condition("Ready", False, "NoRoom", f"{text} ({placed.get('message', '')})")
    if failure := condition_of(deployment or {}, "ReplicaFailure"):
        text = f"the API server takes no pod: {failure.get('message', '')}"
        return Condition("Ready", False, "ObjectRefused", text)
    is_loss = is_updated and reason_before in (SERVES, "PodsNotReady") and len(pods) <= wanted
    reason = "PodsNotReady" if is_loss else "PodsStart"
    text = f"{serving} of {wanted} nodes serve"
    for pod in pods:
        if obstacle := obstacle_of(pod):
            text += f"; pod {pod['metadata']['name']} does not start: {obstacle}"
            return Condition("Ready", False, reason, text)
    return Condition("Ready", False, reason, with_cause(text, pool))


def _shown(pod: Object, zone_key: str) -> Object:
    metadata = pod["metadata"]
    return {
        "name": metadata["name"],
        "zone": metadata["labels"].get(zone_key, ""),
        "address": pod.get("status", {}).get("podIP", ""),
        "ready": _serves(pod),
        "creationTime": metadata["creationTimestamp"],
    }


def _serves(pod: Object) -> bool:
    return is_true(pod, "Ready")
