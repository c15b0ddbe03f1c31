// `npm install aws-cdk-lib constructs && npx cdk synth` writes cdk.out/ from this.
const { App, Duration, Stack, Tags } = require("aws-cdk-lib");
const { AttributeType, StreamViewType, TableV2 } = require("aws-cdk-lib/aws-dynamodb");
const lambda = require("aws-cdk-lib/aws-lambda");
const { DynamoEventSource } = require("aws-cdk-lib/aws-lambda-event-sources");

const stack = new Stack(new App(), "Shop");
const baskets = new TableV2(stack, "Baskets", {
  partitionKey: { name: "customer", type: AttributeType.STRING },
  sortKey: { name: "added", type: AttributeType.NUMBER },
  globalSecondaryIndexes: [
    { indexName: "ByProduct", partitionKey: { name: "product", type: AttributeType.STRING } },
  ],
  dynamoStream: StreamViewType.NEW_IMAGE,
  timeToLiveAttribute: "expires",
});
Tags.of(baskets).add("team", "shop");

const announce = new lambda.Function(stack, "Announce", {
  runtime: lambda.Runtime.PYTHON_3_13,
  handler: "index.handler",
  code: lambda.Code.fromInline(
    'import os\ndef handler(event, context):\n    print(len(event["Records"]), "new in", os.environ["TABLE"])\n',
  ),
  environment: { TABLE: baskets.tableName },
  timeout: Duration.seconds(10),
});
announce.addEventSource(
  new DynamoEventSource(baskets, {
    startingPosition: lambda.StartingPosition.TRIM_HORIZON,
    batchSize: 5,
    filters: [lambda.FilterCriteria.filter({ eventName: lambda.FilterRule.isEqual("INSERT") })],
  }),
);
