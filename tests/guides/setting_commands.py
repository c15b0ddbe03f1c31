"""The guides' commands on a table's settings: streams, expiry, consistency, recovery."""

from guides.commands import ANY, Command, Section, table

TABLE_SETTINGS = Section(
    "streams, expiry, encryption and billing as settings",
    (
        Command(
            r"""aws dynamodb update-table \
  --table-name Orders \
  --stream-specification StreamEnabled=true,StreamViewType=NEW_AND_OLD_IMAGES""",
            {
                "TableDescription": {
                    "StreamSpecification": {
                        "StreamEnabled": True,
                        "StreamViewType": "NEW_AND_OLD_IMAGES",
                    },
                    "LatestStreamArn": ANY,
                }
            },
        ),
        Command(
            r"""aws dynamodb update-time-to-live \
  --table-name SessionTable \
  --time-to-live-specification "Enabled=true, AttributeName=expireAt"
""",
            {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "expireAt"}},
        ),
        Command(
            r"""aws dynamodb create-table \
  --table-name SecureTable \
  --sse-specification Enabled=true,SSEType=KMS,"""
            r"""KMSMasterKeyId=arn:aws:kms:us-east-2:123456789012:key/abcd-1
""",
            {"TableDescription": {"TableName": "SecureTable", "TableStatus": "CREATING"}},
            mended="aws dynamodb create-table --table-name SecureTable "
            "--sse-specification Enabled=true,SSEType=KMS,"
            "KMSMasterKeyId=arn:aws:kms:us-east-2:123456789012:key/abcd-1 "
            "--attribute-definitions AttributeName=id,AttributeType=S "
            "--key-schema AttributeName=id,KeyType=HASH --billing-mode PAY_PER_REQUEST",
            flaw="the keys, which CreateTable requires",
        ),
        Command(
            r"""aws dynamodb update-table \
--table-name Orders \
--billing-mode PAY_PER_REQUEST
""",
            {"TableDescription": {"BillingModeSummary": {"BillingMode": "PAY_PER_REQUEST"}}},
        ),
    ),
    tables=(
        table(
            "Orders",
            "OrderId",
            BillingMode="PROVISIONED",
            ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
        ),
        table("SessionTable", "ItemID"),
    ),
)

ORDERS_TABLE = Section(
    "a table to export later",
    (
        Command(
            r"""aws dynamodb create-table \
--table-name OrdersTable \
--attribute-definitions \
  AttributeName=OrderId,AttributeType=S \
--key-schema \
  AttributeName=OrderId,KeyType=HASH \
--billing-mode PAY_PER_REQUEST
""",
            {"TableDescription": {"TableName": "OrdersTable"}},
        ),
        Command(
            r"""aws dynamodb put-item \
--table-name OrdersTable \
--item '{"OrderId": {"S": "ORD1001"}, "UserId": {"S": "U001"},"""
            r""" "Total": {"N": "450"}, "Date": {"S": "2025-01-01T00:00:00Z"}}
""",
            mended=r"""aws dynamodb put-item \
--table-name OrdersTable \
--item '{"OrderId": {"S": "ORD1001"}, "UserId": {"S": "U001"},"""
            r""" "Total": {"N": "450"}, "Date": {"S": "2025-01-01T00:00:00Z"}}'
""",
            flaw="the closing quote",
        ),
        Command(
            r"""aws dynamodb put-item \
--table-name OrdersTable \
--item '{"OrderId": {"S": "ORD1002"}, "UserId": {"S": "U002"},"""
            r""" "Total": {"N": "999"}, "Date": {"S": "2025-01-02T00:00:00Z"}'}
""",
            mended=r"""aws dynamodb put-item \
--table-name OrdersTable \
--item '{"OrderId": {"S": "ORD1002"}, "UserId": {"S": "U002"},"""
            r""" "Total": {"N": "999"}, "Date": {"S": "2025-01-02T00:00:00Z"}}'
""",
            flaw="the last brace and the closing quote stand in the wrong order",
        ),
        Command("aws dynamodb list-tables", {"TableNames": ["OrdersTable"]}),
        Command(
            "aws dynamodb scan --table-name OrdersTable_Restore --select COUNT",
            {"Count": 2, "ScannedCount": 2},
            mended="aws dynamodb scan --table-name OrdersTable --select COUNT",
            flaw="export_commands.py makes that table; here the original is counted",
        ),
    ),
)

