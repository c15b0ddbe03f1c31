"""In no state of a replica or its peer does giving up a Region delete the last copy."""

import itertools

import pytest

from stator_core.features.global_tables.membership import membership
from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.marks import NOT_DELETED
from support.global_tables.agreements import agreement_at, replica
from support.table_bodies import NOW

JOINED = [each for each in State if State.INVITED < each < State.GONE]


@pytest.mark.parametrize("given_up", ["west", "east"])
def test_giving_up_a_region_deletes_nothing(given_up):
    for own, other in itertools.product(JOINED, JOINED):
        before = replica(agreement := agreement_at("east", west=other, east=own))

        membership.give_up(agreement, [given_up], NOW)
        after = replica(agreement, before)

        assert (after.replication, after.is_served) == (None, True)
        assert bool(after.marks.get(NOT_DELETED)) == (own is State.DELETING)


@pytest.mark.parametrize("third", [State.INVITED, *JOINED])
def test_afterwards_it_is_deleted_only_in_favour_of_a_full_replica_that_stays(third):
    table = replica(agreement := agreement_at("east", east=State.DELETING, north=third))
    membership.give_up(agreement, ["west"], NOW)
    table = replica(agreement, table)

    membership.advance(agreement, table, (), {"north"})
    table = membership.described(table, agreement, {}, NOW, membership.LEFT)

    assert (table.status == "DELETING") == (State.FILLED <= third <= State.LEAVING)


@pytest.mark.parametrize("is_protected", [False, True])
def test_a_protected_replica_leaves_as_a_plain_table(is_protected):
    table = replica(agreement := agreement_at("east", east=State.DELETING))
    table = table.changed(deletion_protection=is_protected)

    membership.advance(agreement, table, (), {"west"})
    table = membership.described(table, agreement, {}, NOW, membership.LEFT)

    assert (table.replication, table.is_served) == (None, is_protected)
