"""Application Auto Scaling's operations: answers in the shapes of AWS's model, and refusals."""

import re

import botocore.session
import pytest
from botocore.validate import ParamValidator

from stator_core.errors import DynamoDBError
from stator_core.features.capacity.scaling.targets import Key
from stator_core.limits import SCALING_ACTIONS_MAX
from stator_node.features.capacity.feature import AUTO_SCALING
from support.capacity.scaling import (
    INDEX_WRITES,
    READS,
    TRACKING,
    WRITES,
    minutes,
    music,
    named,
    policy,
)
from support.table_bodies import create_body
from support.virtual_time import run

MODEL = botocore.session.get_session().get_service_model("application-autoscaling")
NAMED = (
    "service namespace: dynamodb, resource ID: table/Music, scalable dimension: "
    "dynamodb:table:WriteCapacityUnits"
)
DIMENSION = "Scalable dimension dynamodb:table:ReadCapacityUnits"
CROSS = "Maximum capacity cannot be less than minimum capacity"
BOUNDS = {"MinCapacity": 1, "MaxCapacity": 9}
ACTION = {"ScheduledActionName": "a", "Schedule": "rate(1 day)", "ScalableTargetAction": BOUNDS}
OWN_METRIC = {"CustomizedMetricSpecification": {}}
INVALID, ABSENT = "ValidationException: ", "ObjectNotFoundException: "

REFUSALS = {
    "RegisterScalableTarget": [
        (Key("None", "", "read"), BOUNDS, "DynamoDB table does not exist: table/None"),
        (Key("Music", "x", "read"), BOUNDS, "DynamoDB index does not exist: table/Music/index/x"),
        (
            Key("Free", "", "read"),
            BOUNDS,
            (
                "Validation failed for scalable target. Reason: PAY_PER_REQUEST table mode is not "
                "scalable."
            ),
        ),
        (
            INDEX_WRITES,
            {"ResourceId": "table/Music"},
            "Unsupported service namespace, resource type or scalable dimension",
        ),
        (WRITES, {}, "Minimum capacity must be specified"),
        (READS, {"MinCapacity": 101}, CROSS),
        (READS, {"MinCapacity": 0}, "Minimum capacity must be between 1 and 2147483647"),
        (
            READS,
            {"MinCapacity": "1"},
            "SerializationException: STRING_VALUE cannot be converted to Integer",
        ),
        (
            READS,
            {"ResourceId": None},
            (
                "1 validation error detected: Value null at 'resourceId' failed to satisfy "
                "constraint: Member must not be null"
            ),
        ),
    ],
    "DeregisterScalableTarget": [(WRITES, {}, f"{ABSENT}No scalable target found for {NAMED}")],
    "PutScalingPolicy": [
        (WRITES, policy(WRITES), f"{ABSENT}No scalable target registered for {NAMED}"),
        (
            READS,
            policy(READS, name="new") | {TRACKING: None},
            "TargetTrackingScaling policy configuration must be specified",
        ),
        (
            READS,
            policy(READS, **OWN_METRIC),
            (
                "Only one of PredefinedMetricSpecification or CustomizedMetricSpecification can "
                "be set for target tracking scaling."
            ),
        ),
        (
            READS,
            policy(READS, **OWN_METRIC, PredefinedMetricSpecification=None),
            f"{DIMENSION} does not support CustomizedMetricSpecification.",
        ),
        (
            READS,
            policy(WRITES),
            (
                f"{DIMENSION} only supports the following predefined metric types: "
                "DynamoDBReadCapacityUtilization"
            ),
        ),
        (
            READS,
            policy(READS, 90.1),
            (
                "For predefined metric type DynamoDBReadCapacityUtilization, target value must be "
                "between '10.0' and '90.0', but was '90.1'."
            ),
        ),
        (
            READS,
            policy(READS, name="second"),
            "Only one TargetTrackingScaling policy for a given metric specification is allowed.",
        ),
        (
            READS,
            policy(READS) | {"PolicyType": "StepScaling"},
            f"{DIMENSION} only supports TargetTrackingScaling policies",
        ),
        (READS, policy(READS, ScaleInCooldown=-1), "A cooldown cannot be less than 0"),
    ],
    "DeleteScalingPolicy": [
        (
            WRITES,
            {"PolicyName": "x"},
            f"{ABSENT}No scaling policy found for {NAMED}, policy name: x",
        )
    ],
    "PutScheduledAction": [
        (WRITES, ACTION, f"{ABSENT}No scalable target registered for {NAMED}"),
        (READS, ACTION | {"Schedule": None}, "Schedule must be set"),
        (READS, ACTION | {"StartTime": 9, "EndTime": 8}, "StartTime must be before EndTime"),
        (READS, ACTION | {"Timezone": "US/Eastern"}, "Invalid schedule timezone: US/Eastern"),
        (READS, ACTION | {"ScalableTargetAction": BOUNDS | {"MinCapacity": 10}}, CROSS),
        (
            READS,
            ACTION | {"ScalableTargetAction": {}},
            "At least one of minimum or maximum capacity must be specified",
        ),
        (
            READS,
            ACTION | {"Schedule": "cron(bad)"},
            (
                "Invalid schedule expression. Details: Invalid CRON expression: error at position "
                "0, details: Illegal characters for this position: 'BAD'"
            ),
        ),
        (
            READS,
            ACTION | {"ScheduledActionName": "a/b"},
            "1 validation error detected: Value 'a/b' at 'scheduledActionName' failed to satisfy "
            "constraint: Member must satisfy regular expression pattern: "
            + MODEL.shape_for("ScheduledActionName").metadata["pattern"],
        ),
    ],
    "DescribeScalingPolicies": [
        (
            READS,
            {"ResourceId": None},
            "Scalable dimension cannot be provided without a resource ID.",
        ),
        (None, {"NextToken": "é"}, "InvalidNextTokenException: The NextToken value is not valid"),
    ],
    "ListTagsForResource": [
        (None, {"ResourceARN": "x"}, "ResourceNotFoundException: No scalable target found for x")
    ],
}


