"""Reading an audit, and the clients and the table that its tests use."""

from __future__ import annotations

import json

import boto3
from botocore.config import Config

from support.blackbox import wait_until_active


def client(service, server, key="admin", secret="any", token=None):
    return boto3.client(
        service,
        "us-east-1",
        endpoint_url=server.url,
        aws_access_key_id=key,
        aws_secret_access_key=secret,
        aws_session_token=token,
        config=Config(retries={"total_max_attempts": 1}, parameter_validation=False),
    )


def create(dynamodb, name, **more):
    made = dynamodb.create_table(
        TableName=name,
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        **more,
    )
    wait_until_active(dynamodb, name)
    return made


def records_in(text, **members):
    """The whole lines that are records and have these members."""
    found = (json.loads(line) for line in text.split("\n")[:-1] if line.startswith('{"event'))
    return [each for each in found if members.items() <= each.items()]


def id_of(answer):
    return answer["ResponseMetadata"]["RequestId"]
