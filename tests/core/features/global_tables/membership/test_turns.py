"""The owner lets one member join or go at a time, and a later group outranks all its turns."""

import itertools

import pytest

from stator_core.features.global_tables.membership import membership, removal, turns
from stator_core.model.replicas.agreement import Agreement, State
from support.global_tables.agreements import MUSIC, agreement_at
from support.table_bodies import NOW

EVERYONE = ("west", "east", "north")


def owned(**states):
    turns.give_turn(agreement := agreement_at("west", **states))
    return agreement


@pytest.mark.parametrize(
    "east, north, first",
    [
        (State.LEAVING, State.DELETING, "north"),
        (State.DELETING, State.INVITED, "north"),
        (State.INVITED, State.FILLING, "north"),
        (State.FILLED, State.LEAVING, "east"),
        (State.ACTIVE, State.GONE, None),
    ],
)
def test_joining_comes_first_and_a_deletion_before_a_leaving(east, north, first):
    changing = turns.changing(owned(east=east, north=north))

    assert (changing and changing.key) == first


def test_only_the_owner_gives_a_turn():
    agreement = Agreement("east", owned(east=State.ACTIVE).facts)
    agreement.move("east", State.LEAVING)

    turns.give_turn(agreement)

    assert turns.is_waiting(agreement, agreement.me)


def test_an_invitation_that_may_have_been_sent_keeps_its_turn_also_in_a_new_group():
    agreement = owned(east=State.ACTIVE, south=State.INVITED)
    agreement.merge(agreement_at("west", north=State.INVITED).facts)
    agreement = Agreement("east", agreement.facts)

    turns.begin_group(agreement)
    turns.give_turn(agreement)

    assert turns.changing(agreement).key == "south"


def test_who_gives_the_owner_up_owns_a_group_that_none_of_its_turns_outranks():
    west = owned(east=State.ACTIVE, north=State.ACTIVE)
    east = Agreement("east", west.facts)
    removal.give_up(MUSIC, east, [east.member("west")], NOW)
    for state in (State.LEAVING, State.DELETING):
        west.move("north" if state is State.LEAVING else "west", state)
        turns.give_turn(west)

    east.merge(west.facts)

    assert (turns.group_id(east), turns.owner(east).key, turns.changing(east)) == (2, "east", None)


@pytest.mark.parametrize("states", [*itertools.product((State.LEAVING, State.DELETING), repeat=3)])
def test_of_members_that_know_the_same_only_one_goes(states):
    facts, gone = owned(**dict(zip(EVERYONE, states, strict=True))).facts, []

    for own in EVERYONE:
        membership.advance(agreement := Agreement(own, facts), MUSIC, EVERYONE, EVERYONE)
        gone += [own] * agreement.is_gone(own)

    assert len(gone) == 1
