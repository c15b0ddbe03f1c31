"""The guides' commands for auto scaling, on their table Orders. See `commands.py`."""

from __future__ import annotations

from guides.commands import ANY, Command, Section, table

UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}

AUTO_SCALING = Section(
    "auto scaling",
    (
        Command(
            r"""aws application-autoscaling register-scalable-target \
--service-namespace dynamodb \
--resource-id table/Orders \
--scalable-dimension dynamodb:table:ReadCapacityUnits \
--min-capacity 5 \
--max-capacity 100
""",
            {"ScalableTargetARN": ANY},
        ),
        Command(
            r"""aws application-autoscaling register-scalable-target \
--service-namespace dynamodb \
--resource-id table/Orders \
--scalable-dimension dynamodb:table:WriteCapacityUnits \
--min-capacity 10 \
--max-capacity 100
""",
            {"ScalableTargetARN": ANY},
        ),
        Command(
            r"""aws application-autoscaling put-scaling-policy \
--service-namespace dynamodb \
--resource-id table/Orders \
--scalable-dimension dynamodb:table:WriteCapacityUnits \
--policy-name WriteAutoScalingPolicy \
--policy-type TargetTrackingScaling \
--target-tracking-scaling-policy-configuration '{
  "TargetValue": 70.0,
  "PredefinedMetricSpecification": {
    "PredefinedMetricType": "DynamoDBWriteCapacityUtilization"
  },
  "ScaleInCooldown": 60,
  "ScaleOutCooldown": 60
}'
""",
            {"PolicyARN": ANY, "Alarms": [{"AlarmName": ANY, "AlarmARN": ANY}] * 4},
        ),
        Command(
            "aws dynamodb describe-table --table-name Orders",
            {"Table": {"ProvisionedThroughput": UNITS | {"WriteCapacityUnits": 10}}},
        ),
    ),
    tables=(table("Orders", "OrderID", BillingMode="PROVISIONED", ProvisionedThroughput=UNITS),),
)
