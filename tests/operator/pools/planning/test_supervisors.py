"""A supervisor's volume goes when its record has moved, and is replaced if it is lost before."""

from __future__ import annotations

from dataclasses import replace

import pytest

from pool_plans import Deleted
from samples.sample_pool import a_pool, observed, with_claim, with_node, with_pod
from stator_core.problems import Cause
from stator_operator.pools.observation import (
    ObservedClaim,
    ObservedPod,
    ObservedPool,
    ObservedSupervisors,
)
from stator_operator.pools.planning.actions import (
    Action,
    Apply,
    Delete,
    DeleteClaim,
    Plan,
    Reason,
    RestartPod,
)
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.planning.supervisors import plan_supervisors

POOL = a_pool()
NAME = "default-supervisor-0"
STEERING = ObservedPod(NAME, f"pod-{NAME}", "", is_ready=True, is_updated=True)
CLAIM = ObservedClaim(f"data-{NAME}", "", "1Gi", uid=f"claim-{NAME}")
DELETED = Deleted(CLAIM.name, CLAIM.uid)
ENDED = RestartPod(NAME, STEERING.uid, at_once=True)


def doings(world: ObservedPool) -> list[Action]:
    return [each for each in plan(POOL, world).actions if not isinstance(each, Apply)]


def steered(world: ObservedPool | None = None, **pod: object) -> ObservedPool:
    """A pool with its supervisor, changed like this."""
    world = observed(POOL) if world is None else world
    found = ObservedSupervisors(
        set_uid="set", pod_with_volume=replace(STEERING, **pod), claim=CLAIM, storage_class="zonal"
    )
    return replace(world, supervisors=found)


def with_supervisors(world: ObservedPool, **changes: object) -> ObservedPool:
    return replace(world, supervisors=replace(world.supervisors, **changes))


def lost(
    seconds: float | None = 3_600.0, world: ObservedPool | None = None, **pod: object
) -> ObservedPool:
    """Its machine is gone, so nobody says how the data is."""
    found = steered(world, is_ready=False, lost_seconds=seconds, **pod)
    found = with_supervisors(found, claim=replace(CLAIM, deleted_machine="m"))
    return replace(found, lacking=None, nodes=None)


def test_a_supervisor_that_steers_is_left_as_it_is() -> None:
    assert doings(steered()) == []


def test_a_lost_supervisor_gets_another_volume_after_the_delay_of_storage_pods() -> None:
    assert doings(lost()) == [DELETED, ENDED]
    assert doings(lost(1_799.0)) == []
    assert doings(lost(is_ending=True)) == [DELETED, ENDED]


def test_the_only_copy_of_the_record_outlasts_any_delay_while_its_machine_exists():
    drained = with_supervisors(lost(), claim=CLAIM)

    assert doings(drained) == []
    assert f"deleting claim {CLAIM.name}" in plan(POOL, drained).waiting[0].message


def test_a_corrected_template_reaches_a_supervisor_that_does_not_start():
    assert doings(lost(is_updated=False)) == [RestartPod(NAME, STEERING.uid)]
    assert doings(lost(None, is_updated=False, is_started=True)) == []
    assert doings(lost(is_updated=False, is_in_maintenance=True)) == []


def test_a_supervisor_that_only_does_not_run_keeps_its_volume() -> None:
    assert doings(lost(None)) == []


def test_a_person_asks_for_it_or_deletes_its_claim() -> None:
    assert doings(steered(is_to_be_replaced=True)) == [DELETED, replace(ENDED, at_once=False)]
    ending = with_supervisors(steered(), claim=replace(CLAIM, is_ending=True))
    assert doings(ending) == [replace(ENDED, at_once=False)]
    gone = replace(STEERING, is_ending=True)
    assert doings(with_supervisors(ending, pod_with_volume=gone)) == []


def test_it_goes_first_where_a_storage_pod_was_lost_on_the_same_machine() -> None:
    """Of that one nobody can tell, before somebody steers, whether its volume may go."""
    world = with_pod(observed(POOL), 1, is_ready=False, lost_seconds=3_600.0)
    assert doings(lost(world=world)) == [DELETED, ENDED]

    back = with_node(steered(world), "default-zone-2-0", is_heard=False)
    back = replace(back, claims=tuple(replace(it, deleted_machine="m") for it in back.claims))
    assert [type(each) for each in doings(back)] == [DeleteClaim, RestartPod]
    assert doings(back)[0] != DELETED


