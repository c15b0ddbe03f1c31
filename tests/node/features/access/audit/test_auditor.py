"""The audit of a real process, as boto3 and the gRPC client cause it."""

from __future__ import annotations

import asyncio
import json
from contextlib import suppress

import pytest
from botocore.exceptions import ClientError

from stator_core.features.access.audit import event_selection
from stator_node.client import Client
from support.access.accounts import document, trust
from support.access.audits import client, create, id_of, records_in
from support.blackbox import Connection, Stator, wait_for
from support.linked_regions import regions_flag, signed_for
from support.vectors import search

KEY, VALUE, NUMBER = {"pk": {"S": "hush-key"}}, {"S": "hush-value"}, "73737373737373"
ITEM = KEY | {"a": VALUE, "n": {"N": NUMBER}, "m": {"M": {"hush-inner": VALUE}}}
T = {"TableName": "Music"}
GIVEN = {"ExpressionAttributeValues": {":v": VALUE}}
FAILING = T | GIVEN | {"Key": KEY, "ConditionExpression": "a <> :v"}
FAILING["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"
EQUAL = {"ComparisonOperator": "EQ", "AttributeValueList": [KEY["pk"]]}
STATEMENTS = [
    {"Statement": f"INSERT INTO Music VALUE {{'pk': 'hush-key', 'n': {NUMBER}}} -- hush"},
    {"Statement": "UPDATE Music SET a = ? WHERE pk = 'hush-key'", "Parameters": [VALUE]},
    {"Statement": "SELECT * FROM Music WHERE pk = 'hush-key' AND a = \"hush\""},
    {"Statement": "SELECT * FROM Music WHERE pk = 'hush"},
]
CALLS = [
    ("put_item", T | {"Item": ITEM, "ReturnValues": "ALL_OLD"}),
    ("put_item", T | {"Item": ITEM, "Expected": {"a": {"Value": VALUE}}}),
    ("put_item", T | {"Item": KEY | {"n": {"N": "hush"}}}),
    ("put_item", T | {"Item": KEY | {"s": {"SS": ["hush", "hush"]}}}),
    ("put_item", T | {"Item": ITEM, "ConditionExpression": "a = 'hush'"}),
    ("put_item", T | {"Item": ITEM, "ConditionExpression": "a = hush hush"}),
    ("get_item", T | {"Key": KEY}),
    ("get_item", T | {"Key": KEY | {"a": VALUE}}),
    ("update_item", T | GIVEN | {"Key": KEY, "UpdateExpression": "SET a = :v"}),
    ("update_item", T | {"Key": KEY, "AttributeUpdates": {"a": {"Value": VALUE}}}),
    ("delete_item", FAILING),
    ("query", T | GIVEN | {"KeyConditionExpression": "pk = :v"}),
    ("query", T | {"KeyConditions": {"pk": EQUAL}, "QueryFilter": {"a": EQUAL}}),
    ("scan", T | {"ExclusiveStartKey": KEY, "ScanFilter": {"a": EQUAL}}),
    ("batch_get_item", {"RequestItems": {"Music": {"Keys": [KEY]}}}),
    ("batch_write_item", {"RequestItems": {"Music": [{"DeleteRequest": {"Key": KEY}}]}}),
    ("batch_write_item", {"RequestItems": {"Music": [{"PutRequest": {"Item": ITEM}}]}}),
    ("transact_get_items", {"TransactItems": [{"Get": T | {"Key": KEY}}]}),
    ("transact_write_items", {"TransactItems": [{"Put": T | {"Item": ITEM}}]}),
    ("transact_write_items", {"TransactItems": [{"ConditionCheck": FAILING}]}),
    *(("execute_statement", each) for each in STATEMENTS),
    ("batch_execute_statement", {"Statements": STATEMENTS[:2]}),
    ("execute_transaction", {"TransactStatements": STATEMENTS[:1]}),
    ("execute_transaction", {"TransactStatements": STATEMENTS[1:2]}),
    ("search_vectors", T | search(NUMBER, where={"a": VALUE})),
]


def with_table(server):
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    return create(client("dynamodb", server), "Music", StreamSpecification=stream)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    options = "--audit=-", "--audit-data=reads,writes"
    started = Stator(tmp_path_factory.mktemp("audited"), *options).start()
    started.made = with_table(started)
    yield started
    started.kill()


def recorded(server, **members):
    members["eventType"] = "AwsApiCall"
    return wait_for(lambda: records_in(server.written, **members) or None, "the record")[-1]


def carry_values(server):
    """The records of every operation that carries values, each found by the client's id."""
    dynamodb, streams, ids = client("dynamodb", server), client("dynamodbstreams", server), []
    for name, members in CALLS:
        try:
            ids.append(id_of(getattr(dynamodb, name)(**members)))
        except ClientError as error:
            ids.append(id_of(error.response))
    stream = {"StreamArn": dynamodb.describe_table(**T)["Table"]["LatestStreamArn"]}
    shard = streams.describe_stream(**stream)["StreamDescription"]["Shards"][0]["ShardId"]
    begin = streams.get_shard_iterator(**stream, ShardId=shard, ShardIteratorType="TRIM_HORIZON")
    ids += id_of(begin), id_of(streams.get_records(ShardIterator=begin["ShardIterator"]))
    recorded(server, requestID=ids[-1])
    by_id = {each["requestID"]: each for each in records_in(server.written)}
    return [by_id[each] for each in ids]


def test_no_value_is_on_record(server):
    records = carry_values(server)

    assert {each["eventName"] for each in records} == event_selection.DATA
    assert "hush" not in server.written
    assert NUMBER not in server.written
    assert [each["eventName"] for each in records if not each["resources"]] == ["ExecuteStatement"]
    assert records[0]["requestParameters"]["item"] == ["pk", "a", "n", "m"]
    assert records[8]["requestParameters"]["updateExpression"] == "SET a = :v"
    assert records[10]["errorCode"] == "ConditionalCheckFailedException"
    assert records[19]["additionalEventData"] == {"errorCodes": ["ConditionalCheckFailed"]}
    assert records[-1]["resources"][0]["type"] == "AWS::DynamoDB::Stream"


@pytest.mark.long
@pytest.mark.parametrize("values", ["keys", "all"])
def test_values_are_shown_as_asked(start_stator, values):
    server = start_stator("--audit=-", "--audit-data=reads,writes", f"--audit-values={values}")
    with_table(server)

    put = carry_values(server)[0]["requestParameters"]

    if values == "all":
        assert put["item"] == ITEM
    else:
        assert put["key"] == {"pk": "hush-key"}
        assert "hush" not in server.written.replace("hush-key", "")


def test_a_change_has_its_intent_and_its_outcome(server):
    intent, outcome = records_in(server.written, requestID=id_of(server.made))

    assert (intent["eventType"], outcome["eventType"]) == ("StatorIntent", "AwsApiCall")
    assert intent["requestParameters"]["keySchema"] == [{"attributeName": "pk", "keyType": "HASH"}]
    assert outcome["responseElements"]["tableDescription"]["tableName"] == "Music"
    assert (outcome["sourceIPAddress"], outcome["readOnly"]) == ("127.0.0.1", False)
    assert "Boto" in outcome["userAgent"]


def test_users_and_sessions_are_named_and_their_secrets_are_not(server):
    iam = client("iam", server)
    user = iam.create_user(UserName="ann")["User"]["Arn"]
    role = iam.create_role(RoleName="reader", AssumeRolePolicyDocument=trust(user))["Role"]["Arn"]
    iam.put_role_policy(RoleName="reader", PolicyName="read", PolicyDocument=document())
    made = iam.create_access_key(UserName="ann")
    key = made["AccessKey"]["AccessKeyId"], made["AccessKey"]["SecretAccessKey"]
    sts, assumed = client("sts", server, *key), {"RoleArn": role, "RoleSessionName": "night"}
    given = sts.assume_role(**assumed, ExternalId="hush-external")["Credentials"]
    session = given["AccessKeyId"], given["SecretAccessKey"], given["SessionToken"]
    for token in ("hush-token", "hush" * 6_000):
        with suppress(ClientError):
            sts.assume_role_with_web_identity(**assumed, WebIdentityToken=token)

    with pytest.raises(ClientError) as refused:
        client("dynamodb", server, *session).delete_table(**T)

    refusal = recorded(server, requestID=id_of(refused.value.response))
    assert refusal["errorCode"] == "AccessDenied"
    assert refusal["errorMessage"] == refused.value.response["Error"]["Message"]
    assert refusal["userIdentity"]["sessionContext"]["sessionIssuer"]["arn"] == role
    assume = recorded(server, eventName="AssumeRole", eventSource="sts.amazonaws.com")
    assert assume["userIdentity"]["userName"] == "ann"
    assert assume["responseElements"]["credentials"]["accessKeyId"] == session[0]
    assert key[0] in json.dumps(recorded(server, requestID=id_of(made))["responseElements"])
    web = recorded(server, eventName="AssumeRoleWithWebIdentity")
    assert web["userIdentity"] == {"type": "WebIdentityUser"}
    assert [each for each in (key[1], *session[1:], "hush") if each in server.written] == []


def test_the_other_server_and_the_other_services_are_recorded(server):
    async def by_grpc():
        address = f"127.0.0.1:{server.grpc_port}"
        async with Client(address, tls=False, access_key_id="g", secret_access_key="s") as grpc:
            await grpc.get_item(TableName="Music", Key=KEY, ProjectionExpression="byGrpc")

    asyncio.run(by_grpc())
    alarms = client("cloudwatch", server).describe_alarms()
    scaling = client("application-autoscaling", server)
    targets = scaling.describe_scalable_targets(ServiceNamespace="dynamodb")

    assert recorded(server, requestID=id_of(alarms))["eventSource"] == "monitoring.amazonaws.com"
    assert recorded(server, requestID=id_of(targets))["readOnly"]
    assert "grpc" in recorded(server, eventName="GetItem")["userAgent"]


@pytest.mark.long
def test_a_change_for_another_region_is_on_record_there_too(start_stator, tmp_path):
    names = "eu-west-1", "us-east-1"
    flags = regions_flag(*names), "--audit=-"
    eu, us = (start_stator(f"--region={at}", *flags, data=tmp_path / at) for at in names)
    create(client("dynamodb", us), "Music")
    connection = Connection(eu.url)

    assert connection.call("DeleteTable", T, **signed_for("us-east-1")).error is None

    assert [len(records_in(each.written, eventName="DeleteTable")) for each in (eu, us)] == [2, 2]
    connection.close()
