"""In no state of a replica or its peer does giving up a Region delete the last copy."""

import itertools

import pytest

from stator_core.features.global_tables.membership import deletion, membership, removal
from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.marks import NOT_DELETED
from support.global_tables.agreements import agreement_at, replica
from support.table_bodies import NOW

JOINED = [each for each in State if State.INVITED < each < State.GONE]


@pytest.mark.parametrize("given_up", ["west", "east"])
def test_giving_up_a_region_deletes_nothing(given_up):
    for own, other in itertools.product(JOINED, JOINED):
        before = replica(agreement := agreement_at("east", west=other, east=own))

        after = replica(
            agreement, removal.give_up(before, agreement, [agreement.member(given_up)], NOW)
        )

        assert (after.replication, after.is_served) == (None, True)
        assert bool(after.marks.get(NOT_DELETED)) == (own is State.DELETING)
        assert "west" in deletion.why_kept(after, NOW)
        assert deletion.why_kept(after, NOW + 1) is None


@pytest.mark.parametrize("third", [State.INVITED, *JOINED])
def test_afterwards_it_is_deleted_only_in_favour_of_a_full_replica_that_stays(third):
    table = replica(agreement := agreement_at("east", east=State.DELETING, north=third))
    table = replica(agreement, removal.give_up(table, agreement, [agreement.member("west")], NOW))

    membership.advance(agreement, table, {"north"}, {"north"})
    table = membership.described(table, agreement, {}, NOW, membership.LEFT)

    assert (table.status == "DELETING") == (State.ACTIVE <= third <= State.LEAVING)


@pytest.mark.parametrize("is_protected", [False, True])
def test_a_protected_replica_leaves_as_a_plain_table(is_protected):
    table = replica(agreement := agreement_at("east", east=State.DELETING))
    table = table.changed(deletion_protection=is_protected)

    membership.advance(agreement, table, (), {"west"})
    table = membership.described(table, agreement, {}, NOW, membership.LEFT)

    assert (table.replication, table.is_served) == (None, is_protected)


@pytest.mark.parametrize("other", JOINED)
def test_a_peer_that_goes_keeps_the_table_unless_it_was_deleted_too(other):
    table = replica(agreement := agreement_at("east", west=other, east=State.ACTIVE))
    assert deletion.why_kept(table, NOW) is None

    agreement.move("west", State.GONE)

    is_kept = deletion.why_kept(replica(agreement, table), NOW) is not None
    assert is_kept == (other is not State.DELETING)


def test_its_own_orderly_leaving_does_not_keep_a_table():
    table = replica(agreement := agreement_at("east", east=State.LEAVING))

    membership.advance(agreement, table, (), {"west"})
    table = membership.described(table, agreement, {}, NOW, membership.LEFT)

    assert (table.replication, deletion.why_kept(table, NOW)) == (None, None)


@pytest.mark.parametrize("asked_at, is_kept", [(NOW, True), (NOW + 1, False)])
def test_a_loss_before_the_deletion_begins_counts_if_it_followed_the_wish(asked_at, is_kept):
    agreement = agreement_at("east", east=State.ACTIVE, north=State.DELETING)
    table = replica(
        agreement, removal.give_up(replica(agreement), agreement, [agreement.member("west")], NOW)
    )

    table = replica(agreement, deletion.begun(table, agreement, asked_at))
    agreement.move("north", State.GONE)

    assert replica(agreement, table).is_served == is_kept


def test_a_repeated_wish_does_not_forget_a_loss():
    agreement = agreement_at("east", east=State.DELETING, north=State.DELETING)
    table = replica(
        agreement, removal.give_up(replica(agreement), agreement, [agreement.member("west")], NOW)
    )

    assert deletion.begun(table, agreement, NOW + 1) == table