def test_it_stays_while_the_pods_of_two_zones_could_not_tell() -> None:
    world = with_pod(with_pod(observed(POOL), 1, is_ready=False), 2, is_ready=False)

    assert doings(lost(world=world)) == []
    waiting = [e for e in plan(POOL, lost(world=world)).waiting if NAME in e.message]
    assert [each.reason for each in waiting] == [Reason.REPLACEMENT_WAITS]
    assert "zones zone-2, zone-3 do not serve" in waiting[0].message
    assert doings(lost(world=replace(observed(POOL), pods=()))) == []


def test_never_together_with_the_volume_of_a_storage_pod() -> None:
    asked = with_pod(steered(is_to_be_replaced=True), 1, is_to_be_replaced=True)
    assert doings(asked) == [DELETED, replace(ENDED, at_once=False)]

    begun = with_claim(steered(is_to_be_replaced=True), "default-zone-2-0", is_ending=True)
    assert DELETED not in doings(begun)
    # A claim that somebody deletes waits for a supervisor, so that one does not wait for it.
    begun = with_claim(observed(POOL), "default-zone-2-0", is_ending=True)
    assert DELETED in doings(lost(world=begun))


def test_one_in_maintenance_is_left_alone() -> None:
    kept = lost(is_in_maintenance=True)

    assert doings(kept) == []
    assert [each.reason for each in plan(POOL, kept).waiting] == [Reason.MAINTENANCE]


NEW = ObservedPod("default-supervisor-x", "new", "", is_ready=True, is_updated=False)
REMOVED = [Delete("StatefulSet", "default-supervisor", "set"), DELETED]


def replicas(world: ObservedPool, pool=POOL) -> dict[str, int]:
    """Of the supervisors' workloads that are applied, by kind."""
    bodies = [each.body for each in plan(pool, world).actions if isinstance(each, Apply)]
    return {
        each["kind"]: each["spec"]["replicas"]
        for each in bodies
        if each["metadata"]["name"] == "default-supervisor" and "replicas" in each["spec"]
    }


def test_no_empty_supervisor_runs_beside_a_record_that_has_not_moved() -> None:
    for world in (steered(), with_supervisors(steered(), epoch=0), lost()):
        assert replicas(world) == {"StatefulSet": 1}
    assert replicas(with_supervisors(steered(), set_uid=None)) == {"StatefulSet": 1}


def test_the_volume_goes_only_with_an_epoch_and_another_supervisor_that_is_ready() -> None:
    moved = with_supervisors(steered(), epoch=1, has_deployment=True, pods=(NEW,))
    assert (doings(moved), replicas(moved)) == (REMOVED, {"Deployment": 2})

    for lacking in ({"epoch": None}, {"pods": ()}, {"pods": (replace(NEW, is_ready=False),)}):
        world = with_supervisors(moved, **lacking)
        assert (doings(world), replicas(world)) == ([], {"Deployment": 2, "StatefulSet": 1})
        assert replicas(world, a_pool(suspend=True)) == {"Deployment": 0, "StatefulSet": 0}


def test_a_machine_that_is_lost_after_the_move_does_not_hold_the_claim() -> None:
    moved = with_supervisors(lost(5.0), epoch=2, has_deployment=True, pods=(NEW,))
    whole = replace(observed(POOL), supervisors=moved.supervisors)
    assert doings(whole) == [*REMOVED, ENDED]
    assert doings(replace(whole, lacking=1)) == [REMOVED[0], ENDED]


def test_a_supervisor_without_a_volume_is_replaced_on_request() -> None:
    asked = (replace(NEW, is_to_be_replaced=True),)
    world = with_supervisors(observed(POOL), has_deployment=True, pods=asked)
    assert doings(world) == [RestartPod(NEW.name, NEW.uid)]


def test_supervisors_are_replaced_one_at_a_time() -> None:
    asked = tuple(replace(NEW, name=name, is_to_be_replaced=True) for name in "ab")
    world = with_supervisors(observed(POOL), has_deployment=True, pods=asked)
    assert doings(world) == [RestartPod("a", NEW.uid)]


@pytest.mark.parametrize("claim", [None, replace(CLAIM, is_ending=True)])
def test_a_claim_that_is_going_or_gone_is_not_deleted_again(claim) -> None:
    moved = with_supervisors(steered(), epoch=1, has_deployment=True, pods=(NEW,), claim=claim)
    assert doings(moved) == REMOVED[:1]


def test_a_pool_says_that_the_volume_waits_for_another_supervisor() -> None:
    alone = with_supervisors(steered(), epoch=1, has_deployment=True)
    assert [each.reason for each in plan(POOL, alone).waiting] == [Reason.RECORD_MOVES]


