"""The chart chooses a new pool's zones as the operator does, and gives each a gateway."""

from __future__ import annotations

import json
import shutil

import pytest
import yaml

from samples.sample_pool import a_pool
from samples.sample_zones import CASES, SIZED, node
from stator_operator import naming
from stator_operator.objects.stateful_set import volume_claim
from testbed.chart import CHART, RELEASE, Helm, the_one
from testbed.given import GivenCluster

EACH_CASE = """
kind: Zones
{{- range $name, $case := .Values }}
{{ $name }}: {{ include "stator.zones" $case }}
{{- end }}
"""
GATEWAYS = """
{{- include "stator.setGateways" .Values }}
kind: Gateways
gateway: {{ toJson .Values.spec.gateway }}
"""


def rendered(helm, folder, template, given):
    templates = folder / "chart" / "templates"
    templates.mkdir(parents=True)
    shutil.copy(CHART / "Chart.yaml", templates.parent)
    for name in ("_zones.tpl", "_gateways.tpl"):
        shutil.copy(CHART / "templates" / name, templates)
    (templates / "cases.yaml").write_text(template)
    (only,) = Helm(helm, folder).render(given, templates.parent)
    return only


def test_the_operators_cases(helm, tmp_path):
    given = {name: {"spec": it[0], "nodes": it[1], "earlier": []} for name, it in CASES.items()}

    chosen = rendered(helm, tmp_path, EACH_CASE, given)

    assert chosen == {"kind": "Zones"} | {name: list(it[2]) for name, it in CASES.items()}


def existing(zones, gateways):
    return {"there": {"spec": {"zones": list(zones), "gateway": {"replicas": gateways}}}}


@pytest.mark.parametrize(
    "known, gateway, expected",
    [
        ({"isNew": True}, None, {"replicas": 5}),
        ({"isNew": True}, {"replicas": 1}, {"replicas": 1}),
        (existing("abcd", 4), None, {"replicas": 5}),
        (existing("abcde", 2), None, None),
    ],
)
def test_five_zones_get_five_gateways_unless_the_pool_has_its_own_number(
    helm, tmp_path, known, gateway, expected
):
    given = {"spec": {"zones": list("abcde"), "gateway": gateway}, **known}

    assert rendered(helm, tmp_path, GATEWAYS, given)["gateway"] == expected


@pytest.mark.parametrize(
    "bounds, fewest",
    [({"maxReplicas": 9}, 5), ({"maxReplicas": 4}, 4), ({"minReplicas": 2, "maxReplicas": 9}, 2)],
)
def test_auto_scaling_keeps_a_gateway_for_each_zone(helm, tmp_path, bounds, fewest):
    spec = {"zones": list("abcde"), "gateway": {"autoScaling": bounds}}

    pool = the_one(Helm(helm, tmp_path).render({"pool": {"spec": spec}}), "StoragePool")

    assert pool["spec"]["gateway"] == {"autoScaling": bounds | {"minReplicas": fewest}}


def test_an_install_obeys_the_selector_but_returns_to_earlier_volumes(api_server, helm, tmp_path):
    if isinstance(api_server, GivenCluster):
        pytest.skip("somebody's cluster has nodes of its own")
    kubectl, nodes = api_server.kubectl, [*SIZED, node("0", disk="ssd")]
    kubectl("apply", "--server-side", "--force-conflicts", f"--filename={CHART / 'crds'}")
    kubectl.wait("condition=Established", "crd", "storagepools.stator.dev")

    def zones_in(namespace):
        words = "install", RELEASE, str(CHART), f"--namespace={namespace}", "--dry-run=server"
        given = {"pool": {"spec": {"nodeSelector": {"disk": "ssd"}}}}
        text = Helm(helm, tmp_path, api_server.kubeconfig)(*words, "--output=json", values=given)
        objects = filter(None, yaml.safe_load_all(json.loads(text)["manifest"]))
        return the_one([*objects], "StoragePool")["spec"]["zones"]

    kubectl.apply(*nodes)
    try:
        with kubectl.namespace("zones") as namespace:
            assert zones_in(namespace) == ["b", "c", "d"]
            for pool, zone in (("default", "0"), ("default", "e"), ("other", "d")):
                labels = {naming.POOL_LABEL: pool, naming.ZONE_LABEL: zone}
                claim = volume_claim(a_pool(), "10Gi", labels)
                claim["metadata"]["name"] = f"data-{pool}-{zone}-0"
                kubectl.apply(claim, namespace=namespace)
            assert zones_in(namespace) == ["0", "b", "e"]
    finally:
        kubectl("delete", "nodes", *(each["metadata"]["name"] for each in nodes))
