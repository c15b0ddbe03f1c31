"""The pages of auto scaling's Describe operations."""

from dataclasses import replace

import pytest

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling.descriptions import activities, policies, targets
from stator_core.features.capacity.scaling.targets import Activity, Key
from stator_core.services import ServiceError
from support.capacity.scalable import KEY, TARGET

ALL = {"ServiceNamespace": "dynamodb"}
ELEVEN = [replace(TARGET, key=Key(f"t{number:02}", "", "read")) for number in range(11)]


def test_a_page_has_ten_policies_and_the_next_follows_though_those_are_gone():
    token = policies(ALL | {"MaxResults": 50}, reversed(ELEVEN))["NextToken"]

    for left in (ELEVEN, ELEVEN[10:]):
        page = policies(ALL | {"NextToken": token}, left)
        assert [it["ResourceId"] for it in page["ScalingPolicies"]] == ["table/t10"]
        assert "NextToken" not in page


def test_another_operations_token_and_an_empty_page_are_refused():
    with pytest.raises(ServiceError, match="NextToken value is not valid"):
        targets(ALL | {"NextToken": policies(ALL, ELEVEN)["NextToken"]}, ELEVEN)
    with pytest.raises(ValidationException, match="between 1 and 50"):
        targets(ALL | {"MaxResults": 0}, ELEVEN)


def test_the_newest_activity_comes_first_however_many_digits_its_number_has():
    found = [(it, Activity(KEY, str(it), "", "", 0, 0, "", "")) for it in (0, 9, 10)]

    shown = activities(ALL, found)["ScalingActivities"]

    assert [each["ActivityId"] for each in shown] == ["10", "9", "0"]
