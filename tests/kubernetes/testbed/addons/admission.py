"""What makes our control planes as strict as those of OpenShift and of shared clusters.

- Pod Security enforces `restricted` in every namespace that names no other level.
- Changing an object's owners needs the right to delete it.
- A pod gets a user that no image knows, and may name no user or fsGroup outside its range. Two
  admission policies stand in for OpenShift's security context constraint `restricted-v2`.
- A test's namespace has a ResourceQuota, which refuses a pod that does not name its resources.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from testbed.api import MERGE_PATCH, Api, Refused

Object = dict[str, Any]

ASSIGNED_USER = 1_000_660_000
USERS = 10_000  # in the range that begins there
ANY_USER_LABEL = "testbed.stator.dev/any-user"  # on a namespace, like OpenShift's `anyuid`
NAME = "testbed"  # of the policies, their bindings and the quotas
GROUP = "admissionregistration.k8s.io"
REQUESTS = {"requests.cpu": "32", "requests.memory": "128Gi", "requests.storage": "2Ti"}
LIMITS = {"limits.cpu": "64", "limits.memory": "128Gi"}

ASSIGN = f"""
    ['runAsUser', 'fsGroup']
        .filter(name, name == 'fsGroup'
            ? !has(object.spec.securityContext.fsGroup)
            : !has(object.spec.securityContext.runAsUser))
        .map(name, JSONPatch{{
            op: 'add', path: '/spec/securityContext/' + name, value: {ASSIGNED_USER}
        }})
"""
HAS_ALLOWED_GROUP = f"object.spec.securityContext.fsGroup == {ASSIGNED_USER}"
HAS_ALLOWED_USERS = f"""
    (object.spec.containers + object.spec.?initContainers.orValue([]))
        .map(it, it.?securityContext.?runAsUser.orValue(object.spec.securityContext.runAsUser))
        .all(user, user >= {ASSIGNED_USER} && user < {ASSIGNED_USER + USERS})
"""


def api_server_flags(folder: Path) -> list[str]:
    """Write the admission plugins' configuration into `folder`, and return the flags for it."""
    pod_security = {
        "apiVersion": "pod-security.admission.config.k8s.io/v1",
        "kind": "PodSecurityConfiguration",
        "defaults": {"enforce": "restricted"},
    }
    configuration = {
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "AdmissionConfiguration",
        "plugins": [{"name": "PodSecurity", "configuration": pod_security}],
    }
    file = folder / "admission.json"
    file.write_text(json.dumps(configuration))
    return [
        "--enable-admission-plugins=NodeRestriction,OwnerReferencesPermissionEnforcement",
        f"--admission-control-config-file={file}",
        "--feature-gates=MutatingAdmissionPolicy=true",
        f"--runtime-config={GROUP}/v1beta1=true",
    ]


def create_user_policies(api: Api) -> None:
    """They take effect some seconds later: see `assigns_users`. Raises Refused, OSError."""
    mutating = {
        "reinvocationPolicy": "Never",
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": ASSIGN}}],
    }
    validating = {
        "validations": [
            {"expression": HAS_ALLOWED_GROUP, "message": "fsGroup is not an allowed group"},
            {"expression": HAS_ALLOWED_USERS, "message": "runAsUser is outside the allowed range"},
        ]
    }
    _create_policy(api, "v1/validating", validating, validationActions=["Deny"])
    _create_policy(api, "v1beta1/mutating", mutating)


def _create_policy(api: Api, kind: str, spec: Object, **binding: Any) -> None:
    pods = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}
    is_not_exempt = {"key": ANY_USER_LABEL, "operator": "DoesNotExist"}
    new_pods = {
        "resourceRules": [pods | {"operations": ["CREATE"]}],
        "namespaceSelector": {"matchExpressions": [is_not_exempt]},
    }
    for resource, members in (
        ("admissionpolicies", spec | {"matchConstraints": new_pods, "failurePolicy": "Fail"}),
        ("admissionpolicybindings", binding | {"policyName": NAME}),
    ):
        body = {"metadata": {"name": NAME}, "spec": members}
        api.request("POST", f"/apis/{GROUP}/{kind}{resource}", body)


def assigns_users(api: Api) -> bool:
    """Whether a pod would be admitted to the namespace `default` now, and be given its user."""
    unprivileged = {
        "runAsNonRoot": True,
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    container = {"name": NAME, "image": "none", "securityContext": unprivileged}
    pod = {"metadata": {"name": NAME}, "spec": {"containers": [container]}}
    try:
        admitted = api.request("POST", "/api/v1/namespaces/default/pods?dryRun=All", pod)
    except Refused, OSError:
        return False
    return "runAsUser" in admitted["spec"]["securityContext"]


def create_quota(api: Api, namespace: str, *, needs_limits: bool) -> None:
    """Give an empty namespace its ResourceQuota. Raises Refused, OSError."""
    hard = REQUESTS | LIMITS if needs_limits else REQUESTS
    path = f"/api/v1/namespaces/{namespace}/resourcequotas"
    api.request("POST", path, {"metadata": {"name": NAME}, "spec": {"hard": hard}})
    # Admission goes by the status, and the controller that writes it pauses when CRDs change.
    status = {"hard": hard, "used": dict.fromkeys(hard, "0")}
    api.request("PATCH", f"{path}/{NAME}/status", {"status": status}, MERGE_PATCH)
