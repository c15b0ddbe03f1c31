"""A resource gives the table that CloudFormation would make."""

from __future__ import annotations

import json

from support.templates import GLOBAL_PROPERTIES, read, table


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
    (found,) = read(table(*GLOBAL_PROPERTIES, kind="GlobalTable", mode="PROVISIONED")).tables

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
