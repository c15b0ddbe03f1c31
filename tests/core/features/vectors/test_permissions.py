"""The permission that a search requires."""

import pytest

from stator_core.features.vectors.permissions import of_search
from support.access.required import lookup_of
from support.table_bodies import REGION, active, create_body
from support.vectors import search, vector_index

TABLE = active(
    create_body(VectorIndexes=[vector_index(hash_="pk")], Tags=[{"Key": "team", "Value": "a"}])
)


@pytest.mark.parametrize("name", ["Music", TABLE.arn.replace(REGION, "us-west-1")])
def test_it_is_on_the_index_here_with_the_tables_tags_however_the_table_is_named(name):
    body = search(1, 2, 3, where={"pk": {"S": "a"}}, TableName=name)

    [need] = of_search(body, lookup_of(TABLE))

    assert (need.action, need.resource) == ("dynamodb:SearchVectors", f"{TABLE.arn}/index/near")
    assert (need.tags, need.keys) == ((("team", "a"),), {})
