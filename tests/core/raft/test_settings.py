"""Timeouts under which a lease would be unsafe or useless are refused."""

import pytest

from stator_core.raft.settings import Settings


def test_a_lease_ends_before_the_fastest_clock_lets_a_follower_vote():
    assert Settings(election_timeout=2_000, clock_drift_max=300).lease_duration == 1_700


@pytest.mark.parametrize(
    "name, last, wrong",
    [
        ("heartbeat_interval", 500, 501),
        ("clock_drift_max", 1, 0),
        ("clock_drift_max", 899, 900),
        ("commit_notice_delay", 100, 101),
        ("append_bytes_max", 16 << 20, (16 << 20) + 1),
    ],
)
def test_each_setting_must_fit_the_others(name, last, wrong):
    Settings(**{name: last})
    with pytest.raises(AssertionError):
        Settings(**{name: wrong})
