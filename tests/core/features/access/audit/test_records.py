"""What a record shows of a request."""

from __future__ import annotations

import json

from hypothesis import given, settings
from hypothesis import strategies as st

from stator_core.features.access.audit import event_selection, management, records
from stator_core.features.access.audit.records import AuditEvent, Outcome, Recorder, Who

WHO = Who(None, "AKIA1", "111122223333", "us-east-1", "10.0.0.7", "tool/1")
DONE = Outcome(b"{}")


def record_of(operation, body, values="none", outcome=DONE):
    return Recorder({}, values).record(AuditEvent(operation, body, WHO, 1.8e9, "R1"), outcome, "E1")


def test_the_restore_of_a_pool_is_a_change_on_record_with_its_source():
    shown = json.loads(record_of("StatorRestoreAll", {"Owner": "old-pool"}).line)

    assert (shown["managementEvent"], shown["readOnly"]) == (True, False)
    assert shown["requestParameters"] == {"owner": "old-pool"}


def test_the_bytes_of_a_record():
    body = {"TableName": "Music", "Key": {"pk": {"S": "a"}}, "ConsistentRead": True, "New": 1}

    assert record_of("GetItem", body).line == (
        b'{"eventVersion":"1.08","userIdentity":{"type":"Root","principalId":"111122223333",'
        b'"arn":"arn:aws:iam::111122223333:root","accountId":"111122223333","accessKeyId":"AKIA1"},'
        b'"eventTime":"2027-01-15T08:00:00Z","eventSource":"dynamodb.amazonaws.com",'
        b'"eventName":"GetItem","awsRegion":"us-east-1","sourceIPAddress":"10.0.0.7",'
        b'"userAgent":"tool/1","requestParameters":{"tableName":"Music",'
        b'"key":{"pk":"***(Redacted)"},"consistentRead":true},"responseElements":null,'
        b'"requestID":"R1","eventID":"E1","readOnly":true,"resources":[{"accountId":"111122223333",'
        b'"type":"AWS::DynamoDB::Table","ARN":"arn:aws:dynamodb:us-east-1:111122223333:table/Music"'
        b'}],"eventType":"AwsApiCall","apiVersion":"2012-08-10","managementEvent":false,'
        b'"recipientAccountId":"111122223333","eventCategory":"Data"}'
    )


def test_padding_one_member_hides_no_other():
    body = {"UserName": "eve", "PolicyDocument": " " * records.MEMBERS_BYTES_MAX}

    record = json.loads(record_of("iam:PutUserPolicy", body).line)

    assert record["requestParameters"] == {"userName": "eve"}
    assert record["additionalEventData"] == {"omitted": ["policyDocument"]}


NAMES = st.sampled_from(
    [
        *("TableName", "Key", "Keys", "Item", "RequestItems", "TransactItems", "Put", "Statement"),
        *("Statements", "ShardIterator", "StreamArn", "TableCreationParameters", "S", "Tags"),
    ]
)
JSON = st.recursive(
    st.none() | st.integers(0, 9) | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(NAMES, inner, max_size=2),
    max_leaves=6,
)


@settings(max_examples=40)
@given(st.dictionaries(NAMES, JSON, max_size=5), st.sampled_from(["none", "keys", "all"]))
def test_any_body_has_a_record(body, values):
    for operation in (*event_selection.DATA, "ImportTable", "DescribeStream"):
        assert json.loads(record_of(operation, body, values).line)["eventName"] == operation


def test_a_body_of_any_depth_has_a_record():
    deep = json.loads("[" * 500 + "]" * 500)

    assert "Tags" in management.ASKED
    assert record_of("TagResource", {"Tags": deep}).line
    assert b'"omitted":["item"]' in record_of("PutItem", {"Item": deep}, "all").line
