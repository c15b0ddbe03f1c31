"""How much of a disk is kept in reserve, and whose disks decide about a partition."""

from __future__ import annotations

import pytest

from stator_core.engine.full_disk import Space, reserve_bytes, space_of, space_of_majority

MIB, GIB = 1 << 20, 1 << 30
AMPLE, FULL, EXHAUSTED = Space


@pytest.mark.parametrize(
    "volume, stored, expected",
    [
        pytest.param(200 * MIB, 0, 50 * MIB, id="a small volume"),
        pytest.param(500 * GIB, MIB, 256 * MIB, id="a laptop"),
        pytest.param(500 * GIB, 600 * MIB, 600 * MIB, id="a database that has grown"),
        pytest.param(4000 * GIB, 3998 * GIB, GIB, id="a large volume with two gigabytes left"),
        pytest.param(0, 0, 0, id="a file system that tells no size"),
    ],
)
def test_the_reserve(volume, stored, expected):
    assert reserve_bytes(volume, stored) == expected


def test_a_full_disk_must_gain_a_margin_before_it_counts_as_ample():
    space, seen = AMPLE, []
    for free in (80, 79, 39, 40, 89, 90, 81):
        space = space_of(free, 80, space)
        seen.append(space)

    assert seen == [AMPLE, FULL, EXHAUSTED, FULL, FULL, AMPLE, AMPLE]
    assert space_of(0, 0, AMPLE) is AMPLE


@pytest.mark.parametrize(
    "reachable, expected",
    [
        ((EXHAUSTED, AMPLE, AMPLE), AMPLE),
        ((AMPLE, EXHAUSTED, FULL), FULL),
        ((AMPLE, FULL), FULL),
        ((AMPLE,), AMPLE),
    ],
)
def test_the_best_majority_of_three_decides(reachable, expected):
    assert space_of_majority(reachable, 3) is expected
