"""When a table lacks items, and when it did."""

import pytest

from stator_core.model.replicas import lacking
from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.lacking import Dropped, lack_at, lack_of
from stator_core.model.replicas.marks import INCOMPLETE, marked
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import from_json, to_json
from support.global_tables.agreements import MUSIC, agreement_at, replica
from support.table_bodies import DAY, NOW


def behind(own="east", *, is_paused=False, **states):
    """West has dropped east's backlog at `NOW`."""
    agreement = agreement_at(own, east=State.ACTIVE, **states)
    members = agreement.member("east"), agreement.member("west")
    lacking.put_dropped(agreement, *members, Dropped(NOW - DAY, NOW, is_paused), NOW)
    return agreement


def incomplete(table=MUSIC, since=NOW):
    return marked(table, INCOMPLETE, Mark("south", since))


@pytest.mark.parametrize(
    "table, expected",
    [
        (MUSIC, None),
        (replica(agreement_at("east", east=State.ACTIVE)), None),
        (replica(agreement_at("west", east=State.FILLING)), None),
        (replica(behind("west")), None),
        (replica(agreement_at("east", east=State.FILLING)), ("Filling", "west", True)),
        (replica(behind()), ("Behind", "west", True)),
        (replica(behind(is_paused=True)), ("Behind", "west", False)),
        (incomplete(), ("Incomplete", "south", False)),
        (incomplete(replica(behind())), ("Behind", "west", True)),
    ],
)
def test_the_descriptor_says_why_it_lacks_items(table, expected):
    lack = lack_of(table)

    assert (lack and (lack.kind, lack.regions, lack.passes)) == expected


def test_an_ended_lack_is_stored_for_as_long_as_a_restore_can_go_back():
    table = from_json(to_json(lacking.noted(incomplete(), MUSIC, NOW + 10)))
    assert lack_of(table) is None
    assert [bool(lack_at(table, NOW + each)) for each in (-1, 0, 10, 11)] == [0, 1, 1, 0]

    for days, is_remembered in ((35, True), (37, False)):
        now = NOW + days * DAY
        later = lacking.noted(incomplete(table, now - 1), table, now)
        assert bool(lack_at(later, NOW)) == is_remembered


def test_a_replica_that_parts_while_it_is_behind_is_incomplete():
    caught_up = replica(agreement_at("east", east=State.ACTIVE))

    assert lacking.noted(replica(behind()), MUSIC, NOW + 5).marks == {
        INCOMPLETE: Mark("west", NOW + 5)
    }
    assert lack_of(lacking.noted(replica(behind()), caught_up, NOW + 5)) is None


@pytest.mark.parametrize(
    "own, west, lag",
    [("west", State.ACTIVE, DAY), ("south", State.ACTIVE, 3), ("south", State.GONE, DAY)],
)
def test_a_dropped_backlog_is_the_lag_of_who_makes_up_for_it(own, west, lag):
    agreement = behind(own, west=west, south=State.ACTIVE)

    assert lacking.lag_seconds(agreement, agreement.member("east"), 3, NOW) == lag
