"""How records are divided among PutRecords, and what Kinesis' answers mean."""

import orjson
import pytest

from stator_core.features.triggers import kinesis
from stator_core.features.triggers.records import Record

EARLY = "Signature not yet current: 20270115T090000Z is still later than 20270115T080500Z"
TAKEN = {"SequenceNumber": "1", "ShardId": "shardId-000000000000"}


def places(*sizes):
    records = [Record(1, "", "", "", bytes(size - 3), f"{at:03}") for at, size in enumerate(sizes)]
    return list(kinesis.Puts(records).requests())


def puts_of(keys):
    return kinesis.Puts([Record(1, "", "", "", b"{}", key) for key in keys])


def test_a_request_has_500_records_and_5_mib_and_none_over_1_mib():
    most = kinesis.RECORD_BYTES_MAX

    assert [*map(len, places(*[9] * 501))] == [500, 1]
    assert places(most + 1, *[most] * 5, 9) == [[1, 2, 3, 4, 5], [6]]
    assert places(most + 1) == []


@pytest.mark.parametrize(
    "status, answer, done, is_away, words",
    [
        (200, {"Records": [TAKEN, {"ErrorCode": "InternalFailure"}]}, 1, True, "InternalFailure"),
        (200, {"Records": [{"ErrorCode": "KMSDisabled"}, TAKEN]}, 0, False, "KMSDisabled"),
        (200, {"Records": [TAKEN, None]}, 1, False, "refuses a record"),
        (200, {"Records": [TAKEN]}, 0, False, "not that of Kinesis"),
        (200, "a web page", 0, False, "not that of Kinesis"),
        (400, {"__type": "a#ThrottlingException"}, 0, True, "answers ThrottlingException"),
        (400, {"__type": "InvalidSignature", "message": "No.\ntoken"}, 0, False, "Signature: No."),
        (400, {"__type": "InvalidSignatureException", "message": EARLY}, 0, True, EARLY),
        (503, None, 0, True, "answers 503"),
    ],
)
def test_only_what_kinesis_has_numbered_is_delivered(status, answer, done, is_away, words):
    puts = puts_of("ab")
    puts.note_answer(next(puts.requests()), status, orjson.dumps(answer))
    outcome = puts.outcome()

    assert (outcome.done, outcome.is_away) == (done, is_away)
    assert words in outcome.problem and "token" not in outcome.problem


@pytest.mark.parametrize("answer", [{}, {"StreamDescriptionSummary": {"StreamStatus": "DELETING"}}])
def test_a_status_200_alone_shows_no_stream(answer):
    assert kinesis.of_summary(200, orjson.dumps(answer)).problem


def test_what_follows_a_refused_change_of_its_item_comes_again_and_nothing_else():
    puts, sent = puts_of("abababab"), []
    for request in puts.requests():
        results = [{"ErrorCode": "InternalFailure"} if at == 2 else TAKEN for at in request]
        puts.note_answer(request, 200, orjson.dumps({"Records": results}))
        sent.append(request)

    assert sent == [[0, 1], [2, 3, 4, 5], [7]]
    assert (puts.outcome().done, puts.outcome().also_done) == (2, {3, 5, 7})
