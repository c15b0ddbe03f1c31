"""Which MetricDataQueries are refused."""

import pytest

from support.monitoring.metric_requests import data
from support.monitoring.past_minutes import refusal, stat


@pytest.mark.parametrize(
    "queries, said",
    [
        ([], "from 1 to 500 members"),
        ([stat(f"m{number}", "a") for number in range(501)], "from 1 to 500 members"),
        ([stat("a", "a")] * 2, "not unique"),
        ([stat("A", "a")], "The value A for parameter Id is not matching"),
        ([{"Id": "a"}], "either MetricStat or Expression"),
        ([stat("a", "a", Expression="1")], "either MetricStat or Expression"),
        ([stat("a", "a", "IQM")], "The statistic IQM is not supported"),
        ([stat("a", "a", period=10)], "multiple of 60"),
        ([{"Id": "a", "MetricStat": {}}], "3 validation errors"),
        ([{"Id": f"e{n}", "Expression": "1" * 2_000} for n in range(26)], "together exceed"),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_queries_are_refused(queries, said):
    assert said in refusal(data, queries)
