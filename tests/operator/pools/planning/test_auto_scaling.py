"""How many pods a pool decides on, over hours and days: soon more, slowly fewer, never in turns."""

from __future__ import annotations

import math
from dataclasses import astuple, replace
from itertools import pairwise
from random import Random

import pytest

from pool_plans import reasons
from samples.sample_pool import a_pool, observed, with_claim, with_node, with_pod
from scaling_world import BEGIN, DAY, HOUR, MINUTE, ScalingWorld, scaling
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.auto_scaling import START_SECONDS_MAX, Memory, scale
from stator_operator.pools.planning.demand import Demand, History, Sample
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.planning.scale_in import FULL_FRACTION
from stator_operator.pools.planning.scaling_record import Decision, ScalingRecord, record_of
from stator_operator.resources.storage_pool import AutoScaling


def of_size(pods: int, least: int = 1, most: int = 10, **members: object) -> ScalingWorld:
    return ScalingWorld(a_pool(podsPerZone=pods, autoScaling=scaling(least, most)), **members)


def said(world: ScalingWorld) -> tuple[str, str]:
    assert world.condition is not None
    return world.condition.reason, world.condition.message


def test_a_load_has_its_pods_within_minutes_and_they_leave_zone_by_zone_after_it() -> None:
    world = ScalingWorld(load=lambda at: 2.5 if at < HOUR else 0.1)
    world.run(4 * MINUTE)
    assert world.pods == [3, 3, 3]
    assert world.decisions[0].message == (
        "pods of zone-1 from 1 to 3, zone-2 from 1 to 3, zone-3 from 1 to 3: zone zone-3 takes"
        f" {2.5 * 0.35 + 0.01:.2f} cores, and a pod is to take 0.35"
    )

    world.run(110 * MINUTE)
    assert world.pods == [3, 3, 3]
    world.run(2 * HOUR)
    assert world.pods == [1, 1, 1]
    leaving = world.decisions[1:]
    assert [each.message.split(":")[0] for each in leaving] == [
        f"pods of zone-{zone} from {pods} to {pods - 1}" for pods in (3, 2) for zone in (3, 2, 1)
    ]
    assert min(b.at - a.at for a, b in pairwise(leaving)) >= 10 * MINUTE


