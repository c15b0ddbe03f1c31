"""What an endpoint tries again and for how long, and how it reads the other side's clock."""

import pytest

from simulation.migration.hard_service import TABLE
from simulation.migration.hard_stream import refusal
from stator_core.features.migration.failure import MigrationFailed
from stator_node.features.migration.endpoint import (
    CLOCK_STEP_SECONDS,
    PATIENCE_SECONDS,
    PAUSE_SECONDS_MAX,
)
from support.migration.modelled_migration import endpoints, in_virtual_time


@pytest.mark.parametrize(
    "operation, error, outcome",
    [
        ("Scan", refusal("ThrottlingException"), "answered"),
        ("GetRecords", refusal("LimitExceededException"), "answered"),
        ("CreateTable", refusal("LimitExceededException"), "refuses CreateTable"),
        ("Scan", refusal("InternalServerError", 500), "does not answer Scan"),
        ("Scan", refusal("ExpiredToken"), "credentials have ended"),
    ],
)
@in_virtual_time
def test_only_throttling_is_waited_out_without_a_limit(world, operation, error, outcome):
    def send():
        if world.threads.now < 2 * PATIENCE_SECONDS:
            raise error.with_traceback(None)
        return "answered"

    try:
        said = endpoints(world)[0].patiently(operation, send)
    except MigrationFailed as failure:
        said = str(failure)

    assert outcome in said


@pytest.mark.parametrize("has_answered, seconds", [(False, 0), (True, PATIENCE_SECONDS)])
@in_virtual_time
def test_only_a_side_that_has_answered_before_is_waited_for(world, has_answered, seconds):
    def send():
        raise refusal("ServiceUnavailable", 503)

    source, _ = endpoints(world)
    if has_answered:
        source.table(TABLE)

    with pytest.raises(MigrationFailed, match="does not answer"):
        source.patiently("Scan", send)

    assert seconds < world.threads.now < seconds + PAUSE_SECONDS_MAX + 1


@in_virtual_time
def test_its_clock_follows_the_sides_forward_and_back(world):
    source, _ = endpoints(world)
    true_time = world.source.now
    for ahead in (600, -600, 0):
        world.source.now = lambda ahead=ahead: true_time() + ahead
        source.table(TABLE)

        assert abs(source.now() - world.source.now()) < CLOCK_STEP_SECONDS
