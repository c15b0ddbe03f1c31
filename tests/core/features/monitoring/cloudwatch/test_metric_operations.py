"""GetMetricStatistics, GetMetricData and ListMetrics on known minutes."""

from math import ceil

import pytest

from stator_core.model.samples import of_table
from support.monitoring.metric_requests import data, listed, statistics
from support.monitoring.past_minutes import BEGIN, metric, stat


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


def test_five_hundred_metrics_are_a_page():
    past = dict.fromkeys(of_table("Reads", f"t{number:03}") for number in range(501))

    first = listed(past)

    assert len(first["Metrics"]) == 500
    assert listed(past, NextToken=first["NextToken"]) == {"Metrics": [metric("t500")]}
