"""The times that can be restored from a timeline which only the object store describes."""

import pytest

from stator_core.clock import last_stamp_at, stamp_at
from stator_core.errors import InvalidRestoreTimeException
from stator_core.features.backups.archive.timelines import Moment, Timeline
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.features.backups.requests.recovery import moment_in
from support.table_bodies import active, create_body


def test_its_window_leaves_out_the_times_that_a_wrong_clock_made_unsure():
    unsure = (Unsure(stamp_at(4_000), stamp_at(6_000), noticed=0, is_open=False),)
    timeline = Timeline("owner/a", active(create_body()), stamp_at(2_000), 35, unsure)

    window = timeline.window_until(stamp_at(8_000))

    assert moment_in(window, 7, "Music") == Moment("owner/a", last_stamp_at(7_000))
    for second, words in {1: "must be within", 5: "clock was wrong", 9: "must be within"}.items():
        with pytest.raises(InvalidRestoreTimeException, match=words):
            moment_in(window, second, "Music")
