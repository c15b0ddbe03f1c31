"""A Cache as a cluster of `aws dax`, and a client's change of a cluster as a write. Pure.

The other side is the core's `clusters/objects.py`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from stator_core.features.cache.clusters.objects import Change, Report
from stator_core.features.cache.clusters.records import Node
from stator_core.records import to_json
from stator_core.times import epoch_seconds
from stator_operator import naming
from stator_operator.caches.object import cache_of
from stator_operator.kubernetes.conditions import condition_of, conditions_of
from stator_operator.kubernetes.event_reasons import EVENTS
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.object_records import ObjectRecord
from stator_operator.resources.custom_resource import API_VERSION, owner_reference
from stator_operator.resources.quantity import bytes_text

MARK_ANNOTATION: Final = f"{naming.GROUP_LABEL}/dax-change"  # the last one that the object has


def report(pool: str, caches: Iterable[Object], refusals: Mapping[str, str]) -> Object:
    """Return a pool's report from all Caches of its namespace.

    `refusals` say why clients' changes were not written.
    """
    by_name = {each["metadata"]["name"]: each for each in caches}
    others = {
        name: it["spec"]["pool"] for name, it in by_name.items() if it["spec"]["pool"] != pool
    }
    own = {name: it for name, it in by_name.items() if name not in others and not is_ending(it)}
    return {
        "caches": {name: to_json(_report(it)) for name, it in own.items()},
        "problems": {name: _problem(it) for name, it in own.items()} | dict(refusals),
        "taken": others,
    }


def new_object(change: Change, pool: Object) -> Object:
    spec = {"pool": pool["metadata"]["name"], "staleness": "Fresh", **_spec(change)}
    return _object(change.name, change.mark, spec, pool)


def owner(pool: Object) -> Object:
    """Return the metadata that makes the pool an object's owner.

    What `aws dax` has made goes with its pool, as the record of its cluster does.
    """
    own = pool["metadata"]
    return {"ownerReferences": [owner_reference("StoragePool", own["name"], own["uid"])]}


def facts(body: Object) -> Object:
    """Return enough facts to make a Cache of `aws dax` again, since no manifest has it."""
    own = body["metadata"]
    if all(each["kind"] != "StoragePool" for each in own.get("ownerReferences", ())):
        return {}
    mark = own.get("annotations", {}).get(MARK_ANNOTATION, "")
    return {"uid": own["uid"], "mark": mark, "spec": body["spec"]}


def recorded_object(record: ObjectRecord, pool: Object) -> Object:
    return _object(record.name, record.facts["mark"], record.facts["spec"], pool)


def has_lost_owner(body: Object, record: ObjectRecord) -> bool:
    is_restored = record.facts.get("uid", record.uid) != record.uid
    return is_restored and not body["metadata"].get("ownerReferences")


def _object(name: str, mark: str, spec: Object, pool: Object) -> Object:
    metadata = {"name": name, "namespace": pool["metadata"]["namespace"], **owner(pool)}
    metadata["annotations"] = {MARK_ANNOTATION: mark}
    return {"apiVersion": API_VERSION, "kind": "Cache", "metadata": metadata, "spec": spec}


def patch(change: Change) -> Object:
    metadata = {"uid": change.uid, "annotations": {MARK_ANNOTATION: change.mark}}
    return {"metadata": metadata, "spec": _spec(change)}


def _spec(change: Change) -> Object:
    given = change.spec
    members = {
        "nodes": given.get("nodes"),
        "memory": bytes_text(given["memory_bytes"]) if "memory_bytes" in given else None,
        "itemTtlMillis": given.get("item_ttl_millis"),
        "queryTtlMillis": given.get("query_ttl_millis"),
        "tls": {"enabled": given["is_tls"]} if "is_tls" in given else None,
    }
    return {name: each for name, each in members.items() if each is not None}


def _report(body: Object) -> Report:
    cache, metadata, ready = cache_of(body), body["metadata"], condition_of(body, "Ready")
    nodes = [
        Node(
            it["name"],
            epoch_seconds(it["creationTime"]),
            *(it["zone"], it["address"], it["ready"]),
        )
        for it in body.get("status", {}).get("pods", ())
    ]
    is_ready = ready.get("status") == "True"
    is_ready = is_ready and ready["observedGeneration"] == metadata["generation"]
    mark = metadata.get("annotations", {}).get(MARK_ANNOTATION, "")
    return Report(cache.uid, mark, cache.spec, cache.host, nodes, is_ready)


def _problem(body: Object) -> str:
    """Return what a person must fix. Those who have only `aws dax` find it among its events."""
    bad = (it for it in conditions_of(body) if it["reason"] != "PodsNotReady")
    return next((it["message"] for it in bad if EVENTS.get(it["reason"]) == "Warning"), "")
