"""Requests are counted as clients hear of them: once, by table, operation and error."""

from __future__ import annotations

import contextlib
from types import SimpleNamespace

import orjson
import pytest

from stator_core import errors
from stator_core.exposition import taken
from stator_core.features.monitoring.usage.by_table import OTHER, TABLES_MAX
from stator_core.model.feeds.stream import ShardIterator
from stator_core.model.refusals import EmptyKey
from stator_core.model.samples import LATENCY_MILLISECONDS, series
from stator_core.requests.transactions.actions import cancelled
from stator_node.engine.operations import request_metrics
from stator_node.engine.operations.request_metrics import CountedExecutor
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from stator_node.pending import Pending
from support.monitoring.metrics_page import MetricsPage

ARN = "arn:aws:dynamodb:us-east-1:111122223333:table/"
MUSIC = {"TableName": "Music"}
TWO_ACTIONS = {"TransactItems": [{"Put": MUSIC}, {"Put": {"TableName": "Films"}}]}


class Gateway:
    """Counts before an executor that answers what a test says."""

    operations = frozenset({"GetItem", "PutItem", "BatchGetItem", "DescribeTable"})

    def __init__(self, *names):
        self.clock = ManualClock()
        self.tables = {name: SimpleNamespace(name=name, arn=ARN + name) for name in names}
        self.counted = CountedExecutor(self, self.clock, lambda: self.tables)

    def execute(self, operation, body, caller):
        self.clock.advance(self._seconds)
        if isinstance(self._answer, BaseException):
            raise self._answer
        return self._answer

    def ask(self, operation, body=MUSIC, answer=b"{}", seconds=0.0):
        self._answer, self._seconds = answer, seconds
        fails = isinstance(answer, BaseException)
        with pytest.raises(type(answer)) if fails else contextlib.nullcontext():
            return self.counted.execute(operation, body, Caller("key", "1", "r"))

    def figures(self):
        return MetricsPage(self.counted.families())

    def sums(self):
        """The new samples but latencies, as `Metric dimension ...`."""
        return {
            " ".join((metric, *dict(dimensions).values())): point.total
            for (metric, dimensions), point in self.counted.samples()
            if metric != "SuccessfulRequestLatency"
        }


@pytest.fixture
def gateway():
    return Gateway("Music", "Films")


def test_a_success_is_told_once_and_shown_for_ever(gateway):
    assert gateway.ask("GetItem", seconds=2**-12) == b"{}"
    gateway.figures()
    gateway.ask("GetItem", {"TableName": ARN + "Music"}, seconds=0.5)
    gateway.ask("GetItem", seconds=0.125)
    gateway.ask("GetItem", answer=EmptyKey("empty"), seconds=8)

    told = dict(gateway.counted.samples())

    point = told[series("SuccessfulRequestLatency", TableName="Music", Operation="GetItem")]
    assert point[:4] == (3, 625.244140625, 0.244140625, 500)
    assert [LATENCY_MILLISECONDS[at] for at, n in enumerate(point.buckets) if n] == [0.25, 250, 500]
    assert gateway.counted.samples() == []
    shown = gateway.figures()
    for of, labels in (("gateway", {}), ("table", {"table": "Music"})):
        assert shown.of(f"stator_{of}_requests_total", error="", **labels) == 3
        assert shown.of(f"stator_{of}_requests_total", error="ValidationException", **labels) == 1
        assert shown.of(f"stator_{of}_request_seconds_count", operation="GetItem", **labels) == 4


def test_the_gateways_buckets_are_those_of_the_first_release(gateway):
    gateway.ask("GetItem", seconds=0.0002)

    shown = gateway.figures()

    bounds = "0.001 0.0025 0.005 0.01 0.025 0.05 0.1 0.25 0.5 1.0 2.5 5.0 10.0 +Inf"
    assert shown.values_of("le", "stator_gateway") == set(bounds.split())
    assert shown.of("stator_gateway_request_seconds_bucket", le="0.001") == 1


def test_an_answer_that_comes_later_is_counted_then_with_its_time(gateway):
    coming, failing = Pending(), Pending()
    answer, refusal = gateway.ask("PutItem", answer=coming), gateway.ask("GetItem", answer=failing)
    assert gateway.figures().samples == []

    gateway.clock.advance(0.3)
    coming.resolve(b"late")
    failing.fail(errors.ServiceUnavailable("away"))

    assert (answer.result(), refusal.error) == (b"late", failing.error)
    shown, name = gateway.figures(), "stator_table_request_seconds_bucket"
    assert [shown.of(name, operation="PutItem", le=le) for le in ("0.25", "0.5")] == [0, 1]
    assert shown.of("stator_table_requests_total", error="ServiceUnavailable") == 1


@pytest.mark.parametrize(
    "error, sums",
    [
        (EmptyKey("empty"), {"UserErrors": 1}),
        (errors.ConditionalCheckFailedException(), {}),
        (errors.ProvisionedThroughputExceededException(), {"ThrottledRequests PutItem Music": 1}),
        (errors.ThrottlingException(), {"ThrottledRequests PutItem Music": 1}),
        (errors.RequestLimitExceeded(), {"ThrottledRequests PutItem Music": 1}),
        (errors.TransactionConflictException(), {"TransactionConflict Music": 1, "UserErrors": 1}),
        (errors.ServiceUnavailable(), {"SystemErrors PutItem Music": 1}),
        (RuntimeError("a bug"), {"SystemErrors PutItem Music": 1}),
    ],
)
def test_an_error_counts_as_cloudwatch_has_it(gateway, error, sums):
    gateway.ask("PutItem", answer=error)

    assert gateway.sums() == sums


