"""A pool of 100 pods makes lost copies anew with all its pods, under the real planner."""

import pytest

from simulation import refill


def test_a_lost_pods_replicas_are_read_from_many_pods_at_once():
    done = refill.refill(refill.pool(100, 660), ["n2"])

    assert done.replicas == 20
    assert done.senders >= 15
    assert done.seconds < 2 * refill.COPY_SECONDS


@pytest.mark.long
def test_a_lost_zone_is_refilled_25_times_as_fast_as_by_four_moves():
    world = refill.pool(100, 660)

    assert refill.refill(world, refill.last_zone(world)).times_four_moves >= 25