def refusal(call, *arguments, **members):
    with pytest.raises(DynamoDBError) as caught:
        call(*arguments, **members)
    return f"{caught.value.name()}: {caught.value.message}".removeprefix(INVALID)


def story(main):
    def test():
        async def told():
            await main(await music())

        run(told())

    return test


def described(scaling, what, key=None, **members):
    answer = scaling.call(f"Describe{what}", key, **members)
    report = ParamValidator().validate(
        answer, MODEL.operation_model(f"Describe{what}").output_shape
    )
    assert not report.has_errors(), report.generate_report()
    return answer[what]


@pytest.mark.parametrize("operation", REFUSALS)
def test_a_refusal_has_its_words_and_changes_nothing(operation):
    async def main():
        scaling = await music()
        await scaling.node.create(create_body(TableName="Free"))
        scaling.track(READS)
        before = list(scaling.book.targets())

        for key, members, words in REFUSALS[operation]:
            assert refusal(scaling.call, operation, key, **members) == words
        assert list(scaling.book.targets()) == before

    run(main())


@story
async def test_gateways_know_every_operation_of_aws_but_forecasts(scaling):
    own = {each.partition(":")[2] for each in AUTO_SCALING} - {""}

    assert scaling.operations.keys() == set(AUTO_SCALING)
    assert set(MODEL.operation_names) - own == {"GetPredictiveScalingForecast"}


@story
async def test_registering_again_keeps_the_rest_and_deregistering_takes_all_along(scaling):
    arn = scaling.register(READS, RoleARN="ignored")
    scaling.track(READS)
    scaling.call("PutScheduledAction", READS, **ACTION)
    suspended = {"DynamicScalingInSuspended": True}
    scaling.call("RegisterScalableTarget", READS, MaxCapacity=50, SuspendedState=suspended)

    (shown,) = described(scaling, "ScalableTargets")
    assert re.fullmatch(
        r"arn:aws:application-autoscaling:eu-west-2:\d+:scalable-target/\w{36}", arn
    )
    assert (shown["ScalableTargetARN"], shown["MinCapacity"], shown["MaxCapacity"]) == (arn, 5, 50)
    assert list(shown["SuspendedState"].values()) == [True, False, False]
    assert shown["RoleARN"].endswith("/AWSServiceRoleForApplicationAutoScaling_DynamoDBTable")
    assert described(scaling, "ScalableTargets", ServiceNamespace="ecs") == []

    scaling.call("DeregisterScalableTarget", READS)
    assert scaling.register(READS) != arn
    assert described(scaling, "ScalingPolicies") == described(scaling, "ScheduledActions") == []


