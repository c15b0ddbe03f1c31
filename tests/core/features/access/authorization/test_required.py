"""A permission names the table that the request will reach."""

from stator_core.features.access.authorization.required import TableLookup
from support.table_bodies import active, create_body

TABLE = active(create_body(Tags=[{"Key": "team", "Value": "a"}]))
LOOKUP = TableLookup({"Music": TABLE}.get, list, "9" * 12, "us-east-1", signed="us-west-1")


def test_an_index_has_its_tables_arn_and_tags_whatever_the_servers_region_and_account():
    need = LOOKUP.on_table("Query", "Music", index="far")

    assert (need.resource, need.tags) == (f"{TABLE.arn}/index/far", (("team", "a"),))


def test_a_stream_does_not_have_its_tables_tags():
    need = LOOKUP.on_stream("GetRecords", f"{TABLE.arn}/stream/label")

    assert (need.table, need.tags) == (TABLE, ())


def test_a_new_table_must_be_allowed_in_the_servers_region_and_in_that_of_the_signature():
    needs = LOOKUP.on_new_table("CreateTable", "New")

    assert [(it.region, it.is_implied) for it in needs] == [
        ("us-east-1", False),
        ("us-west-1", False),
    ]
