"""What a person is told."""

from dataclasses import replace

import pytest

from core.features.quorum_recovery.surveys import LOW, MUSIC, POOL, replica, surveys, system_on
from stator_core.features.quorum_recovery import answers
from stator_core.features.quorum_recovery.answers import State
from stator_core.features.quorum_recovery.plan import plan
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.survey import Condition, Survey

SEALED = Recovery("plan", Scope.POOL, POOL)
LONE = *system_on("a"), replica("a")


def shown(*replicas, archived=None, **members):
    return answers.of_plan(plan(surveys(*replicas, **members), accepts_empty=False), archived)


@pytest.mark.parametrize(
    "answer, text",
    [
        (shown(*system_on("ab"), replica("a"), replica("b")), "none needs recovery"),
        (shown(*LONE, running=("b",)), "Node b does not answer here, but node a"),
        (shown(*LONE, recoveries=(SEALED,)), "--cancel plan"),
        (shown(*LONE, recoveries=(replace(SEALED, seal=Seal.FINAL),)), "--accept-outdated"),
        (shown(*LONE, recoveries=(replace(SEALED, seal=Seal.ACCEPTED),)), "--accept-outdated"),
        (shown(replica("a"), described=(MUSIC,)), "control store has no surviving replica"),
        (shown(LONE[0], replica("a", hashes=LOW)), "With --accept-empty"),
        (shown(LONE[0], replica("a", condition=Condition.KEYLESS)), "lack their encryption key"),
        (shown(*system_on("ade", "ade"), replica("a", size=9), room_bytes=8), "Add pods"),
    ],
)
def test_an_obstacle_names_the_way_on(answer, text):
    (obstacle,) = answer["Obstacles"]

    assert text in obstacle


@pytest.mark.parametrize(
    "archived, text",
    [({MUSIC.table_id: 101.0}, "reaches further"), (None, "cannot be read"), ({}, None)],
)
def test_the_plan_says_whether_the_archive_is_newer(archived, text):
    answer = shown(*LONE, archived=archived, tables=(MUSIC.changed(recovery_days=35),))

    of_archive = [warning for warning in answer["Warnings"] if warning.startswith("The archive")]
    assert answer["Obstacles"] == [] and answer["Tables"][0]["MissingSince"] == 100
    assert [text in warning for warning in of_archive] == ([True] if text else [])


@pytest.mark.parametrize(
    "seal, told, age, state, message",
    [
        (Seal.SEALED, None, 0, "COPYING", answers.NO_SUPERVISOR),
        (Seal.SEALED, State.COPYING, 1, "COPYING", None),
        (Seal.SEALED, State.COPYING, 60, "COPYING", answers.NO_SUPERVISOR),
        (Seal.CANCELLED, State.COPYING, 1, "CANCELLED", None),
        (Seal.CANCELLED, State.RECOVERED, 1, "RECOVERED", None),  # That node was no source.
        (Seal.ACCEPTED, State.RECOVERED, 1, "ACCEPTED", None),
    ],
)
def test_a_status_is_the_supervisors_unless_the_seals_know_better(seal, told, age, state, message):
    statuses = ((answers.status(SEALED, told), age),) if told else ()
    node = Survey("a", recoveries=(replace(SEALED, seal=seal),), statuses=statuses)

    status = answers.statuses([node])["plan"]

    assert (status["State"], status.get("Message")) == (state, message)


def test_one_rewound_volume_is_to_be_replaced_and_not_recovered_from():
    old, *sound = surveys(*system_on("abc"), *map(replica, "abc"))
    planned = plan([replace(old, is_rewound=True), *sound], accepts_empty=False)

    refusal, advice = answers.obstacles(planned)

    assert "none needs recovery" in refusal and "of a were put back" in advice


def test_writes_from_before_an_undeletion_may_be_missing():
    undeleted = MUSIC.changed(created=200.0, recovery_days=35)

    answer = shown(*LONE, archived={MUSIC.table_id: 150.0}, tables=(undeleted,))

    assert {each["MissingSince"] for each in answer["Tables"] + answer["Partitions"]} == {100}
    assert "archive reaches further" in str(answer["Warnings"])


def test_a_node_that_has_missed_a_cancellation_is_named():
    told, late = surveys(*system_on("ab"), *map(replica, "ab"), recoveries=(SEALED,))
    told = replace(told, recoveries=(replace(SEALED, seal=Seal.CANCELLED),))

    (obstacle,) = answers.obstacles(plan([told, late], accepts_empty=False))

    assert "on b" in obstacle and "--cancel plan" in obstacle
