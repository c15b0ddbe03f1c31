"""A disk hangs if it is much slower than its peers', or if a sync takes very long."""

from __future__ import annotations

import pytest

from stator_core.engine.hanging_disk import Syncs, is_hanging, is_slow


@pytest.mark.parametrize(
    "syncs, expected",
    [
        pytest.param(Syncs(2, 2, (0, 0), 2), True, id="the peers are quick"),
        pytest.param(Syncs(2, 2, (0,), 2), True, id="two of three hang"),
        pytest.param(Syncs(1.75, 1.75, (0, 0), 2), False, id="not overdue yet"),
        pytest.param(Syncs(3, 3, (1, 2.5), 2), False, id="all are slow"),
        pytest.param(Syncs(9, 9, (), 2), False, id="no peer has synced"),
        pytest.param(Syncs(3, 3, (0, 3, 3), 8), False, id="few of many are quick"),
        pytest.param(Syncs(9, 9), False, id="no peer is in reach"),
        pytest.param(Syncs(30, 30), True, id="half a minute is too long for anybody"),
    ],
)
def test_when_a_disk_begins_to_hang(syncs, expected):
    assert is_hanging(syncs, was_hanging=False) is expected


@pytest.mark.parametrize(
    "syncs, expected",
    [
        pytest.param(Syncs(0, 1, (0, 0), 2), True, id="one sync has ended"),
        pytest.param(Syncs(9, 9), True, id="the peers have fallen silent"),
        pytest.param(Syncs(3, 3, (1, 3), 2), True, id="one peer is still quicker"),
        pytest.param(Syncs(3, 3, (2, 3), 2), False, id="the peers have become as slow"),
        pytest.param(Syncs(0, 0.25, (0, 0), 2), False, id="all recent syncs were quick"),
    ],
)
def test_when_it_goes_on_hanging(syncs, expected):
    assert is_hanging(syncs, was_hanging=True) is expected


@pytest.mark.parametrize(
    "mean, of_peers, begins, goes_on",
    [
        (0.4, (0.1, 9), True, True),
        (0.4, (0.2, 0.2), False, True),
        (0.4, (0.3, 0.3), False, False),
        (0.4, (0.01, 9, 9), False, False),
        (0.4, (), False, False),
        (0.1, (0, 0), True, True),
        (0.05, (0, 0), False, True),
        (0.04, (0, 0), False, False),
    ],
)
def test_a_disk_is_slow_only_compared_with_its_peers(mean, of_peers, begins, goes_on):
    assert [is_slow(mean, of_peers, was_slow=it) for it in (False, True)] == [begins, goes_on]
