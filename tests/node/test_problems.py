"""A process has one problem for each cause, and says when it begins and ends."""

import logging

from stator_core.problems import Cause, Problem
from stator_node.problems import Problems


def test_a_problem_is_logged_and_told_when_it_begins_and_when_it_ends(caplog):
    caplog.set_level(logging.INFO)
    problems, told = Problems(), []
    problems.listen(lambda: told.append(Cause.DISK_FULL in problems))

    problems.set(Cause.DISK_FULL, "3 MB left")
    problems.set(Cause.DISK_FULL, "2 MB left")
    assert list(problems) == [Problem(Cause.DISK_FULL, "2 MB left")]
    problems.clear(Cause.DISK_FULL)
    problems.clear(Cause.DISK_FULL)

    assert told == [True, False]
    assert caplog.messages == ["DiskFull: 3 MB left", "DiskFull is over"]
    assert not list(problems)
