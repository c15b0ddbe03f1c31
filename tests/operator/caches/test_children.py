"""A Cache's children: what selects its pods, who is admitted, and flags that a gateway takes."""

from samples.sample_cache import cache_body
from samples.sample_pool import a_pool
from stator_core.features.cache.rules import CacheRules
from stator_node.cli.commands import parse
from stator_node.features.cache.flags import CacheSettings
from stator_operator.caches.children import cache_deployment, other_children
from stator_operator.caches.object import cache_of
from stator_operator.objects.gateway_deployment import gateway_deployment
from stator_operator.pools.planning.plan import common_children


def container_of(pool=None, **spec):
    made = cache_deployment(cache_of(cache_body(**spec)), pool or a_pool())
    return made["spec"]["template"]["spec"]["containers"][0]


def test_nothing_of_the_pool_selects_a_node_and_nothing_of_the_cache_a_gateway():
    cache, pool = cache_of(cache_body()), a_pool()

    def selecting(children, deployment):
        labels = deployment["spec"]["template"]["metadata"]["labels"].items()
        for each in children:
            selector = each["spec"].get("selector") or each["spec"]["podSelector"]
            if "matchExpressions" not in selector:
                if selector.get("matchLabels", selector).items() <= labels:
                    yield each["kind"]

    nodes, own = cache_deployment(cache, pool), other_children(cache, pool)
    assert [*selecting(common_children(pool, 2), nodes)] == []
    assert [*selecting(own, gateway_deployment(pool))] == []
    assert [*selecting(own, nodes)] == ["Service", "PodDisruptionBudget", "NetworkPolicy"]


def test_clients_reach_the_caches_ports_and_its_nodes_the_pool():
    cache = cache_of(cache_body(tls={"enabled": True}))
    service, _, of_clients, of_pool = (it["spec"] for it in other_children(cache, a_pool()))

    admitted = [it["port"] for rule in of_clients["ingress"] for it in rule["ports"]]
    assert ([it["port"] for it in service["ports"]], admitted) == ([9111, 8112], [9111, 8112, 8003])
    assert of_pool["podSelector"]["matchExpressions"][0]["values"] == ["storage", "supervisor"]
    assert of_pool["ingress"][0]["from"] == [{"podSelector": {"matchLabels": cache.selector}}]


def test_memory_is_added_to_what_a_gateway_or_the_spec_has():
    own = {"requests": {"cpu": "1", "memory": "100Mi"}, "limits": {"memory": "1G"}}
    pool = a_pool(gateway={"replicas": 1, "resources": {"requests": {"memory": "1Gi"}}})

    assert container_of(pool)["resources"] == {"requests": {"memory": "1280Mi"}}
    assert container_of(resources=own, memory="1Mi")["resources"] == {
        "requests": {"cpu": "1", "memory": "101Mi"},
        "limits": {"memory": "1001048576"},
    }


def test_a_gateway_takes_the_flags():
    spec = {"memory": "1.5G", "itemTtlMillis": 0, "queryTtlMillis": 1, "staleness": "Dax"}
    words = [it.replace("$(POD_IP)", "fd00::1") for it in container_of(**spec)["args"]]

    found = parse(words).of(CacheSettings)

    assert found.rules == CacheRules("shop", 1_500_000_000, 0, 0.001, is_fresh=False)
    assert (found.dax_port, found.http_port, found.dax_address) == (8111, 8112, ("fd00::1", 8111))