CHANGE_CAPTURE = Section(
    "change capture and expiry",
    (
        Command(
            r"""aws dynamodb create-table \
--table-name OrdersCDC \
--attribute-definitions AttributeName=OrderId,AttributeType=S \
--key-schema AttributeName=OrderId,KeyType=HASH \
--billing-mode PAY_PER_REQUEST \
--stream-specification StreamEnabled=true,StreamViewType=NEW_AND_OLD_IMAGES
""",
            {
                "TableDescription": {
                    "TableName": "OrdersCDC",
                    "StreamSpecification": {
                        "StreamEnabled": True,
                        "StreamViewType": "NEW_AND_OLD_IMAGES",
                    },
                }
            },
        ),
        Command(
            'aws dynamodb describe-table --table-name OrdersCDC --query "Table.LatestStreamArn"',
            ANY,
        ),
        Command(
            r"""aws dynamodb update-time-to-live \
--table-name OrdersCDC \
--time-to-live-specification "Enabled=true, AttributeName=expiresAt"
""",
            {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "expiresAt"}},
        ),
        Command(
            "aws dynamodb describe-time-to-live --table-name OrdersCDC",
            {"TimeToLiveDescription": {"TimeToLiveStatus": ANY, "AttributeName": "expiresAt"}},
        ),
        Command(
            r"""# Expires in 1 hour
EXPIRY=$(($(date +%s) + 3600))

aws dynamodb put-item \
--table-name OrdersCDC \
--item '{"OrderId":{"S":"ORD2001"}, "UserId":{"S":"U002"},"""
            r""" "Total":{"N":"999"}, "expiresAt":{"N":"'${EXPIRY}'"}}
""",
            mended=r"""EXPIRY=$(($(date +%s) + 3600))

aws dynamodb put-item \
--table-name OrdersCDC \
--item '{"OrderId":{"S":"ORD2001"}, "UserId":{"S":"U002"},"""
            r""" "Total":{"N":"999"}, "expiresAt":{"N":"'${EXPIRY}'"}}'
""",
            flaw="the closing quote",
        ),
    ),
)

CONSISTENCY = Section(
    "weak and strong reads; a table to replicate later",
    (
        Command(
            r"""aws dynamodb get-item \
  --table-name Orders \
  --key '{"OrderId": {"S": "ORD1001"}}'
""",
            {"Item": {"OrderId": {"S": "ORD1001"}}},
        ),
        Command(
            r"""aws dynamodb get-item \
  --table-name Orders \
  --key '{"OrderId": {"S": "ORD1001"}}' \
  --consistent-read
""",
            {"Item": {"OrderId": {"S": "ORD1001"}}},
        ),
        Command(
            r"""aws dynamodb create-table \
--table-name OrdersGlobal \
--attribute-definitions AttributeName=OrderId,AttributeType=S \
--key-schema AttributeName=OrderId,KeyType=HASH \
--billing-mode PAY_PER_REQUEST \
--region us-east-2
""",
            {"TableDescription": {"TableName": "OrdersGlobal"}},
        ),
        Command(
            r"""aws dynamodb put-item \
--table-name OrdersGlobal \
--item '{"OrderId":{"S":"ORD5001"}, "UserId":{"S":"U100"}, "Total":{"N":"450"} }' \
--region us-east-2
"""
        ),
    ),
    tables=(table("Orders", "OrderId"),),
    items={"Orders": ({"OrderId": {"S": "ORD1001"}},)},
)

RECOVERY_IS_ON = {
    "ContinuousBackupsDescription": {
        "PointInTimeRecoveryDescription": {
            "PointInTimeRecoveryStatus": "ENABLED",
            "EarliestRestorableDateTime": ANY,
            "LatestRestorableDateTime": ANY,
        }
    }
}
RECOVERY = Section(
    "point-in-time recovery",
    (
        Command(
            r"""aws dynamodb update-continuous-backups \
  --table-name OrdersTable \
  --point-in-time-recovery-specification PointInTimeRecoveryEnabled=true
""",
            RECOVERY_IS_ON,
        ),
        Command(
            r"""aws dynamodb describe-continuous-backups \
  --table-name OrdersTable
""",
            RECOVERY_IS_ON,
        ),
        Command(
            "--restore-date-time 2025-11-12T10:15:00Z",
            mended=r"""aws dynamodb restore-table-to-point-in-time \
  --source-table-name OrdersTable \
  --target-table-name OrdersTable_Restore_2025_11_13 \
  --restore-date-time 2025-11-12T10:15:00Z
""",
            flaw="only the option that changes; its day is before this table's first",
            error="InvalidRestoreTimeException",
        ),
        Command(
            r"""aws dynamodb restore-table-to-point-in-time \
  --source-table-name OrdersTable \
  --target-table-name OrdersTable_Restore_2025_11_13 \
  --use-latest-restorable-time
""",
            {"TableDescription": {"TableStatus": "CREATING"}},
        ),
        Command(
            "aws dynamodb describe-table --table-name OrdersTable_Restore_2025_11_13",
            {"Table": {"TableStatus": "ACTIVE", "ItemCount": 1}},
        ),
    ),
    tables=(table("OrdersTable", "OrderId"),),
    items={"OrdersTable": ({"OrderId": {"S": "ORD1001"}},)},
)

ALARM = Section(
    "monitoring: an alarm for throttling",
    (
        Command(
            r"""aws cloudwatch put-metric-alarm \
--alarm-name "DynamoDBThrottlingAlert" \
--metric-name ThrottledRequests \
--namespace AWS/DynamoDB \
--statistic Sum \
--period 60 \
--threshold 1 \
--comparison-operator GreaterThanThreshold \
--evaluation-periods 1 \
--alarm-actions arn:aws:sns:us-east-1:123456789012:NotifyOps
"""
        ),
        Command(
            "aws cloudwatch describe-alarms",
            {
                "MetricAlarms": [
                    {
                        "AlarmName": "DynamoDBThrottlingAlert",
                        "AlarmActions": ["arn:aws:sns:us-east-1:123456789012:NotifyOps"],
                        "StateValue": "INSUFFICIENT_DATA",  # It names no table.
                    }
                ]
            },
        ),
    ),
)

SECTIONS = (TABLE_SETTINGS, ORDERS_TABLE, CHANGE_CAPTURE, CONSISTENCY, RECOVERY, ALARM)
