"""Each kind of file gives the table that AWS would make, or is refused with its line."""

from __future__ import annotations

import json

import pytest

from support.templates import EXAMPLES, read, refusal, table

GLOBAL = (
    "StreamSpecification: {StreamViewType: KEYS_ONLY}",
    (
        "WriteProvisionedThroughputSettings: {WriteCapacityAutoScalingSettings: {MinCapacity: 2,"
        " MaxCapacity: 9, TargetTrackingScalingPolicyConfiguration: {TargetValue: 70.0}}}"
    ),
    "Replicas:",
    "- {Region: eu-west-1, ReadProvisionedThroughputSettings: {ReadCapacityUnits: 1}}",
    (
        "- {Region: us-east-1, ReadProvisionedThroughputSettings: {ReadCapacityUnits: '7'},"
        " Tags: [{Key: here, Value: 1.10}]}"
    ),
)


def test_cloudformations_properties_become_those_of_the_api():
    text = table(
        "ProvisionedThroughput: {ReadCapacityUnits: 0, WriteCapacityUnits: 0}",
        "GlobalSecondaryIndexes: []",
        "StreamSpecification: {StreamViewType: NEW_IMAGE}",
        "TimeToLiveSpecification: {AttributeName: until, Enabled: 'true'}",
        "PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: True}",
        "SSESpecification: {SSEEnabled: true, SSEType: KMS, KMSMasterKeyId: !Ref Key}",
        "KinesisStreamSpecification: {StreamArn: !ImportValue stream}",
        "ResourcePolicy: {PolicyDocument: {Version: 2012-10-17, Statement: [{Effect: Deny,"
        " Principal: '*', Action: 'dynamodb:Scan', Resource: !GetAtt Things.Arn}]}}",
    )
    found = read(text + "  Key: {Type: AWS::KMS::Key}")
    desired = found.tables[0].desired()

    assert (desired.create.throughput, desired.create.stream.view_type) == (None, "NEW_IMAGE")
    assert (desired.expires_by, desired.recovery_days) == ("until", 35)
    assert desired.create.sse == {"Enabled": True, "SSEType": "KMS"}
    assert json.loads(desired.policy)["Statement"][0]["Resource"].endswith("3333:table/Things")
    assert found.notes[1].endswith("--parameter Key=VALUE, or the table has the default key")
    assert found.notes[2] == "app/0.yaml, line 14: KinesisStreamSpecification is passed over"


def test_a_global_table_has_the_settings_of_this_regions_replica():
    (found,) = read(table(*GLOBAL, kind="GlobalTable", mode="PROVISIONED")).tables

    assert found.regions == ("eu-west-1", "us-east-1")
    assert found.body["ProvisionedThroughput"] == {"ReadCapacityUnits": 7, "WriteCapacityUnits": 2}
    assert found.body["AutoScaling"] == {
        "Write": {"MinCapacity": 2, "MaxCapacity": 9, "TargetValue": 70}
    }
    assert found.body["Tags"] == [{"Key": "here", "Value": "1.10"}]


def test_a_simple_table_has_sams_defaults():
    text = """
Resources:
  Plain: {Type: AWS::Serverless::SimpleTable}
  Other:
    Type: AWS::Serverless::SimpleTable
    Properties:
      PrimaryKey: {Name: n, Type: Number}
      ProvisionedThroughput: {ReadCapacityUnits: 1, WriteCapacityUnits: 2}
      Tags: {team: shop}
"""
    plain, other = (each.as_created() for each in read(text).tables)

    assert (plain.hash_key.name, plain.hash_key.type) == ("id", "S")
    assert (plain.billing_mode, other.billing_mode) == ("PAY_PER_REQUEST", "PROVISIONED")
    assert (other.hash_key.type, other.tags) == ("N", (("team", "shop"),))


@pytest.mark.parametrize(
    "text, said",
    [
        (table(mode="PROVISIONED"), "line 2: table Things: One or more parameter values were"),
        (table("TimeToLive: {}"), "line 8: Properties cannot have TimeToLive"),
        (table("Tagz: []"), "line 8: Properties cannot have Tagz; is it Tags?"),
        (table("DeletionProtectionEnabled: maybe"), "line 8: DeletionProtectionEnabled must be"),
        (table(*GLOBAL[1:], kind="GlobalTable"), "several Regions needs StreamSpecification"),
        (table() + "---\n" + table(), "line 10: table Things is in app/0.yaml, line 2 already"),
        ("Resources: {'Fn::ForEach::A': [a, [b], {c: {Type: AWS::DynamoDB::Table}}]}", "ForEach"),
        ('{"Table": {"TableName": "abc"}}', "line 1: the description lacks KeySchema"),
        ('{"TableName": "abc", "KeySchemas": []}', "is it KeySchema?"),
        ("apiVersion: stator.dev/v1alpha1\nkind: Table\nspec: {tableName: abc}", "is missing"),
        ("Items: []", "this is not a template of CloudFormation"),
        ("# nothing", "this is not a template of CloudFormation"),
    ],
)
def test_what_aws_would_refuse_is_refused(text, said):
    assert said in refusal(text)


def test_a_model_has_the_items_of_its_facets_and_a_wrong_one_is_named():
    text = (EXAMPLES / "workbench.json").read_text()

    assert read(text).tables[0].items[1]["Returned"] == {"BOOL": False}
    assert len(read(text.replace("LOAN#Ada", "TITLE#Emma")).tables[0].items) == 1
    said = refusal(text.replace('{"N": "1815"}', '{"S": "1815"}'))
    assert said.startswith("app/0.yaml, line 22: an item of Library: ")


def test_a_sample_item_that_is_too_large_is_refused_before_its_table_is_made():
    text = (EXAMPLES / "workbench.json").read_text()

    said = refusal(
        text.replace('{"N": "1815"}', f'{{"N": "1815"}}, "x": {{"S": "{"x" * 409_600}"}}')
    )

    assert "line 22: an item of Library: Item size has exceeded" in said


def test_a_stack_that_is_nested_twice_is_told_to_name_its_table():
    nested = "{Type: AWS::Serverless::Application, Properties: {Location: inner.yaml}}"

    said = refusal(f"Resources: {{A: {nested}, B: {nested}}}", beside={"app/inner.yaml": table()})

    assert "line 2: two stacks would make the table Things; give it a TableName" in said
