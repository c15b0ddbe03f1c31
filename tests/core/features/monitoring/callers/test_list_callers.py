"""StatorListCallers checks its members, and ranks the rows of all gateways together."""

import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.monitoring.callers.history import CallerHistory, Row
from stator_core.features.monitoring.callers.list_callers import parse


def summary(seconds, **counts):
    kept = CallerHistory(0)
    for principal, each in counts.items():
        kept.add(0, Row(principal, "Music", "Scan"), *each)
    return kept.summary(seconds, 5)


def test_the_busiest_the_most_denied_and_the_most_throttled_of_all_gateways_are_listed():
    one = summary(10, busy=(60, 0, 0), second=(100, 0, 0), denied=(2, 2, 0))
    other = summary(20, busy=(60, 0, 0), throttled=(9, 0, 4))

    answer = parse({"Limit": 1}).answer([one, other], {"gateway-c"})

    members = "Principal", "RequestsPerSecond", "Requests", "Denied", "Throttled"
    assert [tuple(map(each.get, members)) for each in answer.pop("Callers")] == [
        ("busy", 6, 120, 0, 0),
        ("throttled", 0.45, 9, 0, 4),
        ("denied", 0.1, 2, 2, 0),
    ]
    gateways = {"AnsweredGatewayCount": 2, "UnansweredGateways": ["gateway-c"]}
    assert answer == {"Seconds": 20, "Error": 0, **gateways}


def test_without_any_gateway_the_answer_is_empty():
    assert parse({}).answer([], ())["Callers"] == []


@pytest.mark.parametrize(
    "body", [{"Minutes": 0}, {"Minutes": 16}, {"Limit": 101}, {"Limit": "1"}, {"TableName": "a b"}]
)
def test_bad_members_are_refused(body):
    with pytest.raises(DynamoDBError):
        parse(body)


def test_the_seldom_caller_that_consumes_most_comes_first_and_errors_have_names():
    errors = {"AccessDeniedException": 2, "ValidationException": 5}
    one = summary(10, shop=(1_000, 2, 860, 66.5, errors), report=(20, 0, 0, 2_560))

    report, shop = parse({"Limit": 1}).answer([one], ())["Callers"]

    assert (report["Principal"], report["UnitsPerSecond"]) == ("report", 256)
    assert (shop["OtherErrors"], [*shop["ErrorCounts"]]) == (
        5,
        ["ValidationException", "AccessDeniedException"],
    )
