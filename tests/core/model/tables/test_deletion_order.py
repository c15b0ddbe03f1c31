"""The order of a table's descriptions, and the stored form of what decides it."""

from itertools import combinations

from stator_core.model.tables.deleted import table_purged
from stator_core.model.tables.deletion_order import furthest, name_order
from support.deleted_tables.kept_tables import deleting, kept, undeleted
from support.table_bodies import active, create_body

LIVING = active(create_body()).changed(table_id="first-id")
BACK = undeleted(LIVING)


def test_each_step_is_further_than_all_before_it():
    steps = LIVING, deleting(LIVING), kept(LIVING), BACK, kept(BACK), table_purged(kept(BACK))
    for earlier, later in combinations(steps, 2):
        assert furthest([earlier, later]) is furthest([later, earlier]) is later


def test_an_undeleted_table_ranks_among_the_tables_that_were_created_around_it():
    before, after = (LIVING.changed(identifier=each) for each in (49, 51))
    assert sorted([after, BACK, before], key=name_order) == [before, BACK, after]
