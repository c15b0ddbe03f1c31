"""Failures are a problem while they are many and recent, and stay on record afterwards."""

import pytest

from stator_core.features.monitoring.last_hour import failure, incident, incident_sample
from stator_core.model.samples import events


@pytest.mark.parametrize(
    "minute, failed, served, is_problem",
    [
        (600, 86, 14, True),
        (540, 10, 190, True),
        (540, 10, 191, False),
        (600, 9, 0, False),
        (480, 900, 0, False),
    ],
)
def test_many_recent_failures_are_a_problem(minute, failed, served, is_problem):
    told = failure("TableThrottled", "", [(0, events(500)), (minute, events(failed))], served, 630)

    assert (told["IsProblem"], told["Count"]) == (is_problem, 500 + failed)


def test_an_incident_has_its_length_and_its_end():
    first, second, third = (incident_sample("n", "w", 2.0, at)[1] for at in (58, 60, 62))

    told = incident("n", "w", [(0, first), (60, second.plus(third))], 130)

    assert (told["Seconds"], told["SecondsAgo"]) == (6, 68)
