"""The built-in policies, by the names and ARNs that they have at AWS."""

import pytest

from stator_core.features.access.accounts import declared
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import ManagedPolicy
from stator_core.model.policies.decisions import AccessRequest, decide

NUMBER = "111122223333"
STREAMS = {"dynamodb:DescribeStream", "dynamodb:GetRecords", "dynamodb:GetShardIterator"}
READS = {"dynamodb:DescribeStream", "dynamodb:GetItem", "kms:DescribeKey"}
ALL = {*STREAMS, *READS, "dynamodb:PutItem", "cloudwatch:PutMetricAlarm", "iam:GetRole"}


@pytest.mark.parametrize(
    "path, allowed",
    [
        ("AmazonDynamoDBFullAccess", ALL),
        ("AmazonDynamoDBFullAccess_v2", {*STREAMS, *READS, "dynamodb:PutItem"}),
        ("AmazonDynamoDBReadOnlyAccess", {*READS, "iam:GetRole"}),
        ("AWSLambdaInvocation-DynamoDB", STREAMS),
        ("service-role/AWSLambdaDynamoDBExecutionRole", STREAMS),
        ("service-role/AWSLambdaBasicExecutionRole", set()),
    ],
)
def test_a_built_in_policy_allows_what_it_does_at_aws(path, allowed):
    arn, name = f"arn:aws:iam::aws:policy/{path}", path.rpartition("/")[2]
    users = {"by-arn": {"attached": [arn]}, "by-name": {"attached": [name]}}
    entities, _ = declared.read({"users": users}, NUMBER)
    account = Account.of(NUMBER, (), entities)

    assert account.at(ManagedPolicy, arn) is not None
    assert not list(declared.conflicts(account, entities))
    for user in entities:
        principal = account.principal_of(user)
        assert {
            each for each in ALL if decide(principal, AccessRequest(each, "*")).allowed
        } == allowed
