"""A store in memory that notes the ranges which are deleted from feeds."""

from __future__ import annotations

from itertools import pairwise

from stator_node.memory import MemoryItemStore


class RangeNotingStore(MemoryItemStore):
    def __init__(self):
        super().__init__()
        self.trims = []

    def delete_range(self, family, start, end):
        if family == "changes":
            self.trims.append((start, end))
        super().delete_range(family, start, end)

    def assert_trims_adjoin(self, count):
        """The last `count` deletions neither overlap nor leave a gap."""
        assert len(self.trims) >= count
        for (_, end), (start, _) in pairwise(self.trims[-count:]):
            assert start == end
