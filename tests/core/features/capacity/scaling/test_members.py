"""The constraints of auto scaling's members."""

import itertools
import re

import pytest

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling.members import (
    PATTERNS,
    TRACKING,
    UNSUPPORTED,
    check_members,
    key_of,
)
from support.capacity.scaling import READS, named

VALID = named(READS) | {"PolicyName": "p", "ScheduledActionName": "a", "ResourceARN": "arn"}


@pytest.mark.parametrize(
    "operation, wrong, path",
    [
        ("PutScheduledAction", {"EndTime": 1e300}, "endTime"),
        ("PutScheduledAction", {"StartTime": -1}, "startTime"),
        ("PutScalingPolicy", {"PolicyName": "é"}, "policyName"),
        ("PutScalingPolicy", {TRACKING: {}}, "Configuration.targetValue"),
        ("DescribeScalableTargets", {"ResourceIds": ["a"] * 51}, "resourceIds"),
        ("DescribeScalableTargets", {"ServiceNamespace": "s3"}, "serviceNamespace"),
        ("TagResource", {}, "tags"),
        ("TagResource", {"Tags": {"": ""}}, "tags.key"),
        ("RegisterScalableTarget", {"Tags": {"a": "b" * 257}}, "tags.value"),
    ],
)
def test_a_wrong_member_is_named(operation, wrong, path):
    with pytest.raises(ValidationException, match=f"^1 validation error.*{path}' failed"):
        check_members(operation, VALID | wrong)


@pytest.mark.parametrize(
    "wrong",
    [{"ServiceNamespace": "ecs"}, {"ResourceId": "Music"}, {"ResourceId": "table/Music/index/"}],
)
def test_only_tables_and_their_indexes_are_targets(wrong):
    with pytest.raises(ValidationException, match=UNSUPPORTED):
        key_of(VALID | wrong)


def test_the_pattern_of_an_actions_name_accepts_what_the_printed_one_does():
    printed, used = PATTERNS["ScheduledActionName"]
    names = [*map("".join, itertools.product(["", *"a :/|\n\x1f\x7f\x9f\xa0"], repeat=3))]

    assert [*filter(used.fullmatch, names)] == [*filter(re.compile(printed).fullmatch, names)]
