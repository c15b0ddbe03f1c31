"""A replica serves only when it is filled, and leaves only when its peers have all of it."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.global_tables.membership import membership
from stator_core.model.replicas.agreement import State
from support.global_tables.agreements import MUSIC, agreement_at, replica
from support.table_bodies import DAY, NOW


@pytest.mark.parametrize("is_made", [False, True])
@pytest.mark.parametrize("received, is_filled", [({"north"}, False), ({"west"}, True)])
def test_an_empty_table_is_closed_until_it_has_its_sources_items(is_made, received, is_filled):
    agreement = agreement_at("east", is_made=is_made, east=State.FILLING, north=State.ACTIVE)

    membership.advance(agreement, MUSIC, received, ())

    table = replica(agreement)
    assert agreement.me.state is (State.FILLED if is_filled else State.FILLING)
    assert (table.is_served, table.shown_status) == (is_filled, "CREATING")


@pytest.mark.parametrize("delivered, state", [((), State.FILLING), ({"west"}, State.FILLED)])
def test_a_merged_table_serves_and_is_filled_when_the_source_has_its_items_too(delivered, state):
    agreement = agreement_at("east", is_made=False, east=State.FILLING)
    membership.accept_merge(agreement, agreement.me, NOW)

    membership.advance(agreement, MUSIC, {"west"}, delivered)

    assert (agreement.me.state, replica(agreement).is_served) == (state, True)


@pytest.mark.parametrize(
    "own, other, third, received, goes",
    [
        (State.LEAVING, State.ACTIVE, State.GONE, (), True),
        (State.LEAVING, State.LEAVING, State.ACTIVE, (), True),
        (State.LEAVING, State.LEAVING, State.GONE, (), False),
        (State.LEAVING, State.LEAVING, State.GONE, {"west"}, True),
        (State.LEAVING, State.DELETING, State.GONE, {"west"}, False),
        (State.DELETING, State.LEAVING, State.GONE, (), True),
        (State.DELETING, State.DELETING, State.GONE, (), True),
        (State.DELETING, State.ACTIVE, State.FILLING, {"west", "north"}, False),
    ],
)
def test_it_goes_in_its_turn_and_takes_the_last_rounds_if_nobody_stays(
    own, other, third, received, goes
):
    table = replica(agreement := agreement_at("east", west=other, east=own, north=third))

    membership.advance(agreement, table, received, {"west", "north"})

    assert agreement.is_gone("east") == goes


def test_a_replica_that_breaks_off_its_fill_stays_closed_until_it_has_gone():
    table = replica(agreement := agreement_at("east", east=State.FILLING))

    agreement.move("east", State.LEAVING)

    assert not replica(agreement, table).is_served


@pytest.mark.parametrize("gone, parted", [("west", membership.ALONE), ("east", "GivenUp")])
def test_it_has_not_left_unless_it_has_handed_over(gone, parted):
    table = replica(agreement := agreement_at("east", east=State.LEAVING))

    agreement.move(gone, State.GONE)

    assert replica(agreement, table).parted == parted


def test_without_its_source_it_waits_for_all_others():
    agreement = agreement_at(
        "east", west=State.GONE, east=State.FILLING, north=State.ACTIVE, south=State.ACTIVE
    )

    membership.advance(agreement, MUSIC, {"west", "north"}, ())
    assert agreement.me.state is State.FILLING
    membership.advance(agreement, MUSIC, {"north", "south"}, ())
    assert agreement.me.state is State.FILLED


@pytest.mark.parametrize("state", [State.ACTIVE, State.LEAVING, State.DELETING])
def test_of_the_members_that_are_gone_only_one_that_was_deleting_loses_its_table(state):
    agreement = agreement_at("east", east=state)
    before = replica(agreement)

    agreement.move("east", State.GONE)
    after = membership.described(before, agreement, {}, NOW, membership.LEFT)

    assert after.replication is None
    assert (after.status == "DELETING") == (state is State.DELETING)


def test_one_that_leaves_begins_new_rounds_and_waits_for_each():
    agreement = agreement_at("west", east=State.ACTIVE, north=State.ACTIVE)
    before = replica(agreement)

    agreement.move("west", State.LEAVING)
    after = replica(agreement, before, NOW + 5)
    membership.advance(agreement, after, (), {"east"})

    assert [peer.round for peer in after.replication.peers] == [(NOW + 5) * 1000] * 2
    assert agreement.me.state is State.LEAVING


def test_a_source_stays_for_a_day():
    agreement = agreement_at("west", east=State.ACTIVE)

    membership.check_no_source(agreement, "west", NOW + DAY)
    with pytest.raises(ValidationException, match="has acted as a source"):
        membership.check_no_source(agreement, "west", NOW + DAY - 1)
