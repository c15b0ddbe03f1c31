"""What an OnFailure destination gets, against the example in Lambda's guide."""

import orjson

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.attempts import REFUSED, RETRIES_USED, TOO_OLD, GivenUp
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.invocation_records import event_of
from stator_core.features.triggers.trigger import Definition, Settings
from support.triggers.queueing import STREAM, change

FUNCTION = "arn:aws:lambda:us-east-1:111122223333:function:f"
RECORDS = [change(10, "a"), change(9, "b"), change(11, "c")]


def told(condition, problem="ValueError: of an item", *, arn=FUNCTION, records=RECORDS, now=60.5):
    definition = Definition("u", "f", Settings(), None, function_arn=arn)
    return orjson.loads(event_of(definition, GivenUp(records, condition, 3, problem), now).json())


def test_it_is_lambdas_record():
    record = told(RETRIES_USED)

    assert record == {
        "requestContext": {
            "requestId": record["requestContext"]["requestId"],
            "functionArn": FUNCTION,
            "condition": "RetryAttemptsExhausted",
            "approximateInvokeCount": 3,
        },
        "responseContext": {
            "statusCode": 200,
            "executedVersion": "$LATEST",
            "functionError": "Unhandled",
        },
        "version": "1.0",
        "timestamp": "1970-01-01T00:01:00.500Z",
        "DDBStreamBatchInfo": {
            "shardId": "shard",
            "startSequenceNumber": "9",
            "endSequenceNumber": "11",
            "approximateArrivalOfFirstRecord": "1970-01-01T00:00:09Z",
            "approximateArrivalOfLastRecord": "1970-01-01T00:00:11Z",
            "batchSize": 3,
            "streamArn": STREAM,
        },
    }
    assert told(REFUSED) == record


def test_the_response_follows_how_the_records_failed():
    assert "responseContext" not in told(TOO_OLD)
    assert told(TOO_OLD)["requestContext"]["condition"] == "RecordAgeExceeded"
    assert told(RETRIES_USED, arn=f"{FUNCTION}:7")["responseContext"]["executedVersion"] == "7"
    for identifier in ("10", "unknown"):
        answer = orjson.dumps({"batchItemFailures": [{"itemIdentifier": identifier}]})
        outcome = outcomes.of_answer(Settings(reports_failures=True), Event(RECORDS), answer)
        assert told(RETRIES_USED, outcome.problem)["responseContext"]["functionError"] is None


def test_only_a_repeat_has_the_same_request_id():
    first, again, other = (
        told(TOO_OLD, **how)["requestContext"]["requestId"]
        for how in ({}, {"now": 99}, {"records": RECORDS[1:]})
    )

    assert first == again != other
