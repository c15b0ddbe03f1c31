"""The kinds of objects that the operator knows, their paths in the API, and what all share.

Read by `api.py` and by `watches.py`. A built-in kind that a further reconcile needs is a line in
`KINDS`, and a rule in `access_rules.py`.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import quote

from stator_operator.kubernetes.errors import NotFound
from stator_operator.resources.custom_resource import API_VERSION
from stator_operator.resources.custom_resources import RESOURCES

Object = dict[str, Any]
PoolName = tuple[str, str]  # namespace, name


@dataclass(frozen=True, slots=True)
class Kind:
    """A kind, by the words that its objects and its paths have for it."""

    name: str
    api_version: str  # "v1", or "GROUP/VERSION"
    plural: str

    @property
    def group(self) -> str:
        """The API group, which is empty for the core's."""
        return self.api_version.rpartition("/")[0]

    @property
    def version(self) -> str:
        return self.api_version.rpartition("/")[2]

    def path(self, namespace: str | None, name: str | None = None) -> str:
        """Return the path of an object, of all in a namespace, or for None of all in the cluster.

        Raises NotFound for a name that no object can have.
        """
        root = f"/apis/{self.api_version}" if self.group else f"/api/{self.api_version}"
        within = f"/namespaces/{_segment(namespace)}" if namespace is not None else ""
        return f"{root}{within}/{self.plural}" + (f"/{_segment(name)}" if name is not None else "")


def _segment(name: str) -> str:
    """Quote a name for a path, or raise NotFound if no object can have it.

    Quoting alone is not enough, because the API server unquotes a path before it takes it apart.
    """
    if name in ("", ".", "..") or "/" in name or "%" in name:
        raise NotFound(404, "InvalidName", f"{name!r} is no name of an object")
    return quote(name, safe="")


KINDS: Final = {
    kind.name: kind
    for kind in (
        *(Kind(each.kind, API_VERSION, each.plural) for each in RESOURCES),
        Kind("StatefulSet", "apps/v1", "statefulsets"),
        Kind("Deployment", "apps/v1", "deployments"),
        Kind("HorizontalPodAutoscaler", "autoscaling/v2", "horizontalpodautoscalers"),
        Kind("Pod", "v1", "pods"),
        Kind("PersistentVolumeClaim", "v1", "persistentvolumeclaims"),
        Kind("Service", "v1", "services"),
        Kind("ServiceAccount", "v1", "serviceaccounts"),
        Kind("PersistentVolume", "v1", "persistentvolumes"),
        Kind("Node", "v1", "nodes"),
        Kind("Secret", "v1", "secrets"),
        Kind("PodDisruptionBudget", "policy/v1", "poddisruptionbudgets"),
        Kind("NetworkPolicy", "networking.k8s.io/v1", "networkpolicies"),
        Kind("Certificate", "cert-manager.io/v1", "certificates"),
        Kind("Event", "events.k8s.io/v1", "events"),
        Kind("CustomResourceDefinition", "apiextensions.k8s.io/v1", "customresourcedefinitions"),
        Kind("Lease", "coordination.k8s.io/v1", "leases"),
    )
}


def kind_of(body: Object) -> Kind:
    """Return the kind that an object names. Raises KeyError."""
    kind = KINDS[body["kind"]]
    assert kind.api_version == body["apiVersion"], f"{body['kind']} of {body['apiVersion']}"
    return kind


def new_object(kind: str, metadata: Object, **members: object) -> Object:
    """Return an object of this kind. `members` are its `spec`, or what the kind has instead."""
    return {"apiVersion": KINDS[kind].api_version, "kind": kind, "metadata": metadata, **members}


def is_ending(body: Object) -> bool:
    """Return whether the object was deleted, and only waits for its finalizers or containers."""
    return "deletionTimestamp" in body["metadata"]


def is_live(pod: Object) -> bool:
    """Return whether the pod has neither been deleted nor ended."""
    return not is_ending(pod) and pod.get("status", {}).get("phase") not in ("Succeeded", "Failed")


def has_labels(body: Object, labels: dict[str, str]) -> bool:
    found: dict[str, str] = body["metadata"].get("labels") or {}
    return labels.items() <= found.items()


def controller(body: Object) -> Object | None:
    """Return the reference to the object whose child this is, if there is one."""
    owners: Iterable[Object] = body["metadata"].get("ownerReferences", ())
    return next((each for each in owners if each.get("controller")), None)


def kind_and_name(body: Object) -> tuple[str, str]:
    return body["kind"], body["metadata"]["name"]
