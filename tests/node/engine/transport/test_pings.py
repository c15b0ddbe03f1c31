"""An idle link saves half of its PINGs, and finds a lost peer no later for it."""

import pytest

from stator_node.engine.transport.pings import SWEEP_SECONDS, Pings


@pytest.mark.parametrize("dies_after", [10, 11])
@pytest.mark.parametrize("is_idle, peak, sent", [(False, 0, 10), (True, 0, 5), (True, 1, 10)])
def test_a_lost_peer_is_found_within_a_second_and_a_half(dies_after, is_idle, peak, sent):
    pings, answered = Pings(), [True]
    pings.peak_seconds = peak
    while not pings.is_lost(0.0):
        may_skip = is_idle and len(answered) % 2 == 1
        is_sent = pings.sweep(is_due=True, is_silent=not answered[-1], may_skip=may_skip)
        answered.append(is_sent and len(answered) <= dies_after)
    assert sum(answered[1:11]) == sent
    assert 1.25 <= (len(answered) - 1 - dies_after) * SWEEP_SECONDS <= 1.5
    assert not pings.is_lost(1.0)


@pytest.mark.parametrize("may_skip", [False, True])
def test_a_skipped_ping_does_not_shorten_the_pause_that_a_request_survives(may_skip):
    pings = Pings()
    sent = int(pings.sweep(is_due=True, is_silent=False, may_skip=may_skip))
    while not pings.is_lost(0.0, requests=1):
        sent += pings.sweep(is_due=True, is_silent=True, may_skip=False)
    assert (sent - 1) * SWEEP_SECONDS == 1.25
