"""Requests that differ only in their values share their condition keys."""

from copy import deepcopy
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.access.authorization.shapes import Shapes
from stator_core.model.policies.context import LEADING_KEYS
from support.access.readers import READERS
from support.access.required import GROUND, KEY, TABLE, TEN, P

SHAPES = Shapes()
NAMES = st.sampled_from("xy")
SHAPED = st.fixed_dictionaries(
    {"TableName": st.just("Music"), "ConditionExpression": st.just("#n = :v")}
    | dict.fromkeys(("Key", "Item"), st.dictionaries(NAMES, st.just(P)).map(KEY.__or__))
    | {"ExpressionAttributeValues": st.fixed_dictionaries({":v": st.sampled_from([P, TEN])})}
    | {"ExpressionAttributeNames": st.fixed_dictionaries({"#n": NAMES})},
    optional={"ReturnValues": st.just("ALL_OLD"), "ReturnConsumedCapacity": st.just("TOTAL")},
)


@given(st.sampled_from(["PutItem", "DeleteItem"]), SHAPED)
def test_requests_of_one_shape_share_all_keys_but_the_leading(operation: str, body: Any) -> None:
    [need] = READERS[operation](deepcopy(body), GROUND)

    [shared] = SHAPES.keys_of(operation, GROUND, TABLE.key_names, body)

    del need.keys[LEADING_KEYS]
    assert {name: sorted(each) for name, each in shared.items()} == {
        name: sorted(each) for name, each in need.keys.items()
    }
