"""Scalable targets and alarms are evaluated by their own ARNs, tags and keys. A real server."""

import pytest

from support.access.access_policies import allow, deny
from support.global_tables.two_regions import HERE, THERE, arn_of, endpoint, is_denied
from support.table_bodies import create_body

pytestmark = pytest.mark.long

SCALING = "application-autoscaling:"
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
LOCKED = {"Condition": {"StringEquals": {"aws:ResourceTag/locked": "yes"}}}
ALARM = {
    "AlarmName": "high",
    "Namespace": "AWS/DynamoDB",
    "MetricName": "ThrottledRequests",
    "Statistic": "Sum",
    "Period": 60,
    "EvaluationPeriods": 1,
    "Threshold": 1,
    "ComparisonOperator": "GreaterThanThreshold",
}


def target(units):
    dimension = f"dynamodb:table:{units}CapacityUnits"
    return {
        "ServiceNamespace": "dynamodb",
        "ResourceId": "table/Music",
        "ScalableDimension": dimension,
    }


def register(client, units, **more):
    bounds = {"MinCapacity": 5, "MaxCapacity": 9}
    return client(f"{SCALING}RegisterScalableTarget", **target(units), **bounds, **more)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """The writes of its table have a target with the tag `locked`, and so has an alarm."""
    with endpoint(tmp_path_factory.mktemp("stator")) as running:
        admin = running.admin[THERE]
        admin.create("Music", BillingMode="PROVISIONED", ProvisionedThroughput=UNITS)
        running.arn = register(admin, "Write", Tags={"locked": "yes"})["ScalableTargetARN"]
        admin.surely("monitoring:PutMetricAlarm", **ALARM, Tags=[{"Key": "locked", "Value": "yes"}])
        yield running


@pytest.mark.parametrize("by", ["ARN", "tag", "dimension"])
def test_a_statement_about_one_target_holds_for_it_alone(server, by):
    dimension = {f"{SCALING}scalable-dimension": target("Write")["ScalableDimension"]}
    about = {"ARN": {"resource": server.arn}, "tag": LOCKED}.get(
        by, {"Condition": {"StringEquals": dimension}}
    )
    ann = server.ann[THERE]

    server.grant(deny(f"{SCALING}*", **about))
    assert is_denied(register(ann, "Write"))
    assert is_denied(ann(f"{SCALING}DeregisterScalableTarget", **target("Write")))
    assert "Error" not in register(ann, "Read")

    server.grant_only(allow("dynamodb:*"), allow(f"{SCALING}*", **about))
    assert "Error" not in register(ann, "Write")
    assert "AccessDenied" in register(ann, "Read")["Error"]


def test_tags_that_are_set_or_removed_are_keys(server):
    server.grant(deny(Condition={"ForAnyValue:StringEquals": {"aws:TagKeys": "locked"}}))
    ann, tags = server.ann[THERE], [{"Key": "locked", "Value": "no"}]

    assert is_denied(register(ann, "Read", Tags={"locked": "no"}))
    assert is_denied(ann(f"{SCALING}UntagResource", ResourceARN=server.arn, TagKeys=["locked"]))
    assert is_denied(ann("monitoring:PutMetricAlarm", **ALARM, Tags=tags))


def test_an_alarm_is_evaluated_by_its_tags_and_actions(server):
    ann, acting = server.ann[THERE], {"ForAnyValue:StringLike": {"cloudwatch:AlarmActions": "*:x"}}
    server.grant(deny(**LOCKED), deny(Condition=acting))
    other = ALARM | {"AlarmName": "other"}

    assert is_denied(ann("monitoring:DeleteAlarms", AlarmNames=["high"]))
    assert is_denied(ann("monitoring:PutMetricAlarm", **other, AlarmActions=["arn:aws:sns:a:1:x"]))
    ann.surely("monitoring:PutMetricAlarm", **other)


def test_policies_that_were_written_for_the_signed_region_keep_working(server):
    fence = deny(Condition={"StringNotEquals": {"aws:RequestedRegion": HERE}})

    for statements in ([allow(resource=arn_of(HERE))], [allow(), fence]):
        server.grant_only(*statements)
        server.ann[HERE].surely("ListTables")
        server.ann[HERE].surely("CreateTable", **create_body(TableName=f"new{len(statements)}"))
        assert "AccessDenied" in server.ann["ap-south-1"]("ListTables")["Error"]
