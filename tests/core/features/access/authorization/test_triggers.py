"""A function has no role, so whoever directs records somewhere must be allowed to read them."""

import pytest

from stator_core.features.access.authorization.required import TRIGGER_ITEMS, TRIGGER_STREAM
from stator_core.features.triggers.members import CREATE, UPDATE
from support.access.readers import READERS
from support.access.required import GROUND, TABLE, required

STREAM = "stream/2026-01-01T00:00:00.000"
NEW = {"EventSourceArn": f"{TABLE.arn}/{STREAM}", "FunctionName": "f"}
READING = [f"{it} Music/{STREAM}" for it in ("DescribeStream", "GetShardIterator", "GetRecords")]


@pytest.mark.parametrize("position, more", [("LATEST", []), ("EXISTING_ITEMS", ["Scan Music"])])
def test_a_new_mapping_needs_all_that_its_function_will_get(position, more):
    found = required(CREATE, NEW | {"StartingPosition": position})

    assert [each for each in found if "Music" in each] == READING + more


@pytest.mark.parametrize(
    "operation, shows_records",
    [
        (UPDATE, True),
        ("StatorListDeadLetters", True),
        ("lambda:DeleteEventSourceMapping", False),
        ("StatorDeleteDeadLetters", False),
    ],
)
def test_only_what_can_show_records_needs_the_stream_and_the_items(operation, shows_records):
    kinds = {need.lookup.kind for need in READERS[operation]({"UUID": "u"}, GROUND)}

    assert (TRIGGER_STREAM in kinds, TRIGGER_ITEMS in kinds) == (shows_records, shows_records)


@pytest.mark.parametrize("action", ["sqs:SendMessage", "sns:Publish"])
def test_a_deny_of_sending_stops_a_destination(action):
    arn = f"arn:aws:{action[:3]}:us-east-1:111122223333:failed"
    body = {"UUID": "u", "DestinationConfig": {"OnFailure": {"Destination": arn}}}

    assert f"[{action} {arn}]" in required(UPDATE, body)
