"""What copies hold for a record, and which of them a client may see."""

import pytest

from stator_core.model.tables import status
from stator_core.model.tables.deletion import Undeletion
from stator_core.model.tables.revisions import in_force, may_be_shown
from stator_core.model.tables.table import Fill
from support.deleted_tables.kept_tables import deleting
from support.table_bodies import active, create_body, created, new_index, updated

NEW, AT_REST = created(create_body()).changed(revision=7), active(create_body())
ALLOCATING = updated(AT_REST, **new_index("by-a", "a"))
BACKFILLING = status.index_backfilling(ALLOCATING, "by-a")
FILLED = status.index_filled(BACKFILLING, "by-a").changed(revision=7)


@pytest.mark.parametrize("record", [NEW, NEW.changed(fill=Fill(is_done=True)), FILLED])
def test_what_only_awaits_its_partitions_serves_there_and_is_not_shown(record):
    copy = in_force(record)

    assert {copy.status, *(index.status for index in copy.indexes)} == {"ACTIVE"}
    assert (copy.revision, may_be_shown(copy)) == (7, False)
    assert in_force(copy) is copy


@pytest.mark.parametrize(
    "record, is_shown",
    [
        (AT_REST, True),
        (ALLOCATING, True),
        (BACKFILLING, True),
        (deleting(FILLED), True),
        (NEW.changed(fill=Fill()), False),
        (NEW.changed(fill=Fill(is_done=True), undeletion=Undeletion(1, "id")), False),
    ],
)
def test_any_other_record_is_its_own_copy(record, is_shown):
    assert in_force(record) is record
    assert may_be_shown(record) is is_shown
