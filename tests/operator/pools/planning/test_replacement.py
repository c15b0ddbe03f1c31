"""A pod gets another volume: after a delay or at once, one at a time, never for the last copies."""

from __future__ import annotations

from dataclasses import replace

import pytest

from pool_plans import Deleted
from samples.sample_pool import a_pool, observed, outdated, with_claim, with_node, with_pod
from scaling_world import scaling
from stator_core.problems import Cause
from stator_operator.pools.observation import Departure, ObservedNode, ObservedPool
from stator_operator.pools.planning.actions import (
    Action,
    Apply,
    DeleteClaim,
    GiveUpNode,
    Plan,
    Reason,
    RestartPod,
)
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.planning.replacement import plan_replacement, plan_successions

POOL = a_pool()
POD = "default-zone-2-0"
DELETED = Deleted(f"data-{POD}", f"claim-{POD}")


def doings(world: ObservedPool) -> list[Action]:
    return [each for each in plan(POOL, world).actions if not isinstance(each, Apply)]


def lost(seconds: float | None = 3_600.0, **pod: object) -> ObservedPool:
    """The machine of a pod is gone."""
    world = with_pod(observed(POOL, lacking=4), 1, is_ready=False, lost_seconds=seconds, **pod)
    return with_node(with_claim(world, POD, deleted_machine="m"), POD, is_heard=False)


def test_a_lost_pod_gets_another_volume_after_a_delay() -> None:
    assert doings(lost()) == [DELETED, RestartPod(POD, f"pod-{POD}", at_once=True)]
    assert doings(lost(1_799.0)) == []


def test_a_pod_that_only_does_not_serve_keeps_its_volume() -> None:
    """An image that cannot be pulled, or memory that is too little, is not the volume's fault."""
    assert doings(lost(None)) == []


def test_a_pod_that_hangs_on_its_lost_machine_is_ended_without_it_and_keeps_its_volume() -> None:
    assert doings(lost(is_ending=True)) == [RestartPod(POD, f"pod-{POD}", at_once=True)]


def test_a_person_asks_for_it_at_once() -> None:
    asked = with_pod(observed(POOL), 1, is_to_be_replaced=True)

    assert doings(asked) == [DELETED, RestartPod(POD, f"pod-{POD}")]


def test_a_claim_that_somebody_deletes_takes_its_pod_along() -> None:
    """A claim stays as long as its pod does, and the StatefulSet waits for it."""
    deleted = with_claim(observed(POOL), POD, is_ending=True)

    assert doings(deleted) == [RestartPod(POD, f"pod-{POD}")]
    assert doings(with_pod(deleted, 1, is_ready=False, is_ending=True)) == []


@pytest.mark.parametrize(
    "changes, text",
    [
        ({"lacking": 2}, "2 partitions lack a replica"),
        ({"whole_seconds": 3.0}, "for 20 s"),
        ({"nodes": None}, "the supervisor does not answer"),
    ],
)
def test_a_pod_that_serves_waits_until_the_data_allows_it(
    changes: dict[str, object], text: str
) -> None:
    asked = replace(with_pod(observed(POOL), 1, is_to_be_replaced=True), **changes)

    assert doings(asked) == []
    assert plan(POOL, asked).waiting[0].reason is Reason.REPLACEMENT_WAITS
    assert text in plan(POOL, asked).waiting[0].message


def test_the_last_good_copies_are_never_deleted() -> None:
    world = with_node(lost(), POD, needed=3)

    assert doings(world) == []
    assert "3 partitions would have no majority" in plan(POOL, world).waiting[0].message


def test_of_two_lost_pods_neither_goes_while_they_share_partitions() -> None:
    other = "default-zone-3-0"
    asked = with_pod(lost(is_to_be_replaced=True), 2, is_ready=False, lost_seconds=3_600.0)

    assert doings(with_node(asked, other, is_heard=False, needed=2)) == []
    apart = with_node(asked, other, is_heard=False)
    assert [type(each) for each in doings(apart)] == [DeleteClaim, RestartPod]


def test_lost_pods_do_not_wait_for_each_other() -> None:
    world = with_pod(lost(), 2, is_ready=False, lost_seconds=3_600.0)

    assert doings(with_node(world, "default-zone-3-0", is_heard=False)) == doings(lost())


def test_claims_that_are_being_deleted_do_not_wait_for_each_other() -> None:
    world = with_claim(observed(POOL), POD, is_ending=True)
    world = with_claim(world, "default-zone-3-0", is_ending=True)

    assert doings(world) == [RestartPod(POD, f"pod-{POD}")]


