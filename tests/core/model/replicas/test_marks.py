"""A table keeps the first mark of each kind, beside those of other kinds."""

from stator_core.model.replicas.marks import INCOMPLETE, NOT_DELETED, marked
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import from_json, to_json
from support.global_tables.agreements import MUSIC


def test_the_first_mark_is_stored_until_it_is_removed():
    before, first = marked(MUSIC, "Parted", Mark("west", 1.0)), Mark("west and east", 2.0)

    table = marked(marked(before, INCOMPLETE, first), INCOMPLETE, Mark("south", 3.0))
    table = from_json(to_json(table))

    assert (table.marks.get(INCOMPLETE), table.marks.get(NOT_DELETED)) == (first, None)
    assert marked(table, INCOMPLETE, None) == before
