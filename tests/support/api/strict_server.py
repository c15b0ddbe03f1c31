"""`stator local --strict --test-clock` as boto3 meets it, from any Region."""

from __future__ import annotations

import contextlib
import json

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from support import blackbox
from support.table_bodies import create_body

HOME, AWAY = "eu-west-1", "us-west-2"
STRICT = ("--strict", "--test-clock")
QUICK = (*STRICT, "--table-delay-seconds", "0")


class StrictServer:
    def __init__(self, url):
        self.url, self._clients = url, {}

    def client(self, region=HOME, service="dynamodb"):
        if (region, service) not in self._clients:
            self._clients[region, service] = boto3.client(
                service,
                endpoint_url=self.url,
                region_name=region,
                aws_access_key_id="any",
                aws_secret_access_key="any",
                config=Config(retries={"total_max_attempts": 1}),
            )
        return self._clients[region, service]

    def advance(self, seconds):
        body = json.dumps({"advance_seconds": seconds}).encode()
        with contextlib.closing(blackbox.Connection(self.url)) as connection:
            assert connection.send("POST", "/_stator/clock", body, {}).status == 200

    def create(self, name, region=HOME, **members):
        """The table's description, once it is ACTIVE."""
        self.client(region).create_table(**create_body(TableName=name, **members))
        return self.rested(name, region)

    def update(self, name, **members):
        self.client().update_table(TableName=name, **members)
        return self.rested(name)

    def scale_writes(self, resource, region=HOME):
        """Give `table/NAME`, or an index of it, a target of one unit and a policy."""
        kind = "index" if "/index/" in resource else "table"
        target = {"ServiceNamespace": "dynamodb", "ResourceId": resource}
        target["ScalableDimension"] = f"dynamodb:{kind}:WriteCapacityUnits"
        metric = {"PredefinedMetricType": "DynamoDBWriteCapacityUtilization"}
        scaling = self.client(region, "application-autoscaling")
        scaling.register_scalable_target(**target, MinCapacity=1, MaxCapacity=1)
        scaling.put_scaling_policy(
            **target,
            PolicyName="writes",
            PolicyType="TargetTrackingScaling",
            TargetTrackingScalingPolicyConfiguration={
                "TargetValue": 70,
                "PredefinedMetricSpecification": metric,
            },
        )
        return target

    def rested(self, name, region=HOME):
        def look():
            table = self.client(region).describe_table(TableName=name)["Table"]
            return None if "CREATING" in str(table) or "UPDATING" in str(table) else table

        return blackbox.wait_for(look, f"table {name} at rest")

    def close(self):
        for client in self._clients.values():
            client.close()


@contextlib.contextmanager
def serving(folder, *options):
    folder.mkdir(exist_ok=True)
    process = blackbox.Stator(folder, *options).start()
    try:
        with contextlib.closing(StrictServer(process.url)) as server:
            server.process = process
            yield server
    finally:
        process.stop()


def refusal(call, *given, **members):
    """`Exception: text`."""
    with pytest.raises(ClientError) as refused:
        call(*given, **members)
    return "{Code}: {Message}".format(**refused.value.response["Error"])