@pytest.mark.parametrize("why", ["lost_seconds", "blocked_seconds"])
def test_a_volume_that_may_be_sound_goes_only_when_all_partitions_are_whole_without_it(why):
    held = stopped(is_ready=False, **{why: 1_800.0})
    empty = with_node(held, POD, replicas=0)
    whole = replace(empty, lacking=0)

    assert doings(held) == doings(empty) == []
    assert f"kubectl stator replace {POD}" in plan(POOL, held).waiting[0].message
    assert DELETED in doings(whole)
    assert doings(with_pod(whole, 1, **{why: 1_799.0})) == []


def test_one_at_a_time() -> None:
    asked = with_pod(with_pod(observed(POOL), 0, is_to_be_replaced=True), 2, is_to_be_replaced=True)

    assert len([each for each in doings(asked) if isinstance(each, DeleteClaim)]) == 1
    begun = with_claim(asked, "default-zone-1-0", is_ending=True)
    assert doings(begun) == [RestartPod("default-zone-1-0", "pod-default-zone-1-0")]


@pytest.mark.parametrize("wish", ["is_fenced", "is_in_maintenance"])
def test_who_is_to_be_left_alone_keeps_its_volume(wish: str) -> None:
    assert doings(lost(**{wish: True})) == []


def test_a_pod_that_leaves_needs_no_other_volume() -> None:
    second = "default-zone-2-1"
    world = observed(a_pool(podsPerZone=2), pods=2, lacking=4)
    world = with_claim(world, second, departure=Departure.LEAVING)
    world = with_pod(world, 3, is_ready=False, lost_seconds=3_600.0)
    world = with_node(world, second, is_heard=False)

    assert not [each for each in doings(world) if isinstance(each, DeleteClaim)]


def test_nothing_is_restarted_meanwhile() -> None:
    asked = with_pod(outdated(observed(POOL, whole_seconds=1.0)), 1, is_to_be_replaced=True)

    assert [each.reason for each in plan(POOL, asked).waiting] == [Reason.REPLACEMENT_WAITS]


def test_the_node_of_the_volume_before_is_given_up() -> None:
    """Its replicas are copied at once, instead of after the delay of a node that is silent."""
    world = with_node(observed(POOL), POD, is_heard=False)
    successor = ObservedNode("node-new", POD, "zone-2", is_heard=True)
    assert doings(world) == []

    assert world.nodes is not None
    replaced = replace(world, nodes=(*world.nodes, successor))
    assert doings(replaced) == [GiveUpNode(f"node-{POD}")]


def test_a_node_without_pod_and_volume_is_given_up() -> None:
    world = observed(POOL)
    assert world.nodes is not None
    gone = ObservedNode("node-gone", "default-zone-2-1", "zone-2", is_heard=False)
    foreign = ObservedNode("node-far", "somebody-elses-0", "zone-2", is_heard=False)

    seen = replace(world, nodes=(*world.nodes, gone, foreign))
    assert doings(seen) == [GiveUpNode("node-gone")]


@pytest.mark.parametrize(
    "pod, needed", [("default-zone-2-1", 0), ("default-zone-2-1", 1), (POD, 1)]
)
def test_a_node_with_data_is_not_given_up_because_kubernetes_has_forgotten_its_claim(pod, needed):
    world = observed(POOL, lacking=1)
    forgotten = ObservedNode("old", pod, "zone-2", is_heard=False, replicas=1, needed=needed)

    assert doings(replace(world, nodes=(*world.nodes, forgotten))) == []


DAMAGE = {"is_ready": False, "refusal": f"{Cause.FILE_DAMAGED.value}: a table file"}


def stopped(**pod: object) -> ObservedPool:
    """A pod has ended on a machine that is well. All partitions have leaders."""
    world = with_pod(replace(observed(POOL, lacking=4), leaderless=0), 1, **pod)
    return with_node(world, POD, is_heard=False)


def test_a_damaged_volume_stays_while_it_may_have_the_only_copy_of_a_partition() -> None:
    damaged = stopped(**DAMAGE)

    assert DELETED in doings(damaged)
    assert doings(replace(damaged, leaderless=1)) == []
    assert doings(replace(damaged, leaderless=None)) == []
    assert doings(with_pod(damaged, 2, is_ready=False)) == []


