"""The chart from install to uninstall: by Helm 3, by Helm 4, and rendered for `kubectl apply`.

On a control plane of their own, since each test begins without definitions. No pod runs there, so
the tests apply the definitions in the Job's place, under its name.
"""

from __future__ import annotations

import json

import pytest
import yaml

from released.releases import LATEST, source
from resource_changes import table
from samples.sample_pool import a_pool
from stator_core.format_level import NEWEST
from stator_operator import naming
from stator_operator.kubernetes.api import FIELD_MANAGER
from stator_operator.kubernetes.conditions import merged
from stator_operator.objects.stateful_set import volume_claim
from stator_operator.pools.finalizing import level_condition
from support.blackbox import wait_for
from support.variants import thorough_but
from testbed.addons import admission
from testbed.chart import CHART, RELEASE, ZONES, Helm, HelmFailed, the_one
from testbed.control_plane import ControlPlane
from testbed.kubectl import NUMBERS, KubectlFailed

ENFORCE = "pool.spec.enforceCapacity"
OPERATOR = "deployment/stator-operator"
CONSENT = "--set=allowStopFor=0.6.0"
OLDER_LEVEL = 3


@pytest.fixture(scope="module")
def kubectl(api_server, tmp_path_factory):
    """`api_server` is asked for since it says why, where a machine can have no control plane."""
    own = ControlPlane(tmp_path_factory.mktemp("upgrades") / "control-plane").start()
    yield own.kubectl
    own.end()


@pytest.fixture
def older():
    """The chart of the latest release."""
    return source(LATEST) / "charts/stator"


class Release:
    """A release in a namespace of its own. `is_rendered`: Helm only renders it, as for Argo CD."""

    def __init__(self, kubectl, helm, namespace, is_rendered):
        self.kubectl, self.helm, self.is_rendered = kubectl, helm, is_rendered
        self.namespace, self.own = namespace, f"--namespace={namespace}"

    def run(self, command, chart, size, *words):
        given = {"pool": {"spec": {"zones": ZONES, "volume": {"size": size}}}}
        return self.helm(command, RELEASE, str(chart), self.own, "--no-hooks", *words, values=given)

    def put(self, command, chart, size, *words):
        """Install or upgrade."""
        if not self.is_rendered:
            self.run(command, chart, size, *words)
        as_job = ("--server-side", "--force-conflicts", f"--field-manager={FIELD_MANAGER}")
        self.kubectl("apply", *as_job, f"--filename={chart / 'crds'}")
        if self.is_rendered:
            self.kubectl.wait("condition=Established", "crd", "--all")
            self.kubectl("apply", "--filename=-", given=self.run("template", chart, size))

    def patch(self, name, **spec):
        self.kubectl("patch", name, "--type=merge", "-p", json.dumps({"spec": spec}), self.own)

    def report_level(self, level):
        """Give the pool the condition that an operator would."""
        conditions = merged([level_condition(level, level)], [], 1, "2026-01-01T00:00:00Z")
        status = f"--patch={json.dumps({'status': {'conditions': conditions}})}"
        words = "storagepool/default", "--subresource=status", "--type=merge", status, self.own
        self.kubectl("patch", *words)

    def rollback_refusal(self):
        """What is said against the operator of the latest release. It is empty if nothing is."""
        older = f"stator.dev/format-level={OLDER_LEVEL}"
        try:
            self.kubectl("annotate", OPERATOR, older, "--overwrite", "--dry-run=server", self.own)
        except KubectlFailed as refused:
            return str(refused)
        return ""

    def spec(self):
        return self.kubectl.get("storagepool/default", self.own)["spec"]


@pytest.fixture
def release(request, kubectl, tmp_path):
    program = request.getfixturevalue("helm3" if request.param == "Helm 3" else "helm")
    helm = Helm(program, tmp_path, kubectl.kubeconfig)
    namespace = f"release-{next(NUMBERS)}"
    kubectl("create", "namespace", namespace)
    yield Release(kubectl, helm, namespace, request.param == "rendered")
    delete_definitions(kubectl)
    of_charts = f"--field-selector=metadata.name!={admission.NAME}"
    kubectl("delete", "validatingadmissionpolicies,validatingadmissionpolicybindings", of_charts)


def delete_definitions(kubectl):
    kubectl("annotate", "crd", "--all", "stator.dev/allow-deletion=true")
    kubectl("delete", "crd", "--all")


def refusal(kubectl, namespace):
    """What is said against deleting a namespace; None: nothing."""
    try:
        kubectl("delete", "namespace", namespace, "--dry-run=server")
    except KubectlFailed as refused:
        return str(refused)
    return None


