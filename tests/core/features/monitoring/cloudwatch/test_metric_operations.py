"""GetMetricStatistics, GetMetricData and ListMetrics on known minutes."""

from bisect import bisect_left
from functools import reduce
from math import ceil

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.monitoring.cloudwatch import members, metric_operations
from stator_core.features.monitoring.cloudwatch.statistics import statistic
from stator_core.model.samples import LATENCY_MILLISECONDS, Point, of_table, series, value
from support.past_minutes import BEGIN, finish, metric, minutes, reads, refusal, stat

NOW = BEGIN + 86_400
PAST = reads("a", 1, 2, None, 4, Point(3, 30, 5, 20), 6) | reads("b", None, 7)
SPAN = {"StartTime": BEGIN, "EndTime": BEGIN + 600}


def statistics(past=PAST, now=NOW, **more):
    body = metric("a") | SPAN | {"Period": 60, "Statistics": ["Sum"]} | more
    return finish(metric_operations.get_metric_statistics(body, now), past)["Datapoints"]


def data(queries, past=PAST, **more):
    body = {"MetricDataQueries": queries, **SPAN, **more}
    return finish(metric_operations.get_metric_data(body, NOW), past)


def listed(past, **body):
    return finish(metric_operations.list_metrics(body, NOW), past)


def latency(milliseconds):
    place = bisect_left(LATENCY_MILLISECONDS, milliseconds)
    return value(milliseconds)._replace(buckets=(0,) * place + (1,))


def test_periods_begin_in_the_minute_of_the_start_and_the_end_does_not_count():
    span = {"StartTime": BEGIN + 119.5, "EndTime": BEGIN + 300}

    assert statistics(Period=120, Statistics=list(members.STATISTICS), **span) == [
        {"Timestamp": BEGIN + 60, "Unit": "Count", "SampleCount": 1}
        | {"Average": 2, "Sum": 2, "Minimum": 2, "Maximum": 2},
        {"Timestamp": BEGIN + 180, "Unit": "Count", "SampleCount": 4}
        | {"Average": 8.5, "Sum": 34, "Minimum": 4, "Maximum": 20},
    ]


@pytest.mark.parametrize(
    "other",
    [
        {"Dimensions": []},
        {"Dimensions": [*metric("a")["Dimensions"], {"Name": "Operation", "Value": "Scan"}]},
        {"Namespace": "AWS/EC2"},
        {"Unit": "Bytes"},
        {"now": BEGIN + 15 * 86_400 + 600},
    ],
)
def test_a_metric_has_points_under_its_exact_name_for_fifteen_days(other):
    assert len(statistics(Unit="Count", now=BEGIN + 15 * 86_400)) == 5
    assert statistics(**other) == []


@given(st.lists(st.floats(0.01, 30_000), min_size=1), st.integers(0, 100))
def test_a_percentile_lies_in_the_bucket_of_the_true_one(values, percent):
    true = sorted(values)[max(0, ceil(percent / 100 * len(values)) - 1)]
    bounds, place = (0, *LATENCY_MILLISECONDS, 30_000), bisect_left(LATENCY_MILLISECONDS, true)

    told = statistic(f"p{percent}", reduce(Point.plus, map(latency, values)))

    low, high = max(bounds[place], min(values)), min(bounds[place + 1], max(values))
    assert low - 1e-9 <= told <= high + 1e-9


def test_percentiles_are_given_where_a_distribution_is_kept_or_all_values_are_equal():
    name = "SuccessfulRequestLatency"
    point = reduce(Point.plus, map(latency, (11, 12, 13, 21)))
    asked = {"Statistics": None, "ExtendedStatistics": ["p50", "p99.9"]}

    [found] = statistics({of_table(name, "a"): minutes(point)}, MetricName=name, **asked)

    assert found["Unit"] == "Milliseconds"
    assert found["ExtendedStatistics"] == {"p50": 16, "p99.9": pytest.approx(20.99)}
    assert [each["ExtendedStatistics"]["p50"] for each in statistics(**asked)] == [1, 2, 4, 6]


@pytest.mark.parametrize(
    "change, said",
    [
        ({"Namespace": None}, "MissingParameter: The parameter Namespace is required."),
        ({"Statistics": []}, "InvalidParameterCombination: Must specify either"),
        ({"ExtendedStatistics": ["p9"]}, "InvalidParameterCombination: Must specify either"),
        ({"Statistics": [], "ExtendedStatistics": ["tm99"]}, "InvalidParameterValue: The stat"),
        ({"Statistics": ["Mean"]}, "'Mean' at 'statistics.1.member' failed"),
        ({"Period": 90}, "InvalidParameterValue: The parameter Period must be a multiple of 60."),
        ({"Period": 0}, "Value '0' at 'period'"),
        ({"Period": "60"}, "SerializationException"),
        ({"EndTime": BEGIN}, "StartTime must not equal parameter EndTime."),
        ({"EndTime": 1}, "StartTime must be less than parameter EndTime."),
        ({"EndTime": 1e300}, "at 'endTime' failed"),
        ({"EndTime": BEGIN + 86_401}, "InvalidParameterCombination: You have requested up to 1441"),
        ({"Dimensions": [None]}, "Value null at 'dimensions.1.member' failed"),
        ({"Dimensions": [{"Name": "a"}]}, "Value null at 'dimensions.1.member.value' failed"),
    ],
)
def test_statistics_are_refused(change, said):
    assert said in refusal(lambda: statistics(**change))


