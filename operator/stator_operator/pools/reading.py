"""Converts a pool's objects and its supervisor's report into the planner's types. Pure.

In: objects as the API gives them (`observe.py` has read them) and the supervisor's answer to
GET /v1/pool. Out: `ObservedPool`, and the cluster's id that pods and volumes carry. Invariant: what
is not known is not assumed: a StatefulSet whose newest template its controller has not seen has no
pod that counts as updated, and a supervisor of another cluster says nothing.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from datetime import datetime
from typing import Any

from stator_core.problems import PartProblem
from stator_operator import naming
from stator_operator.kubernetes.conditions import conditions_of, is_true
from stator_operator.kubernetes.kinds import (
    Object,
    controller,
    has_labels,
    is_ending,
)
from stator_operator.objects.gateway_autoscaler import AUTOSCALER
from stator_operator.objects.stateful_set import DATA
from stator_operator.pools.generations import generation_of
from stator_operator.pools.observation import (
    Departure,
    ObservedArchive,
    ObservedAutoscaler,
    ObservedClaim,
    ObservedKeys,
    ObservedNode,
    ObservedPod,
    ObservedPolicy,
    ObservedPool,
    ObservedSet,
    ObservedSupervisors,
    Unborn,
)
from stator_operator.pools.planning.replace_requests import is_to_be_replaced
from stator_operator.pools.pod_reading import (
    blocked_seconds,
    is_started,
    lost_seconds,
    mount_failure,
    obstacle_of,
    refusal_of,
    requests_more,
    unready_seconds,
)
from stator_operator.resources.custom_resource import API_VERSION
from stator_operator.resources.storage_pool import Pool

# States of the planner's `NodeState` in which a node answers.
REPORTING_STATES = frozenset({"ALIVE", "DRAINING"})
REVISION_LABEL = "controller-revision-hash"  # Kubernetes' own, on a StatefulSet's pods


def observed_pool(
    pool: Pool,
    objects: Collection[Object],
    facts: dict[str, Any] | None,
    whole_seconds: float,
    now: datetime,
    leader: str | None = None,
) -> ObservedPool:
    """Return the observed state of a pool.

    `objects` include the StatefulSets under its zones' names, whoever owns them. `now` is the time
    of day, as the API's times are. `leader` is the pod that was asked for `facts`.
    """
    sets, pods, claims, events = (
        [each for each in objects if each["kind"] == kind]
        for kind in ("StatefulSet", "Pod", "PersistentVolumeClaim", "Event")
    )
    gateway = naming.selector(pool.name, naming.GATEWAY)
    gateways = [each for each in pods if has_labels(each, gateway)]
    by_zone = {
        zone: found
        for zone in (*pool.zones, *filter(None, map(_selected_zone, sets)))
        for found in sets
        if found["metadata"]["name"] == pool.set_name(zone)
    }
    of_gateways = {
        each["kind"]: each
        for each in objects
        if each["metadata"]["name"] == naming.gateway_name(pool.name) and has_labels(each, gateway)
    }
    unsettled = any(not is_current(found) for found in by_zone.values())
    observed = ObservedPool(
        sets=tuple(_observed_set(pool, zone, found) for zone, found in by_zone.items()),
        pods=tuple(
            _with_mount(
                _observed_pod(pool, each, by_zone.get(_zone(each)), now), each, claims, events
            )
            for each in pods
            if _is_storage(pool, each)
        ),
        claims=tuple(_observed_claim(pool, each) for each in claims if _is_storage(pool, each)),
        earlier_claims=tuple(
            _observed_claim(pool, each) for each in claims if _is_earlier(pool, each)
        ),
        lacking=None if unsettled else lacking_of(pool, facts),
        whole_seconds=whole_seconds,
        supervisors=ObservedSupervisors(_supervisor_pods(pool, pods, now)),
        gateways=sum(_observed_pod(pool, each, None, now).serves for each in gateways),
        gateway_obstacle=min(filter(None, map(_gateway_obstacle, gateways)), default=""),
        gateway_replicas=of_gateways.get("Deployment", {}).get("spec", {}).get("replicas", 0),
        autoscaler=_autoscaler(pool, of_gateways.get(AUTOSCALER)),
        policies=tuple(_policies(pool, objects)),
    )
    own_facts = _own_facts(pool, facts)
    return observed if own_facts is None else _with_facts(observed, own_facts, leader)


def _with_facts(observed: ObservedPool, facts: dict[str, Any], leader: str | None) -> ObservedPool:
    kept_bytes = facts["deleted_tables"]["bytes_by_node"]
    is_provisional = facts["is_provisional"]  # Its tables are yet to come, and it may be given up.
    return replace(
        observed,
        nodes=tuple(_node(line, kept_bytes.get(line["node_id"], 0)) for line in facts["nodes"]),
        supervisors=replace(observed.supervisors, leader=leader),
        linked_gateways=facts["gateways"],
        archive=_archive(facts["archive"]) if "archive" in facts else None,
        keys=_keys(facts["encryption"]) if "encryption" in facts else None,
        moving=facts["moving"],
        incarnation=None if is_provisional or facts["is_store_away"] else facts["incarnation"],
        partitions=None if is_provisional else facts["partitions"]["total"],
        leaderless=facts["partitions"]["leaderless"],
        largest_partition_bytes=facts["largest_partition_bytes"],
        unseen_kept=tuple(facts["unseen_kept"]),
        problems=tuple(map(PartProblem.from_json, facts["problems"])),
    )


def unborn_of(pool: Pool, said: dict[str, Any] | None) -> Unborn | None:
    """Read the answer to GET /v1/birth, unless it is of another cluster."""
    if (own := _own_facts(pool, said)) is None:
        return None
    pods = {node["node_id"]: node["pod"] for node in own["nodes"]}
    return Unborn(pods, tuple(own["first_nodes"] or ()), own["waits"])


def _own_facts(pool: Pool, facts: dict[str, Any] | None) -> dict[str, Any] | None:
    """Return the facts, unless they come from a supervisor of another cluster."""
    return facts if facts is not None and facts.get("cluster_id") == pool.cluster_id else None


def _policies(pool: Pool, objects: Iterable[Object]) -> Iterator[ObservedPolicy]:
    """Yield the operator's NetworkPolicies. One that a person made is not, whatever its labels."""
    for each in objects:
        if each["kind"] == "NetworkPolicy" and (owner := controller(each)) is not None:
            is_of_cache = (owner["apiVersion"], owner["kind"]) == (API_VERSION, "Cache")
            if is_of_cache or is_same_owner(owner, pool.owner()):
                yield ObservedPolicy(each["metadata"]["name"], each["metadata"]["uid"], is_of_cache)


