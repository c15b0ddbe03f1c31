"""The planner of a pool: single plans. `test_no_dead_end.py` lets things go wrong."""

from __future__ import annotations

from dataclasses import replace

import pytest

from pool_plans import applied_sets, kinds, reasons
from samples.sample_pool import a_pool, observed, with_pod
from samples.sample_regions import REGION
from stator_operator.kubernetes.event_reasons import EVENTS
from stator_operator.objects.services import region_service
from stator_operator.pools.observation import ObservedPolicy, ObservedPool
from stator_operator.pools.planning.actions import Apply, Delete, Reason
from stator_operator.pools.planning.plan import plan


def test_a_new_pool_gets_all_its_objects_at_once() -> None:
    pool = a_pool()

    assert applied_sets(pool, ObservedPool()) == {f"default-{zone}": 1 for zone in pool.zones}
    assert len(plan(pool, ObservedPool()).actions) == 11 + 3


def test_a_pool_that_is_as_it_should_be_is_only_confirmed() -> None:
    pool = a_pool()

    assert kinds(pool, observed(pool)) == []
    assert reasons(pool, observed(pool)) == []


def test_the_same_world_gives_the_same_plan() -> None:
    pool = a_pool()

    assert plan(pool, observed(pool)) == plan(pool, observed(pool))


def test_a_pool_in_maintenance_is_left_alone() -> None:
    pool = replace(a_pool(image="stator:2"), is_in_maintenance=True)

    assert plan(pool, ObservedPool()).actions == ()
    assert reasons(pool, ObservedPool()) == ["Maintenance"]


def test_a_suspended_pool_has_no_pods_and_keeps_its_volumes() -> None:
    pool = a_pool(suspend=True, image="stator:2")
    world = observed(pool)
    bodies = {
        body["metadata"]["name"]: body["spec"]
        for action in plan(pool, world).actions
        if isinstance(action, Apply) and "replicas" in (body := action.body).get("spec", {})
    }

    assert {name: spec["replicas"] for name, spec in bodies.items()} == {
        "default-supervisor": 0,
        "default-gateway": 0,
        **{f"default-{zone}": 0 for zone in pool.zones},
    }
    assert kinds(pool, world) == []


def test_a_pool_that_is_resumed_has_a_pod_for_every_volume_that_may_hold_data() -> None:
    pool = a_pool()
    before = observed(pool, pods=2, nodes=None, lacking=None)
    sets = tuple(replace(each, pods=0) for each in before.sets)
    asleep = replace(before, sets=sets, pods=())

    assert set(applied_sets(pool, asleep).values()) == {2}


@pytest.mark.parametrize(
    "changes, reason, text",
    [
        ({"is_fenced": True}, "PodFenced", "stator.dev/fenced"),
        ({"is_in_maintenance": True}, "Maintenance", "stator.dev/maintenance"),
        ({"refusal": "this folder is of cluster c-2"}, "PodRefuses", "is of cluster c-2"),
    ],
)
def test_what_becomes_of_a_pod_is_said(changes: dict[str, object], reason: str, text: str) -> None:
    pool = a_pool()
    world = with_pod(observed(pool, lacking=1), 0, is_ready=False, **changes)

    assert kinds(pool, world) == []
    assert [(each.reason, text in each.message) for each in plan(pool, world).waiting] == [
        (reason, True)
    ]


def test_every_reason_is_one_that_people_are_told_of() -> None:
    assert {each.value for each in Reason} <= set(EVENTS)


@pytest.mark.parametrize("enabled, deleted", [(True, []), (False, ["cache", "pool"])])
def test_network_policies_that_are_switched_off_go_and_those_of_caches_first(enabled, deleted):
    pool = a_pool(networkPolicy={"enabled": enabled})
    seen = observed(
        pool, policies=(ObservedPolicy("pool", "1", False), ObservedPolicy("cache", "2", True))
    )
    assert [it.name for it in plan(pool, seen).actions if isinstance(it, Delete)] == deleted


def test_an_old_refusal_of_a_pod_that_is_ready_is_not_reported():
    assert reasons(a_pool(), with_pod(observed(a_pool()), 0, refusal="earlier")) == []


def test_a_pool_of_a_region_has_a_service_for_the_other_regions():
    pool = a_pool(region=REGION)
    assert Apply(region_service(pool, pool.region)) in plan(pool, observed(pool)).actions
