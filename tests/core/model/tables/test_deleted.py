"""A deleted table is kept, and then purged or undeleted."""

import pytest

from stator_core.model.tables.deleted import table_deleted, table_purged, table_undeleted
from stator_core.model.tables.deletion import Deletion
from stator_core.model.tables.table import StreamSpecification, TimeToLive, from_json, to_json
from support.table_bodies import NOW, with_two_indexes

LIVING = with_two_indexes().changed(
    time_to_live=TimeToLive("expires", "ENABLED", NOW),
    stream=StreamSpecification(True, "KEYS_ONLY"),
    latest_stream_label="2020-01-01T00:00:00.000",
    tags=(("team", "a"),),
)
DELETION = Deletion(NOW, "REQUESTED", "DeleteTable", NOW + 60)
KEPT = table_deleted(LIVING.changed(status="DELETING", deletion=DELETION))
BACK = table_undeleted(KEPT, "Back", "new-id", NOW + 1)


def test_a_kept_table_has_its_indexes_but_serves_and_expires_nothing():
    assert KEPT.indexes == LIVING.indexes
    assert (KEPT.is_served, KEPT.expires_by, KEPT.stream_view) == (False, None, None)


def test_a_purged_table_gives_up_its_indexes():
    purged = table_purged(KEPT)
    assert not purged.is_kept
    assert {each.status for each in purged.global_indexes} == {"DELETING"}


def test_an_undeleted_table_is_a_new_one_over_the_same_items():
    assert (BACK.identifier, BACK.indexes, BACK.tags) == (KEPT.identifier, KEPT.indexes, KEPT.tags)
    assert (BACK.table_id, BACK.first_table_id) == ("new-id", LIVING.table_id)
    assert BACK.arn.endswith(":table/Back")
    assert BACK.expires_by is None
    assert BACK.latest_stream_label > LIVING.latest_stream_label


@pytest.mark.parametrize("table", [KEPT, table_purged(KEPT), BACK])
def test_each_state_is_read_as_it_was_stored(table):
    assert from_json(to_json(table)) == table
