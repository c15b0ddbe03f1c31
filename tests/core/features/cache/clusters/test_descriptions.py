"""The endpoint that a client is told, and the state of a cluster that is changing."""

from dataclasses import replace

import pytest

from stator_core.features.cache.clusters.descriptions import described
from stator_core.features.cache.clusters.records import Cluster, Node, Spec
from stator_core.features.cache.clusters.site import Port
from support.cache.dax_clusters import ARN, LOCAL, POOL

SHOP = Cluster("shop", ARN, "id", Spec(3, 2**26, 1, 1, is_tls=False))


@pytest.mark.parametrize(
    "port, url",
    [
        (Port("cache", 8111, False), "dax://cache"),
        (Port("cache", 9111, True), "daxs://cache"),
        (Port("cache", 8111, True), "daxs://cache:8111"),
        (Port("::1", 8200, False), "dax://[::1]:8200"),
    ],
)
def test_the_url_has_a_port_only_where_its_scheme_stands_for_another(port, url):
    assert described(SHOP, replace(LOCAL, port=port))["ClusterDiscoveryEndpoint"]["URL"] == url


def test_what_the_operator_has_not_done_yet_is_not_shown_as_done():
    nodes = [Node("a", 0, ""), Node("b", 0, ""), Node("c", 0, "", is_ready=False)]
    cluster = replace(SHOP, nodes=nodes, rebooting=["b"], unwritten=["query_ttl_millis"])

    shown = described(cluster, POOL)

    assert [it["NodeStatus"] for it in shown["Nodes"]] == ["available", "rebooting", "creating"]
    assert (shown["ActiveNodes"], shown["ParameterGroup"]["ParameterApplyStatus"]) == (
        1,
        "applying",
    )
    assert "ClusterDiscoveryEndpoint" not in shown
