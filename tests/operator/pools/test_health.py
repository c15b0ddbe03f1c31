"""The condition Healthy names part and cause, and a damaged volume goes only when that is safe."""

from dataclasses import replace

import pytest

from samples.sample_pool import a_pool, observed, with_node, with_pod
from stator_core.problems import Cause, PartProblem
from stator_operator.kubernetes.event_reasons import changes
from stator_operator.pools.planning.actions import DeleteClaim
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.status import pool_status

POOL = a_pool()
POD = "default-zone-2-0"
WELL = observed(POOL, problems=(), leaderless=0)
DAMAGE = "FileDamaged: the file /data/rocksdb/000012.sst is damaged."
DAMAGED = with_node(
    with_pod(replace(WELL, lacking=4), 1, is_ready=False, refusal=DAMAGE), POD, is_heard=False
)


def status(world, before=None):
    return pool_status(POOL, world, plan(POOL, world), before or {}, "2026-11-20T12:00:00Z")


def condition(said, type_="Healthy"):
    return next((each for each in said["conditions"] if each["type"] == type_), None)


def having(*causes, detail="as measured"):
    found = (PartProblem("storage", POD, "zone-2", "n", each.value, detail) for each in causes)
    return replace(WELL, problems=tuple(found))


def events(before, after):
    return [(it.type, it.reason) for it in changes(before["conditions"], after["conditions"])]


@pytest.mark.parametrize("cause", Cause)
def test_a_problem_is_a_condition_and_an_event(cause):
    well = status(WELL)
    hurt = status(having(cause), well)

    assert (condition(well)["status"], condition(hurt)["status"]) == ("True", "False")
    assert condition(hurt)["message"] == (
        f"{cause.value} at storage pod {POD} in zone-2. {POD}: as measured"
    )
    assert events(well, hurt) == [("Warning", cause.value)]
    assert events(hurt, status(WELL, hurt)) == [("Normal", "NoProblems")]


def test_a_new_figure_is_no_news_and_a_further_problem_is():
    first = status(having(Cause.DISK_FULL, detail="3 MB are left"))

    assert status(having(Cause.DISK_FULL, detail="2 MB are left"), first) == first
    more = status(having(Cause.DISK_FULL, Cause.LINK_CUT), first)
    assert events(first, more) == [("Warning", "DiskFull")]


def test_health_is_claimed_only_on_evidence():
    assert condition(status(observed(POOL, nodes=None)))["status"] == "Unknown"
    assert condition(status(with_node(WELL, POD, is_heard=False)))["status"] == "Unknown"


def test_a_pod_that_is_not_ready_says_why_and_can_be_replaced():
    world = with_pod(replace(having(Cause.DISK_HANGING), lacking=4), 1, is_ready=False)

    assert f"DiskHanging at storage pod {POD}" in condition(status(world), "Ready")["message"]
    assert not deleted(world)
    assert deleted(with_pod(world, 1, is_to_be_replaced=True)) == [f"data-{POD}"]


def deleted(world):
    return [
        each.evidence.claim for each in plan(POOL, world).actions if isinstance(each, DeleteClaim)
    ]


def test_a_pod_that_has_ended_on_a_damaged_file_is_named_and_gets_another_volume():
    assert "000012.sst" in condition(status(replace(DAMAGED, nodes=None)))["message"]
    assert deleted(DAMAGED) == [f"data-{POD}"]


@pytest.mark.parametrize(
    "world",
    [
        with_node(DAMAGED, POD, needed=1),
        replace(DAMAGED, leaderless=1),
        replace(DAMAGED, nodes=None, leaderless=None),
        with_pod(DAMAGED, 0, is_ready=False, refusal=DAMAGE),
        with_pod(DAMAGED, 1, is_in_maintenance=True),
        with_pod(DAMAGED, 1, refusal="/data is of cluster another"),
    ],
    ids=["needed", "unseen", "no supervisor", "two damaged", "maintenance", "no damage"],
)
def test_a_volume_that_may_be_needed_stays(world):
    assert not deleted(world)
