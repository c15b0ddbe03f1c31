"""Timeouts are extended only while most peers are slow."""

import pytest

from stator_core.engine.starvation import GRACE_SECONDS_MAX, grace_seconds, next_peak


@pytest.mark.parametrize("peaks", [[], [0.05], [0.01, 9.0], [0.01, 0.02, 9.0]])
def test_one_slow_peer_among_prompt_ones_earns_no_grace(peaks):
    assert grace_seconds(peaks) == 0


def test_the_grace_grows_with_the_round_trips_up_to_a_limit():
    assert 0 < grace_seconds([0, 0.3, 0.3]) < grace_seconds([0, 0.6, 0.6]) < GRACE_SECONDS_MAX
    assert grace_seconds([60.0]) == GRACE_SECONDS_MAX


def test_one_long_pause_of_this_process_is_soon_forgotten():
    peak = next_peak(0.001, 3_600.0)
    for _ in range(8):
        peak = next_peak(peak, 0.001)
    assert grace_seconds([peak]) == 0
