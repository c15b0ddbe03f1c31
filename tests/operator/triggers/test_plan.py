"""Where a Trigger starts, and what its status says of a lag."""

from datetime import timedelta

import pytest

from real_supervisor import NOON
from resource_changes import an_object
from samples.sample_trigger import trigger_spec
from stator_operator.backups.outcome import Blocked, status_of
from stator_operator.triggers import plan

WELL = {"uuid": "u", "counts": {}, "lag_seconds": 0.0, "sends_items": False}
WELL |= {"problem": None, "last_error": None, "failed_at": 0.0}


def a_trigger(**spec):
    body = an_object("Trigger", trigger_spec(**spec))
    body["metadata"] |= {"uid": "1", "generation": 1, "creationTimestamp": "1970-01-01T00:01:00Z"}
    return body


def after(body, seconds=0, **said):
    now = NOON + timedelta(seconds=seconds)
    outcome = plan.outcome(body, "default", WELL | said, None, now)
    return body | {"status": status_of(body, outcome, now, ends=False)}


@pytest.mark.parametrize(
    "position, time, start",
    [
        ("Latest", None, ("AT_TIMESTAMP", 60)),
        ("AtTimestamp", "1970-01-01T01:00:07.5+01:00", ("AT_TIMESTAMP", 7.5)),
        ("TrimHorizon", None, ("TRIM_HORIZON", None)),
    ],
)
def test_where_it_starts(position, time, start):
    more = {"startingPositionTimestamp": time} if time else {}
    mapping = plan.request(a_trigger(startingPosition=position, **more), {})["mapping"]

    assert (mapping["StartingPosition"], mapping.get("StartingPositionTimestamp")) == start


@pytest.mark.parametrize(
    "spec, said, state",
    [
        ({}, {"lag_seconds": 59}, "Active"),
        ({}, {"lag_seconds": 60}, "Lagging"),
        ({}, {"lag_seconds": 14, "problem": "away"}, "Active"),
        ({}, {"lag_seconds": 15, "problem": "away"}, "Stalled"),
        ({}, {"lag_seconds": 600, "sends_items": True}, "Active"),
        ({"maximumBatchingWindowInSeconds": 300}, {"lag_seconds": 300}, "Active"),
    ],
)
def test_a_lag_that_is_expected_is_no_trouble(spec, said, state):
    assert after(a_trigger(**spec), **said)["status"]["state"] == state


def test_the_first_loss_shows_at_once_and_further_ones_in_time():
    first = after(after(a_trigger()), 1, counts={"Missed": 1})

    assert first["status"]["missedRecords"] == 1
    assert after(first, 30, counts={"Missed": 2}) == first
    assert after(first, 31, counts={"Missed": 2})["status"]["missedRecords"] == 2


def test_a_malformed_request_is_shown_as_it_is():
    refused = Blocked("Refused", "Malformed: limit is from 1 to 1000", error="Malformed")

    assert plan.refusal(refused) == refused
