"""The small pool's page states what its chart and the operator's objects request."""

from __future__ import annotations

import re

import pytest
import yaml

from docs.pages import ROOT, table_rows
from model.served_cluster import SCHEMAS, with_defaults
from small_pool.page import PAGE, TOTAL, VALUES, stated_sizes
from stator_core.features.capacity.cost.estimate import MONTH_HOURS
from stator_operator.objects.gateway_deployment import gateway_deployment
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.objects.supervisor import supervisor_deployment
from stator_operator.resources.quantity import amount
from stator_operator.resources.storage_pool import PodSettings, pool_of
from testbed.chart import ZONES, Helm, of_kind, the_one

GIB = 2**30


@pytest.fixture(scope="module")
def workloads(helm, tmp_path_factory):
    values = yaml.safe_load(VALUES.read_text())
    values["pool"]["spec"]["zones"] = ZONES
    rendered = Helm(helm, tmp_path_factory.mktemp("helm")).render(values)
    body = with_defaults(the_one(rendered, "StoragePool"), SCHEMAS["StoragePool"])
    body["metadata"] |= {"uid": "u-1", "generation": 1}
    pool = pool_of(body, PodSettings("stator"), None)
    sets = [stateful_set(pool, zone, body["spec"]["podsPerZone"]) for zone in ZONES]
    deployments = [gateway_deployment(pool), supervisor_deployment(pool)]
    return [*sets, *deployments, *of_kind(rendered, "Deployment")]


def test_the_page_has_each_pods_requests_and_their_sums(workloads):
    requested = [
        (template["metadata"]["labels"]["app.kubernetes.io/component"], container["resources"])
        for workload in workloads
        for template in [workload["spec"]["template"]] * workload["spec"]["replicas"]
        for container in template["spec"]["containers"]
    ]
    sizes = stated_sizes()
    pods, total = sizes.pop(TOTAL)

    assert [(name, resources["requests"]) for name, resources in requested] == [
        (name, requests) for name, (count, requests) in sizes.items() for _ in range(count)
    ]
    assert len(requested) == pods
    for name, at_most in (("cpu", 1.5), ("memory", 3 * GIB)):
        added = sum(amount(resources["requests"][name]) for _, resources in requested)
        assert added == amount(total[name]) <= at_most


def test_the_price_is_that_of_the_requests(workloads):
    _, total = stated_sizes()[TOTAL]
    cores = max(amount(total["cpu"]), amount(total["memory"]) / (2 * GIB))
    volumes = [
        claim["spec"]["resources"]["requests"]["storage"]
        for workload in of_kind(workloads, "StatefulSet")
        for claim in workload["spec"]["volumeClaimTemplates"]
    ]
    rows = table_rows(PAGE.read_text().replace("| | $", "| line | $"), "line")
    charged = {line: used for line, _, used, *_ in rows[:-1]}

    assert charged["pods"] == f"{round(cores * MONTH_HOURS):,} core hours"
    assert charged["volumes"] == f"{sum(map(amount, volumes)) // GIB} GB"
    assert f"a volume of {volumes[0]}" in PAGE.read_text()


def test_it_takes_at_most_ten_steps():
    numbers = [int(number) for number in re.findall(r"^\*\*(\d+)\. ", PAGE.read_text(), re.M)]

    assert numbers and numbers == list(range(1, 11))[: len(numbers)]


def test_only_the_pool_that_scales_itself_has_other_sizes():
    """Its targets are shares of the requests."""
    files = [*ROOT.glob("docs/**/*.md"), *ROOT.glob("examples/**/*values.yaml")]
    files.append(ROOT / "examples" / "manifests" / "pool.yaml")

    sized = [file for file in files if re.search(r"requests: \{cpu", file.read_text())]

    assert sized == [ROOT / "examples" / "auto-scaling" / "values.yaml"]
