"""Which generation of storage is the present one, and what keeps two of them apart."""

from dataclasses import replace

import pytest

from samples.sample_placement import REQUIRED, SCHEDULING
from samples.sample_pool import a_pool, observed
from stator_operator import naming
from stator_operator.kubernetes.kinds import has_labels
from stator_operator.objects.pod_disruption_budgets import storage_budget
from stator_operator.objects.services import storage_service
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.pools.generations import present_generation
from stator_operator.pools.observation import Unborn
from stator_operator.pools.planning.actions import Plan
from stator_operator.pools.planning.birth import plan_birth

FIRST = a_pool(**SCHEDULING)
SECOND = replace(FIRST, storage_generation=1)


def claim_of(pool, **metadata):
    (claim,) = stateful_set(pool, "zone-1", 1)["spec"]["volumeClaimTemplates"]
    return claim | {"metadata": claim["metadata"] | metadata}


def pod_of(pool):
    return stateful_set(pool, "zone-1", 1)["spec"]["template"] | {"kind": "Pod"}


@pytest.mark.parametrize(
    "child, generation",
    [
        (claim_of(FIRST, annotations={naming.SUCCESSOR_ANNOTATION: "2 a1"}), 2),
        (claim_of(FIRST, annotations={naming.SUCCESSOR_ANNOTATION: "2a"}), 0),
        (claim_of(SECOND), 1),
        (claim_of(SECOND, deletionTimestamp="now"), 0),
        (claim_of(replace(SECOND, name="other")), 0),
        (stateful_set(SECOND, "zone-1", 1), 1),
        (pod_of(SECOND), 0),
    ],
)
def test_the_highest_generation_that_a_claim_or_set_names_is_the_present_one(child, generation):
    assert present_generation("default", [claim_of(FIRST), child]) == generation


@pytest.mark.parametrize("own, other", [(FIRST, SECOND), (SECOND, FIRST)])
def test_pods_keep_away_only_from_their_own_generation_and_share_their_service(own, other):
    spec = pod_of(own)["spec"]

    for term in (
        *spec["topologySpreadConstraints"],
        *spec["affinity"]["podAntiAffinity"][REQUIRED],
    ):
        labels = term["labelSelector"]["matchLabels"]
        assert has_labels(pod_of(own), labels) and not has_labels(pod_of(other), labels)
    assert has_labels(pod_of(other), storage_service(own)["spec"]["selector"])


def test_an_earlier_pod_stands_in_for_no_present_one_in_the_budget():
    labels = storage_budget(SECOND, 2)["spec"]["selector"]["matchLabels"]

    assert has_labels(pod_of(SECOND), labels) and not has_labels(pod_of(FIRST), labels)


def test_empty_pods_get_no_birth_beside_the_claims_of_an_earlier_generation():
    seen = observed(FIRST, nodes=None)
    pods = {f"node-{pod.name}": pod.name for pod in seen.pods}
    seen = replace(seen, unborn=Unborn(pods, tuple(pods), None))

    plan_birth(FIRST, seen, 0, alone := Plan())
    plan_birth(FIRST, replace(seen, earlier_claims=seen.claims), 0, beside := Plan())

    assert alone.actions and not beside.actions
