"""Which kept table a request means."""

import pytest

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.features.deleted_tables.requests import Choice
from stator_core.model.tables.deletion import Deletion
from support.table_bodies import NOW, active, create_body

DELETION = Deletion(NOW, "REQUESTED", "DeleteTable", NOW + 60)
KEPT = [
    active(create_body()).changed(status="DELETED", deletion=DELETION, table_id=table_id)
    for table_id in ("one", "two")
]


def test_namesakes_are_chosen_by_their_ids():
    assert Choice("Music", "two").among(KEPT) is KEPT[1]
    with pytest.raises(ValidationException, match=r"one \(deleted .*two \(deleted"):
        Choice("Music", None).among(KEPT)


def test_an_unknown_name_points_to_the_list():
    with pytest.raises(ResourceNotFoundException, match="stator undelete"):
        Choice("Other", None).among(KEPT)
