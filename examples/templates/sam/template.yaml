# Two tables, and a function that `stator local --run-functions` calls for each new order.
Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.14, Timeout: 10}
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_IMAGE}
  Shipments:
    Type: AWS::Serverless::SimpleTable
  Ship:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: orders/
      Handler: app.handler
      Environment:
        Variables: {SHIPMENTS: !Ref Shipments}
      Events:
        NewOrder:
          Type: DynamoDB
          Properties:
            Stream: !GetAtt Orders.StreamArn
            StartingPosition: TRIM_HORIZON
            BatchSize: 10
            FilterCriteria:
              Filters: [{Pattern: '{"eventName": ["INSERT"]}'}]
