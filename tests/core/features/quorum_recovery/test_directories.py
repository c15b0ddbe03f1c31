"""When `stator local --zones 3` moves its nodes' directories, and when it deletes some."""

import pytest

from stator_core.features.quorum_recovery.directories import (
    SuccessorAccepted,
    SuccessorCancelled,
    directories_unwanted,
    nodes_of_successor,
    plan_that_seals,
    seal_of,
)
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.survey import Survey

EMPTY, UNSEALED, LATER = (Survey("n", incarnation=name) for name in ("", "old", "later"))


def node(seal, scope=Scope.POOL):
    return Survey("n", incarnation="old", recoveries=(Recovery("plan", scope, "old", seal=seal),))


@pytest.mark.parametrize(
    "surveys, expected",
    [
        ([node(Seal.SEALED), EMPTY, UNSEALED], "plan"),
        ([node(Seal.SEALED), LATER], None),
        ([node(Seal.SEALED), node(Seal.CANCELLED)], None),
        ([node(Seal.SEALED, Scope.TABLES)], None),
        ([node(Seal.FINAL)], None),
        ([node(Seal.ACCEPTED)], None),
    ],
)
def test_only_a_pool_that_waits_for_its_copy_goes_aside(surveys, expected):
    assert plan_that_seals(surveys) == expected


@pytest.mark.parametrize(
    "sources, has_served, expected",
    [
        ([node(Seal.ACCEPTED), node(Seal.FINAL)], True, SuccessorAccepted("plan")),
        ([node(Seal.CANCELLED), UNSEALED], False, SuccessorCancelled("plan")),
        ([node(Seal.CANCELLED)], True, None),
        ([node(Seal.CANCELLED), node(Seal.FINAL)], False, None),
        ([node(Seal.CANCELLED), node(Seal.SEALED)], False, None),
        ([node(Seal.FINAL)], True, None),
        ([UNSEALED], False, None),
        ([], False, None),
    ],
)
def test_directories_go_only_when_their_sources_say_so(sources, has_served, expected):
    assert directories_unwanted("plan", seal_of("plan", sources), has_served=has_served) == expected


def test_only_empty_nodes_and_those_of_the_plans_own_copy_are_new():
    plan_id, other = "a" * 12, "b" * 12
    surveys = [
        Survey("empty"),
        Survey("returned", incarnation="1-old"),
        Survey("new", incarnation=f"2-0000{plan_id}+1-old", is_provisional=True),
        Survey("other", incarnation=f"2-0000{other}+1-old", is_provisional=True),
    ]

    assert nodes_of_successor(plan_id, surveys) == ["empty", "new"]
