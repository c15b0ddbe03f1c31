"""The stages of a deletion follow from a description."""

from stator_core.model.tables.deleted import table_purged
from stator_core.model.tables.deletion_stage import Stage, stage_of
from support.deleted_tables.kept_tables import deleting, kept
from support.table_bodies import active, create_body


def test_each_step_of_a_deletion_is_the_next_stage():
    living = active(create_body())
    steps = living, deleting(living), kept(living), table_purged(kept(living))

    assert list(map(stage_of, steps)) == sorted(Stage)
