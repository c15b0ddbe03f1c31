"""A table of known size begins with partitions that need no split while it is filled."""

import pytest

from stator_core.engine.placement.first_partitions import (
    PARTITION_BYTES,
    PARTITIONS_MAX,
    partitions_for,
)


@pytest.mark.parametrize("nodes", [1, 3, 50])
def test_the_count_is_a_power_of_two_that_grows_with_the_size_up_to_the_limit(nodes):
    sizes = [3**power for power in range(36)]

    counts = [partitions_for(0, size, nodes) for size in sizes]

    assert counts == sorted(counts)
    assert (counts[0], counts[-1]) == (1, PARTITIONS_MAX)
    for size, count in zip(sizes, counts, strict=True):
        assert count.bit_count() == 1
        assert size <= count * PARTITION_BYTES or count == PARTITIONS_MAX
