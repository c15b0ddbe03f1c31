"""Units at the borders of rounding, and their sums."""

from __future__ import annotations

import pytest

from stator_core import capacity
from stator_core.requests.transactions.actions import Written
from stator_core.requests.transactions.units import consumed_by_reads, consumed_by_writes
from support.requests.transaction_bodies import TABLES


@pytest.mark.parametrize(
    "size, writes, reads", [(0, 2, 2), (1024, 2, 2), (1025, 4, 2), (4096, 8, 2), (4097, 10, 4)]
)
def test_each_item_is_rounded_and_doubled_and_its_index_entry_is_not(size, writes, reads):
    names = "Music", TABLES["Music"].arn
    units = capacity.write_units(size, 0)
    answers = [
        {"ConsumedCapacity": capacity.consumed(name, "INDEXES", units, {"local": 1.0})}
        for name in names
    ]

    def both(each, member):
        return [{"TableName": "Music", "CapacityUnits": 2 * each, member: 2 * each}]

    read = both(reads, "ReadCapacityUnits")
    assert consumed_by_writes("TOTAL", Written(answers)) == both(writes + 1, "WriteCapacityUnits")
    assert consumed_by_writes("TOTAL", Written(answers, replayed=True)) == read
    assert consumed_by_reads("TOTAL", [(name, size) for name in names]) == read
