"""Whatever ARN an answer names, every operation takes, whichever Region signs."""

from __future__ import annotations

import pytest

from support import blackbox
from support.api.control_plane import table_body

STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
KEY = {"pk": {"S": "a"}}


@pytest.mark.parametrize(
    "region, begins",
    [
        ("eu-west-1", "arn:aws:dynamodb:eu-west-1:"),
        ("cn-north-1", "arn:aws-cn:dynamodb:cn-north-1:"),
        ("us-gov-west-1", "arn:aws-us-gov:dynamodb:us-gov-west-1:"),
        ("LOCAL", "arn:aws:dynamodb:LOCAL:"),
        ("local_env", "arn:aws:dynamodb:local_env:"),
        ("", "arn:aws:dynamodb:us-east-1:"),
        ("localhost:8000", "arn:aws:dynamodb:us-east-1:"),
    ],
)
def test_the_arns_of_a_table_made_in_any_region_are_taken(control, streams, region, begins):
    client, name = control.client, control.new_name()
    signed = blackbox.AUTHORIZATION.replace("us-east-1", region)
    body = table_body(TableName=name, StreamSpecification=STREAM)
    made = control.connection.call("CreateTable", body, Authorization=signed).body
    arn, stream = (made["TableDescription"][each] for each in ("TableArn", "LatestStreamArn"))
    assert arn.startswith(begins)
    blackbox.wait_until_active(client, arn)

    client.put_item(TableName=arn, Item=KEY)
    got = client.batch_get_item(RequestItems={arn: {"Keys": [KEY], "ConsistentRead": True}})
    assert list(got["Responses"].values()) == [[KEY]]
    tags = {arn: [{"Key": "of", "Value": "table"}], stream: [{"Key": "of", "Value": "stream"}]}
    for resource, own in tags.items():
        assert client.list_tags_of_resource(ResourceArn=resource)["Tags"] == []
        client.tag_resource(ResourceArn=resource, Tags=own)
        assert client.list_tags_of_resource(ResourceArn=resource)["Tags"] == own
    client.untag_resource(ResourceArn=stream, TagKeys=["of"])
    assert client.list_tags_of_resource(ResourceArn=stream)["Tags"] == []
    assert client.list_tags_of_resource(ResourceArn=arn)["Tags"] == tags[arn]
    assert streams.describe_stream(StreamArn=stream)["StreamDescription"]["TableName"] == name
    client.delete_table(TableName=arn)


@pytest.mark.parametrize("operation", ["DescribeTable", "GetItem", "UpdateItem"])
@pytest.mark.parametrize(
    "arn, why",
    [
        ("arn:aws::us-east-1:111122223333:table/abc", "Valid ARN format is 'arn:<awsPartition>:"),
        ("arn:aws:dynamodb:us-east-1:111122223333:table/a!", "Valid ARN format is"),
        ("arn:aws:dynamodb:us-east-1:111122223333:table/abc/index/by-a", "Valid ARN format is"),
        ("arn:aws:dynamodb:us-east-1:111122223333:backup/abc", "Invalid resource type"),
    ],
)
def test_a_malformed_arn_is_refused_as_an_arn(control, operation, arn, why):
    assert control.refusal(operation, TableName=arn, Key=KEY).startswith(
        f"ValidationException: 1 validation error detected: Value '{arn}' at 'tableName' failed to "
        f"satisfy constraint: {why}"
    )
