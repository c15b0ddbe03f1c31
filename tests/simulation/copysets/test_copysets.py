"""The comparison with copysets places and counts what it says."""

from collections import Counter

import pytest

from simulation import refill
from simulation.copysets import placements
from simulation.copysets.write_counts import counts_for_a_write
from simulation.large_pool import Size


@pytest.mark.parametrize("sets", [1, 2])
def test_a_pod_has_two_peers_for_each_copyset_and_leads_its_share(sets):
    placement = placements.placement_of(placements.in_copysets(30, sets))

    assert placements.mean_peers(placement) == 2 * sets
    assert set(Counter(leader for leader, *_ in placement).values()) == {4, 5}


@pytest.mark.long
def test_a_write_is_counted_with_its_request_its_answer_and_its_replication():
    placement = placements.placement_of(placements.in_copysets(3))[:4]

    counts = counts_for_a_write(Size(3, 1, 1, 4), placement, rate=200, seconds=1.0)

    assert 1 < counts["Raft's frames"] < counts["frames"] - 2
    assert 1 < counts["syncs"] < counts["wake-ups"]


@pytest.mark.long
def test_a_grown_pool_repairs_a_volume_from_more_pods_than_a_copyset_has():
    done = refill.refill(placements.grown(12), ["n1"])

    assert done.senders > 2
    assert done.seconds >= refill.COPY_SECONDS
