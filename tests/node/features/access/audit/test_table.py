"""The audit as a table of a real server, of one process and of three zones."""

from __future__ import annotations

import json

import pytest
from botocore.exceptions import ClientError

from support.access.accounts import document
from support.access.audits import client, create, id_of
from support.blackbox import surely, wait_for


def events(dynamodb, key, value, **more):
    items = surely(
        dynamodb.query,
        TableName="audit",
        KeyConditionExpression=f"{key} = :v AND moment > :since",
        ExpressionAttributeValues={":v": {"S": value}, ":since": {"S": "2020"}},
        **more,
    )["Items"]
    return [json.loads(item["event"]["S"]) for item in items]


@pytest.mark.long
@pytest.mark.parametrize("zones", ["1", "3"])
def test_the_table_is_made_queried_protected_and_made_again(start_stator, zones):
    server = start_stator("--zones", zones, "--audit=table:audit", "--audit-data=refusals")
    dynamodb, iam = client("dynamodb", server), client("iam", server)
    ann = surely(iam.create_user, UserName="ann")["User"]["Arn"]
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    made = create(dynamodb, "Music")
    arn = made["TableDescription"]["TableArn"].replace("Music", "audit")
    writes = ["dynamodb:PutItem", "dynamodb:BatchWriteItem"]
    dynamodb.put_resource_policy(ResourceArn=arn, Policy=document("Deny", writes, Principal="*"))
    as_ann = client("dynamodb", server, key["AccessKeyId"], key["SecretAccessKey"])
    item = {"pk": {"S": "a"}}

    surely(dynamodb.put_item, TableName="Music", Item=item)
    with pytest.raises(ClientError, match="AccessDenied"):
        dynamodb.put_item(TableName="audit", Item={"tableName": {"S": "a"}, "moment": {"S": "a"}})
    with pytest.raises(ClientError, match="AccessDenied"):
        as_ann.batch_get_item(RequestItems={name: {"Keys": [item]} for name in ("Music", "Other")})
    as_ann.batch_execute_statement(Statements=[{"Statement": "DELETE FROM Music WHERE pk = 'a'"}])

    def anns():
        found = events(dynamodb, "principal", ann, IndexName="by-principal")
        return found if len(found) > 1 else None

    batch, statements = wait_for(anns, "her refusals")
    assert batch["errorCode"] == "AccessDenied"
    assert statements["additionalEventData"] == {"errorCodes": ["AccessDenied"]}
    assert events(dynamodb, "tableName", "Other", ConsistentRead=True) == [batch]
    of_music = events(dynamodb, "tableName", "Music", ConsistentRead=True)
    assert [each["requestID"] for each in of_music[:2]] == [id_of(made)] * 2
    assert "PutItem" not in {each["eventName"] for each in of_music}
    expiry = dynamodb.describe_time_to_live(TableName="audit")["TimeToLiveDescription"]
    assert expiry["AttributeName"] == "expires"

    dynamodb.update_table(TableName="audit", DeletionProtectionEnabled=False)
    deleted = dynamodb.delete_table(TableName="audit")
    surely(iam.create_user, UserName="bob")

    assert id_of(deleted) in {each["requestID"] for each in events(dynamodb, "tableName", "audit")}
