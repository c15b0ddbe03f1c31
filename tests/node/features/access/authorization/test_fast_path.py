"""The fast path passes a request only if it has all the keys that its plan needs."""

import pytest

from stator_core.features.access.authorization.leading_keys import OF_ONE_TABLE
from stator_core.model.policies.context import RETURN_VALUES
from stator_core.model.policies.plans import plan
from stator_node.features.access.authorization.fast_path import fast_path_of
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from support.access import policy_words
from support.access.policy_words import ACCOUNT, OWN_ITEMS, allow, user
from support.table_bodies import REGION, active, create_body

TABLE = active(create_body())
NOT_OLD = {"StringNotEquals": {"dynamodb:ReturnValues": "ALL_OLD"}}


def passes(condition, key="ann", shared=None):
    planned = plan(user(allow(Condition=condition)), "dynamodb:UpdateItem", policy_words.TABLE)
    path = fast_path_of(
        planned, TABLE, TABLE.key_schema, OF_ONE_TABLE["UpdateItem"], shared, ManualClock()
    )
    return path.passes({"Key": {"pk": {"S": key}}}, Caller("key", ACCOUNT, "us-west-1"))


def test_a_part_of_a_batch_has_no_shape_so_a_plan_that_needs_one_does_not_pass_it():
    assert passes(OWN_ITEMS)
    assert not passes(NOT_OLD)


@pytest.mark.parametrize(
    "key, returned, expected",
    [("ann", ["NONE"], True), ("bob", ["NONE"], False), ("ann", ["UPDATED_NEW", "ALL_OLD"], False)],
)
def test_the_key_and_every_permission_of_the_shape_must_be_allowed(key, returned, expected):
    shape = [{RETURN_VALUES: each} for each in returned]

    assert passes(OWN_ITEMS | NOT_OLD, key, lambda _: shape) is expected


def test_the_requested_region_is_the_tables_and_not_the_signatures():
    assert passes({"StringEquals": {"aws:RequestedRegion": REGION}})
