"""Waiters, in virtual time."""

from __future__ import annotations

import pytest

from stator_core.errors import ResourceNotFoundException
from stator_node.client import WaitFailed, waiters
from support.api.played_plans import Player

GONE = ResourceNotFoundException("gone")


def table(status, **members):
    return {"Table": {"TableStatus": status, **members}}


def wait(name, player, seconds=600):
    return player.play(waiters.wait(name, {"TableName": "Films"}, seconds, player.now))


@pytest.mark.parametrize("indexes", ["GlobalSecondaryIndexes", "VectorIndexes"])
def test_a_table_exists_once_its_indexes_are_active_too(indexes):
    building, built = (
        table("ACTIVE", **{indexes: [{"IndexName": "i", "IndexStatus": status}]})
        for status in ("CREATING", "ACTIVE")
    )
    player = Player(GONE, table("CREATING"), building, built)

    assert wait("table_exists", player) is built
    assert player.now() < 0.1


def test_a_table_is_gone_once_it_is_not_found():
    player = Player(table("ACTIVE"), table("DELETING"), GONE)

    wait("table_not_exists", player)

    assert len(player.calls) == 3


def test_a_long_wait_asks_rarely_and_ends_with_the_state():
    player = Player(table("CREATING"))

    with pytest.raises(TimeoutError, match="table_exists of Films, but it is CREATING after 100 s"):
        wait("table_exists", player, 100)

    assert player.now() == pytest.approx(100)
    assert len(player.calls) < 60
    assert max(player.pauses) == 5


def destinations(status):
    both = [{"DestinationStatus": "DISABLED"}, {"DestinationStatus": status}]
    return {"KinesisDataStreamDestinations": both}


@pytest.mark.parametrize(
    "name,answer,states",
    [
        (
            "export_completed",
            lambda state: {"ExportDescription": {"ExportStatus": state}},
            "IN_PROGRESS COMPLETED FAILED",
        ),
        (
            "import_completed",
            lambda state: {"ImportTableDescription": {"ImportStatus": state}},
            "CANCELLING COMPLETED CANCELLED",
        ),
        (
            "bulk_operation_completed",
            lambda state: {"BulkOperationDescription": {"BulkOperationStatus": state}},
            "IN_PROGRESS COMPLETED_WITH_ERRORS FAILED",
        ),
        (
            "contributor_insights_enabled",
            lambda state: {"ContributorInsightsStatus": state},
            "ENABLING ENABLED FAILED",
        ),
        ("kinesis_streaming_destination_active", destinations, "ENABLING ACTIVE ENABLE_FAILED"),
    ],
)
def test_a_job_ends_well_or_badly(name, answer, states):
    going, done, failed = map(answer, states.split())

    assert wait(name, Player(going, done)) is done
    with pytest.raises(WaitFailed) as raised:
        wait(name, Player(going, failed))
    assert raised.value.answer is failed
    with pytest.raises(ResourceNotFoundException):
        wait(name, Player(GONE))
