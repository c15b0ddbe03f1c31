"""The checks of a request's JSON that HTTP and gRPC's stream share."""

import pytest

from stator_core.errors import RequestEntityTooLargeException
from stator_node.api.json_body import dynamodb_operations, parse_json


def test_only_an_operation_that_carries_items_may_have_many_values():
    body = b"[" + b"0," * 200_000 + b"0]"
    assert len(parse_json(body, "PutItem")) == 200_001
    with pytest.raises(RequestEntityTooLargeException):
        parse_json(body, "GetItem")


def test_the_operations_of_other_services_are_not_dynamodbs():
    assert dynamodb_operations(["GetRecords", "sts:AssumeRole"]) == {"GetRecords"}