def test_data_comes_newest_first_for_the_queries_that_return_it():
    queries = [stat("a", "a", "Maximum", 180), stat("b", "b", ReturnData=False)]
    queries.append(stat("c", "c", Label="${PROP('Dim.TableName')}: ${LABEL}"))

    assert data(queries) == {
        "MetricDataResults": [
            {"Id": "a", "Label": "Reads Maximum", "StatusCode": "Complete"}
            | {"Timestamps": [BEGIN + 180, BEGIN], "Values": [20, 2]},
            {"Id": "c", "Label": "c: Reads", "StatusCode": "Complete"}
            | {"Timestamps": [], "Values": []},
        ],
        "Messages": [],
    }


@pytest.mark.parametrize(
    "other, labels", [("Maximum", ["Reads Sum", "Reads Maximum"]), ("Sum", ["Reads", "Reads"])]
)
def test_labels_tell_two_statistics_of_a_metric_apart(other, labels):
    results = data([stat("a", "a", "Sum"), stat("b", "a", other)])["MetricDataResults"]

    assert [each["Label"] for each in results] == labels


@pytest.mark.parametrize("order", ["TimestampAscending", "TimestampDescending"])
@pytest.mark.parametrize("most", [1, 2, 5, 6])
def test_pages_together_are_the_whole(most, order):
    def points(page):
        results = page["MetricDataResults"]
        return [(it["Id"], it["Label"], at) for it in results for at in it["Timestamps"]]

    queries = [stat("a", "a"), {"Id": "e", "Expression": "[b, a]"}, stat("b", "b", Label="b")]
    pages = [data(queries, ScanBy=order, MaxDatapoints=most)]
    while token := pages[-1].get("NextToken"):
        pages.append(data(queries, ScanBy=order, MaxDatapoints=most, NextToken=token))

    assert [each for page in pages for each in points(page)] == points(data(queries, ScanBy=order))
    assert len(pages) == ceil(12 / most)
    assert (pages[0]["MetricDataResults"][0]["StatusCode"] == "PartialData") == (most < 5)


def test_a_page_ends_where_its_work_does_and_one_query_over_the_bound_is_refused():
    span = {"StartTime": 0, "EndTime": BEGIN}
    filling = {"Id": "e", "Expression": "TIME_SERIES(1)"}

    first = data([stat("a", "a"), filling], **span)

    assert [each["Id"] for each in first["MetricDataResults"]] == ["a"]
    assert "more than 500000 values" in refusal(
        lambda: data([stat("a", "a"), filling], NextToken=first["NextToken"], **span)
    )


def test_reading_and_searching_are_bounded_even_where_they_find_nothing():
    past = {of_table("Reads", f"t{number}"): {} for number in range(501)}
    days = {"StartTime": NOW - 15 * 86_400, "EndTime": NOW}

    def said(text, times, **span):
        expression = "+".join([f"SUM(SEARCH('{text}', 'Sum'))"] * times)
        return refusal(lambda: data([{"Id": "e", "Expression": expression}], past, **span))

    assert "500 metrics from one SEARCH" in said("Reads", 1)
    assert "20 searches" in said("t500", 21)
    assert "1000000 stored minutes" in said("t1", 13, **days)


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


@pytest.mark.parametrize(
    "token", ["x", "ü", members.token("ListMetrics", ""), members.token("GetMetricData", "", 0, 0)]
)
def test_a_token_of_elsewhere_is_refused(token):
    assert refusal(lambda: data([stat("a", "a")], NextToken=token)).startswith("InvalidNextToken")


def test_metrics_are_listed_by_any_of_their_dimensions():
    past = dict.fromkeys([of_table("Reads", "a"), of_table("Reads", "a", "i"), series("Errors")])

    def count(**body):
        return len(listed(past, **body)["Metrics"])

    assert listed(past, MetricName="Reads")["Metrics"][1] == metric("a")
    assert (count(), count(Namespace="AWS/DynamoDB"), count(Namespace="AWS/EC2")) == (3, 3, 0)
    assert count(Dimensions=metric("a")["Dimensions"]) == 2
    assert count(Dimensions=metric("b")["Dimensions"]) == 0
    assert count(Dimensions=[{"Name": "GlobalSecondaryIndexName"}]) == 1


def test_five_hundred_metrics_are_a_page():
    past = dict.fromkeys(of_table("Reads", f"t{number:03}") for number in range(501))

    first = listed(past)

    assert len(first["Metrics"]) == 500
    assert listed(past, NextToken=first["NextToken"]) == {"Metrics": [metric("t500")]}