@pytest.mark.parametrize(
    "pool, found, workloads, waits",
    [
        (POOL, {}, ["Deployment"], False),
        (a_pool(image="own"), {}, ["StatefulSet"], False),
        (a_pool(image="own:latest"), {}, ["StatefulSet"], False),
        (a_pool(image="own:0.1.1"), {}, ["StatefulSet"], False),
        (a_pool(image="10.2.3.4:5000/own@sha256:0a"), {}, ["StatefulSet"], False),
        (a_pool(image="own:0.2.0"), {}, ["Deployment"], False),
        (a_pool(image="mirror:5000/own:v0.10.1-compiled@sha256:0a"), {}, ["Deployment"], False),
        (a_pool(image="own:0.5.0"), {"claim": CLAIM}, ["StatefulSet"], False),
        (POOL, {"set_uid": "set"}, ["StatefulSet"], False),
        (POOL, {"claim": CLAIM, "epoch": 0}, ["StatefulSet"], True),
        (POOL, {"set_uid": "set", "pod_with_volume": STEERING}, ["StatefulSet"], False),
        (POOL, {"set_uid": "set", "epoch": 1}, ["Deployment", "StatefulSet"], True),
        (POOL, {"set_uid": "set", "epoch": 1, "pods": (NEW,)}, ["Deployment"], False),
    ],
)
def test_a_supervisor_has_a_volume_while_its_record_may_be_on_one(pool, found, workloads, waits):
    seen = with_supervisors(observed(pool), **found)
    assert (sorted(replicas(seen, pool)), bool(plan(pool, seen).waiting)) == (workloads, waits)


@pytest.mark.parametrize(
    "pod, restarts", [({}, 1), ({"is_ending": True}, 0), ({"is_in_maintenance": True}, 0)]
)
def test_a_supervisor_with_a_damaged_folder_gets_a_new_pod(pod, restarts):
    damaged = replace(NEW, refusal=f"{Cause.FILE_DAMAGED.value}: a file", **pod)
    assert (
        doings(with_supervisors(observed(POOL), pods=(damaged,)))
        == [RestartPod(NEW.name, NEW.uid)] * restarts
    )


def test_only_a_replacement_that_goes_ahead_holds_up_the_storage_pods():
    assert plan_supervisors(POOL, lost(1_800.0), Plan())
    assert not plan_supervisors(POOL, replace(lost(), pods=()), Plan())
    assert not plan_supervisors(a_pool(suspend=True), lost(), Plan())


def test_the_supervisors_volume_keeps_its_class_unless_that_has_not_provided_it():
    world = with_supervisors(steered(), storage_class="former")
    plan_supervisors(POOL, world, draft := Plan())
    (template,) = draft.actions[0].body["spec"]["volumeClaimTemplates"]
    assert template["spec"]["storageClassName"] == "former"

    pending = with_supervisors(world, claim=replace(CLAIM, is_unprovided=True))
    assert doings(pending) == [Delete("StatefulSet", "default-supervisor", "set")]
    assert doings(with_supervisors(pending, set_uid=None)) == [DELETED]


def test_a_new_volume_has_the_pools_size_and_a_releases_keeps_its_own_unless_that_was_refused():
    def size(world):
        plan_supervisors(POOL, world, draft := Plan())
        (template,) = draft.actions[0].body["spec"]["volumeClaimTemplates"]
        return template["spec"]["resources"]["requests"]["storage"]

    released = with_supervisors(steered(), volume_size="1Gi")
    pending = with_supervisors(released, claim=replace(CLAIM, is_unprovided=True))

    assert size(with_supervisors(steered(), set_uid=None)) == POOL.volume_size
    assert size(released) == "1Gi"
    assert doings(pending) == [Delete("StatefulSet", "default-supervisor", "set")]


def test_a_large_pool_gives_its_supervisor_a_small_volume_unless_that_is_not_provided():
    def last_action(world):
        plan_supervisors(replace(POOL, volume_size="2Ti", image="own"), world, draft := Plan())
        return draft.actions[-1]

    def size(world):
        (template,) = last_action(world).body["spec"]["volumeClaimTemplates"]
        return template["spec"]["resources"]["requests"]["storage"]

    def pending(size, seconds):
        claim = replace(CLAIM, size=size, is_unprovided=True)
        world = steered(is_ready=False, unready_seconds=seconds)
        return with_supervisors(world, volume_size=size, claim=claim)

    assert size(ObservedPool()) == size(pending("20Gi", 30)) == "20Gi"
    assert last_action(pending("20Gi", 600)) == Delete("StatefulSet", "default-supervisor", "set")
    assert size(with_supervisors(pending("20Gi", 600), set_uid=None)) == "2Ti"
    assert size(pending("2Ti", 30)) == size(pending("2Ti", 600)) == "2Ti"
