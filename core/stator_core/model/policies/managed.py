"""The managed policies that every account has, under the names and ARNs that they have at AWS.

They have their namesakes' actions among the services that Stator answers, and Stator's own
operations of the same kind. Those for Lambda have all of theirs. AWS: "AWS Managed Policy
Reference".
"""

from __future__ import annotations

import functools
from typing import Final

from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind, Policy

ARN_PREFIX: Final = "arn:aws:iam::aws:policy/"

_DESCRIBING: Final = (
    "application-autoscaling:DescribeScalableTargets",
    "application-autoscaling:DescribeScalingActivities",
    "application-autoscaling:DescribeScalingPolicies",
    "cloudwatch:DescribeAlarms",
    "cloudwatch:GetInsightRuleReport",
    "cloudwatch:GetMetricData",
    "cloudwatch:GetMetricStatistics",
    "iam:ListRoles",
    "kms:DescribeKey",
    "kms:ListAliases",
)
_NOT_IN_V2: Final = (
    "cloudwatch:DescribeAlarmHistory",
    "cloudwatch:DescribeAlarmsForMetric",
    "cloudwatch:ListMetrics",
    "iam:GetRole",
)
_SCALING: Final = (
    "application-autoscaling:DeleteScalingPolicy",
    "application-autoscaling:DeregisterScalableTarget",
    "application-autoscaling:PutScalingPolicy",
    "application-autoscaling:RegisterScalableTarget",
)
_STREAMS: Final = (
    "dynamodb:DescribeStream",
    "dynamodb:GetRecords",
    "dynamodb:GetShardIterator",
    "dynamodb:ListStreams",
)
_READING_CACHES: Final = tuple(
    f"dax:{each}" for each in ("BatchGetItem", "Describe*", "GetItem", "List*", "Query", "Scan")
)
_LOGS: Final = ("logs:CreateLogGroup", "logs:CreateLogStream", "logs:PutLogEvents")
# By path and name.
_ACTIONS: Final = {
    "AdministratorAccess": ("*",),
    "AmazonDynamoDBFullAccess": (
        "dynamodb:*",
        "dax:*",
        "cloudwatch:DeleteAlarms",
        "cloudwatch:PutMetricAlarm",
        *_SCALING,
        *_DESCRIBING,
        *_NOT_IN_V2,
    ),
    "AmazonDynamoDBFullAccess_v2": ("dynamodb:*", "dax:*", *_SCALING, *_DESCRIBING),
    "AmazonDynamoDBReadOnlyAccess": (
        "dynamodb:BatchGetItem",
        "dynamodb:Describe*",
        "dynamodb:GetAbacStatus",
        "dynamodb:GetItem",
        "dynamodb:GetResourcePolicy",
        "dynamodb:List*",
        "dynamodb:PartiQLSelect",
        "dynamodb:Query",
        "dynamodb:Scan",
        "dynamodb:StatorDescribe*",
        "dynamodb:StatorEstimateCost",
        "dynamodb:StatorList*",
        *_READING_CACHES,
        *_DESCRIBING,
        *_NOT_IN_V2,
    ),
    "AWSLambdaInvocation-DynamoDB": ("lambda:InvokeFunction", *_STREAMS),
    "service-role/AWSLambdaBasicExecutionRole": _LOGS,
    "service-role/AWSLambdaDynamoDBExecutionRole": (*_STREAMS, *_LOGS),
}
NAMES: Final = tuple(each.rpartition("/")[2] for each in _ACTIONS)


def name_of(given: str) -> str:
    """Return the name in a built-in policy's ARN. Anything else only loses `ARN_PREFIX`."""
    name = given.removeprefix(ARN_PREFIX)
    return name.rpartition("/")[2] if name != given and name in _ACTIONS else name


@functools.cache
def managed_policies() -> dict[str, Policy]:
    """Return the built-in policies by ARN."""
    return {
        ARN_PREFIX + name: parse(
            {
                "Version": "2012-10-17",
                "Statement": [{"Effect": "Allow", "Action": actions, "Resource": "*"}],
            },
            Kind.IDENTITY,
        )
        for name, actions in _ACTIONS.items()
    }
