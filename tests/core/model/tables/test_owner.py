"""What outlives a table has its owner, whoever has the name now."""

import pytest

from stator_core.features.access.authorization.required import TableLookup
from stator_core.features.backups.requests.restore_all import guarded_as
from stator_core.model.tables.arn import stream_arn
from stator_core.model.tables.deleted import table_undeleted
from stator_core.model.tables.owner import POOL
from support.access.kept_tables import STREAMED, kept
from support.table_bodies import NOW


@pytest.mark.parametrize(
    "label, owner",
    [
        ("2018-01-01", "red"),
        ("2019-01-01", "red"),
        ("2020-01-01", "blue"),
        ("2021-01-01", POOL),
        ("2022-01-01", "green"),
    ],
)
def test_a_stream_has_the_owner_of_the_table_that_had_it(label, owner):
    renamed = table_undeleted(
        kept(owner="blue", latest_stream_label="2020-01-01"), "Other", "id", NOW
    )
    once_deleted = [
        kept(latest_stream_label="2021-01-01"),
        renamed,
        kept(owner="red", latest_stream_label="2019-01-01"),
    ]
    living = {STREAMED.name: STREAMED.changed(owner="green", latest_stream_label="2022-01-01")}
    lookup = TableLookup(living.get, living.keys, "1", "r", "r", deleted=lambda: once_deleted)

    assert lookup.on_stream("GetRecords", stream_arn(STREAMED.arn, label)).owner == owner


def test_a_stream_that_either_of_two_owners_may_have_had_is_no_teams():
    back = table_undeleted(
        kept(owner="red", latest_stream_label="2019-01-01T00:00:00.000"), STREAMED.name, "id", NOW
    )
    back_again = table_undeleted(kept(back), STREAMED.name, "another", NOW + 1)
    between = kept(owner="blue", latest_stream_label="2020-01-01T00:00:00.000")
    lookup = TableLookup(
        {STREAMED.name: back_again}.get, tuple, "1", "r", "r", deleted=lambda: [between]
    )

    for label, owner in ("2019-01-01T00:00:00.000", POOL), (back.latest_stream_label, "red"):
        assert lookup.on_stream("GetRecords", stream_arn(STREAMED.arn, label)).owner == owner


@pytest.mark.parametrize("is_remote, owner", [(False, None), (True, POOL)])
def test_what_only_another_region_knows_is_no_teams(is_remote, owner):
    lookup = TableLookup({}.get, tuple, "1", "r", "r", is_remote=is_remote)

    assert lookup.on_table("Scan", "red.a").owner == owner
    assert (
        lookup.on_stream("GetRecords", stream_arn(lookup.arn("red.a"), "2020-01-01")).owner == owner
    )


@pytest.mark.parametrize("archived, owner", [("red", "red"), (POOL, POOL), (None, "blue")])
def test_a_pools_restore_keeps_the_owner_that_the_archive_has(archived, owner):
    new, source = STREAMED.changed(owner="blue"), STREAMED.changed(owner=archived)

    assert guarded_as(new, source).owner == owner
