"""Only older or silent processes keep the format level from rising."""

from stator_core import format_level


def test_older_and_silent_processes_are_obstacles():
    levels = {"old": 1, "same": 2, "newer": 3}

    older, silent = format_level.obstacles(2, levels, ["node 7"])

    assert older.startswith("old runs an older release")
    assert silent.startswith("node 7 does not answer")


def test_the_summary_offers_a_rollback_only_below_the_newest_level():
    assert format_level.summary(2, 2) == "Format level 2."
    assert "1 of 2: the upgrade can still be rolled back" in format_level.summary(1, 2)
