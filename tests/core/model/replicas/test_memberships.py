"""Of two descriptions of a table the later one gives the replicas, whatever the clocks say."""

import pytest

from stator_core.features.global_tables.membership import membership
from stator_core.model.replicas.agreement import Member, State
from stator_core.model.replicas.memberships import has_forgotten, left
from support.global_tables.agreements import MUSIC, replica
from support.table_bodies import NOW


def life(*times):
    """Yield the descriptions of a table that gets a replica at each time, and loses it again."""
    yield (table := MUSIC)
    for now in times:
        agreement = membership.founded(table, f"west {now}", "west", "", now)
        agreement.add(Member("east", "east", "", "id", agreement.own, True, int(now * 1000)))
        for state in (State.INVITED, State.ACTIVE):
            agreement.move("east", state)
            yield (table := replica(agreement, table))
        agreement.move("east", State.GONE)
        yield (table := left(replica(agreement, table), agreement.me))


@pytest.mark.parametrize("step", [60, -60])
def test_a_table_has_not_forgotten_an_agreement_that_it_left(step):
    first, *later = life(NOW, NOW + step)

    assert has_forgotten(first, NOW * 1000)
    assert not any(has_forgotten(each, NOW * 1000) for each in later)
    assert all(has_forgotten(each, (NOW + 61) * 1000) for each in later)


def test_a_table_that_has_left_without_a_mark_stays_plain():
    *_, plain = life(NOW)
    plain = plain.changed(marks={})

    assert not has_forgotten(plain, NOW * 1000)
