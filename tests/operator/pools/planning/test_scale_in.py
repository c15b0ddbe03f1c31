"""Fewer pods: emptied first, then taken away; refused without room; taken back at any moment."""

from __future__ import annotations

from dataclasses import replace

import pytest

from pool_plans import applied_sets
from samples.sample_pool import GIBIBYTE, a_pool, observed, with_claim, with_node
from scaling_world import scaling
from stator_operator.pools.evidence import CopiesElsewhere
from stator_operator.pools.observation import Departure, ObservedPool
from stator_operator.pools.planning.actions import (
    Action,
    Apply,
    DeleteClaim,
    DrainNode,
    KeepNode,
    MarkClaim,
    Plan,
    Reason,
)
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.planning.scale_in import plan_scale_in
from stator_operator.resources.storage_pool import Pool

POD = "default-zone-1-1"
CLAIM, CLAIM_UID, NODE = f"data-{POD}", f"claim-{POD}", f"node-{POD}"
ONE = a_pool()
TWO = a_pool(podsPerZone=2)


def doings(pool: Pool, world: ObservedPool) -> list[Action]:
    return [each for each in plan(pool, world).actions if not isinstance(each, Apply)]


def world(departure: Departure, **node: object) -> ObservedPool:
    """Two pods a zone; the second of zone-1 is this far on its way out, the others are well."""
    made = observed(TWO, pods=2)
    claims = tuple(e for e in made.claims if e.zone == "zone-1" or not e.name.endswith("-1"))
    pods = tuple(e for e in made.pods if e.zone == "zone-1" or not e.name.endswith("-1"))
    sets = tuple(replace(e, pods=2 if e.zone == "zone-1" else 1) for e in made.sets)
    nodes = tuple(e for e in made.nodes if e.zone == "zone-1" or not e.pod.endswith("-1"))
    made = replace(made, claims=claims, pods=pods, sets=sets, nodes=nodes)
    return with_node(with_claim(made, POD, departure=departure), POD, **node)


def without_pod(seen: ObservedPool) -> ObservedPool:
    """Its StatefulSet is smaller by now."""
    sets = tuple(replace(each, pods=1) for each in seen.sets)
    return replace(seen, sets=sets, pods=tuple(e for e in seen.pods if e.name != POD))


def test_a_pod_leaves_step_by_step_each_on_record_first() -> None:
    begun = world(Departure.NONE)
    assert doings(ONE, begun) == [MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING)]

    assert doings(ONE, world(Departure.LEAVING)) == [DrainNode(NODE)]

    moving = world(Departure.LEAVING, is_draining=True)
    assert doings(ONE, moving) == []
    assert plan(ONE, moving).waiting[0].reason is Reason.SCALE_IN_WAITS
    assert "it still holds 4 replicas" in plan(ONE, moving).waiting[0].message

    moved = world(Departure.LEAVING, is_draining=True, replicas=0)
    assert doings(ONE, moved) == [MarkClaim(CLAIM, CLAIM_UID, Departure.EMPTY)]
    assert applied_sets(ONE, moved)["default-zone-1"] == 2  # not before that is on record

    empty = world(Departure.EMPTY, is_draining=True, replicas=0)
    assert doings(ONE, empty) == []
    assert applied_sets(ONE, empty)["default-zone-1"] == 1


def test_a_pod_that_was_given_something_again_is_not_taken_away() -> None:
    """Somebody has ended its drain by hand."""
    for again in ({"is_draining": False, "replicas": 0}, {"is_draining": True, "replicas": 1}):
        seen = world(Departure.EMPTY, **again)
        assert applied_sets(ONE, seen)["default-zone-1"] == 2
        assert doings(ONE, seen) == [MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING)]


