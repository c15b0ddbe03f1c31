"""When a successor is born."""

from dataclasses import replace

import pytest

from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.succession import is_outdated, why_not_born
from stator_core.features.quorum_recovery.survey import Survey

SEALED = Recovery("plan", Scope.POOL, "pool", nodes_needed=4, bytes_needed=100)


@pytest.mark.parametrize(
    "zones, room, seconds, text",
    [
        ("", 100, 99, "start 4 empty storage nodes"),
        ("aabc", 100, 0, None),
        ("aabc", 60, 99, "b has too little room"),
        ("abc", 100, 29, "it has 3 of 4"),
        ("aaaa", 100, 29, "it has 4 of 4"),
        ("a", 100, 30, None),
    ],
)
def test_it_needs_room_and_waits_a_while_for_all_nodes(zones, room, seconds, text):
    empty = [Survey(str(number), zone, room_bytes=room) for number, zone in enumerate(zones)]

    why = why_not_born(SEALED, empty, seconds)

    assert why is None if text is None else text in why


OWN, OTHER = "a" * 12, "b" * 12


def sealed_for_other(seal):
    return Survey("n", incarnation="1", recoveries=(Recovery(OTHER, Scope.POOL, "1", seal=seal),))


@pytest.mark.parametrize(
    "node, given_up, expected",
    [
        (sealed_for_other(Seal.FINAL), (), True),
        (sealed_for_other(Seal.ACCEPTED), (), True),
        (sealed_for_other(Seal.CANCELLED), (), False),
        (sealed_for_other(Seal.FINAL), (OTHER,), False),
        (Survey("n", incarnation=f"2-{OTHER}+1"), (OTHER,), True),
        (Survey("n", incarnation=f"2-{OTHER}+1", is_provisional=True), (), False),
        (Survey("n", incarnation=f"2-{OWN}+1"), (), False),
    ],
)
def test_a_pool_is_replaced_again_only_if_its_successor_is_silent_and_given_up(
    node, given_up, expected
):
    sealed = replace(SEALED, plan_id=OWN, incarnation="1", given_up=given_up)

    assert is_outdated(sealed, [node]) is expected
