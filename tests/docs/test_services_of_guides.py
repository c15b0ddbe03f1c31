"""What popular guides to DynamoDB name either has a page, or a line in docs/differences.md."""

import re

import pytest

from docs.pages import ROOT, table_rows

DOCS = ROOT / "docs"
ROWS = table_rows((DOCS / "differences.md").read_text(encoding="utf-8"), "at AWS")

# By the page that says how they work here.
WORKING = {
    "develop/streams.md": "Streams",
    "develop/time-to-live.md": "time to live",
    "develop/clients.md": "TransactWriteItems",
    "develop/partiql.md": "PartiQL",
    "develop/dynamodb-local.md": "DynamoDB Local",
    "global-tables/replicate.md": "global table",
    "global-tables/reference.md": "MultiRegionConsistency, CreateGlobalTable",
    "backups/back-up-and-restore.md": "point-in-time, create-backup",
    "backups/export-and-import.md": "S3, export, import",
    "cache/clients.md": "DAX",
    "capacity/auto-scaling.md": "Application Auto Scaling, DynamoDBWriteCapacityUtilization",
    "capacity/throttling.md": "burst, ProvisionedThroughputExceededException",
    "access/iam.md": "IAM",
    "access/permissions.md": "LeadingKeys",
    "triggers/reference.md": "Lambda",
    "triggers/kinesis.md": "Kinesis",
    "production/opentofu.md": "Terraform",
    "monitoring/hot-keys.md": "insight",
    "monitoring/cloudwatch.md": (
        "alarms, ConsumedReadCapacityUnits, ProvisionedReadCapacityUnits, likewise for writes, "
        "ReadThrottleEvents, ThrottledRequests, SuccessfulRequestLatency, SystemErrors, "
        "UserErrors, ReturnedItemCount, ReplicationLatency"
    ),
}
REPLACED = (
    "OpenSearch, Elasticsearch, Firehose, Athena, Glue, Redshift, SQS, SNS, PagerDuty, Slack, "
    "EventBridge, AWS Backup, S3 Lifecycle, Glacier, Deep Archive, Route 53, "
    "Application Load Balancer, Fault Injection Simulator, Organizations, SCPs, VPC endpoints, "
    "PrivateLink, EC2, ECS, EKS, API Gateway, Lambda functions, KMS, CloudTrail, CloudFormation, "
    "StackSets, Management Console, CloudWatch Dashboards, Logs Insights, Cost Explorer, "
    "Pricing Calculator, Billing Dashboard, reserved capacity, adaptive capacity, Standard-IA, "
    "ElastiCache, RDS, ReadLatency, WriteLatency, ConsumedCapacityUnits, ConsumedRCU, "
    "ProvisionedCapacityUnits, IteratorAgeMilliseconds, ConflictCount, BillingEstimate"
)


@pytest.mark.parametrize("page", WORKING)
def test_what_works_is_on_its_page(page):
    text = " ".join((DOCS / page).read_text(encoding="utf-8").lower().split())

    assert [each for each in WORKING[page].split(", ") if each.lower() not in text] == []


def test_each_other_name_has_one_line_that_links_to_what_to_use():
    lines_of = lambda name: sum(bool(re.search(rf"\b{name}\b", named)) for named, _ in ROWS)

    assert [each for each in REPLACED.split(", ") if lines_of(each) != 1] == []
    assert [named for named, instead in ROWS if "](" not in instead] == []


def test_the_metrics_to_use_instead_exist():
    metrics = (DOCS / "monitoring" / "metrics.md").read_text(encoding="utf-8")
    named = re.findall(r"stator_\w+", " ".join(instead for _, instead in ROWS))

    assert named and [each for each in named if each not in metrics] == []
