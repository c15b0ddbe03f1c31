"""The permissions of CloudWatch's and auto scaling's operations."""

import pytest

from stator_core.model.tables.replication import Peer, Replication
from stator_core.services import SCALING
from support.access.required import TABLE, lookup_of, required
from support.capacity.scaling import READS, WRITES, named
from support.table_bodies import ACCOUNT, REGION

HEAD = f"arn:aws:cloudwatch:{REGION}:{ACCOUNT}:"
REGISTER = f"{SCALING}:RegisterScalableTarget"
TAGGING = f"{SCALING}:TagResource arn:aws:{SCALING}:{REGION}:{ACCOUNT}:scalable-target/*"


@pytest.mark.parametrize(
    "operation, body, resources",
    [
        ("DeleteAlarms", {"AlarmNames": ["a", "b"]}, [f"{HEAD}alarm:a", f"{HEAD}alarm:b"]),
        (
            "ListTagsForResource",
            {"ResourceARN": "arn:aws:cloudwatch:far:1:alarm:a:b"},
            [f"{HEAD}alarm:a:b"],
        ),
        ("DisableInsightRules", {"RuleNames": ["r"]}, [f"{HEAD}insight-rule/r"]),
        ("ListMetrics", {"AlarmName": "no member of this operation"}, ["*"]),
    ],
)
def test_each_alarm_or_rule_is_evaluated_by_its_arn_here(operation, body, resources):
    assert required(f"monitoring:{operation}", body) == [
        f"cloudwatch:{operation} {each}" for each in resources
    ]


@pytest.mark.parametrize("key, elsewhere", [(READS, []), (WRITES, ["[UpdateTable far:Music]"])])
def test_scaling_counts_as_updating_the_table_wherever_its_units_change(key, elsewhere):
    table = TABLE.changed(replication=Replication(REGION, (Peer("far", "", ""),)))

    assert required(REGISTER, named(key), lookup_of(table))[1:] == ["UpdateTable Music", *elsewhere]


@pytest.mark.parametrize("is_strict, tagging", [(True, TAGGING), (False, f"[{TAGGING}]")])
def test_the_tags_of_a_new_target_need_an_allow_only_with_strict(is_strict, tagging):
    body = named(READS) | {"Tags": {"team": "a"}}

    assert tagging in required(REGISTER, body, lookup_of(TABLE, is_strict=is_strict))