@pytest.mark.parametrize("kept, deleted", [("Retain", []), ("Delete", [(CLAIM, CLAIM_UID)])])
def test_an_empty_volume_is_kept_or_deleted_after_its_pod(
    kept: str, deleted: list[tuple[str, str]]
) -> None:
    pool = a_pool(volume={"size": "10Gi", "whenScaled": kept})
    away = world(Departure.EMPTY, is_draining=True, replicas=0, is_heard=False)

    assert doings(pool, away) == []  # its pod is still there
    assert doings(pool, without_pod(away)) == [
        DeleteClaim(CopiesElsewhere(*each)) for each in deleted
    ]


def test_no_volume_is_deleted_while_nobody_says_that_it_is_empty() -> None:
    pool = a_pool(volume={"size": "10Gi", "whenScaled": "Delete"})
    away = without_pod(world(Departure.EMPTY, is_draining=True, replicas=0, is_heard=False))

    assert doings(pool, replace(away, nodes=None)) == []
    assert doings(pool, with_node(away, POD, replicas=1)) == [
        MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING)
    ]


def test_a_volume_is_not_taken_for_one_that_its_pod_had_before() -> None:
    """The pool slept: neither node answers, and the older one was empty. Data was deleted so."""
    pool = a_pool(volume={"size": "10Gi", "whenScaled": "Delete"})
    away = without_pod(world(Departure.EMPTY, is_draining=True, replicas=0, is_heard=False))
    (older,) = [each for each in away.nodes or () if each.node_id == NODE]
    newer = replace(older, node_id=f"{NODE}-newer", replicas=3, is_draining=False)
    assert older.node_id < newer.node_id
    both = replace(away, nodes=(*(away.nodes or ()), newer))

    assert doings(pool, both) == [MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING)]
    assert applied_sets(pool, both)["default-zone-1"] == 2
    leaving = with_claim(both, POD, departure=Departure.LEAVING)
    assert "it still holds 3 replicas" in plan(pool, leaving).waiting[0].message

    # Of one that answers it is known that this is its volume.
    heard = replace(newer, is_heard=True, is_draining=True, replicas=0)
    silent = replace(older, replicas=1)
    others = tuple(each for each in away.nodes or () if each.node_id != NODE)
    seen = replace(leaving, nodes=(*others, silent, heard))
    assert doings(pool, seen)[0] == MarkClaim(CLAIM, CLAIM_UID, Departure.EMPTY)


def test_a_pod_leaves_although_somebody_deletes_its_volume() -> None:
    """It is not replaced first: that would wait for a pod before it, which waits for this one."""
    seen = with_claim(world(Departure.LEAVING, is_draining=True, replicas=0), POD, is_ending=True)
    assert doings(ONE, seen) == [MarkClaim(CLAIM, CLAIM_UID, Departure.EMPTY)]

    gone = with_claim(world(Departure.EMPTY, is_draining=True, replicas=0), POD, is_ending=True)
    assert doings(ONE, gone) == []
    assert applied_sets(ONE, gone)["default-zone-1"] == 1
    assert doings(ONE, without_pod(gone)) == []  # The claim goes by itself.


def test_a_pod_is_wanted_again_at_any_moment() -> None:
    leaving = world(Departure.LEAVING, is_draining=True)
    assert KeepNode(NODE) in doings(TWO, leaving)
    kept = world(Departure.LEAVING)
    assert MarkClaim(CLAIM, CLAIM_UID, Departure.NONE) in doings(TWO, kept)

    empty = without_pod(world(Departure.EMPTY, is_draining=True, replicas=0, is_heard=False))
    assert MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING) in doings(TWO, empty)
    assert applied_sets(TWO, empty)["default-zone-1"] == 2


def test_the_mark_that_a_volume_is_empty_goes_before_anything_can_come_to_it() -> None:
    """Else a pool that is suspended then takes a volume with data for an empty one."""
    seen = world(Departure.EMPTY, is_draining=True, replicas=0)

    assert KeepNode(NODE) not in doings(TWO, seen)
    assert MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING) in doings(TWO, seen)


