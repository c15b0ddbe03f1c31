"""The period by cause and setting, and the wait that a wrong clock cannot shorten."""

import pytest

from stator_core.features.deleted_tables.period import kept_seconds, seconds_to_wait
from stator_core.model.tables.deletion import Deletion

DAY = 86_400


@pytest.mark.parametrize(
    "setting, seconds",
    [
        (None, [0, DAY, DAY, 0]),
        (60, [60, 60, 60, 0]),
        (0, [0, 0, 0, 0]),
    ],
)
def test_the_period_by_cause(setting, seconds):
    causes = "REQUESTED", "JOB_ENDED", "REPLICA_LEFT", "SCRATCH"
    assert [kept_seconds(each, setting) for each in causes] == seconds


@pytest.mark.parametrize("now, wait", [(-DAY, DAY), (DAY - 5, 5), (9 * DAY, 3_600)])
def test_a_table_that_seems_overdue_gets_an_hour(now, wait):
    assert seconds_to_wait(Deletion(0, "REQUESTED", "", DAY), now) == wait
