"""The chart under the tools and on the platforms that no test runs."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from stator_node.cli.commands import parse
from stator_operator import naming
from testbed.chart import CHART, Helm, of_kind, the_one, values

LABEL_VALUE = re.compile(r"[A-Za-z0-9]([-\w.]{0,61}[A-Za-z0-9])?")
EVICTABLE = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"


@pytest.fixture
def offline(helm, tmp_path):
    return Helm(helm, tmp_path)


def pods_of(objects):
    workloads = of_kind(objects, "Deployment") + of_kind(objects, "Job")
    return [each["spec"]["template"] for each in workloads] + of_kind(objects, "Pod")


@pytest.mark.parametrize("version", ["0.5.0+4fda46fd8c4e", f"0.5.0-{'a' * 49}+4fda46fd8c4e"])
def test_labels_stay_valid_when_flux_adds_a_digest_to_the_version(offline, tmp_path, version):
    versions = f"--version={version}", f"--app-version={version}"
    offline("package", str(CHART), *versions, f"--destination={tmp_path}")

    objects = offline.render(values(), tmp_path / f"stator-{version}.tgz")

    labels = {it for each in objects for it in each["metadata"]["labels"].values()}
    assert [each for each in labels if not LABEL_VALUE.fullmatch(each)] == []


def test_every_pod_can_satisfy_a_quota_and_lets_the_autoscaler_remove_its_node(offline):
    amounts = {"cpu": "1", "memory": "1Gi"}
    given = {"resources": {"requests": amounts, "limits": amounts}}

    objects = offline.render(values(operator=given, console={"enabled": True, **given}))

    for pod in pods_of(objects):
        assert [each["resources"] for each in pod["spec"]["containers"]] == [given["resources"]]
        local = [each["name"] for each in pod["spec"].get("volumes", ()) if "emptyDir" in each]
        assert pod["metadata"].get("annotations", {}).get(EVICTABLE, "") == ",".join(local)


def test_a_group_of_openshifts_range_reaches_the_operator_as_an_integer(offline):
    objects = offline.render(values(operator={"volumeGroup": 1_000_650_000}))

    (container,) = the_one(objects, "Deployment")["spec"]["template"]["spec"]["containers"]
    assert "--volume-group=1000650000" in container["args"]


def test_the_test_pod_runs_a_valid_command_on_files_that_it_has(offline):
    spec = {"gateway": {"tlsSecretName": "public"}}
    given = values(pool={"name": "shop", "spec": spec}, test={"timeoutSeconds": 7})

    pod = the_one(offline.render(given), "Pod")

    (container,), (volume,) = pod["spec"]["containers"], pod["spec"]["volumes"]
    settings, folder = parse(container["args"]), Path(container["volumeMounts"][0]["mountPath"])
    secrets = [each["secret"] for each in volume["projected"]["sources"]]
    assert {folder / it["path"]: each["name"] for each in secrets for it in each["items"]} == {
        settings.access_keys: naming.access_keys_secret_name("shop"),
        settings.endpoint_certificate: "public",
    }
    assert settings.endpoint_url == "https://shop-gateway.stator-system.svc:8000"
    assert (settings.timeout_seconds, pod["metadata"]["annotations"]["helm.sh/hook"]) == (7, "test")
    assert not of_kind(offline.render(values(pool={"enabled": False})), "Pod")
