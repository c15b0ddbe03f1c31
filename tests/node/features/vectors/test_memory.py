"""Which range is closed when vectors need room."""

import pytest

from stator_node.features.vectors.memory import NEVER, VectorMemory
from stator_node.memory import ManualClock


class Range:
    def __init__(self, memory):
        self._memory, self.searched_at, self.is_closed = memory, NEVER, False

    def close(self):
        self.is_closed = True
        self._memory.release(self)


def full():
    """Return a memory of 30 bytes and its three ranges, which were searched in this order."""
    memory = VectorMemory(30, None, ManualClock())
    ranges = [Range(memory) for _ in range(3)]
    for each in ranges:
        memory.searched(each)
        assert memory.resize(each, 10)
    return memory, ranges


@pytest.mark.parametrize("size, closed", [(10, []), (11, [2]), (20, [2]), (21, [0, 2])])
def test_those_searched_longest_ago_are_closed_and_no_more_than_needed(size, closed):
    memory, ranges = full()
    memory.searched(ranges[0])

    assert memory.resize(ranges[1], size)

    assert [number for number, each in enumerate(ranges) if each.is_closed] == closed


def test_a_range_that_was_never_searched_closes_no_other_nor_does_one_that_shrinks():
    memory, ranges = full()

    assert not memory.resize(Range(memory), 5)
    assert memory.resize(ranges[0], 9)

    assert not any(each.is_closed for each in ranges)