def test_a_drain_that_a_person_asked_for_is_not_ended() -> None:
    seen = with_node(observed(TWO, pods=2), POD, is_draining=True)

    assert doings(TWO, seen) == []


def test_without_room_it_is_refused_and_nothing_begins() -> None:
    stays = "default-zone-1-0"
    seen = with_node(world(Departure.NONE, used_bytes=3 * GIBIBYTE), stays, free_bytes=GIBIBYTE)

    decided = plan(ONE, seen)
    assert doings(ONE, seen) == []
    assert decided.waiting[0].reason is Reason.NO_ROOM
    assert decided.waiting[0].message == (
        "pods default-zone-1-1 are to leave zone zone-1 with 3.0 GiB, and the pods that stay have"
        " room for 0.7 GiB: set spec.podsPerZone, now 1, higher, or let spec.volume.size grow"
    )
    # What was begun is not broken off because copies are counted twice on the way.
    begun = with_claim(seen, POD, departure=Departure.LEAVING)
    assert doings(ONE, begun) == [DrainNode(NODE)]


@pytest.mark.parametrize(
    "changes",
    [
        {"nodes": None},
        {"nodes": "one is silent"},
    ],
)
def test_it_waits_for_who_is_to_take_the_data(changes: dict[str, object]) -> None:
    seen = world(Departure.NONE)
    if changes["nodes"] is None:
        seen = replace(seen, nodes=None)
    else:
        seen = with_node(seen, "default-zone-1-0", is_heard=False)

    assert doings(ONE, seen) == []
    assert plan(ONE, seen).waiting[0].reason is Reason.SCALE_IN_WAITS


def test_a_pod_that_never_served_holds_nothing() -> None:
    """It must not keep the pool from getting smaller, as one that is Pending for want of memory."""
    seen = world(Departure.LEAVING)
    never = replace(seen, nodes=tuple(each for each in seen.nodes if each.pod != POD))

    assert doings(ONE, never) == [MarkClaim(CLAIM, CLAIM_UID, Departure.EMPTY)]
    assert doings(ONE, replace(never, lacking=1)) == []
    assert doings(ONE, replace(never, lacking=None)) == []


SIZING_ITSELF = replace(a_pool(autoScaling=scaling()), pods_by_zone=dict.fromkeys(ONE.zones, 1))


@pytest.mark.parametrize(
    "node",
    [
        pytest.param({"is_heard": False}, id="it is silent and holds replicas"),
        pytest.param({"is_heard": False, "pod": ""}, id="a node of no known pod holds replicas"),
        pytest.param({"replicas": 0, "pod": ""}, id="a node of no known pod may be given some"),
    ],
)
def test_while_replicas_are_lacking_a_pod_that_may_hold_some_is_not_called_empty(
    node: dict[str, object],
) -> None:
    lacking = replace(world(Departure.LEAVING), lacking=1)
    nodes = tuple(replace(each, **node) if each.pod == POD else each for each in lacking.nodes)
    unused = replace(lacking, nodes=tuple(each for each in lacking.nodes if each.pod != POD))
    assert doings(SIZING_ITSELF, unused) == [MarkClaim(CLAIM, CLAIM_UID, Departure.EMPTY)]

    assert doings(SIZING_ITSELF, replace(lacking, nodes=nodes)) == []


def test_zones_get_smaller_side_by_side() -> None:
    marked = [each for each in doings(ONE, observed(TWO, pods=2)) if isinstance(each, MarkClaim)]

    assert len(marked) == 3


STAYS = "default-zone-1-0"


@pytest.mark.parametrize("stays", [{"is_draining": True}, {"free_bytes": 0}])
def test_a_node_that_is_drained_or_full_has_no_room(stays: dict[str, object]) -> None:
    seen = with_node(world(Departure.NONE, used_bytes=1), STAYS, **stays)

    assert doings(ONE, seen) == []
    assert plan(ONE, seen).waiting[0].reason is Reason.NO_ROOM


