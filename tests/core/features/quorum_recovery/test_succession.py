"""When a successor is born."""

import pytest

from stator_core.features.quorum_recovery.recovery import Recovery, Scope
from stator_core.features.quorum_recovery.succession import why_not_born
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
