"""The filters of ListMetrics. test_metric_math.py has SEARCH."""

from stator_core.model.samples import of_table, series
from support.monitoring.metric_requests import listed
from support.monitoring.past_minutes import metric


def test_metrics_are_listed_by_any_of_their_dimensions():
    past = dict.fromkeys([of_table("Reads", "a"), of_table("Reads", "a", "i"), series("Errors")])

    def count(**body):
        return len(listed(past, **body)["Metrics"])

    assert listed(past, MetricName="Reads")["Metrics"][1] == metric("a")
    assert (count(), count(Namespace="AWS/DynamoDB"), count(Namespace="AWS/EC2")) == (3, 3, 0)
    assert count(Dimensions=metric("a")["Dimensions"]) == 2
    assert count(Dimensions=metric("b")["Dimensions"]) == 0
    assert count(Dimensions=[{"Name": "GlobalSecondaryIndexName"}]) == 1
