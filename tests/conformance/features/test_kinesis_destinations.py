"""The four operations on a Kinesis destination, for a stream that does not exist."""

from __future__ import annotations

import pytest

from support import blackbox

PRECISION = "ApproximateCreationDateTimePrecision"
NOT_NOW = "Table is not in a valid state to enable Kinesis Streaming Destination: "
FINE = {"UpdateKinesisStreamingConfiguration": {PRECISION: "MICROSECOND"}}


@pytest.fixture(scope="module")
def named(client, table):
    head = client.describe_table(TableName=table.name)["Table"]["TableArn"].partition(":table/")[0]
    arn = f"{head.replace('dynamodb', 'kinesis')}:stream/not-there"
    return {"TableName": table.name, "StreamArn": arn}


def test_enable_is_answered_and_then_fails(client, named, make_table):
    named = named | {"TableName": make_table().name}

    def listed():
        answer = client.describe_kinesis_streaming_destination(TableName=named["TableName"])
        return answer["KinesisDataStreamDestinations"]

    assert listed() == []
    for asked in ({}, {"EnableKinesisStreamingConfiguration": {PRECISION: "MICROSECOND"}}):
        answer = client.enable_kinesis_streaming_destination(**named, **asked)
        del answer["ResponseMetadata"]
        expected = {"DestinationStatus": "ENABLING", "EnableKinesisStreamingConfiguration": {}}
        assert answer == named | expected | asked
        blackbox.wait_for(
            lambda: listed()[0]["DestinationStatus"] == "ENABLE_FAILED" or None, "ENABLE_FAILED"
        )
        (failed,) = listed()
        assert failed["StreamArn"] == named["StreamArn"] and failed["DestinationStatusDescription"]
        assert failed.get(PRECISION) == ("MICROSECOND" if asked else None)


@pytest.mark.parametrize("verb", ["Enable", "Disable", "Update", "Describe"])
def test_the_table_must_exist(connection, named, verb):
    answer = connection.call(f"{verb}KinesisStreamingDestination", named | {"TableName": "no-such"})

    assert answer.error == "ResourceNotFoundException"


@pytest.mark.parametrize(
    "verb, members, words",
    [
        ("Disable", {}, f"{NOT_NOW}KinesisStreamingDestination must be ACTIVE to perform DISABLE"),
        ("Update", {}, "UpdateKinesisStreamingConfiguration cannot be null or contain only null"),
        ("Update", FINE, f"{NOT_NOW}No streaming destination with streamArn: arn:"),
        ("Enable", {"StreamArn": None}, "Value null at 'streamArn'"),
        ("Enable", {"StreamArn": "arn:"}, "length greater than or equal to 37"),
        ("Enable", {"StreamArn": "x" * 40}, "StreamArn"),
        ("Enable", {"EnableKinesisStreamingConfiguration": {PRECISION: "SECOND"}}, "enum value"),
    ],
)
def test_a_wrong_request_is_refused(connection, named, verb, members, words):
    answer = connection.call(f"{verb}KinesisStreamingDestination", named | members)

    assert answer.error == "ValidationException"
    assert words in answer.message