@pytest.mark.parametrize("release", thorough_but("Helm 4", ["Helm 3", "Helm 4"]), indirect=True)
def test_a_pool_that_kubectl_has_changed_stops_no_upgrade(release, older):
    release.put("install", older, "1Gi")
    changes = {"podsPerZone": 2, "zones": [*ZONES, "zone-4"]}
    release.patch("storagepool/default", volume={"size": "2Gi"}, **changes)
    changed = release.spec()

    release.put("upgrade", CHART, "1Gi", CONSENT, "--reuse-values")

    assert release.spec() == changed
    release.run("upgrade", CHART, "1Gi")
    assert release.spec().get("enforceCapacity") is True
    release.run("upgrade", CHART, "1Gi", f"--set={ENFORCE}=true")
    forced = ()
    if release.helm("version", "--short").startswith("v4"):
        with pytest.raises(HelmFailed, match='conflict with "kubectl-patch"'):
            release.run("upgrade", CHART, "3Gi")
        forced = ("--force-conflicts",)  # Once, as the page about changing a pool says.
    release.run("upgrade", CHART, "3Gi", *forced)
    release.run("upgrade", CHART, "10Gi")
    assert release.spec()["volume"]["size"] == "10Gi"
    release.run("upgrade", CHART, "5Gi")
    assert release.spec()["volume"]["size"] == "5Gi"
    assert release.spec()["enforceCapacity"] is True


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["Helm 4"], indirect=True)
def test_a_new_pool_enforces_capacity_until_somebody_says_otherwise(release):
    release.put("install", CHART, "1Gi")
    release.run("upgrade", CHART, "1Gi", "--reuse-values")
    assert release.spec()["enforceCapacity"] is True

    release.patch("storagepool/default", enforceCapacity=False)
    release.run("upgrade", CHART, "1Gi")
    assert release.spec()["enforceCapacity"] is False

    def made_again(*words):
        release.kubectl("delete", "storagepool/default", release.own)
        release.run("upgrade", CHART, "1Gi", *words)
        return release.spec().get("enforceCapacity")

    assert made_again(f"--set={ENFORCE}=false") is False
    for pool, enforces in (("another", True), ("default", None)):
        claim = volume_claim(a_pool(), "1Gi", naming.selector(pool, naming.STORAGE))
        claim["metadata"]["name"] = pool
        release.kubectl.apply(claim, namespace=release.namespace)
        assert made_again() is enforces, f"beside a volume of the pool {pool}"


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["Helm 4"], indirect=True)
def test_the_values_take_back_a_size_that_the_volumes_have_not_got(release):
    release.put("install", CHART, "1Gi")
    release.patch("storagepool/default", volume={"size": "100Gi"})
    status = '--patch={"status": {"volumeSizeMin": "2Gi"}}'
    words = "storagepool/default", "--subresource=status", "--type=merge", status, release.own
    release.kubectl("patch", *words)

    for wanted, expected in (("1Gi", "100Gi"), ("2Gi", "2Gi")):
        release.run("upgrade", CHART, wanted, "--force-conflicts")
        assert release.spec()["volume"]["size"] == expected


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["rendered"], indirect=True)
def test_what_is_rendered_is_upgraded_by_its_values(release, older):
    release.put("install", older, "1Gi")
    release.patch("storagepool/default", volume={"size": "2Gi"})

    release.put("upgrade", CHART, "1Gi")
    assert release.spec()["volume"]["size"] == "1Gi"
    release.put("upgrade", CHART, "3Gi")

    assert release.spec()["volume"]["size"] == "3Gi"
    assert "enforceCapacity" not in release.spec()


