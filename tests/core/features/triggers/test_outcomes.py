"""What a function's answer says of its batch."""

import pytest

from stator_core.features.triggers.batches import Event, Window
from stator_core.features.triggers.outcomes import failed, of_answer
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Settings

EVENT = Event([Record(each, "s", str(each), "e", b"{}") for each in (1, 2, 3)])


def failures(*identifiers):
    listed = ",".join(f'{{"itemIdentifier":{each}}}' for each in identifiers)
    return f'{{"batchItemFailures":[{listed}]}}'


@pytest.mark.parametrize(
    "answer, done, done_without_reports",
    [
        *((each, 3, 3) for each in ("", "null", "{}", "[]", '{"statusCode":200}', failures())),
        ('{"batchItemFailures":null}', 3, 3),
        (failures('"3"', '"2"'), 1, 3),
        *((failures('"3"', each), 0, 3) for each in ('""', "null", '"9"', "2", "[]")),
        *((each, 0, 3) for each in ('"text"', "1", "[1]", '{"batchItemFailures":"2"}')),
        ('{"batchItemFailures":[{"other":"2"}]}', 0, 3),
        ("Task timed out after 3.00 seconds", 0, 0),
        ('{"errorType":"KeyError","errorMessage":"x"}', 0, 0),
        ("[" * 5000 + "]" * 5000, 0, 0),
    ],
    ids=lambda each: str(each)[:60],
)
def test_an_answer_delivers_so_many(answer, done, done_without_reports):
    for reports, count in ((True, done), (False, done_without_reports)):
        outcome = of_answer(Settings(reports_failures=reports), EVENT, answer.encode())

        assert (outcome.done, outcome.problem is None) == (count, count == 3)


def test_in_a_window_only_the_last_call_may_answer_without_a_state():
    window = Window("arn", "s", 0, 60)

    assert of_answer(Settings(), Event(EVENT.records, window), b'{"state":{"n":1}}').state == {
        "n": 1
    }
    assert "no state" in of_answer(Settings(), Event(EVENT.records, window), b"{}").problem
    assert of_answer(Settings(), Event((), window), b"null").problem is None


def test_a_functions_error_is_one_short_printable_line():
    assert of_answer(Settings(), EVENT, b'"no"', is_error=True).problem == "Error: no"
    assert failed("a\n\x1b[2Jb" + "c" * 1000).problem == "a  [2Jb" + "c" * 493


FAILURES = {
    "Python": '{"errorMessage":"","errorType":"KeyError","requestId":"r","stackTrace":[]}',
    "Python without a type": '{"errorMessage":"x","stackTrace":["a"]}',
    "Node": '{"errorType":"string","errorMessage":"x","trace":[]}',
    "Node with members of the error": '{"errorMessage":"x","trace":["a"],"code":"ENOENT"}',
    "Java without a message": '{"errorType":"java.lang.NullPointerException","stackTrace":["a"]}',
    "Java with a cause": '{"errorType":"E","errorMessage":null,"cause":{"errorType":"F"}}',
    "Go": '{"errorMessage":"x","errorType":"errorString"}',
    "a timeout": '{"errorMessage":"2027-01-01T00:00:00Z r Task timed out after 3.00 seconds"}',
    "a crash": '{"errorType":"Runtime.ExitError"}',
    "a custom runtime": '{"errorMessage":""}',
    "a custom runtime with capitals": '{"ErrorMessage":"x","ErrorType":"E"}',
    "a custom runtime with more": '{"errorMessage":"x","errorType":"E","line":3}',
}
ORDINARY = (
    '{"statusCode":200,"errorMessage":"none"}',
    '{"errorMessage":null}',
    '{"count":3,"errorMessage":null,"errorType":null}',
    '{"count":3,"errorMessage":"","errorType":""}',
    '{"batchItemFailures":[],"errorMessage":"one was passed over"}',
    '{"body":{"errorMessage":"x","errorType":"E"}}',
    '{"requestId":"r","trace":["a"]}',
)


@pytest.mark.parametrize("runtime", FAILURES)
def test_the_failure_of_each_runtime_is_known_without_the_header(runtime):
    for settings in (Settings(), Settings(reports_failures=True)):
        outcome = of_answer(settings, EVENT, FAILURES[runtime].encode())

        assert (outcome.done, outcome.is_away) == (0, False) and outcome.problem


@pytest.mark.parametrize("answer", ORDINARY)
def test_an_ordinary_answer_that_speaks_of_errors_is_a_success(answer):
    assert of_answer(Settings(reports_failures=True), EVENT, answer.encode()).done == 3


@pytest.mark.parametrize("answer", [FAILURES["Go"].encode(), b"\xff", b"NaN"])
def test_what_a_function_is_known_to_have_returned_is_a_success(answer):
    assert of_answer(Settings(), EVENT, answer, is_error=False).done == 3


def test_an_answer_that_is_no_json_reports_no_records():
    assert of_answer(Settings(reports_failures=True), EVENT, b"ok", is_error=False).done == 0