@story
async def test_a_policy_keeps_its_arn_and_its_alarms_when_it_is_put_again(scaling):
    first = scaling.track(INDEX_WRITES)
    again = scaling.track(INDEX_WRITES, percent=80, DisableScaleIn=True)

    kinds = [each["AlarmName"][:-37].partition("index/by-a-")[2] for each in first["Alarms"]]
    assert kinds == ["AlarmHigh", "AlarmLow", "ProvisionedCapacityHigh", "ProvisionedCapacityLow"]
    assert again == first | {"Alarms": [first["Alarms"][0], *first["Alarms"][2:]]}
    assert first["PolicyARN"].endswith(":resource/dynamodb/table/Music/index/by-a:policyName/track")
    (shown,) = described(scaling, "ScalingPolicies", PolicyNames=["track"])
    assert shown[TRACKING] == policy(INDEX_WRITES, 80, DisableScaleIn=True)[TRACKING]
    assert described(scaling, "ScalingPolicies", READS) == []

    scaling.call("DeleteScalingPolicy", INDEX_WRITES, PolicyName="track")
    assert described(scaling, "ScalingPolicies") == []


@story
async def test_an_action_put_again_loses_its_start_and_end_alone(scaling):
    digits = scaling.register(READS)[-32:]
    first = ACTION | {"Timezone": "Asia/Tokyo"}
    scaling.call("PutScheduledAction", READS, **first, StartTime=2e9, EndTime=3e9)
    assert described(scaling, "ScheduledActions")[0]["EndTime"] == 3e9
    await minutes(0.1)
    assert scaling.told() == []
    scaling.call("PutScheduledAction", READS, ScheduledActionName="a")

    (shown,) = described(scaling, "ScheduledActions", ScheduledActionNames=["a"])
    del shown["ScheduledActionARN"], shown["CreationTime"]
    assert shown == named(READS) | first
    await minutes(0.1)
    (activity,) = described(scaling, "ScalingActivities")
    assert activity["Description"] == "Setting min capacity to 1 and max capacity to 9"

    scaling.call("DeleteScheduledAction", READS, ScheduledActionName="a")
    uuid = "-".join(re.fullmatch("(.{8})(.{4})(.{4})(.{4})(.{12})", digits).groups())
    assert refusal(scaling.call, "DeleteScheduledAction", READS, ScheduledActionName="a") == (
        f"{ABSENT}No scheduled action found for service namespace: dynamodb, scalable target ID: "
        f"{uuid}, scheduled action name: a"
    )


@pytest.mark.long
@story
async def test_pages_follow_on_though_entries_go_and_a_target_has_so_many_actions(scaling):
    scaling.register(READS)
    names = [f"a{number:03}" for number in range(SCALING_ACTIONS_MAX)]
    for name in names:
        scaling.schedule(READS, name, "rate(1 day)", MinCapacity=1)
    said = refusal(scaling.schedule, READS, "more", "rate(1 day)", MinCapacity=1)
    assert said.startswith("LimitExceededException")

    found, token = [], ""
    while token is not None:
        page = scaling.call("DescribeScheduledActions", NextToken=token, MaxResults=1_000)
        found.append([each["ScheduledActionName"] for each in page["ScheduledActions"]])
        scaling.call("DeleteScheduledAction", READS, ScheduledActionName=found[-1][-1])
        token = page.get("NextToken")
    assert found == [names[at : at + 50] for at in range(0, len(names), 50)]


@story
async def test_a_target_that_exists_is_not_registered_with_tags(scaling):
    scaling.register(READS, 1, 9, Tags={"a": "1"})

    said = refusal(scaling.register, READS, 2, 9, Tags={"a": "1"})

    assert said.startswith("The scalable target that you tried to tag already")
    assert scaling.call("DescribeScalableTargets")["ScalableTargets"][0]["MinCapacity"] == 1


@story
async def test_tags_are_set_all_or_none(scaling):
    arn = {"ResourceARN": scaling.register(READS, Tags={"a": "1", "b": "2"})}
    scaling.call("TagResource", **arn, Tags={"b": "3", "c": ""})
    scaling.call("UntagResource", **arn, TagKeys=["a", "z"])

    assert "aws:" in refusal(scaling.call, "TagResource", **arn, Tags={"d": "", "aws:e": ""})
    many = {str(each): "" for each in range(49)}
    assert refusal(scaling.call, "TagResource", **arn, Tags=many).startswith("TooManyTagsException")
    assert scaling.call("ListTagsForResource", **arn) == {"Tags": {"b": "3", "c": ""}}
