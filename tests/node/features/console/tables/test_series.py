"""CloudWatch's points become lines."""

import asyncio

from stator_node.features.console.tables.series import SPANS, charts_of

NOW = 1_800_000_000


class CloudWatch:
    def __init__(self, **points):
        self._points = points

    async def pages(self, operation, *_, **members):
        results = []
        for each in members.get("MetricDataQueries", ()):
            points = self._points.get(each["MetricStat"]["Metric"]["MetricName"], {})
            results.append(
                {"Id": each["Id"], "Timestamps": [*points], "Values": [*points.values()]}
            )
        yield {"MetricDataResults": results}


def test_units_are_a_second_and_a_level_holds_until_it_is_told_again():
    api = CloudWatch(
        ConsumedReadCapacityUnits={NOW - 60: 120},
        ProvisionedReadCapacityUnits={NOW - 120: 9, NOW - 240: 5},
    )

    reads, writes, *rest = asyncio.run(charts_of(api, {"TableName": "t"}, "", SPANS["1h"], NOW))

    consumed, provisioned = reads.lines
    assert [consumed.values[NOW - each] for each in (120, 60, 0)] == [0, 2, 0]
    assert [provisioned.values.get(at) for at in reads.periods[-6:]] == [None, 5, 5, 9, 9, 9]
    assert [each.label for each in writes.lines] == ["Consumed"]
    assert [each.title for each in rest] == ["Throttle events", "Refused writes"]
