"""Which nodes a recovery keeps. The zones are ad, be and cf, and each has both halves of Music."""

from dataclasses import replace

import pytest

from core.engine.quorum_recovery.surveys import replica
from stator_core.engine.quorum_recovery.answers import obstacles
from stator_core.engine.quorum_recovery.plan import SYSTEM, plan
from stator_core.engine.quorum_recovery.selection import select
from stator_core.engine.quorum_recovery.survey import Survey

NODES = "abcdef"
ALL_BUT_ONE = {"a": 10, "b": 30, "c": 20, "e": 40, "f": 50}


def surveys(rewound):
    held = {it: (replica(it, 0, of=SYSTEM), replica(it, 1, 0, 2)) for it in "abc"}
    held |= {it: (replica(it, 2, 2, 4, on="def"),) for it in "def"}
    alike = {"running": tuple(NODES), "epoch": 1}
    return [
        Survey(it, held[it], zone=f"z{number % 3}", rewound_to=rewound.get(it), **alike)
        for number, it in enumerate(NODES)
    ]


def kept(found):
    return "".join(each.node_id for each in select(found, ()).kept)


@pytest.mark.parametrize(
    "rewound, expected", [({}, NODES), ({"a": 0, "b": 9}, "cdef"), (ALL_BUT_ONE, "be")]
)
def test_sound_volumes_are_kept_if_they_are_complete_and_else_the_newest_zone(rewound, expected):
    assert kept(surveys(rewound)) == expected


def test_a_complete_zone_wins_over_a_newer_one_and_a_new_volume_stays():
    found = [replace(it, survivors=()) if it.node_id == "e" else it for it in surveys(ALL_BUT_ONE)]

    assert kept([*found, Survey("g", zone="z0")]) == "cfg"


def test_the_others_are_lost_although_they_run_and_the_times_are_those_of_the_copies():
    selection = select(surveys(ALL_BUT_ONE), ())
    planned = plan(selection.kept, ())

    assert [each.node_id for each in planned.lost_nodes] == list("acdf")
    assert [each.of_table().since for each in planned.losses] == [30, 40, 30]
    assert not list(obstacles(planned, selection.kept))


def with_two_copies_in_a_zone(zones, **rewound):
    def held(node):
        own = {"log_end": (1, rewound.get(node, 99))}
        return replica(node, 0, of=SYSTEM, **own), replica(node, **own)

    return [
        Survey(it, held(it), zone=zone, rewound_to=rewound.get(it), epoch=1)
        for it, zone in zip("abc", zones, strict=True)
    ]


def test_a_rewound_node_makes_no_majority_within_its_zone():
    selection = select(with_two_copies_in_a_zone("xxy", a=20, b=30, c=10), ())
    planned = plan(selection.kept, ())

    taken = [(each.action.name, each.node_id) for each in planned.steps]
    assert taken == [("PROMOTE", "b")] * 2 + [("DISCARD", "a")] * 2
    assert not list(obstacles(planned, selection.kept))
    assert "empty volumes" not in str(list(selection.warnings(planned)))


def test_a_recovery_within_a_single_zone_must_exclude_a_node():
    found = select(with_two_copies_in_a_zone("xxx", a=20, b=30, c=10), ()).kept

    assert "Stop the one with the oldest volume" in next(obstacles(plan(found, ()), found))
    assert not list(obstacles(plan(found[:2], ()), found[:2]))