def test_kept_tables_on_either_pod_do_not_hold_it_up():
    sizes = {"used_bytes": 9 * GIBIBYTE, "kept_bytes": 8 * GIBIBYTE, "free_bytes": GIBIBYTE}
    seen = with_node(world(Departure.NONE, **sizes), STAYS, **sizes)

    assert MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING) in doings(ONE, seen)


def test_no_data_is_sent_to_a_volume_that_is_being_deleted() -> None:
    seen = with_claim(world(Departure.NONE), STAYS, is_ending=True)

    assert MarkClaim(CLAIM, CLAIM_UID, Departure.LEAVING) not in doings(ONE, seen)


def test_nothing_leaves_a_suspended_pool() -> None:
    moved = world(Departure.LEAVING, is_draining=True, replicas=0)

    assert doings(a_pool(suspend=True), moved) == []


def test_a_running_pod_is_neither_called_empty_nor_removed_without_the_supervisors_word() -> None:
    leaving, empty = (
        replace(world(departure, is_draining=True, replicas=0), nodes=None)
        for departure in (Departure.LEAVING, Departure.EMPTY)
    )

    assert doings(ONE, leaving) == []
    assert applied_sets(ONE, empty)["default-zone-1"] == 2
    about_to_start = replace(without_pod(empty), sets=empty.sets)
    assert applied_sets(ONE, about_to_start)["default-zone-1"] == 2


def test_a_silent_pod_that_is_wanted_again_keeps_the_mark_that_its_drain_is_ours() -> None:
    assert doings(TWO, world(Departure.LEAVING, is_heard=False)) == []


def steps(pool, seen):
    plan_scale_in(pool, "zone-1", seen, draft := Plan())
    return [*map(type, draft.actions), *(each.reason for each in draft.waiting)]


def test_a_claim_that_is_being_deleted_is_not_marked():
    assert steps(TWO, with_claim(world(Departure.LEAVING), POD, is_ending=True)) == []
    assert steps(ONE, without_pod(with_claim(world(Departure.NONE), POD, is_ending=True))) == []


def test_a_pod_neither_stays_nor_leaves_while_the_supervisor_is_silent():
    seen = replace(world(Departure.LEAVING), nodes=None)
    assert (steps(TWO, seen), steps(ONE, seen)) == ([], [Reason.SCALE_IN_WAITS])


@pytest.mark.parametrize("used_bytes, step", [(0, MarkClaim), (1, Reason.SCALE_IN_WAITS)])
def test_only_an_empty_pod_may_leave_while_the_node_that_stays_is_unknown(used_bytes, step):
    seen = world(Departure.NONE, used_bytes=used_bytes)
    assert steps(ONE, replace(seen, nodes=seen.nodes[1:])) == [step]


def test_a_pool_that_sizes_itself_is_told_to_raise_its_minimum_where_there_is_no_room():
    (waiting,) = plan(SIZING_ITSELF, world(Departure.NONE, used_bytes=99 * GIBIBYTE)).waiting
    assert "autoScaling.minPodsPerZone" in waiting.message


def test_a_zone_leaves_only_when_the_new_one_serves_and_has_room_itself():
    pool, new = a_pool(zones=["zone-2", "zone-3", "zone-4"]), "default-zone-4-0"
    seen = with_node(observed(a_pool(zones=["zone-1", *pool.zones])), new, replicas=0, used_bytes=0)

    assert doings(pool, seen) == [MarkClaim(f"data-{STAYS}", f"claim-{STAYS}", Departure.LEAVING)]
    assert doings(pool, with_node(seen, new, is_heard=False)) == []
    (waiting,) = plan(pool, with_node(seen, new, free_bytes=GIBIBYTE)).waiting
    assert waiting.reason is Reason.NO_ROOM


def test_a_silent_pod_is_not_called_empty_while_it_may_hold_a_partition_that_nobody_reports():
    assert doings(ONE, world(Departure.LEAVING, is_heard=False, replicas=0, needed=1)) == []
