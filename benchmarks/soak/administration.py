"""What people do beside the applications: temporary tables, dashboards, backups and new keys."""

from __future__ import annotations

from collections import deque

from harness.calls import Json, until
from soak.applications import Application, Load, Shop, definition, key, text
from soak.deployment import Deployment

SHOP_WRITES = {
    "Namespace": "AWS/DynamoDB",
    "MetricName": "ConsumedWriteCapacityUnits",
    "Dimensions": [{"Name": "TableName", "Value": Shop.table}],
    "Period": 60,
}
DASHBOARD_SECONDS = 900


class TemporaryTables(Application):
    """Tables with new names, as a team's tests make them. Each has auto scaling."""

    table = "Temporary"

    def __init__(self, servers: Deployment, load: Load, *, with_streams: bool) -> None:
        super().__init__(servers, load)
        self._stream = "NEW_IMAGE" if with_streams else None
        self._scaling = servers.service("application-autoscaling")
        self._steps = deque((self._create, self._fill, self._delete))

    def step(self) -> None:
        self._steps[0]()
        self._steps.rotate(-1)

    def _create(self) -> None:
        self.table = f"Temporary{next(self.numbers):05}"
        units = {"ProvisionedThroughput": {"ReadCapacityUnits": 500, "WriteCapacityUnits": 500}}
        request = definition(self.table, ("colour", "shade"), stream=self._stream)
        request["GlobalSecondaryIndexes"][0] |= units
        self.servers.call("CreateTable", **request | units | {"BillingMode": "PROVISIONED"})

    def _target(self) -> dict[str, str]:
        return {
            "ServiceNamespace": "dynamodb",
            "ResourceId": f"table/{self.table}",
            "ScalableDimension": "dynamodb:table:WriteCapacityUnits",
        }

    def _fill(self) -> None:
        self.until_active()
        self._scaling.register_scalable_target(**self._target(), MinCapacity=500, MaxCapacity=900)
        metric = {"PredefinedMetricType": "DynamoDBWriteCapacityUtilization"}
        self._scaling.put_scaling_policy(
            **self._target(),
            PolicyName="writes",
            PolicyType="TargetTrackingScaling",
            TargetTrackingScalingPolicyConfiguration={
                "TargetValue": 70,
                "PredefinedMetricSpecification": metric,
            },
        )
        self.write(
            key(each) | {"colour": text(each % 3), "shade": text(each)} | self.body(900)
            for each in range(4 * self.load.batch_items)
        )

    def _delete(self) -> None:
        self._scaling.deregister_scalable_target(**self._target())
        self.call("DeleteTable")


class Administrator(Application):
    """Watches the shop, reads its stream, and backs it up."""

    table = Shop.table

    def set_up(self) -> None:
        self._cloudwatch = self.servers.service("cloudwatch")
        self._stream = {"StreamArn": self.until_active()["LatestStreamArn"]}
        self._backup: str | None = None
        self._cloudwatch.put_metric_alarm(
            **SHOP_WRITES,
            AlarmName="orders",
            Statistic="Sum",
            EvaluationPeriods=1,
            Threshold=1,
            ComparisonOperator="GreaterThanThreshold",
        )
        self.requests = {
            "DescribeTable": self.until_active,
            "reading a stream": self._read_stream,
            "GetMetricStatistics": self._read_dashboard,
        }

    def end_day(self) -> None:
        """Rotate the key, and replace yesterday's backup."""
        call = self.servers.call
        self.servers.rotate_key()
        if (arn := self._backup) is not None:
            until(
                lambda: call("DescribeBackup", BackupArn=arn)["BackupDescription"]["BackupDetails"],
                "BackupStatus",
                "AVAILABLE",
            )
            call("DeleteBackup", BackupArn=arn)
        self._backup = self.call("CreateBackup", BackupName="daily")["BackupDetails"]["BackupArn"]

    def _read_stream(self) -> None:
        def call(operation: str, **members: object) -> Json:
            return self.servers.call(f"DynamoDBStreams_20120810.{operation}", **members)

        shards = call("DescribeStream", **self._stream)["StreamDescription"]["Shards"]
        shard = self._stream | {"ShardId": shards[:2][-1]["ShardId"]}  # The oldest may expire now.
        iterator = call("GetShardIterator", **shard, ShardIteratorType="TRIM_HORIZON")
        call("GetRecords", **iterator, Limit=5)

    def _read_dashboard(self) -> None:
        now = int(self.servers.now())
        self._cloudwatch.get_metric_statistics(
            **SHOP_WRITES, Statistics=["Sum"], StartTime=now - DASHBOARD_SECONDS, EndTime=now
        )
