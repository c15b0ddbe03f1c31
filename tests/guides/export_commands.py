"""The guides' commands on export and import."""

from guides.commands import ANY, Command, Section, table

BEGUN = {"ExportDescription": {"ExportStatus": "IN_PROGRESS", "ExportFormat": "DYNAMODB_JSON"}}

EXPORT_AND_IMPORT = Section(
    "export and import",
    (
        Command(
            "aws s3 mb s3://my-dynamodb-exports-$(date +%Y%m%d)",
            ANY,
            mended=r"""mkdir -p data/buckets/my-dynamodb-exports{,-20251113}
aws dynamodb update-continuous-backups --table-name OrdersTable \
--point-in-time-recovery-specification PointInTimeRecoveryEnabled=true""",
            flaw="a bucket is a folder here; the guide does not switch recovery on",
        ),
        Command(
            r"""aws dynamodb export-table-to-point-in-time \
--table-arn arn:aws:dynamodb:us-east-2:123456789012:table/OrdersTable \
--s3-bucket my-dynamodb-exports-20251113 \
--s3-prefix orders-export \
--export-format DYNAMODB_JSON""",
            BEGUN,
        ),
        Command("aws dynamodb list-exports", {"ExportSummaries": [{"ExportStatus": "COMPLETED"}]}),
        Command(
            r"""aws dynamodb export-table-to-point-in-time \
--table-arn arn:aws:dynamodb:us-east-2:123456789012:table/OrdersTable \
--s3-bucket my-dynamodb-exports \
--restore-date-time 2025-11-12T09:30:00Z""",
            BEGUN,
            mended=r"""aws dynamodb export-table-to-point-in-time \
--table-arn arn:aws:dynamodb:us-east-2:123456789012:table/OrdersTable \
--s3-bucket my-dynamodb-exports \
--export-time $(date -u +%FT%TZ)""",
            flaw="the CLI's option is --export-time, and the time must be in the window",
        ),
        Command(
            r"""aws dynamodb import-table \
--table-name OrdersTable_Restore \
--s3-bucket-source S3Bucket=my-dynamodb-exports-20251113,S3KeyPrefix=orders-export \
--input-format DYNAMODB_JSON""",
            {"ImportTableDescription": {"ImportStatus": "IN_PROGRESS"}},
            mended=r"""cd data/buckets/my-dynamodb-exports-20251113
aws dynamodb import-table \
--table-creation-parameters 'TableName=OrdersTable_Restore,BillingMode=PAY_PER_REQUEST,
  AttributeDefinitions=[{AttributeName=OrderId,AttributeType=S}],
  KeySchema=[{AttributeName=OrderId,KeyType=HASH}]' \
--s3-bucket-source S3Bucket=my-dynamodb-exports-20251113,S3KeyPrefix=$(echo */*/*/data/) \
--input-format DYNAMODB_JSON --input-compression-type GZIP""",
            flaw="the CLI has no --table-name here; an export's items are in data/, compressed",
        ),
        Command(
            r"""aws dynamodb describe-import \
--import-arn arn:aws:dynamodb:us-east-2:123456789012:table/OrdersTable_Restore/import/abc123""",
            {"ImportTableDescription": {"ImportStatus": "COMPLETED", "ImportedItemCount": 2}},
            mended=r"""aws dynamodb describe-import \
--import-arn $(aws dynamodb list-imports --query 'ImportSummaryList[0].ImportArn' --output text)""",
            flaw="abc123 stands for the import's id",
        ),
        Command("aws dynamodb scan --table-name OrdersTable_Restore --select COUNT", {"Count": 2}),
    ),
    tables=(table("OrdersTable", "OrderId"),),
    items={"OrdersTable": ({"OrderId": {"S": "ORD1001"}}, {"OrderId": {"S": "ORD1002"}})},
    options=("--account", "123456789012"),
)
