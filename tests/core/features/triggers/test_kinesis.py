"""How records are divided among PutRecords, and what Kinesis' answers mean."""

import orjson
import pytest

from stator_core.features.triggers import kinesis
from stator_core.features.triggers.records import Record

TAKEN = {"SequenceNumber": "1", "ShardId": "shardId-000000000000"}


def places(*sizes):
    records = [Record(1, "", "", "", bytes(size - 1), "K") for size in sizes]
    return list(kinesis.requests_of(records))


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
        (503, None, 0, True, "answers 503"),
    ],
)
def test_only_what_kinesis_has_numbered_is_delivered(status, answer, done, is_away, words):
    outcome = kinesis.of_put_records(2, status, orjson.dumps(answer))

    assert (outcome.done, outcome.is_away) == (done, is_away)
    assert words in outcome.problem and "token" not in outcome.problem


@pytest.mark.parametrize("answer", [{}, {"StreamDescriptionSummary": {"StreamStatus": "DELETING"}}])
def test_a_status_200_alone_shows_no_stream(answer):
    assert kinesis.of_summary(200, orjson.dumps(answer)).problem
