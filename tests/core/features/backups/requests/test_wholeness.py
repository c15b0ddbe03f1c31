"""A lack that passes is refused, and any other is told."""

import pytest

from stator_core.errors import InvalidRestoreTimeException
from stator_core.features.backups.requests.wholeness import check_now, check_time, warning
from stator_core.model.tables.replication import Lack
from support.global_tables.agreements import MUSIC

FILLED = Lack("Filling", "west", 60, passes=True, until=120)
LOST = Lack("Incomplete", "west", 180, passes=False, until=240)


def test_only_a_time_at_which_items_were_on_their_way_is_refused():
    table = MUSIC.changed(ended_lacks=(FILLED, LOST))
    check_now(table, InvalidRestoreTimeException)
    for seconds in (59, 121, 200):
        check_time(table, seconds, InvalidRestoreTimeException)

    with pytest.raises(InvalidRestoreTimeException, match=r"00:01:00.*00:02:00.*filled from west"):
        check_time(table, 90, InvalidRestoreTimeException)


def test_a_whole_state_has_only_dynamodbs_members():
    assert warning(None) == {}
    assert "separated from west" in warning(LOST)["Warning"]
