"""Problems travel in reports, also between releases."""

from stator_core import problems
from stator_core.problems import Cause, Problem


def test_problems_are_read_as_they_were_written():
    written = [Problem(cause, f"about {cause.name}") for cause in Cause]

    assert problems.from_json(problems.to_json(written)) == written


def test_a_cause_of_a_later_release_is_left_out():
    reported = [{"cause": "Unheard", "detail": "?"}, {"cause": "DiskFull", "detail": "3 MB left"}]

    assert problems.from_json(reported) == [Problem(Cause.DISK_FULL, "3 MB left")]