def _gateway_obstacle(pod: Object) -> str:
    why = refusal_of(pod) or obstacle_of(pod)
    return why and f"pod {pod['metadata']['name']} does not start: {why}"


def _autoscaler(pool: Pool, found: Object | None) -> ObservedAutoscaler | None:
    """Return the operator's autoscaler. One that a person made is not, whatever its labels."""
    owner = None if found is None else controller(found)
    if found is None or owner is None or not is_same_owner(owner, pool.owner()):
        return None
    reasons = frozenset(each.get("reason", "") for each in conditions_of(found))
    return ObservedAutoscaler(found["metadata"]["uid"], reasons)


def _archive(said: dict[str, Any]) -> ObservedArchive:
    trouble = said["trouble"]
    return ObservedArchive(
        None if trouble is None else (trouble["reason"], trouble["message"]),
        {name: each["lag_seconds"] or 0.0 for name, each in said["tables"].items()},
        said["awaited"],
    )


def _keys(said: dict[str, list[str]]) -> ObservedKeys:
    return ObservedKeys(tuple(said["away"]), tuple(said["left"]), tuple(said["versions"]))


def _node(said: dict[str, Any], kept_bytes: int) -> ObservedNode:
    """Read a node's line. That of a node which has never reported lacks its use of resources."""
    is_heard = said["state"] in REPORTING_STATES
    return ObservedNode(
        node_id=said["node_id"],
        pod=said["pod"],
        zone=said["zone"],
        is_heard=is_heard,
        is_draining=said["draining"],
        is_given_up=said["given_up"],
        # A silent node's last report still lists the replicas that were repaired elsewhere since.
        replicas=max(said["replicas"], said["named"]) if is_heard else said["named"],
        needed=said["needed"],
        used_bytes=said["size_bytes"],
        free_bytes=said["free_bytes"],
        disk_bytes=said.get("disk_bytes", 0),
        cores=said.get("cores", 0.0),
        operations_per_second=said.get("operations_per_second", 0.0),
        folder_bytes=said.get("folder_bytes", 0),
        disk_id=said.get("disk_id", ""),
        kept_bytes=kept_bytes,
    )


