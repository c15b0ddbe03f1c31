# A table whose name, units and index depend on the stage, and a global table.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Stage: {Type: String, Default: dev, AllowedValues: [dev, prod]}
Mappings:
  Units:
    dev: {Read: 5, Write: 5}
    prod: {Read: 200, Write: 50}
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
Resources:
  Invoices:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub invoices-${Stage}
      AttributeDefinitions:
        - {AttributeName: customer, AttributeType: S}
        - {AttributeName: number, AttributeType: N}
        - !If [IsProd, {AttributeName: due, AttributeType: S}, !Ref AWS::NoValue]
      KeySchema:
        - {AttributeName: customer, KeyType: HASH}
        - {AttributeName: number, KeyType: RANGE}
      ProvisionedThroughput: &units
        ReadCapacityUnits: !FindInMap [Units, !Ref Stage, Read]
        WriteCapacityUnits: !FindInMap [Units, !Ref Stage, Write]
      GlobalSecondaryIndexes: !If
        - IsProd
        - - IndexName: ByDue
            KeySchema: [{AttributeName: due, KeyType: HASH}]
            Projection: {ProjectionType: KEYS_ONLY}
            ProvisionedThroughput: *units
        - !Ref AWS::NoValue
      Tags: [{Key: stage, Value: !Ref Stage}]
  Sessions:
    Type: AWS::DynamoDB::GlobalTable
    Properties:
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_AND_OLD_IMAGES}
      TimeToLiveSpecification: {AttributeName: expires, Enabled: true}
      Replicas: [{Region: us-east-1}, {Region: eu-west-1}]
  Receipts:
    Type: AWS::S3::Bucket
