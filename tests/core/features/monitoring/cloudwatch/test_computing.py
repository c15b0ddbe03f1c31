"""The work of one request is bounded."""

from stator_core.model.samples import of_table
from support.monitoring.metric_requests import NOW, data
from support.monitoring.past_minutes import BEGIN, refusal, stat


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
