"""A saved body comes back as it was, whatever parsing has done to the original."""

from __future__ import annotations

import pytest

from stator_node.engine.local.saved_body import restored, saved
from stator_node.engine.operations.items import OwnScan


def test_a_nested_change_does_not_reach_the_restored_body():
    body = OwnScan({"ExclusiveStartKey": {"id": {"N": "1.0"}}})
    state = saved(body)
    body["ExclusiveStartKey"]["id"]["N"] = "1"

    again = restored(state, like=body)

    assert again == {"ExclusiveStartKey": {"id": {"N": "1.0"}}}
    assert type(again) is OwnScan


def test_a_member_of_no_built_in_type_is_refused():
    with pytest.raises(ValueError, match="unmarshallable"):
        saved({"Key": OwnScan()})