def with_deleted_machines(observed: ObservedPool, machines: dict[str, str]) -> ObservedPool:
    """Note the deleted Nodes on the claims whose volumes they had. `machines` is by claim."""

    def marked(claim: ObservedClaim) -> ObservedClaim:
        return replace(claim, deleted_machine=machines.get(claim.name, ""))

    return replace(observed, claims=tuple(map(marked, observed.claims)))


def with_new_templates(
    pool: Pool, observed: ObservedPool, retemplated: Collection[tuple[str, str]]
) -> ObservedPool:
    """Mark as outdated the pods of the sets that have just got another template."""
    zones = {zone for zone in pool.zones if ("StatefulSet", pool.set_name(zone)) in retemplated}
    pods = (
        replace(each, is_updated=False) if each.zone in zones else each for each in observed.pods
    )
    return replace(observed, pods=tuple(pods))


def lacking_of(pool: Pool, facts: dict[str, Any] | None) -> int | None:
    """Return how many partitions lack a replica, or None if no supervisor of this cluster says."""
    own_facts = _own_facts(pool, facts)
    return None if own_facts is None else int(own_facts["partitions"]["lacking"])


def found_cluster_id(pool_name: str, objects: Iterable[Object]) -> str | None:
    """Return the cluster id that most of these objects carry. They may be older than the pool."""
    ids = sorted(
        each["metadata"]["annotations"][naming.CLUSTER_ANNOTATION]
        for each in objects
        if each["metadata"].get("labels", {}).get(naming.POOL_LABEL) == pool_name
        and naming.CLUSTER_ANNOTATION in each["metadata"].get("annotations", {})
    )
    return max(ids, key=ids.count, default=None)


def is_same_owner(first: Object, second: Object) -> bool:
    """Return whether two references are to one object, or to it and an earlier one of its name.

    Two objects of one kind and name are never there at one time, so the other one is gone.
    """
    return (first["kind"], first["name"]) == (second["kind"], second["name"])


def is_current(found: Object) -> bool:
    """Return whether a StatefulSet's controller has seen its newest template."""
    seen: int = found.get("status", {}).get("observedGeneration", 0)
    newest: int = found["metadata"].get("generation", 0)
    return seen >= newest


def _zone(body: Object) -> str:
    zone: str = body["metadata"].get("labels", {}).get(naming.ZONE_LABEL, "")
    return zone


def _selected_zone(stateful_set: Object) -> str:
    labels = stateful_set["spec"].get("selector", {}).get("matchLabels", {})
    zone: str = labels.get(naming.ZONE_LABEL, "")
    return zone


def _is_storage(pool: Pool, body: Object) -> bool:
    """Return whether this is a storage pod of the pool or its claim, by labels and name."""
    if not has_labels(body, naming.selector(pool.name, naming.STORAGE)):
        return False
    full: str = body["metadata"]["name"]
    name, _, ordinal = full.removeprefix(f"{DATA}-").rpartition("-")
    return ordinal.isdecimal() and name == pool.set_name(_zone(body))


def _is_earlier(pool: Pool, claim: Object) -> bool:
    if (generation := generation_of(claim)) >= pool.storage_generation or is_ending(claim):
        return False
    return _is_storage(replace(pool, storage_generation=generation), claim)


def _observed_set(pool: Pool, zone: str, found: Object) -> ObservedSet:
    ours = naming.selector(pool.name, naming.STORAGE)
    owner = controller(found)
    if owner is not None and is_same_owner(owner, pool.owner()):
        owner = pool.owner()  # It may have been an earlier pool of this name.
    size = _template_size(found)
    return ObservedSet(
        zone=zone,
        uid=found["metadata"]["uid"],
        owner_uid=None if owner is None else owner["uid"],
        is_ours=has_labels(found, ours) and _selected_zone(found) == zone and size is not None,
        pods=found["spec"].get("replicas", 1),
        volume_size=size or "0",
        is_ending=is_ending(found),
        is_current=is_current(found),
        storage_class=_template_class(found),
        has_other_class=_template_class(found) != pool.storage_class,
    )