@pytest.mark.parametrize("release", ["Helm 4"], indirect=True)
def test_a_pool_that_an_older_release_left_is_taken_over(release, older):
    release.put("install", older, "2Gi")
    release.helm("uninstall", RELEASE, release.own)

    release.put("install", CHART, "1Gi", "--skip-crds")  # As the install page says.

    assert release.spec()["volume"]["size"] == "2Gi"
    assert release.spec().get("enforceCapacity") is True


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["Helm 3"], indirect=True)
def test_sizes_are_compared_by_their_bytes(release):
    release.put("install", CHART, "1Gi")
    release.patch("storagepool/default", volume={"size": "2Gi"})

    def asked_for(size):
        text = release.run("upgrade", CHART, size, "--dry-run=server", "--output=json")
        objects = [each for each in yaml.safe_load_all(json.loads(text)["manifest"]) if each]
        return the_one(objects, "StoragePool")["spec"]["volume"]["size"]

    assert {asked_for(size) for size in ("2048Mi", "2.1G", "2e9", "1024Mi")} == {"2Gi"}
    assert asked_for("1G") == "1G", "values that were lowered ask for smaller volumes"
    for size in ("2147483649", "0.5Ti", "1GB"):  # What is no size is for the API server to refuse.
        assert asked_for(size) == size


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["Helm 4"], indirect=True)
def test_a_namespace_stays_while_a_table_in_it_is_protected(release, kubectl):
    release.put("install", CHART, "1Gi")
    plain, kept = table(), table()
    kept["metadata"]["name"] = "two"
    kept["spec"] |= {"tableName": "Kept", "deletionProtectionEnabled": True}
    for name in ("empty", "plain"):
        kubectl("create", "namespace", name)
    kubectl.apply(plain, namespace="plain")
    kubectl.apply(plain, kept, namespace=release.namespace)

    said = wait_for(lambda: refusal(kubectl, release.namespace), "the policy counts", 90)

    assert "table Kept in this namespace is protected" in said
    assert "spec.deletionProtectionEnabled of Table two to false" in said
    with pytest.raises(KubectlFailed, match="table Kept"):
        kubectl("delete", "namespace", release.namespace, "--wait=false")
    assert (refusal(kubectl, "empty"), refusal(kubectl, "plain")) == (None, None)
    kubectl.apply(kept, namespace="plain")
    wait_for(lambda: refusal(kubectl, "plain"), "every namespace is served", 30)
    release.run("upgrade", CHART, "1Gi", f"--set=operator.namespaces={{{release.namespace}}}")
    wait_for(lambda: not refusal(kubectl, "plain") or None, "it is served no more", 30)
    assert refusal(kubectl, release.namespace) == said
    release.patch("table/two", deletionProtectionEnabled=False)
    wait_for(lambda: not refusal(kubectl, release.namespace) or None, "it may go", 30)
    delete_definitions(kubectl)
    assert refusal(kubectl, "empty") is None


@pytest.mark.parametrize("release", thorough_but("Helm 4", ["Helm 3", "Helm 4"]), indirect=True)
def test_an_upgrade_that_stops_pools_changes_nothing_without_consent(release, older):
    def state():
        kinds = "crd,deployments,storagepools,jobs,secrets,validatingadmissionpolicies"
        found = (each["metadata"] for each in release.kubectl.items(kinds, release.own))
        return {(each["uid"], each.get("generation")) for each in found}

    def arguments():
        pod = release.kubectl.get(OPERATOR, release.own)["spec"]["template"]["spec"]
        return pod["containers"][0]["args"]

    release.put("install", older, "1Gi")
    before, upgrade = state(), ("upgrade", RELEASE, str(CHART), release.own)

    for words in ((), ("--reuse-values",), ("--set=allowStopFor=0.7.0",)):
        with pytest.raises(HelmFailed, match=r"nothing was changed.*--set allowStopFor=0\.6\.0"):
            release.helm(*upgrade, *words)
        assert state() == before

    release.put("upgrade", CHART, "1Gi", CONSENT)
    assert "--allow-stop-for=0.6.0" in arguments()
    release.run("upgrade", CHART, "1Gi")
    assert "--allow-stop-for=0.6.0" not in arguments()


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["Helm 3", "Helm 4"], indirect=True)
def test_a_rollback_leaves_the_operator_alone_once_a_pool_has_a_higher_level(release, older):
    kubectl, operator = release.kubectl, (OPERATOR, release.own)

    def is_guarded():
        return "is finalized" in release.rollback_refusal() or None

    release.put("install", older, "1Gi")
    release.put("upgrade", CHART, "1Gi", CONSENT)
    release.report_level(NEWEST)
    wait_for(is_guarded, "the policy is in force", 90)
    release.report_level(OLDER_LEVEL)  # as a pool that still waits for its upgrade
    wait_for(lambda: not is_guarded() or None, "the release's own level is no obstacle", 30)
    release.helm("rollback", RELEASE, "1", release.own)
    release.put("upgrade", CHART, "1Gi", CONSENT)
    upgraded = kubectl.get(*operator)

    release.report_level(NEWEST)

    wait_for(is_guarded, "the policy is in force", 90)
    with pytest.raises(HelmFailed, match="is finalized, so an older release cannot open"):
        release.helm("rollback", RELEASE, "1", release.own)
    assert kubectl.get(*operator)["spec"] == upgraded["spec"]
    assert is_guarded()
    release.run("upgrade", CHART, "1Gi", f"--set=pool.spec.formatLevel={NEWEST}")
    assert release.spec()["formatLevel"] == NEWEST
