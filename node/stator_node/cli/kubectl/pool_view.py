"""Formats a pool's status from its Kubernetes objects and its supervisor's report.

In: objects as `kubectl` gives them, and the answer of `stator cluster status`. Out: tables for
people, and JSON with the same in it. Pure. Invariant: a pool whose supervisor cannot be asked is
shown all the same, with the reason.
"""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass, replace
from typing import Any

from stator_core.model.tables.status import table_in
from stator_node.cli.cluster import partition_tables, status_tables
from stator_node.printing import aligned

Object = dict[str, Any]

POOL_LABEL = "stator.dev/pool"
GENERATION_LABEL = "stator.dev/storage-generation"
COMPONENT_LABEL = "app.kubernetes.io/component"


class NoSuchPod(Exception):
    """No pod, or more than one, goes by that name; the text says which there are."""


@dataclass(frozen=True, slots=True)
class PoolView:
    """A pool. `cluster`: what the supervisor says; None: `reason` says why it says nothing."""

    pool: Object
    pods: tuple[Object, ...]
    cluster: Object | None = None
    reason: str = ""
    leader: str | None = None  # the supervisor's pod

    @property
    def name(self) -> str:
        name: str = self.pool["metadata"]["name"]
        return name

    def pods_of(self, component: str) -> list[Object]:
        return [each for each in self.pods if label_of(each, COMPONENT_LABEL) == component]

    @property
    def earlier_pods(self) -> list[str]:
        """The names of the storage pods that a later generation has taken over from."""
        pods = self.pods_of("storage")
        newest = max(map(generation_of, pods), default=0)
        return [pod["metadata"]["name"] for pod in pods if generation_of(pod) < newest]

    def with_pod_names(self) -> PoolView:
        """The supervisor's answer, with the pod of each node in its `pod`; None: it has none."""
        if self.cluster is None:
            return self
        names = {
            _plain(address): pod["metadata"]["name"]
            for pod in self.pods
            for address in _addresses(pod)
        }
        nodes = [
            {**node, "pod": names.get(_plain(node["address"].rpartition(":")[0]))}
            for node in self.cluster["nodes"]
        ]
        return replace(self, cluster={**self.cluster, "nodes": nodes})

    def node_of(self, name: str) -> str:
        """A node's id by the name of its pod; any other name is left to the supervisor."""
        nodes = [] if self.cluster is None else self.cluster["nodes"]
        found = [each["node_id"] for each in nodes if each.get("pod") == name]
        return found[0] if found else name

    def storage_pod(self, name: str) -> str:
        """The storage pod of that name, if it is of the present generation. Raises NoSuchPod."""
        if name in self.earlier_pods:
            raise NoSuchPod(
                f"other pods have taken over from {name}, which stays as it is: see the pool's"
                " conditions in `kubectl stator status`"
            )
        names = sorted(each["metadata"]["name"] for each in self.pods_of("storage"))
        if name not in names:
            raise NoSuchPod(f"pool {self.name} has no storage pod {name!r}, but {names}")
        return name

    def to_json(self) -> Object:
        """Everything, for programs."""
        return {
            "pool": self.name,
            "namespace": self.pool["metadata"]["namespace"],
            "conditions": self.pool.get("status", {}).get("conditions", []),
            "pods": [_pod_of(each) for each in self.pods],
            "supervisor": self.leader,
            "cluster": self.cluster,
            "reason": self.reason or None,
        }


def describe(view: PoolView) -> str:
    """A pool in tables."""
    parts = [_head(view), _pods(view)]
    if view.cluster is None:
        parts.append(f"Its supervisor cannot be asked: {view.reason}\n")
    else:
        parts.append(status_tables(_with_pods_for_addresses(view.cluster), place="POD"))
    return "\n".join(part for part in parts if part)


def describe_partitions(view: PoolView, table: str | None) -> str:
    """Its partitions in a table, of one table or of all."""
    if view.cluster is None:
        return f"Pool {view.name}: its supervisor cannot be asked: {view.reason}\n"
    return partition_tables(of_table(view.cluster, table))


def of_table(cluster: Object, table: str | None) -> Object:
    """The supervisor's answer with the partitions of one table and its indexes, or all."""
    wanted = [it for it in cluster["partitions"] if table in (None, table_in(it["table"]))]
    return {**cluster, "partitions": wanted}


def _head(view: PoolView) -> str:
    conditions = view.pool.get("status", {}).get("conditions", [])
    rows = [("CONDITION", "STATUS", "REASON", "MESSAGE")]
    rows += [(each["type"], each["status"], each["reason"], each["message"]) for each in conditions]
    told = aligned(rows) if conditions else "The operator has not said anything of it yet.\n"
    return f"Pool {view.name}\n\n{told}"


def _pods(view: PoolView) -> str:
    rows = [("POD", "COMPONENT", "READY", "RESTARTS", "NODE")]
    earlier = view.earlier_pods
    for each in view.pods:
        pod = _pod_of(each)
        ready = "yes" if pod["ready"] else "no"
        component = pod["component"] + (" (leads)" if pod["name"] == view.leader else "")
        component += " (earlier)" if pod["name"] in earlier else ""
        cells = (pod["name"], component, ready, f"{pod['restarts']}", pod["node"] or "none")
        rows.append(cells)
    return aligned(rows) if view.pods else "It has no pods.\n"


def is_ready(pod: Object) -> bool:
    conditions = {it["type"]: it["status"] for it in pod.get("status", {}).get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


def _pod_of(pod: Object) -> Object:
    containers = pod.get("status", {}).get("containerStatuses", [])
    return {
        "name": pod["metadata"]["name"],
        "component": label_of(pod, COMPONENT_LABEL),
        "ready": is_ready(pod),
        "restarts": sum(each["restartCount"] for each in containers),
        "node": pod.get("spec", {}).get("nodeName"),
    }


def _with_pods_for_addresses(cluster: Object) -> Object:
    nodes = [{**each, "address": each["pod"] or each["address"]} for each in cluster["nodes"]]
    return {**cluster, "nodes": nodes}


def label_of(made: Object, name: str) -> str:
    labels: dict[str, str] = made["metadata"].get("labels") or {}
    return labels.get(name, "")


def generation_of(pod: Object) -> int:
    number = label_of(pod, GENERATION_LABEL)
    return int(number) if number.isdecimal() else 0


def _addresses(pod: Object) -> list[str]:
    """One of each family that the cluster has."""
    status = pod.get("status", {})
    found = [status.get("podIP"), *(each["ip"] for each in status.get("podIPs", ()))]
    return [each for each in found if each]


def _plain(address: str) -> str:
    """An address as all spell it: IPv6 has several ways, and brackets in some."""
    bare = address.strip("[]")
    try:
        return str(ipaddress.ip_address(bare))
    except ValueError:
        return bare
