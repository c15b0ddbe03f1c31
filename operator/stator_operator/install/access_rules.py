"""The operator's RBAC rules, with nothing that it does not need.

In: nothing. Out: rules as RBAC has them, for the chart, whose test compares, and for the tests
against a real API server. `served_rules` go into a Role of each namespace that it serves, or into
one ClusterRole; `own_rules` into a Role of the namespace that it runs in.

Kubernetes: "Using RBAC Authorization". Invariant: no rule names all of anything (`*`), and of
Secrets the operator may touch only what a rule says by name of the verb.
"""

from __future__ import annotations

from typing import Any, Final

from stator_operator.resources.access_resources import ACCESS_RESOURCES
from stator_operator.resources.backup_resources import BACKUP_RESOURCES
from stator_operator.resources.custom_resource import GROUP
from stator_operator.resources.custom_resources import FEATURE_VERBS

READ: Final = ("get", "list", "watch")
# Server-side apply is a patch; where the object is not there yet, a create too.
# Adopting a child changes its owners, which OpenShift allows only to those who may delete it
# (the admission plugin OwnerReferencesPermissionEnforcement).
OWN: Final = (*READ, "create", "patch", "delete")
ANNOTATE: Final = (*READ, "patch")  # with its identity


def _rule(group: str, resources: tuple[str, ...], verbs: tuple[str, ...]) -> dict[str, Any]:
    return {"apiGroups": [group], "resources": list(resources), "verbs": list(verbs)}


def served_rules() -> list[dict[str, Any]]:
    """Return the rules of each namespace that is served."""
    return [
        # Tables with storage of their own have a pool as a child.
        _rule(GROUP, ("storagepools",), OWN),
        # What clients ask of tables is written into their objects.
        _rule(GROUP, ("tables",), (*READ, "create", "patch", "delete")),
        _rule(GROUP, ("tables/status",), ("patch",)),
        _rule(GROUP, ("partitions",), OWN),
        _rule(GROUP, ("partitions/status",), ("patch",)),
        _rule(GROUP, ("tables/finalizers",), ("update",)),
        _rule(GROUP, ("storagepools/status",), ("patch",)),
        # Where OwnerReferencesPermissionEnforcement is on: to be an owner that blocks its deletion.
        _rule(GROUP, ("storagepools/finalizers",), ("update",)),
        # Schedules make and delete Backups; one that takes its backup along has a finalizer.
        _rule(GROUP, ("backups",), (*READ, "create", "patch", "delete")),
        _rule(GROUP, ("scheduledbackups", "scheduledexports", "restores", "rehearsals"), ANNOTATE),
        _rule(GROUP, tuple(f"{each.plural}/status" for each in BACKUP_RESOURCES), ("patch",)),
        _rule(GROUP, ("globaltables",), (*READ, "patch")),  # for their finalizer
        _rule(GROUP, ("globaltables/status",), ("patch",)),
        _rule(GROUP, ("triggers",), ANNOTATE),
        _rule(GROUP, ("triggers/status",), ("patch",)),
        *(_rule(GROUP, (path,), verbs) for path, verbs in FEATURE_VERBS.items()),
        _rule(GROUP, tuple(each.plural for each in ACCESS_RESOURCES), ANNOTATE),
        _rule(GROUP, tuple(f"{each.plural}/status" for each in ACCESS_RESOURCES), ("patch",)),
        _rule("apps", ("deployments",), OWN),
        _rule("apps", ("statefulsets",), OWN),  # replaced, its pods orphaned
        _rule("autoscaling", ("horizontalpodautoscalers",), ("get", "create", "patch", "delete")),
        _rule("", ("services",), OWN),
        # Read one by one, by the names that objects give them; never listed, never watched.
        # None is ever deleted, but their owners change too.
        _rule("", ("secrets",), ("get", "create", "patch", "delete")),
        _rule("", ("serviceaccounts",), ("get",)),  # No pod is stopped for one that is not there.
        _rule("cert-manager.io", ("certificates",), ("get", "create", "patch", "delete")),
        _rule("", ("persistentvolumeclaims",), (*READ, "patch", "delete")),  # grow, go
        # Annotated, so that kubelets bring changed access keys; deleted if their machine is lost.
        # Created to check a pool before an upgrade stops it.
        _rule("", ("pods",), OWN),
        _rule("", ("pods/eviction",), ("create",)),
        _rule("policy", ("poddisruptionbudgets",), OWN),
        _rule("networking.k8s.io", ("networkpolicies",), OWN),
        # Listed, because only Events say that a pod's volume cannot be mounted.
        _rule("events.k8s.io", ("events",), ("list", "create", "patch")),
    ]


def machine_rules() -> list[dict[str, Any]]:
    """Return the optional rules of a ClusterRole, to see that a volume's machine was deleted."""
    return [_rule("", ("persistentvolumes",), ("get",)), _rule("", ("nodes",), ("list",))]


def own_rules(lease_name: str) -> list[dict[str, Any]]:
    """Return the rules for the Lease in the operator's own namespace.

    RBAC cannot limit its creation to one name.
    """
    create = _rule("coordination.k8s.io", ("leases",), ("create",))
    change = _rule("coordination.k8s.io", ("leases",), ("get", "update"))
    return [create, change | {"resourceNames": [lease_name]}]
