"""A strong table takes no write before all members are known to be empty."""

import pytest

from stator_core.features.global_tables.membership import strong
from stator_core.model.replicas.agreement import State
from support.global_tables.agreements import MUSIC, agreement_at
from support.table_bodies import NOW


def group(own, state, **more):
    """North is the witness."""
    agreement = agreement_at(own, **dict.fromkeys(("west", "east", "north"), state) | more)
    strong.found(agreement, "north", NOW)
    return agreement


def test_the_founder_begins_when_all_are_empty_and_the_others_follow_it():
    assert not strong.may_begin(group("west", State.FILLED, north=State.FILLING))
    assert strong.may_begin(group("west", State.FILLED))
    assert not strong.may_begin(group("east", State.FILLED))
    assert strong.may_begin(group("east", State.FILLED, west=State.ACTIVE))


@pytest.mark.parametrize(
    "own, state, peers, is_closed",
    [
        ("east", State.FILLING, 0, True),
        ("east", State.FILLED, 0, False),
        ("east", State.ACTIVE, 2, False),
        ("north", State.ACTIVE, 2, True),
    ],
)
def test_only_an_active_member_has_peers_and_a_witness_never_serves(own, state, peers, is_closed):
    replication = strong.described(MUSIC, group(own, state), {}, NOW, "").replication

    assert (len(replication.peers), replication.is_closed) == (peers, is_closed)


@pytest.mark.parametrize("is_made, state", [(True, State.DELETING), (False, State.GONE)])
def test_a_failed_beginning_deletes_only_a_table_that_was_made_for_it(is_made, state):
    agreement = group("east", State.FILLING, is_made=is_made)

    strong.end(agreement, (), NOW)

    assert agreement.me.state is state


@pytest.mark.parametrize("lost", [[], ["west"]])
def test_a_member_that_may_have_missed_the_beginning_waits_before_it_withdraws(lost):
    agreement = group("east", State.FILLED)
    assert not strong.wants_to_withdraw(agreement)

    strong.end(agreement, lost, NOW)

    assert (agreement.me.state, strong.wants_to_withdraw(agreement)) == (State.FILLED, True)


@pytest.mark.parametrize(
    "own, other, state", [("north", "east", State.DELETING), ("east", "north", State.ACTIVE)]
)
def test_a_witness_goes_with_the_last_replica_and_a_replica_stays(own, other, state):
    agreement = group(own, State.ACTIVE)

    strong.end(agreement, ["west"], NOW)
    assert agreement.me.state is State.ACTIVE
    strong.end(agreement, [other], NOW)
    assert agreement.me.state is state