@pytest.mark.parametrize(
    "code, sums",
    [
        ("ThrottlingError", {"ThrottledRequests TransactWriteItems Films": 1}),
        ("TransactionConflict", {"TransactionConflict Films": 1, "UserErrors": 1}),
        ("ConditionalCheckFailed", {}),
    ],
)
def test_a_cancellation_counts_for_the_table_that_caused_it(gateway, code, sums):
    gateway.ask("TransactWriteItems", TWO_ACTIONS, cancelled([None, {"Code": code}]))

    assert gateway.sums() == sums


def test_a_batch_of_statements_is_throttled_only_if_all_of_it_is(gateway):
    body = {"Statements": [{"Statement": "DELETE FROM Music"}] * 2}
    throttled = {"Error": {"Code": "ProvisionedThroughputExceeded"}}
    for second, sums in (
        ({}, {}),
        (throttled, {"ThrottledRequests BatchExecuteStatement Music": 1}),
    ):
        gateway.ask("BatchExecuteStatement", body, orjson.dumps({"Responses": [throttled, second]}))

        assert gateway.sums() == sums


def test_a_batch_is_one_request_of_the_gateway_and_one_of_each_table(gateway):
    gateway.ask("BatchGetItem", {"RequestItems": {"Music": {}, ARN + "Music": {}, "Films": {}}})

    shown = gateway.figures()

    assert shown.of("stator_gateway_requests_total") == 1
    assert [shown.of("stator_table_requests_total", table=each) for each in gateway.tables] == [
        1,
        1,
    ]


@pytest.mark.parametrize(
    "operation, body",
    [
        ("BatchGetItem", {"RequestItems": {"Music": {}}}),
        ("BatchWriteItem", {"RequestItems": {ARN + "Music": []}}),
        ("TransactGetItems", {"TransactItems": [{"Get": MUSIC}, {"Get": MUSIC}]}),
        ("TransactWriteItems", {"TransactItems": [{"Put": MUSIC, "Update": None}]}),
        ("TransactWriteItems", TWO_ACTIONS),
        ("ExecuteStatement", {"Statement": "SELECT * FROM Music"}),
    ],
)
def test_a_request_of_one_table_is_counted_as_one_of_several_is(monkeypatch, operation, body):
    def counted():
        gateway = Gateway("Music", "Films")
        for seconds in (0.25, 0.5):
            gateway.ask(operation, body, seconds=seconds)
        return taken(gateway.counted.families()), gateway.counted.samples()

    monkeypatch.setattr(Gateway, "operations", frozenset({operation}))
    fast = counted()
    monkeypatch.setattr(request_metrics, "ONLY_TABLE", {})

    assert fast == counted()
    assert fast[1]


def test_records_are_counted_by_their_stream_whatever_their_items_say(gateway):
    iterator = ShardIterator(f"{ARN}Music/stream/2026", "shard", 0, 0, 0, False).encode()
    image = {"SizeBytes": {"S": '"SizeBytes":99'}}
    records = [{"dynamodb": {"NewImage": image, "SizeBytes": size}} for size in (30, 12)]

    gateway.ask("GetRecords", {"ShardIterator": iterator}, orjson.dumps({"Records": records}))

    of = "GetRecords 2026 Music"
    assert gateway.sums() == {f"ReturnedRecordsCount {of}": 2, f"ReturnedBytes {of}": 42}


@pytest.mark.parametrize("name", ["Nothing", "x/Music", ["Music"], None])
def test_a_name_that_a_client_made_up_makes_no_series(gateway, name):
    gateway.ask("GetItem", {"TableName": name}, errors.ThrottlingException())
    gateway.ask("DropEverything", answer=errors.UnknownOperationException())

    shown = gateway.figures()

    assert shown.values_of("table") == set()
    assert shown.values_of("operation") == {"GetItem", "unknown"}
    assert gateway.sums() == {"UserErrors": 1}


def test_another_services_refusal_is_no_user_error_of_dynamodb(gateway):
    gateway.ask("monitoring:ListMetrics", answer=errors.ValidationException())

    assert gateway.sums() == {}


def test_a_deleted_tables_series_go(gateway):
    gateway.ask("GetItem")
    assert gateway.figures().values_of("table") == {"Music"}
    gateway.ask("GetItem")

    del gateway.tables["Music"]

    assert gateway.figures().values_of("table") == set()
    assert gateway.figures().of("stator_gateway_requests_total") == 2


@pytest.mark.long
def test_ten_thousand_tables_make_a_bounded_page_and_a_sample_each():
    gateway = Gateway(*(f"t{number}" for number in range(10_000)))
    for name in gateway.tables:
        gateway.ask("GetItem", {"TableName": name})

    shown = gateway.figures()

    assert len(shown.values_of("table")) == TABLES_MAX + 1
    assert shown.of("stator_table_requests_total", table=OTHER) == 10_000 - TABLES_MAX
    assert len(gateway.counted.samples()) == 10_000


def test_every_answer_counts_once_as_answered(gateway):
    gateway.ask("GetItem")
    gateway.ask("PutItem", answer=EmptyKey("empty"))
    assert gateway.counted.answered() == 2
    gateway.figures()
    gateway.ask("GetItem")
    assert gateway.counted.answered() == 3
