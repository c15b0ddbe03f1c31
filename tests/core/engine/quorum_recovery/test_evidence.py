"""Each deletion that a recovery adds to the catalog has evidence and an event."""

import pytest

from stator_core.engine.quorum_recovery.catalog import Description, corrections
from stator_core.model.tables.deleted import table_purged
from stator_core.model.tables.status import DELETED
from support.deleted_tables.kept_tables import deleting, kept
from support.engine.partition_states import table_of

LIVING, LATER = (table_of(number).changed(status="ACTIVE") for number in (3, 9))
KEPT, LATER = kept(LIVING), LATER.changed(revision=9)


@pytest.mark.parametrize(
    "recorded, reported, events",
    [
        (LIVING, [LIVING], []),
        (LIVING, [], []),
        (KEPT, [LIVING], []),
        (deleting(LIVING), [KEPT], []),
        (LIVING, [deleting(LIVING)], [("TableDropped", "DeletionReported")]),
        (LIVING, [deleting(LIVING), LATER], [("TableDropped", "DeletionReported")]),
        (LIVING, [KEPT], [("TableDropped", "DeletionReported")]),
        (KEPT, [table_purged(KEPT).changed(revision=3)], [("TablePurged", "DeletionReported")]),
        (LIVING, [LIVING, LATER], [("TableDropped", "NameTaken")]),
        (deleting(LIVING), [LATER], [("TablePurged", "NameTaken")]),
    ],
)
def test_only_a_step_that_the_catalog_lacks_has_an_event(recorded, reported, events):
    named, deleted = ([], [recorded]) if recorded.status == DELETED else ([recorded], [])

    found = corrections(named, 4, map(Description, reported), deleted=deleted, kept_from=9.0)

    assert [(each.event, each.evidence) for each in found.events] == events
