"""Which operation each state of a Kinesis destination allows."""

from contextlib import suppress
from typing import get_args

import pytest

from stator_core.errors import ValidationException
from stator_core.requests.tables.kinesis_destinations import (
    DISABLE,
    ENABLE,
    UPDATE,
    Change,
    Destination,
    Status,
    with_changed,
)
from support.table_bodies import active, create_body

STREAM = "arn:aws:kinesis:eu-west-2:123456789012:stream/s"


@pytest.mark.parametrize(
    "operation, allowed, after",
    [
        (ENABLE, ["DISABLED", "ENABLE_FAILED"], ("ENABLING", "new")),
        (DISABLE, ["ACTIVE"], ("DISABLING", "old")),
        (UPDATE, ["ACTIVE"], ("UPDATING", "old")),
    ],
)
def test_only_enabling_begins_a_new_trigger_and_only_after_the_last_has_ended(
    operation, allowed, after
):
    change, found = Change(operation, "Music", STREAM, "MICROSECOND"), {}
    for status in get_args(Status):
        with suppress(ValidationException):
            changed = change.apply(
                active(create_body()), [Destination(STREAM, "old", status)], "new"
            )
            found[status] = changed.status, changed.uuid

    assert found == dict.fromkeys(allowed, after)


@pytest.mark.parametrize("name, listed", [("k", "kabcdefghi"), ("c", "cabdefghij")])
def test_the_ten_newest_are_kept_and_each_once(name, listed):
    known = [Destination(each, "", "DISABLED") for each in "abcdefghij"]

    after = with_changed(known, Destination(name, "", "ENABLING"))

    assert "".join(each.stream_arn for each in after) == listed
