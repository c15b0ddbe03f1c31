"""The alarms of a policy."""

from stator_core.features.capacity.scaling.alarms import alarms_of
from stator_core.features.capacity.scaling.targets import Policy, Target, Tracking
from stator_core.features.capacity.scaling.tracking import Reading
from support.capacity.scaling import INDEX_WRITES

SHOWN = (
    "MetricName",
    "Statistic",
    "Period",
    "ComparisonOperator",
    "Threshold",
    "EvaluationPeriods",
)


def test_thresholds_follow_from_the_percentage_and_the_units():
    policy = Policy(Tracking("p", 70), "id", 0)
    target = Target(INDEX_WRITES, "id", "west", "1", 0, 1, 9, policy=policy)
    alarms = list(alarms_of(target, 2, Reading()))

    assert [tuple(each[name] for name in SHOWN) for each in alarms] == [
        ("ConsumedWriteCapacityUnits", "Sum", 60, "GreaterThanThreshold", 84, 2),
        ("ConsumedWriteCapacityUnits", "Sum", 60, "LessThanThreshold", 60, 15),
        ("ProvisionedWriteCapacityUnits", "Average", 300, "GreaterThanThreshold", 2, 3),
        ("ProvisionedWriteCapacityUnits", "Average", 300, "LessThanThreshold", 2, 3),
    ]
    assert {each["Value"] for each in alarms[0]["Dimensions"]} == {"Music", "by-a"}
