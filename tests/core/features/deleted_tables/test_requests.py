"""Which kept table a request means."""

import pytest

from stator_core.errors import (
    ResourceInUseException,
    ResourceNotFoundException,
    ValidationException,
)
from stator_core.features.deleted_tables.requests import Choice, parse_undelete, why_none_is_kept
from stator_core.model.tables.deleted import table_purged, table_undeleted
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


def test_an_older_namesake_is_not_taken_for_a_table_that_is_still_being_deleted():
    tables = [KEPT[0], KEPT[1].changed(status="DELETING")]
    with pytest.raises(ValidationException, match="Several"):
        Choice("Music", None).among(tables)
    with pytest.raises(ResourceInUseException, match="Try again"):
        Choice("Music", "two").among(tables)


@pytest.mark.parametrize(
    "second, fate",
    [
        (table_purged(KEPT[1]), "its purge has begun"),
        (table_undeleted(KEPT[1], "Back", "three", NOW), "undeleted already, as Back"),
        (KEPT[1].changed(name="Other"), "No deleted table Music with the TableId two"),
    ],
)
def test_a_table_that_is_not_kept_gets_its_fate_and_the_choices(second, fate):
    with pytest.raises(ResourceNotFoundException, match=rf"{fate}.*kept: one \(.*archive restore"):
        Choice("Music", "two").among([KEPT[0], second])


@pytest.mark.parametrize(
    "seconds, remedy", [(0, "--keep-deleted-seconds"), (60, "stator undelete")]
)
def test_a_server_that_keeps_nothing_says_what_to_change(seconds, remedy):
    with pytest.raises(ResourceNotFoundException, match=remedy):
        Choice("Music", None).among([], why_none_is_kept(seconds))


@pytest.mark.parametrize(
    "member, value",
    [("TargetTableName", ""), ("TargetTableName", KEPT[0].arn), ("TableId", "")],
)
def test_a_wrong_member_is_named(member, value):
    with pytest.raises(ValidationException, match=f"(?i){member}"):
        parse_undelete({"TableName": "Music", member: value})
