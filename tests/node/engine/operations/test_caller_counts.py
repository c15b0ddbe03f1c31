"""Requests are counted by who sent them, in their own minute, whatever their outcome."""

import contextlib
from types import SimpleNamespace

from stator_core.errors import (
    AccessDeniedException,
    DynamoDBError,
    InternalServerError,
    ThrottlingException,
    UnrecognizedClientException,
)
from stator_core.features.monitoring.callers.history import COUNTS, row_of
from stator_core.model.policies.principal import Principal, PrincipalType
from stator_core.requests.transactions.actions import cancelled, reason_of
from stator_node.engine.operations.caller_counts import FRESH_MAX, MEASURED_MAX, CallerCounts
from stator_node.engine.operations.request_metrics import CountedExecutor
from stator_node.interfaces import Caller, stranger_at
from stator_node.memory import ManualClock
from stator_node.pending import Pending

KEY = Caller("key", "1", "r")
ANN = Caller("her-key", "1", "r", principal=Principal(PrincipalType.USER, "user/ann", "1", "A"))
MUSIC = {"TableName": "Music"}


def rows(counts, minutes=5):
    sketches = counts.summary(minutes, None).sketches
    return {
        " ".join(row_of(key)[:3]): tuple(sketches[kind].counts.get(key, 0) for kind in COUNTS)
        for key in sketches["Requests"].counts
    }


def counted_executor():
    """Its router answers with the request's member `answer`, or raises that."""

    def execute(operation, body, caller):
        if isinstance(answer := body.get("answer", b"{}"), DynamoDBError):
            raise answer
        return answer

    operations = {"GetItem", "DescribeTable", "ExecuteStatement", "TransactWriteItems"}
    tables = {name: SimpleNamespace(name=name, arn=f"arn/{name}") for name in ("Music", "Films")}
    router = SimpleNamespace(operations=operations, execute=execute)
    return CountedExecutor(router, ManualClock(), lambda: tables)


def test_every_outcome_counts_once_for_its_principal_and_table():
    counted, later = counted_executor(), Pending()
    throttled = ThrottlingException("slow down")
    both = {"TransactItems": [{"Put": MUSIC}, {"Put": MUSIC}, {"Put": {"TableName": "Films"}}]}
    for operation, body, caller in (
        ("GetItem", MUSIC, KEY),
        ("GetItem", {"TableName": "arn/Music"}, KEY),
        ("GetItem", MUSIC | {"answer": later}, ANN),
        ("GetItem", MUSIC | {"answer": throttled}, ANN),
        ("GetItem", MUSIC | {"answer": InternalServerError("oops")}, ANN),
        ("DescribeTable", MUSIC, KEY),
        ("ExecuteStatement", {"Statement": "SELECT * FROM Films"}, KEY),
        (
            "TransactWriteItems",
            both | {"answer": cancelled([None, reason_of(throttled), None])},
            KEY,
        ),
    ):
        with contextlib.suppress(DynamoDBError):
            counted.execute(operation, body, caller)
    later.resolve(b"{}")
    counted.turned_away("GetItem", MUSIC, AccessDeniedException("no"), ANN)

    assert rows(counted.callers) == {
        "key Music GetItem": (2, 0, 0),
        "user/ann Music GetItem": (4, 1, 1),
        "key Music DescribeTable": (1, 0, 0),
        "key Films ExecuteStatement": (1, 0, 0),
        "key Music TransactWriteItems": (1, 0, 1),
        "key Films TransactWriteItems": (1, 0, 0),
    }


def test_no_table_or_operation_that_a_client_made_up_is_kept():
    counted = counted_executor()

    counted.turned_away("Made up", {"TableName": "secret"}, AccessDeniedException("no"), KEY)
    counted.turned_away("GetItem", {}, UnrecognizedClientException("who?"))

    assert rows(counted.callers) == {"key  unknown": (1, 1, 0), "  GetItem": (1, 1, 0)}


def test_requests_stay_in_their_minute_though_nobody_asks_for_long():
    clock = ManualClock()
    counts = CallerCounts(clock)
    for _ in range(2):
        counts.count(KEY, "Music", "Scan", clock.monotonic())
        clock.advance(300)

    assert rows(counts, 4) == {}
    assert rows(counts, 5) == {"key Music Scan": (1, 0, 0)}
    assert rows(counts, 10) == {"key Music Scan": (2, 0, 0)}


def test_many_long_key_ids_are_not_held():
    counts = CallerCounts(clock := ManualClock())
    for number in range(FRESH_MAX + 10):
        counts.count(Caller("k" * 9_000 + str(number), "1", "r"), "", "Scan", clock.monotonic())

    assert len(counts._fresh) == 10 and max(len(name) for name, *_ in counts._fresh) <= 200


def test_runs_of_one_caller_are_counted_exactly_across_other_callers_and_looks():
    counted, other = counted_executor(), Caller("other", "1", "r")
    her_key_alone = Caller(ANN.access_key, "1", "r")
    for _ in range(2):
        for caller in (KEY, KEY, KEY, other, ANN, ANN, her_key_alone, KEY, KEY):
            counted.execute("GetItem", MUSIC, caller)
        counts = {row.split()[0]: count for row, (count, _, _) in rows(counted.callers).items()}

    assert counts == {"key": 10, "other": 2, "user/ann": 4, "her-key": 2}


def test_few_requests_are_measured_and_a_seldom_caller_among_many_gets_its_turn():
    counts, busy = CallerCounts(ManualClock()), [Caller(f"key-{n}", "1", "r") for n in range(200)]
    measured = seldom = 0
    for second in range(10):
        measured += sum(counts.is_due(caller, "Query", MUSIC, second) for caller in busy)
        seldom += counts.is_due(ANN, "Query", MUSIC, second + 0.9)

    assert seldom and measured <= 10 * MEASURED_MAX


def test_strangers_from_many_addresses_are_not_held():
    counted = counted_executor()
    for number in range(3 * FRESH_MAX):
        for address in (f"10.0.{number // 250}.{number % 250}", "10.9.9.9"):
            counted.turned_away(
                "GetItem", {}, UnrecognizedClientException("?"), stranger_at(address)
            )

    assert len(counted.callers._fresh) <= FRESH_MAX
    denied = counted.callers.summary(5, None).sketches["Denied"]
    assert len(denied.counts) <= 200 and row_of(denied.top(1)[0][0]).address == "10.9.9.9"
