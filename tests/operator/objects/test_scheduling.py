"""Priority, affinity and spread reach every pod, and lift none of the operator's rules."""

import copy

import pytest

from samples.sample_cache import cache_body
from samples.sample_placement import FAST, MACHINE, NAMED, PREFERRED, REQUIRED, SCHEDULING
from samples.sample_pool import BODY, a_pool
from stator_operator.caches.children import cache_deployment
from stator_operator.caches.object import cache_of
from stator_operator.objects.gateway_deployment import gateway_deployment
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.objects.supervisor import supervisor_deployment

ZONE = BODY["spec"]["zoneKey"]


def templates(**spec):
    pool = a_pool(**spec)
    workloads = {
        "cache": cache_deployment(cache_of(cache_body()), pool),
        "storage": stateful_set(pool, "zone-1", 1),
        "gateway": gateway_deployment(pool),
        "supervisor": supervisor_deployment(pool),
    }
    return {name: each["spec"]["template"] for name, each in workloads.items()}


@pytest.mark.parametrize("component", ["storage", "gateway", "supervisor", "cache"])
def test_every_pod_gets_them_and_a_term_without_a_selector_counts_its_own_component(component):
    given = copy.deepcopy(SCHEDULING)
    made = templates(**given)

    spec = made[component]["spec"]
    assert given == SCHEDULING
    assert spec["priorityClassName"] == "system-cluster-critical"
    assert spec["affinity"]["podAffinity"] == SCHEDULING["affinity"]["podAffinity"]
    (spread,) = (it for it in spec["topologySpreadConstraints"] if MACHINE.items() <= it.items())
    assert spread["maxSkew"] == 2
    for term in (spread, *spec["affinity"]["podAntiAffinity"][REQUIRED]):
        wanted = term["labelSelector"]["matchLabels"].items()
        counted = [name for name, it in made.items() if wanted <= it["metadata"]["labels"].items()]
        assert (counted, term["matchLabelKeys"]) == ([component], ["pod-template-hash"])


def test_no_affinity_lets_a_storage_pod_out_of_its_zone():
    def terms(affinity):
        spec = templates(affinity=affinity)["storage"]["spec"]
        return spec["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"]

    in_zone = {"key": ZONE, "operator": "In", "values": ["zone-1"]}

    assert terms({"nodeAffinity": {PREFERRED: []}}) == [{"matchExpressions": [in_zone]}]
    assert terms(SCHEDULING["affinity"]) == [
        {"matchExpressions": [FAST, in_zone]},
        {"matchFields": [NAMED], "matchExpressions": [in_zone]},
    ]


def test_no_spread_lets_both_supervisors_into_one_zone():
    lax = {"topologyKey": ZONE, "maxSkew": 5, "whenUnsatisfiable": "DoNotSchedule"}

    assert templates(topologySpreadConstraints=[lax])["supervisor"] == templates()["supervisor"]


def test_the_gateways_own_options_reach_caches_and_restart_no_other_pod():
    common = SCHEDULING | {"podLabels": {"team": "a", "mesh": "no"}, "podAnnotations": {"a": "b"}}
    own = {"priorityClassName": "low", "affinity": {}, "podLabels": {"mesh": "yes"}}

    before, after = templates(**common), templates(**common, gateway=BODY["spec"]["gateway"] | own)

    assert [name for name in after if after[name] != before[name]] == ["cache", "gateway"]
    for name in ("cache", "gateway"):
        each = after[name]
        assert each["spec"]["priorityClassName"] == "low"
        assert each["spec"].get("affinity") == templates()[name]["spec"].get("affinity")
        assert each["metadata"]["labels"].items() >= {"team": "a", "mesh": "yes"}.items()
        assert each["metadata"]["annotations"]["a"] == "b"


def test_new_gateways_spread_over_the_pools_zones_but_may_run_anywhere():
    spec = templates(zones=["c", "a", "b"])["gateway"]["spec"]

    in_zones = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["a", "b", "c"]}]}
    assert spec["affinity"] == {
        "nodeAffinity": {PREFERRED: [{"weight": 100, "preference": in_zones}]}
    }
    assert spec["topologySpreadConstraints"][0]["topologyKey"] == ZONE
    for spread in spec["topologySpreadConstraints"]:
        assert spread["whenUnsatisfiable"] == "ScheduleAnyway"
        assert spread["matchLabelKeys"] == ["pod-template-hash"]


@pytest.mark.parametrize(
    "spec",
    [
        {
            "affinity": {
                "nodeAffinity": {
                    PREFERRED: [{"weight": 1, "preference": {"matchExpressions": [FAST]}}]
                }
            }
        },
        {
            "topologySpreadConstraints": [
                {"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}
            ]
        },
        {"zoneKey": "kubernetes.io/hostname"},
    ],
)
def test_gateways_prefer_no_zones_where_the_spec_places_them(spec):
    assert templates(**spec)["gateway"]["spec"].get("affinity") == spec.get("affinity")
