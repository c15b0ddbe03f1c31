"""The members of the requests about triggers. Those of a new mapping are in `test_mappings.py`."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.triggers.members import UPDATE, checked, function_arn, resource_of

HEAD = "arn:aws-cn:lambda:cn-north-1:111122223333:"


@pytest.mark.parametrize(
    "operation, body, path",
    [
        ("StatorDeleteDeadLetters", {}, "uUID"),
        ("StatorDeleteDeadLetters", {"UUID": ""}, "uUID"),
        ("StatorListTriggers", {"MaxItems": 0}, "maxItems"),
        ("lambda:GetFunction", {"FunctionName": "f\n"}, "functionName"),
        ("lambda:GetFunction", {"FunctionName": "f", "Qualifier": "$OLD"}, "qualifier"),
        ("lambda:ListTags", {"Resource": f"{HEAD}layer:a"}, "resource"),
        (
            "lambda:UntagResource",
            {"Resource": f"{HEAD}function:f", "TagKeys": ["a", None]},
            "tagKeys.2.member",
        ),
    ],
)
def test_a_wrong_member_is_named(operation, body, path):
    with pytest.raises(ValidationException, match=f"at '{path}' failed"):
        checked(operation, body)


def test_nulls_and_the_members_of_other_operations_are_dropped():
    assert checked(UPDATE, {"UUID": "u", "BatchSize": None, "Tags": 1}) == {"UUID": "u"}


def test_an_arn_keeps_its_tables_partition_and_is_read_without_its_alias():
    arn = function_arn("arn:aws-cn:dynamodb:cn-north-1:111122223333:table/T/stream/00:00", "f:live")

    assert (arn, resource_of(arn)) == (f"{HEAD}function:f:live", (True, "f"))
