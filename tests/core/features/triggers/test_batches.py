"""Where a batch ends. A record that it refuses must not be overtaken by a later one."""

import pytest

from stator_core.clock import stamp_at
from stator_core.features.triggers.batches import Batch
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Settings


def record(second=60, shard="a", size=9):
    return Record(stamp_at(second * 1000), shard, "1", "id", b"1" * size)


@pytest.mark.parametrize(
    "second, fits",
    [
        (record(second=89), True),
        (record(second=90), False),
        (record(shard="b"), False),
        (record(size=90), False),
    ],
)
def test_it_ends_for_good_at_another_window_or_shard_or_at_its_size(second, fits):
    batch = Batch(Settings(tumbling_window_seconds=30), size_max=100)

    assert [batch.add(each) for each in (record(), second, record())] == [True, fits, fits]
    assert len(batch.records) == (3 if fits else 1)


def test_a_record_larger_than_a_batch_goes_alone():
    batch = Batch(Settings(), size_max=100)

    assert [batch.add(record(size=size)) for size in (200, 1)] == [True, False]
