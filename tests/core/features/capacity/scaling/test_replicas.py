"""Any Region raises the write units, and they are lowered only to what all would do with."""

import pytest

from stator_core.features.capacity.scaling.replicas import agreed, offer
from stator_core.features.capacity.scaling.targets import Change, Key
from stator_core.model.replicas.agreement import Agreement, State
from support.global_tables.agreements import agreement_at

KEY = Key("Music", "", "write")


def change(before, units):
    return Change(before, units, "", by_policy=True, started=0)


@pytest.mark.parametrize(
    "in_the_east, outcome",
    [
        (change(100, 60), change(100, 60)),
        (change(100, 10), change(100, 20)),
        (change(90, 10), None),
        (change(100, 200), None),
        (None, None),
    ],
)
def test_a_decrease_needs_an_offer_of_each_region_for_the_present_units(in_the_east, outcome):
    east = agreement_at("east", east=State.ACTIVE)
    offer(east, KEY, in_the_east, 0)
    west = Agreement("west", east.facts)
    offer(west, KEY, change(100, 20), 0)

    assert agreed(west, KEY, change(100, 20), 0) == outcome


def test_a_raise_waits_for_its_turn_and_for_one_that_is_on_its_way():
    west, more = agreement_at("west", east=State.ACTIVE), change(100, 150)

    assert [agreed(west, KEY, more, second) for second in (62, 63)] == [None, more]
    west.put("write:", 200, 0)
    assert agreed(west, KEY, more, 63) is None
