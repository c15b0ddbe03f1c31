"""The permission that a search requires."""

import pytest

from stator_core.features.access.authorization.evaluator import Evaluator
from stator_core.features.vectors.permissions import of_search
from support.access.policy_words import ACCOUNT, allow, user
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


@pytest.mark.parametrize(
    "condition",
    [
        {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "ann"}},
        {"ForAllValues:StringEquals": {"dynamodb:Attributes": "pk"}},
        {"StringEqualsIfExists": {"dynamodb:Select": "SPECIFIC_ATTRIBUTES"}},
    ],
)
@pytest.mark.parametrize("action", ["dynamodb:*", ["dynamodb:Query", "dynamodb:SearchVectors"]])
def test_an_allow_that_limits_items_or_attributes_allows_no_search(condition, action):
    [need] = of_search(search(1, 2, 3, TableName="Music"), lookup_of(TABLE))
    need.resource = need.resource.replace(need.account, ACCOUNT)
    limited, refusal = allow(Action=action, Condition=condition), Evaluator(9).refusal

    assert "because no identity-based policy allows" in refusal(user(limited), need, {}).message
    assert refusal(user(limited), need.of_action("dynamodb:Query"), {}) is None
    assert refusal(user(limited, allow(Action=need.action)), need, {}) is None
    assert refusal(user(allow(), limited | {"Effect": "Deny"}), need, {}) is not None
