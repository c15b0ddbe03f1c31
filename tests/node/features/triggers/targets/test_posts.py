"""What an answer that is no success shows in a trigger's status, and what in the log."""

import pytest

from stator_node.features.triggers.targets.posts import ERROR_HEADER, LOCAL_HEADER, Answer


@pytest.mark.parametrize(
    "status, body, quoted",
    [
        (500, b'{"Message":"c","message":"b","errorMessage":"a"}', ": a"),
        (500, b'{"Message":"c","message":"b","errorMessage":null}', ": b"),
        (400, b'{"Message":"c"}', ": c"),
        (500, b'["message"]', ""),
        (500, b"\xff", ""),
        (403, b'{"message":"hush is wrong"}', ""),
    ],
)
def test_the_message_of_an_error_is_quoted_unless_it_is_a_denial(status, body, quoted):
    outcome = Answer(status, {}, body).failure(done=2)

    assert outcome[:3] == (2, f"The target answers {status}{quoted}", False)
    assert outcome.cause == (f"The target answers {status}" if quoted else "")


def test_what_a_local_functions_listener_says_is_not_kept_from_the_log():
    outcome = Answer(503, {LOCAL_HEADER: "1"}, b'{"message":"no runtime"}').failure()

    assert (outcome.problem, outcome.cause) == ("The target answers 503: no runtime", "")


@pytest.mark.parametrize(
    "names, is_error", [((), None), ((LOCAL_HEADER,), False), ((LOCAL_HEADER, ERROR_HEADER), True)]
)
def test_only_a_local_function_is_believed_to_mark_all_its_errors(names, is_error):
    assert Answer(200, dict.fromkeys(names, "1"), b"{}").is_error is is_error


@pytest.mark.parametrize(
    "status, headers, body, is_away",
    [
        (403, {}, b'{"message":"Signature expired: 20270115T070000Z is now earlier"}', True),
        (403, {}, b'{"Message":"Signature not yet current: 20270115T090000Z is still"}', True),
        (400, {"X-Amzn-ErrorType": "RequestExpired:namespace"}, b"", True),
        (403, {}, b'{"__type":"RequestTimeTooSkewed"}', True),
        (403, {"X-Amzn-ErrorType": "InvalidSignatureException"}, b'{"message":"No key"}', False),
        (500, {}, b'{"message":"Signature expired: in a call that the function made"}', False),
    ],
)
def test_a_refusal_for_a_wrong_clock_uses_no_retry(status, headers, body, is_away):
    assert Answer(status, headers, body).failure().is_away is is_away
