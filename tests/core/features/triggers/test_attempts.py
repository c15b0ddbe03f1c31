"""Retries, bisecting and giving up."""

from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.triggers.attempts import PAUSE_SECONDS_MAX, Attempts
from stator_core.features.triggers.outcomes import Outcome, failed
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Settings

RECORDS = [Record(each, "s", str(each), "e", b"{}") for each in range(1, 8)]


def test_three_retries_are_four_calls_and_the_rest_of_a_partial_answer_has_its_own():
    attempts = Attempts(RECORDS, Settings(retries=3))
    ends = [attempts.note(failed("no", done)) for done in (0, 0, 5, 0, 0, 0, 0)]

    assert ends == [*[None] * 6, (RECORDS[5:], "RetryAttemptsExhausted", 4, "no")]


def test_pauses_double_up_to_a_bound_and_an_absent_target_uses_no_retry():
    attempts, pauses = Attempts(RECORDS, Settings(retries=0, bisects=True)), []
    for _ in range(8):
        assert attempts.note(failed("away", is_away=True)) is None
        pauses.append(attempts.pause)

    assert pauses == [0.1, 0.2, 0.4, 0.8, 1.6, 3.2, PAUSE_SECONDS_MAX, PAUSE_SECONDS_MAX]
    assert attempts.records == RECORDS


@given(st.data(), st.integers(0, 2), st.booleans())
def test_each_record_is_delivered_or_given_up_once_and_in_order(data, retries, bisects):
    attempts, left = Attempts(RECORDS, Settings(retries=retries, bisects=bisects)), []
    while not attempts.is_over:
        records = attempts.records
        if (given_up := attempts.older_than(data.draw(st.integers(-20, 8)))) is None:
            done = data.draw(st.integers(0, len(records)))
            given_up = attempts.note(Outcome(done) if done == len(records) else failed("no", done))
            left += records[:done]
        left += given_up.records if given_up else ()

    assert left == RECORDS


def test_a_call_that_delivers_a_part_is_followed_by_a_pause_too():
    attempts, pauses = Attempts(RECORDS, Settings()), []
    for done in (1, 0, 0, 1, 1, 1):
        attempts.note(failed("throttled", done, is_away=True))
        pauses.append(attempts.pause)

    assert pauses == [0.1, 0.2, 0.4, 0.2, 0.1, 0.1]