@pytest.mark.parametrize("pod", [{"is_ready": False}, DAMAGE])
def test_a_person_can_have_a_stopped_pod_replaced_while_partitions_have_no_leader(pod) -> None:
    asked = replace(stopped(**pod, is_to_be_replaced=True), leaderless=1)

    assert DELETED in doings(asked)
    assert DELETED not in doings(with_claim(asked, "default-zone-1-0", is_ending=True))


def test_a_serving_pod_keeps_its_volume_while_partitions_need_it_or_another_pod_is_away() -> None:
    asked = with_pod(observed(POOL), 1, is_to_be_replaced=True)

    assert doings(with_node(asked, POD, needed=1)) == []
    assert doings(with_pod(asked, 2, is_ready=False)) == []


def test_a_silent_node_is_not_given_up_while_its_pod_or_its_volume_is_there() -> None:
    silent = with_node(observed(POOL), POD, is_heard=False, replicas=0)
    pods = tuple(each for each in silent.pods if each.name != POD)
    claims = tuple(each for each in silent.claims if each.pod_name != POD)

    assert doings(replace(silent, pods=pods)) == []
    assert doings(replace(silent, claims=claims)) == []


def test_a_replacement_begins_when_its_delay_ends_and_holds_up_restarts():
    assert doings(with_pod(outdated(lost(1_800.0)), 1, is_updated=True)) == doings(lost())


def test_a_new_template_is_tried_before_a_volume_is_given_up():
    assert doings(outdated(lost())) == [RestartPod(POD, f"pod-{POD}")]


@pytest.mark.parametrize(
    "pods, departure, is_replaced",
    [(1, Departure.LEAVING, False), (1, Departure.NONE, True), (2, Departure.LEAVING, True)],
)
def test_only_a_volume_that_leaves_anyhow_is_not_replaced(pods, departure, is_replaced):
    seen = with_pod(observed(POOL, 2), 1, is_to_be_replaced=True)
    seen = with_claim(seen, seen.pods[1].name, departure=departure)
    assert plan_replacement(a_pool(podsPerZone=pods), seen, Plan()) is is_replaced


@pytest.mark.parametrize(
    "least, replicas, is_replaced", [(1, 0, False), (1, 4, True), (2, 0, True)]
)
def test_a_lost_pod_is_left_to_auto_scaling_only_if_it_was_added_and_is_empty(
    least, replicas, is_replaced
):
    seen = with_pod(observed(POOL, 2), 1, is_ready=False, lost_seconds=9_000)
    seen = with_node(seen, seen.pods[1].name, is_heard=False, replicas=replicas)
    seen = with_claim(seen, seen.pods[1].name, is_unprovided=True)
    assert plan_replacement(a_pool(autoScaling=scaling(least)), seen, Plan()) is is_replaced


def test_an_added_pod_loses_an_empty_lost_volume_before_auto_scaling_gives_up_on_it():
    seen = with_pod(observed(POOL, 2), 1, is_ready=False, lost_seconds=300)
    seen = with_node(seen, seen.pods[1].name, is_heard=False, replicas=0)
    assert plan_replacement(a_pool(autoScaling=scaling(1)), seen, Plan())


def test_a_claim_that_is_being_deleted_goes_first_and_waits_for_no_other_pod():
    seen = with_claim(stopped(**DAMAGE), POD, is_ending=True)
    seen = with_pod(seen, 0, is_ready=False, lost_seconds=9, is_to_be_replaced=True)
    assert doings(seen) == [RestartPod(POD, f"pod-{POD}")]


def test_an_emptied_node_of_an_earlier_generation_is_given_up_once_it_has_gone():
    world = replace(with_node(lost(), POD, replicas=0), pods=(), claims=())
    plan_successions(replace(POOL, storage_generation=2), world, draft := Plan())
    assert draft.actions == (GiveUpNode(f"node-{POD}"),)


def test_a_node_is_given_up_only_once():
    plan_successions(
        POOL,
        replace(with_node(lost(), POD, is_given_up=True, replicas=0), pods=(), claims=()),
        draft := Plan(),
    )
    assert not draft.actions


def test_a_volume_that_its_node_refuses_is_reported_and_goes_on_request() -> None:
    world = with_pod(observed(POOL, lacking=4), 1, is_ready=False, refusal="NodeExcluded: why")
    world = replace(world, nodes=tuple(node for node in world.nodes if node.pod != POD))

    assert doings(world) == []
    assert [waiting.reason for waiting in plan(POOL, world).waiting] == [Reason.POD_REFUSES]
    assert DELETED in doings(with_pod(world, 1, is_to_be_replaced=True))
