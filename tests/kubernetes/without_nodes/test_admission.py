"""Our control planes refuse what OpenShift and shared clusters refuse."""

import json
from pathlib import Path

import pytest
import yaml

from pods import busybox, pod, pod_spec
from support.blackbox import wait_for
from testbed.addons.admission import ASSIGNED_USER
from testbed.given import GivenCluster
from testbed.kubectl import KubectlFailed


@pytest.fixture
def kubectl(api_server):
    if isinstance(api_server, GivenCluster):
        pytest.skip("somebody's cluster has rules of its own")
    return api_server.kubectl


def admitted(kubectl, spec, namespace="default"):
    own = f"--namespace={namespace}"
    wait_for(lambda: kubectl.items("serviceaccounts", own) or None, "the default account")
    words = "create", "--dry-run=server", "--output=json", "--filename=-", own
    return json.loads(kubectl(*words, given=json.dumps(pod("one", spec))))["spec"]


def test_a_namespace_without_a_label_has_restricted_pod_security(kubectl):
    with pytest.raises(KubectlFailed, match='violates PodSecurity "restricted:latest"'):
        admitted(kubectl, pod_spec(busybox("true", securityContext={})))


def test_the_example_of_a_teams_pod_is_admitted(kubectl):
    example = yaml.safe_load((Path(__file__).parents[3] / "examples/teams/pod.yaml").read_text())
    with kubectl.namespace(any_user=True) as namespace:
        assert admitted(kubectl, example["spec"], namespace)["securityContext"]["runAsNonRoot"]


def test_a_pod_is_assigned_its_user_and_group_unless_its_namespace_is_exempt(kubectl):
    spec = pod_spec(busybox("true"))
    security = spec["securityContext"]
    del security["runAsUser"], security["fsGroup"]

    assigned = {"runAsUser": ASSIGNED_USER, "fsGroup": ASSIGNED_USER}
    assert admitted(kubectl, spec)["securityContext"] == security | assigned
    with kubectl.namespace(any_user=True) as namespace:
        assert admitted(kubectl, spec, namespace)["securityContext"] == security


@pytest.mark.parametrize(
    "place, member", [("pod", "fsGroup"), ("pod", "runAsUser"), ("container", "runAsUser")]
)
def test_a_pod_cannot_choose_its_user_or_group(kubectl, place, member):
    spec = pod_spec(container := busybox("true"))
    (spec if place == "pod" else container)["securityContext"][member] = 65_532

    with pytest.raises(KubectlFailed, match=f"{member} is .* allowed"):
        admitted(kubectl, spec)


@pytest.mark.parametrize(
    "needs_limits, resources, refusal",
    [
        (False, {}, "must specify requests.cpu"),
        (False, {"requests": {"cpu": "1", "memory": "1Ti"}}, "exceeded quota"),
        (True, {"requests": {"cpu": "1", "memory": "1Gi"}}, "must specify limits.cpu"),
    ],
)
def test_a_namespaces_quota_refuses_pods(kubectl, needs_limits, resources, refusal):
    with (
        kubectl.namespace(needs_limits=needs_limits) as namespace,
        pytest.raises(KubectlFailed, match=refusal),
    ):
        admitted(kubectl, pod_spec(busybox("true", resources=resources)), namespace)


def test_changing_an_objects_owners_needs_the_right_to_delete_it(kubectl):
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "parent", "uid": "1"}
    patch = json.dumps({"metadata": {"ownerReferences": [owner]}})
    with kubectl.namespace() as namespace:
        own = f"--namespace={namespace}"
        kubectl("create", "role", "editor", "--verb=get,patch", "--resource=configmaps", own)
        kubectl("create", "rolebinding", "editor", "--role=editor", "--user=ann", own)
        kubectl("create", "configmap", "child", own)

        with pytest.raises(KubectlFailed, match="ownerRef on a resource you can't delete"):
            kubectl("patch", "configmap", "child", f"--patch={patch}", "--as=ann", own)
