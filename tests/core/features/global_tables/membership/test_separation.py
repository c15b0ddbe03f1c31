"""A table names the Regions that went on without it, until they are back or not wanted."""

import pytest

from stator_core.features.global_tables.membership import separation
from stator_core.model.replicas.agreement import Member, State
from stator_core.model.replicas.marks import FORGOTTEN, SEPARATED
from support.global_tables.agreements import agreement_at, replica
from support.table_bodies import NOW


def without(kind, *regions):
    """Return west's table and agreement, once these Regions have gone."""
    agreement = agreement_at("west", **dict.fromkeys(("east", "north", "south"), State.ACTIVE))
    table = replica(agreement)
    for region in regions:
        agreement.move(region, State.GONE)
        separation.note(agreement, agreement.member(region), kind, NOW)
        table = replica(agreement, separation.noted(table, agreement, NOW))
    return table, agreement


@pytest.mark.parametrize("kind", [SEPARATED, FORGOTTEN])
def test_the_mark_outlasts_the_agreement(kind):
    table, _ = without(kind, "south", "east", "north")

    assert (table.replication, table.marks.get(kind).regions) == (None, "east and north and south")


def test_each_region_is_named_until_it_has_a_replica_again():
    table, agreement = without(SEPARATED, "south", "east")

    agreement.add(Member("new", "east", "east:1", "new", "west", True, 1))
    assert separation.noted(table, agreement, NOW) is table, "an invitation may be refused"
    agreement.move("new", State.FILLING)
    assert separation.noted(table, agreement, NOW).marks.get(SEPARATED).regions == "south"


def test_a_region_that_is_not_wanted_is_not_named_again():
    table, agreement = without(SEPARATED, "south", "east")

    table = separation.noted(separation.limited_to(table, ["east"]), agreement, NOW)

    assert table.marks.get(SEPARATED).regions == "east"


def test_a_replica_that_leaves_names_none():
    table, agreement = without(SEPARATED, "south")

    agreement.move("west", State.LEAVING)

    assert separation.noted(table, agreement, NOW).marks.get(SEPARATED) is None