@pytest.mark.long
@pytest.mark.parametrize("minutes", [1, 20])
def test_a_load_that_swings_gets_pods_for_its_peaks_and_keeps_them(minutes: int) -> None:
    world = ScalingWorld(load=lambda at: 2.6 * (at // (minutes * MINUTE) % 2))
    world.run(HOUR)
    writes = world.writes
    world.run(5 * HOUR)

    assert (world.pods, world.reasons, world.writes) == ([3, 3, 3], ["ScaledOut"], writes)


def test_a_minute_of_load_in_an_hour_neither_adds_pods_nor_keeps_them() -> None:
    world = of_size(2, load=lambda at: 2.8 if at % HOUR < MINUTE else 0.1)
    world.run(4 * HOUR)

    assert (world.pods, world.reasons) == ([1, 1, 1], ["ScaledIn"] * 3)


@pytest.mark.long
@pytest.mark.parametrize("load", [0.45, 0.66, 0.97, 1.33, 1.95, 2.7])
def test_a_noisy_load_near_a_bound_turns_no_decision_round(load: float) -> None:
    """Though a drain costs more processor than all clients, and shifts load to other zones."""
    random = Random(7)
    world = of_size(4, load=lambda _: load * random.uniform(0.95, 1.05))
    world.run(4 * HOUR)

    assert set(world.reasons) <= {"ScaledIn"}
    assert math.ceil(load) <= min(world.pods) <= max(world.pods) <= math.ceil(load / 0.6) + 1


@pytest.mark.thorough
@pytest.mark.long
def test_days_and_nights_each_turn_it_once() -> None:
    random = Random(3)

    def load(at: int) -> float:
        return (2.2 - 2 * math.cos(2 * math.pi * at / DAY)) * random.uniform(0.9, 1.1)

    world = ScalingWorld(load=load)
    for _ in range(2 * 24):
        world.run(HOUR)
        assert min(world.pods) >= 0.9 * load(world.seconds - 10 * MINUTE)

    turns = sum(one != other for one, other in pairwise(world.reasons))
    assert turns == 3
    assert max(world.pods) <= 2


@pytest.mark.long
def test_growing_data_gets_pods_before_any_volume_is_two_thirds_full() -> None:
    world = ScalingWorld(data=lambda at: min(at, 3 * HOUR) / HOUR)
    world.run(6 * HOUR)

    assert world.fullest < 2 / 3
    assert set(world.reasons) == {"ScaledOut"}
    assert "are 61% full, and are to be 60%" in world.decisions[0].message


def test_a_rush_takes_a_drain_back() -> None:
    world = of_size(2, load=lambda at: 1.9 if at > 62 * MINUTE else 0.1)
    world.run(2 * HOUR)

    assert world.reasons[:2] == ["ScaledIn", "ScaledOut"]
    assert world.decisions[1].at - BEGIN < 66 * MINUTE
    assert "ScaledIn" not in world.reasons[1:]


def test_at_its_maximum_it_says_once_what_to_raise() -> None:
    world = of_size(1, most=2, load=lambda at: 2.5 if at // (5 * MINUTE) % 2 else 1.5)
    world.run(HOUR)
    writes = world.writes
    world.run(3 * HOUR)

    assert (world.pods, world.writes) == ([2, 2, 2], writes)
    assert said(world)[0] == "AtMaximum"
    assert "raise spec.autoScaling.maxPodsPerZone" in said(world)[1]


def test_new_bounds_hold_whatever_the_load_but_not_at_the_cost_of_data() -> None:
    world = of_size(1, least=3, data=lambda _: 1.0)
    world.run(5 * MINUTE)
    assert world.pods == [3, 3, 3]

    world.pool = a_pool(autoScaling=scaling(1, 1))
    world.run(2 * HOUR)
    assert world.pods == [2, 2, 2]
    assert "the maximum is 1" in world.decisions[-1].message
    assert said(world)[0] == "AtMaximum"


def test_a_zone_without_room_says_so_gives_the_pod_up_and_gets_it_when_there_is_room() -> None:
    world = ScalingWorld(load=lambda _: 1.5, room={"zone-2": 1})
    world.run(5 * MINUTE)
    assert said(world)[0] == "NoRoomForPods"
    assert "pod default-zone-2-1 cannot be scheduled" in said(world)[1]

    world.run(10 * MINUTE)
    assert (world.pods, world.reasons) == ([2, 1, 2], ["ScaledOut", "ScaleOutFailed"])
    assert "it is tried again at 2027-01-15T08:4" in said(world)[1]

    world.load = lambda _: 1.8
    world.run(4 * HOUR)
    assert world.reasons.count("ScaleOutFailed") <= 7
    assert "ScaledIn" not in world.reasons

    world.room = {}
    world.run(HOUR)
    assert world.pods[1] == max(world.pods)
    assert said(world)[0] == "WithinTargets"


@pytest.mark.long
def test_while_a_zone_is_lost_the_others_grow_and_nothing_shrinks() -> None:
    world = of_size(2, load=lambda at: 1.8 if at < HOUR else 0.1, lost_zone="zone-1")
    world.run(10 * MINUTE)
    assert world.pods == [2, 3, 3]

    world.run(4 * HOUR)
    assert world.reasons == ["ScaledOut"]
    world.lost_zone = None
    world.run(59 * MINUTE)
    assert world.reasons == ["ScaledOut"]
    world.run(2 * HOUR)
    assert world.pods == [1, 1, 1]


def test_without_a_supervisor_nothing_is_decided_and_that_time_does_not_count_as_quiet() -> None:
    world = of_size(2)
    world.run(50 * MINUTE)
    world.is_answered = False
    world.run(2 * HOUR)
    assert said(world) == (
        "LoadUnknown",
        "the supervisor does not answer: the pods stay as they are",
    )

    world.is_answered = True
    world.run(59 * MINUTE)
    assert world.decisions == []
    world.run(5 * MINUTE)
    assert world.reasons == ["ScaledIn"]


@pytest.mark.parametrize("minutes", [61, 65])
def test_an_operator_that_begins_amid_a_drain_lets_it_end_and_waits_anew(minutes: int) -> None:
    world = of_size(2, load=lambda _: 0.3)
    world.run(minutes * MINUTE)
    world.memory = Memory()
    world.run(59 * MINUTE)

    assert (world.pods, world.reasons) == ([2, 2, 1], ["ScaledIn"])


@pytest.mark.parametrize("member", ["is_suspended", "is_in_maintenance"])
def test_a_pool_that_is_to_be_left_alone_is(member: str) -> None:
    world = ScalingWorld(replace(a_pool(autoScaling=scaling()), **{member: True}), lambda _: 2.0)
    world.run(HOUR)

    assert world.decisions == []
    assert "nothing is decided" in said(world)[1]


@pytest.mark.parametrize(
    "changes, text",
    [
        ({"is_ready": False}, "pod default-zone-1-0 does not serve"),
        ({"is_updated": False}, "pod default-zone-1-0 is to be restarted"),
    ],
)
def test_no_pod_leaves_while_another_is_not_well(changes: dict[str, bool], text: str) -> None:
    pool = a_pool(autoScaling=scaling(1, 1))
    seen = with_pod(observed(pool, pods=2), 0, **changes)
    record = record_of(pool, seen, {})
    scaled = scale(pool, seen, record, Memory(), BEGIN)

    assert scaled.record == record
    assert scaled.condition.message.startswith(f"a pod is to leave zone zone-3: {text}")


def shrinking(seen: ObservedPool) -> tuple[bool, str]:
    """Whether a pool above its maximum lets a pod go, and what it says."""
    pool = a_pool(autoScaling=scaling(1, 1))
    record = record_of(pool, seen, {})
    scaled = scale(pool, seen, record, Memory(), BEGIN)
    return scaled.record.pods != record.pods, scaled.condition.message


WELL = observed(a_pool(), pods=2)


@pytest.mark.parametrize(
    "seen, text",
    [
        (replace(WELL, lacking=2), "2 partitions lack a replica"),
        (replace(WELL, lacking=None), "nobody knows whether all partitions have their replicas"),
        (replace(WELL, whole_seconds=0.0), "all partitions must have had their replicas for"),
        (with_node(WELL, "default-zone-1-0", is_draining=True), "is being drained"),
        (with_claim(WELL, "default-zone-1-0", is_ending=True), "is being deleted"),
        (with_pod(WELL, 0, is_in_maintenance=True), "is in maintenance"),
        (with_pod(WELL, 0, is_to_be_replaced=True), "is to be restarted or replaced"),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_no_pod_leaves_while_replicas_are_lacking_or_soon_will_be(
    seen: ObservedPool, text: str
) -> None:
    assert shrinking(WELL)[0]

    leaves, message = shrinking(seen)

    assert not leaves
    assert text in message


def test_no_pod_leaves_before_the_last_one_has_gone() -> None:
    pool = a_pool(autoScaling=scaling(1, 1))
    record = record_of(pool, WELL, {})
    record = replace(record, pods=record.pods | {"zone-3": 1})

    scaled = scale(pool, WELL, record, Memory(), BEGIN)

    assert scaled.record.pods == record.pods
    assert "pod default-zone-3-1 leaves first" in scaled.condition.message


def test_a_pool_begins_with_the_pods_that_it_has_and_a_new_zone_with_as_many() -> None:
    pool = a_pool(autoScaling=scaling(2, 5), zones=["zone-1", "zone-2", "zone-3", "zone-4"])

    assert set(record_of(pool, observed(a_pool(), pods=4), {}).pods.values()) == {4}
    assert set(record_of(pool, observed(a_pool(), pods=0), {}).pods.values()) == {2}


def test_a_pod_without_room_gets_no_other_volume_and_leaves_though_replicas_lack() -> None:
    """Else it and the replacement of a lost volume would wait for each other."""
    pool = a_pool(autoScaling=scaling())
    seen = with_pod(observed(pool, pods=2, lacking=4), 1, is_ready=False, obstacle="Unschedulable")
    seen = replace(seen, nodes=tuple(n for n in seen.nodes if n.pod != "default-zone-1-1"))
    growing = replace(pool, pods_by_zone=dict.fromkeys(pool.zones, 2))
    assert {type(each).__name__ for each in plan(growing, seen).actions} == {"Apply"}
    assert reasons(growing, seen) == []

    taken_back = replace(pool, pods_by_zone=growing.pods_by_zone | {"zone-1": 1})
    for departure in ("Leaving", "Empty"):
        (mark,) = [each for each in plan(taken_back, seen).actions if hasattr(each, "departure")]
        assert (mark.name, mark.departure) == ("data-default-zone-1-1", departure)
        claims = (
            replace(c, departure=mark.departure) if c.name == mark.name else c for c in seen.claims
        )
        seen = replace(seen, claims=tuple(claims))


def test_only_the_added_pods_that_have_not_started_are_taken_back() -> None:
    pool = a_pool(podsPerZone=3, autoScaling=scaling())
    seen, last = observed(pool, pods=3), "default-zone-1-2"
    seen = replace(seen, nodes=tuple(each for each in seen.nodes if each.pod != last))
    memory = Memory(awaited_since={last: BEGIN})

    scaled = scale(pool, seen, record_of(pool, seen, {}), memory, BEGIN + START_SECONDS_MAX)

    assert scaled.record.pods == {"zone-1": 2, "zone-2": 3, "zone-3": 3}


MEASURED = replace(WELL, nodes=tuple(replace(each, cores=0.0) for each in WELL.nodes))
LAST = "default-zone-3-1"


def decided(loads=(0,), disk=0, *, seen=MEASURED, bounds=(1, 4), whole=600, awaited=(), **record):
    """Return the next pods of each zone, and the condition, of a pool with two pods in each.

    `loads` and `disk` are the pods that zone-1 has needed. Each load has lasted 30 s; a pod comes
    after 60 s, and goes after 600 s.
    """
    pool = replace(a_pool(), auto_scaling=AutoScaling(*bounds, 1.0, 0.5, None, 60, 600))
    idle = dict.fromkeys(pool.zones, Demand())
    samples = tuple(
        Sample(BEGIN, 30, idle | {"zone-1": Demand(each)}, idle | {"zone-1": Demand(disk)})
        for each in loads
    )
    memory = Memory(History(samples, BEGIN - whole), dict(awaited))
    pods = dict(zip(pool.zones, record.pop("pods", (2, 2, 2)), strict=True))
    scaled = scale(pool, seen, ScalingRecord(pods, **record), memory, BEGIN)
    return tuple(scaled.record.pods.values()), astuple(scaled.condition)[1:3]


def scaled_in(seconds_ago):
    return Decision(BEGIN - seconds_ago, "ScaledIn", "", is_announced=True)


@pytest.mark.parametrize(
    "given, leaves",
    [
        ({}, True),
        ({"whole": 599}, False),
        ({"whole": 599, "bounds": (1, 2)}, False),
        ({"bounds": (2, 4)}, False),
        ({"loads": (0, 0, 1.4), "disk": 1.4}, True),
        ({"loads": (0, 0, 1.5)}, False),
        ({"disk": 1.5}, False),
        ({"loads": (0, 1.5, 0)}, True),
        ({"loads": (1.5, 1.5, 0)}, False),
        ({"last": scaled_in(100)}, True),
        ({"last": scaled_in(99)}, False),
    ],
)
def test_a_pod_leaves_only_if_every_zone_has_long_been_well_below_its_targets(given, leaves):
    assert decided(**given)[0] == (2, 2, 2 - leaves)


@pytest.mark.parametrize("load, reason", [(0.7, "ScalingWaits"), (0.8, "WithinTargets")])
def test_a_pod_is_surplus_only_if_the_rest_of_its_zone_would_do(load, reason):
    assert decided([load], pods=(2, 1, 1))[1] == (True, reason)


@pytest.mark.parametrize("last, pods", [(None, 2), (scaled_in(0), 1)])
def test_a_small_zone_follows_the_others_unless_it_has_just_shrunk(last, pods):
    assert decided(disk=2, pods=(2, 2, 1), last=last)[0] == (2, 2, pods)


def test_a_zone_does_not_grow_while_its_last_pod_is_silent_or_before_its_retry():
    for seen in (
        with_node(MEASURED, LAST, is_heard=False),
        replace(MEASURED, nodes=MEASURED.nodes[:-1]),
    ):
        assert decided(disk=3, seen=seen) == ((3, 3, 2), (True, "ScalingWaits"))
    retry_at = {"zone-1": BEGIN, "zone-2": BEGIN + 1}
    assert decided(disk=3, retry_at=retry_at) == ((3, 2, 3), (False, "NoRoomForPods"))


@pytest.mark.parametrize("least", [1, 2])
def test_a_pod_that_never_starts_is_taken_back_but_not_below_the_minimum(least):
    seen, awaited = replace(MEASURED, nodes=MEASURED.nodes[:-1]), {LAST: BEGIN - START_SECONDS_MAX}
    assert decided(seen=seen, awaited=awaited, bounds=(least, 4))[0] == (2, 2, least)


@pytest.mark.parametrize(
    "given, condition",
    [
        ({"disk": 2, "loads": (3, 2)}, (True, "WithinTargets")),
        ({"disk": 2.1}, (False, "AtMaximum")),
        ({"loads": (3, 3)}, (False, "AtMaximum")),
        ({"seen": replace(WELL, nodes=None), "loads": (), "bounds": (1, 1)}, (None, "LoadUnknown")),
        (
            {
                "seen": with_node(
                    with_node(MEASURED, LAST, is_heard=False), "default-zone-3-0", is_heard=False
                )
            },
            (None, "LoadUnknown"),
        ),
        ({"seen": with_pod(MEASURED, 5, obstacle="Unschedulable")}, (True, "WithinTargets")),
    ],
)
def test_the_condition_says_whether_the_load_is_known_and_met(given, condition):
    assert decided(**{"bounds": (2, 2)} | given) == ((2, 2, 2), condition)


def test_an_awaited_pod_is_remembered_while_the_supervisor_is_silent_but_not_over_a_pause():
    pool, memory = a_pool(autoScaling=scaling()), Memory(awaited_since={LAST: 5})
    given = replace(WELL, nodes=None), record_of(pool, WELL, {}), memory, BEGIN
    assert scale(pool, *given).memory == memory
    for state, word in (("is_suspended", "suspended"), ("is_in_maintenance", "maintenance")):
        scaled = scale(replace(pool, **{state: True}), *given)
        assert scaled.memory == Memory() and word in scaled.condition.message


@pytest.mark.parametrize("fullness, pods", [(FULL_FRACTION, 1), (FULL_FRACTION + 0.01, 2)])
def test_a_pod_above_the_maximum_leaves_if_its_data_just_fits_into_the_rest(fullness, pods):
    seen = observed(a_pool())
    seen = replace(seen, pods=(*seen.pods, WELL.pods[1]))
    assert decided(disk=2 * fullness, seen=seen, bounds=(1, 1), pods=(2, 1, 1))[0] == (pods, 1, 1)
