"""The managed policies that every account has, under the names and ARNs that they have at AWS.

They allow what their namesakes allow among the services that Stator answers.
"""

from __future__ import annotations

import functools
from typing import Final

from stator_core.policies.documents import parse
from stator_core.policies.policy import Kind, Policy

ARN_PREFIX: Final = "arn:aws:iam::aws:policy/"

_LOOKING: Final = (
    "application-autoscaling:DescribeScalableTargets",
    "application-autoscaling:DescribeScalingActivities",
    "application-autoscaling:DescribeScalingPolicies",
    "cloudwatch:DescribeAlarmHistory",
    "cloudwatch:DescribeAlarms",
    "cloudwatch:DescribeAlarmsForMetric",
    "cloudwatch:GetInsightRuleReport",
    "cloudwatch:GetMetricData",
    "cloudwatch:GetMetricStatistics",
    "cloudwatch:ListMetrics",
    "iam:GetRole",
    "iam:ListRoles",
)
_ACTIONS: Final = {
    "AdministratorAccess": ("*",),
    "AmazonDynamoDBFullAccess": (
        "dynamodb:*",
        "application-autoscaling:DeleteScalingPolicy",
        "application-autoscaling:DeregisterScalableTarget",
        "application-autoscaling:PutScalingPolicy",
        "application-autoscaling:RegisterScalableTarget",
        "cloudwatch:DeleteAlarms",
        "cloudwatch:PutMetricAlarm",
        *_LOOKING,
    ),
    "AmazonDynamoDBReadOnlyAccess": (
        "dynamodb:BatchGetItem",
        "dynamodb:Describe*",
        "dynamodb:Get*",
        "dynamodb:List*",
        "dynamodb:PartiQLSelect",
        "dynamodb:Query",
        "dynamodb:Scan",
        "dynamodb:StatorDescribe*",
        "dynamodb:StatorEstimateCost",
        "dynamodb:StatorList*",
        *_LOOKING,
    ),
}
NAMES: Final = tuple(_ACTIONS)


@functools.cache
def managed_policies() -> dict[str, Policy]:
    """By ARN."""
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