def _observed_pod(pool: Pool, pod: Object, found: Object | None, now: datetime) -> ObservedPod:
    metadata = pod["metadata"]
    annotations = metadata.get("annotations", {})
    revision = metadata.get("labels", {}).get(REVISION_LABEL)
    return ObservedPod(
        name=metadata["name"],
        uid=metadata["uid"],
        zone=_zone(pod),
        is_ready=is_true(pod, "Ready"),
        is_updated=found is not None
        and is_current(found)
        and revision == found.get("status", {}).get("updateRevision"),
        is_ending=is_ending(pod),
        lost_seconds=lost_seconds(pod, now),
        refusal=refusal_of(pod),
        is_to_be_replaced=is_to_be_replaced(pod),
        is_in_maintenance=naming.is_asked(annotations, naming.MAINTENANCE_ANNOTATION),
        is_fenced=naming.is_asked(annotations, naming.FENCED_ANNOTATION),
        is_started=is_started(pod),
        obstacle=obstacle_of(pod),
        blocked_seconds=blocked_seconds(pod, now),
        unready_seconds=unready_seconds(pod, now),
        requests_more=requests_more(pod, pool.resources["requests"]),
    )


def _with_mount(
    pod: ObservedPod, body: Object, claims: list[Object], events: list[Object]
) -> ObservedPod:
    """Count a pod as blocked if its volume cannot be mounted.

    The volume may be gone, or only its driver may be down.
    """
    for claim in claims if events else ():
        is_own = claim["metadata"]["name"] == f"{DATA}-{pod.name}"
        if is_own and (why := mount_failure(body, claim, events)):
            return replace(pod, obstacle=why, blocked_seconds=pod.unready_seconds)
    return pod


def _supervisor_pods(pool: Pool, pods: Iterable[Object], now: datetime) -> tuple[ObservedPod, ...]:
    """Find the supervisors by their labels. They hold no data, so they are never fenced."""
    wanted = naming.selector(pool.name, naming.SUPERVISOR)
    return tuple(
        replace(_observed_pod(pool, pod, None, now), is_fenced=False)
        for pod in pods
        if has_labels(pod, wanted)
    )


def _template_size(found: Object) -> str | None:
    templates = found["spec"].get("volumeClaimTemplates", ())
    specs = (each["spec"] for each in templates if each["metadata"]["name"] == DATA)
    return next((each["resources"]["requests"]["storage"] for each in specs), None)


def _template_class(found: Object) -> str | None:
    templates = found["spec"].get("volumeClaimTemplates", ())
    return next((each["spec"].get("storageClassName") for each in templates), None)


def _has_other_class(pool: Pool, claim: Object) -> bool:
    """Return whether a claim has another storage class than the spec.

    The default class has no known name, so under it any claim differs whose template named a class.
    """
    if pool.storage_class is None:
        annotations = claim["metadata"].get("annotations", {})
        return bool(annotations.get(naming.FORMER_TEMPLATE_ANNOTATION))
    return bool(claim["spec"].get("storageClassName") != pool.storage_class)


def _observed_claim(pool: Pool, claim: Object) -> ObservedClaim:
    annotations = claim["metadata"].get("annotations", {})
    status = claim.get("status", {})
    names_data = any(
        claim["spec"].get(each)
        for each in ("volumeName", "selector", "dataSourceRef", "dataSource")
    )
    return ObservedClaim(
        name=claim["metadata"]["name"],
        zone=_zone(claim),
        size=claim["spec"]["resources"]["requests"]["storage"],
        is_ending=is_ending(claim),
        uid=claim["metadata"]["uid"],
        departure=_departure(claim),
        notes_pool_key=naming.POOL_KEY_ANNOTATION in annotations,
        capacity=status.get("capacity", {}).get("storage"),
        is_unprovided=status.get("phase") == "Pending" and not names_data,
        has_other_class=_has_other_class(pool, claim),
        predates_template=naming.FORMER_TEMPLATE_ANNOTATION in annotations,
        is_spare=naming.SPARE_ANNOTATION in annotations,
        birth=annotations.get(naming.BIRTH_ANNOTATION, ""),
        successor=annotations.get(naming.SUCCESSOR_ANNOTATION, ""),
    )


def _departure(claim: Object) -> Departure:
    """Return how far a claim's pod is on its way out. An unknown mark counts as none."""
    word = claim["metadata"].get("annotations", {}).get(naming.DEPARTURE_ANNOTATION, "")
    return next((each for each in Departure if each.value == word), Departure.NONE)
